// Collects one node's health signals from its disk, its event loop, its links and the reports of its peers. A backlog
// counts only on a narrow link.

import type { NodeId } from '#foundation/base/brand.ts'
import type { DiskStalls } from '#log/peers/disk-health.ts'
import type { HealthReport } from './health-rpc.ts'
import { Incidents } from './incidents.ts'
import { BACKLOG_FLOOR_MS, type HealthSignals, lowerMedian, type Symptom } from './symptoms.ts'
import { WIDE_BYTES_PER_SECOND } from './link-capacity.ts'
import type { LoopSample } from './loop-watch.ts'
import type { PeerLink } from './peer-link.ts'
import { RecentSamples } from './recent-samples.ts'
import type { HealthCause } from './verdict.ts'
import type { DiskSample } from './watched-disk.ts'

/** A link is narrow, whatever it carries, if a peer's link has recently carried this many times as much. */
const NARROW_FACTOR = 4
/** Per sample. The peak rate halves in about ten minutes. */
const PEAK_DECAY = 0.999
/**
 * A queue on one link is blamed on its receiver if it is this many times as long as those on the sender's other links.
 */
const BLAME_FACTOR = 5
/**
 * A stall is an incident only if no write completed for this long. Otherwise the disk was merely working through a long
 * queue.
 */
const STALL_INCIDENT_MS = 1_000
/** How many samples a read error stays in the description. */
const READ_ERROR_SAMPLES = 10

export interface SignalSources {
  readonly loop: LoopSample
  readonly disk: DiskSample
  readonly stalls: DiskStalls
  readonly metadataLagMs: number
  /** The links to the peers that are up and support health reports. */
  readonly links: ReadonlyMap<NodeId, PeerLink>
  /** By how many bytes each peer has reduced its lag since the last sample. */
  readonly gains: ReadonlyMap<NodeId, number>
  readonly reports: readonly HealthReport[]
  readonly nowMs: number
}

export class SignalMeter {
  readonly #writes = new RecentSamples()
  readonly #reads = new RecentSamples()
  readonly #pauses = new RecentSamples()
  readonly #loopLag = new RecentSamples()
  /** Two stalls are forgiven, against one outage, because even a healthy disk stalls now and then under load. */
  readonly #stalls = new Incidents(2)
  #stallsSeen = 0
  #samplesSinceReadError = Infinity
  #signals: HealthSignals = {}
  #current: HealthSignals = {}
  #uninterrupted: HealthSignals = {}
  #flapping = { detail: '', backOffMs: 0 }
  #peakBytesPerSecond = 0

  /** The *sustained* values: those that at least four of the last ten samples have reached. */
  get signals(): HealthSignals {
    return this.#signals
  }

  /** The signals of the last two seconds alone. */
  get current(): HealthSignals {
    return this.#current
  }

  /** The values that all of the newest four samples have reached. */
  get uninterrupted(): HealthSignals {
    return this.#uninterrupted
  }

