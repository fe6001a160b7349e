// Probes one peer once a second: fetches its health report on the control lane, and measures the queue on the data
// lane.

import type { NodeId } from '#foundation/base/brand.ts'
import type { Clock } from '#foundation/env/env.ts'
import type { ClusterNode } from '#log/peers/cluster-node.ts'
import { DistanceEstimate } from './distance-estimate.ts'
import { DATA_LANE_PING_RPC, HEALTH_REPORT_RPC, type HealthReport, LINK_TEST_RPC } from './health-rpc.ts'
import { BACKLOG_FLOOR_MS } from './symptoms.ts'
import { RecentSamples } from './recent-samples.ts'

const PROBE_MS_MAX = 60_000
/** A data lane that carried less than this since the last sample is not probed. */
const IDLE_BYTES_MAX = 1 << 10
/** A round trip takes up to two event loop turns on each node. */
const TURNS_PER_ROUND_TRIP = 2
/** Per sample. A gain fades, so that a long catch-up does not hide a link that has since become too slow. */
const GAIN_DECAY = 0.8

/** One probe at a time. A probe that is still pending shows that the round trip takes at least its age. */
class RoundTrips {
  readonly #clock: Clock
  #isPending = false
  #sinceMs: number | undefined
  #completedMs: number | undefined

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /**
   * `probe` resolves with `refused` if the lane is too full to take it. The wait then goes on until a later probe is
   * answered.
   */
  async measure(probe: () => Promise<'answered' | 'refused' | 'failed'>): Promise<void> {
    if (this.#isPending) return
    this.#isPending = true
    const sinceMs = (this.#sinceMs ??= this.#clock.monotonicMs())
    const outcome = await probe()
    this.#isPending = false
    if (outcome === 'answered') this.#completedMs = this.#clock.monotonicMs() - sinceMs
    if (outcome !== 'refused') this.#sinceMs = undefined
  }

  get isWaiting(): boolean {
    return this.#sinceMs !== undefined
  }

  /** The round-trip time since the last call, or undefined if there was no probe. */
  take(): number | undefined {
    const ms = this.#sinceMs === undefined ? this.#completedMs : this.#clock.monotonicMs() - this.#sinceMs
    this.#completedMs = undefined
    return ms
  }
}

export interface PeerLinkOptions {
  readonly peer: NodeId
  readonly clock: Clock
  readonly cluster: Pick<ClusterNode, 'calls' | 'dataLaneOf'>
  /** `askedMs` is when the report was requested. */
  readonly onReport: (report: HealthReport, askedMs: number) => void
}

export interface LinkObservation {
  readonly loopLagMs: number
  /**
   * A queue in front of a link that carries this much is no fault: the link is saturated, and any other node's would be
   * too.
   */
  readonly narrowBytesPerSecond: number
  /** By how much the peer has reduced its lag since the last sample. */
  readonly gainedBytes: number
  /**
   * True while this node's own catching up fills a link. Its round trips may then wait behind that data in the network.
   */
  readonly isSelfCatchingUp: boolean
}

export class PeerLink {
  /** The round-trip time of the control lane. */
  readonly latency = new RecentSamples()
  /** How much longer a round trip takes through the data lane, while that lane is slow. An idle lane has no samples. */
  readonly backlog = new RecentSamples()
  /** The part of the round-trip time that is due to the network path. It is kept while the peer is down. */
  readonly distance = new DistanceEstimate()
  /** The latest report, which is kept while the peer is down. */
  report: HealthReport | undefined
  reportedMs = -Infinity
  bytesPerSecond = 0
  /** True while the data lane has a queue, and the peer lags less than when the queue began. */
  isCatchingUp = false
  readonly #options: PeerLinkOptions
  readonly #control: RoundTrips
  readonly #data: RoundTrips
  #sent = { bytes: 0, atMs: -Infinity }
  /** The latest round-trip time of the control lane, or that of the event loops' turns if it is longer. */
  #roundTripMs = 0
  /** The peer's gain since the last probe that met no queue was sent. */
  #gainedBytes = 0
  #askedMs = -Infinity

  constructor(options: PeerLinkOptions) {
    this.#options = options
    this.#control = new RoundTrips(options.clock)
    this.#data = new RoundTrips(options.clock)
  }

  /** Records the last second, and sends the next probes. */
  sample({ loopLagMs, narrowBytesPerSecond, gainedBytes, isSelfCatchingUp }: LinkObservation): void {
    const { peer, clock, cluster } = this.#options
    const nowMs = clock.monotonicMs()
    const { sentBytes, pendingBytes } = cluster.dataLaneOf(peer)
    const bytes = Math.max(0, sentBytes - this.#sent.bytes)
    this.bytesPerSecond = (1000 * bytes) / (nowMs - this.#sent.atMs)
    this.#sent = { bytes: sentBytes, atMs: nowMs }

    const turnsMs = TURNS_PER_ROUND_TRIP * (loopLagMs + (this.report?.loopLagMs ?? 0))
    const controlMs = this.#control.take()
    const dataMs = this.#data.take()
    if (controlMs !== undefined && !this.#control.isWaiting) this.distance.add(controlMs, turnsMs)
    this.#roundTripMs = Math.max(controlMs ?? 0, turnsMs)
    const queuedMs = Math.max(0, (dataMs ?? 0) - (controlMs ?? 0) - turnsMs)
    this.latency.add(controlMs === undefined || isSelfCatchingUp ? undefined : Math.max(0, controlMs - turnsMs))
    // Catching up fills a link of any width, so a queue says something about the link only if the peer falls behind.
    const hasQueue = queuedMs >= BACKLOG_FLOOR_MS
    this.#gainedBytes = gainedBytes + (hasQueue ? Math.min(this.#gainedBytes, this.#gainedBytes * GAIN_DECAY) : 0)
    this.isCatchingUp = hasQueue && this.#gainedBytes > 0
    const backlogMs = this.bytesPerSecond < narrowBytesPerSecond ? queuedMs : 0
    this.backlog.add(dataMs === undefined || this.isCatchingUp ? undefined : backlogMs)

    void this.#control.measure(() => this.#fetchReport())
    // The OS may hold seconds of data, so a lane that was slow is probed again even if it has taken no bytes since.
    const isUsed = bytes > IDLE_BYTES_MAX || pendingBytes > 0 || this.#data.isWaiting || queuedMs > turnsMs + 1
    if (isUsed) void this.#data.measure(() => this.#ping())
  }

  /**
   * Sends a burst on the data lane, and returns the link's rate in bytes per second. Undefined if the burst was not
   * answered.
   */
  async testBandwidth(bytes: number): Promise<number | undefined> {
    const { peer, clock, cluster } = this.#options
    const roundTripMs = this.#roundTripMs
    const startMs = clock.monotonicMs()
    const response = await LINK_TEST_RPC.tryCall(cluster.calls.onDataLane, peer, new Uint8Array(bytes), PROBE_MS_MAX)
    if (response === undefined) return undefined
    const sendingMs = Math.max(1, clock.monotonicMs() - startMs - roundTripMs)
    // On a busy link the burst waits in the queue, so the link's current throughput is the better estimate.
    return Math.max((1000 * bytes) / sendingMs, this.bytesPerSecond)
  }

  /** Records a second in which the peer was down. */
  skip(): void {
    this.#control.take()
    this.#data.take()
    this.latency.add(undefined)
    this.backlog.add(undefined)
    this.bytesPerSecond = 0
    this.isCatchingUp = false
    this.#gainedBytes = 0
  }

  /** For a peer that is no partner: measures nothing, and fetches its report once in `intervalMs`. */
  poll(intervalMs: number): void {
    this.skip()
    const isDue = this.#options.clock.monotonicMs() - this.#askedMs >= intervalMs
    if (isDue) void this.#control.measure(() => this.#fetchReport())
  }

  async #fetchReport(): Promise<'answered' | 'failed'> {
    const { peer, clock, cluster, onReport } = this.#options
    const askedMs = (this.#askedMs = clock.monotonicMs())
    const report = await HEALTH_REPORT_RPC.tryCall(cluster.calls, peer, null, PROBE_MS_MAX)
    if (report === undefined) return 'failed'
    this.report = report
    this.reportedMs = clock.monotonicMs()
    onReport(report, askedMs)
    return 'answered'
  }

  async #ping(): Promise<'answered' | 'refused' | 'failed'> {
    const { peer, cluster } = this.#options
    const response = await DATA_LANE_PING_RPC.tryCall(cluster.calls.onDataLane, peer, null, PROBE_MS_MAX)
    if (response !== undefined) return 'answered'
    return cluster.dataLaneOf(peer).pendingBytes > 0 ? 'refused' : 'failed'
  }
}