  get loopLagMs(): number {
    return Math.round(this.#loopLag.sustained ?? 0)
  }

  get peakBytesPerSecond(): number {
    return Math.round(this.#peakBytesPerSecond)
  }

  /** What remains of the back-off after the node's last outage or stall. */
  get flappingBackOffMs(): number {
    return this.#flapping.backOffMs
  }

  sample({ loop, disk, stalls, metadataLagMs, links, gains, reports, nowMs }: SignalSources): void {
    // The result of a disk operation waits for the event loop too.
    const ofDisk = (ms: number | undefined) => (ms === undefined ? undefined : Math.max(0, ms - loop.lagMs))
    this.#writes.add(stalls.currentMs > 0 ? stalls.currentMs : ofDisk(disk.writesMs))
    this.#reads.add(disk.haveReadsFailed ? disk.readsMs : ofDisk(disk.readsMs))
    this.#samplesSinceReadError = disk.haveReadsFailed ? 0 : this.#samplesSinceReadError + 1
    this.#pauses.add(loop.pausedMs)
    this.#loopLag.add(loop.lagMs)
    const isIncident = stalls.count > this.#stallsSeen && (disk.writesMs ?? 0) >= STALL_INCIDENT_MS
    if (isIncident) this.#stalls.add(nowMs)
    if (isIncident || stalls.currentMs === 0) this.#stallsSeen = stalls.count

    const peersPeak = Math.max(0, ...reports.map((report) => report.peakBytesPerSecond))
    const narrowBytesPerSecond = Math.max(WIDE_BYTES_PER_SECOND, peersPeak / NARROW_FACTOR)
    const all = [...links.values()]
    // A report's `caller` holds what that peer has observed of this node.
    const isSelfCatchingUp = reports.some(({ caller }) => caller.isCatchingUp === true)
    for (const [peer, link] of links) {
      link.sample({ loopLagMs: loop.lagMs, narrowBytesPerSecond, gainedBytes: gains.get(peer) ?? 0, isSelfCatchingUp })
    }
    this.#peakBytesPerSecond = Math.max(
      this.#peakBytesPerSecond * PEAK_DECAY,
      ...all.map((sample) => sample.bytesPerSecond),
    )

    const inboundMs = Math.max(0, ...reports.map(({ caller }) => caller.backlogMs))
    const flapping = this.#countIncidents(reports, nowMs)
    const signalsBy = (read: (samples: RecentSamples) => number | undefined): HealthSignals => {
      // One slow link may be the peer's fault, so a node's own value is the one that most of its used links reach.
      const latencies = all.flatMap((link) => read(link.latency) ?? [])
      const backlogs = all.flatMap(({ backlog }) => (backlog.sustained === undefined ? [] : (read(backlog) ?? [])))
      const outboundMs = backlogs.length < 2 ? 0 : lowerMedian(backlogs)!
      return measured({
        'disk-writes': read(this.#writes),
        'disk-reads': read(this.#reads),
        'metadata-lag': metadataLagMs,
        pauses: read(this.#pauses),
        'link-latency': lowerMedian(latencies),
        'link-backlog': Math.max(outboundMs, inboundMs),
        flapping,
      })
    }
    this.#signals = signalsBy((samples) => samples.sustained)
    this.#current = signalsBy((samples) => samples.current)
    this.#uninterrupted = signalsBy((samples) => samples.uninterrupted)
  }

  /**
   * The queueing delay on the link to the peer, if this node's other links show that the fault is the peer's.
   * Otherwise 0.
   */
  backlogBlamedOn(peer: NodeId, links: ReadonlyMap<NodeId, PeerLink>): number {
    const ms = links.get(peer)?.backlog.sustained ?? 0
    if (ms < BACKLOG_FLOOR_MS) return 0
    const others = lowerMedian(
      [...links].flatMap(([node, link]) => (node === peer ? [] : (link.backlog.sustained ?? []))),
    )
    return others !== undefined && others < BACKLOG_FLOOR_MS && ms >= BLAME_FACTOR * others ? Math.round(ms) : 0
  }

  describe({ cause, value, typical }: Symptom): string {
    if (cause === 'flapping') {
      return `${this.#flapping.detail}; it may lead again in ${Math.ceil(this.#flapping.backOffMs / 1000)} s`
    }
    if (cause === 'disk-reads' && this.#samplesSinceReadError < READ_ERROR_SAMPLES) {
      return 'reads from the disk fail with I/O errors'
    }
    const peers = typical === undefined ? '' : `, against ${duration(typical)} on other nodes`
    return `${DESCRIPTIONS[cause](duration(value))}${peers}`
  }

  #countIncidents(reports: readonly HealthReport[], nowMs: number): number {
    // Most peers must have seen an outage. Otherwise the fault may be in one link, or in the peer that reports it.
    const outages = lowerMedian(reports.map(({ caller }) => caller.outages)) ?? 0
    const afterOutageMs = lowerMedian(reports.map(({ caller }) => caller.backOffMs)) ?? 0
    const stalls = this.#stalls.count(nowMs)
    const afterStallMs = this.#stalls.backOffMs(nowMs)
    this.#flapping =
      afterOutageMs >= afterStallMs
        ? { detail: `it froze, crashed or was cut off ${outages} times`, backOffMs: afterOutageMs }
        : { detail: `its disk stalled ${stalls} times`, backOffMs: afterStallMs }
    return Math.max(outages, stalls)
  }
}

const DESCRIPTIONS: Readonly<Record<Exclude<HealthCause, 'flapping'>, (time: string) => string>> = {
  'disk-writes': (time) => `writes to the disk are slow or hang: none completes for ${time}`,
  'disk-reads': (time) => `reads from the disk are slow or hang: none completes for ${time}`,
  'metadata-lag': (time) => `its metadata is ${time} behind the controller's`,
  pauses: (time) => `its process is paused or short of CPU: work waits ${time}`,
  'link-latency': (time) => `its links to the other nodes are slow: a round trip takes ${time}`,
  'link-backlog': (time) => `its links to the other nodes are too slow for the load: data is queued for ${time}`,
}

const duration = (ms: number): string => (ms < 2_000 ? `${Math.round(ms)} ms` : `${Math.round(ms / 1000)} s`)

function measured(signals: Readonly<Record<HealthCause, number | undefined>>): HealthSignals {
  return Object.fromEntries(
    Object.entries(signals).flatMap(([cause, value]) => (value === undefined ? [] : [[cause, Math.round(value)]])),
  )
}
