// Tracks whether the nodes' disks are responsive and have free space (law R8 in docs/laws.md). A node whose journal has
// not synced for a while is unfit, not dead: it reports that in its status, does not campaign, and transfers its
// leaderships to healthy nodes that are caught up, if there are any. A node with a full disk also transfers its
// leaderships but still campaigns, because reading and deleting records needs a leader even when all disks are full.
//
// The status travels in the node's heartbeats.

import type { NodeId } from '#foundation/base/brand.ts'
import type { Clock, Timer, Timers } from '#foundation/env/env.ts'

const PROBE_MS = 250
const STALLED_MS = 1_000
/** The upper limit of the stall timeout, which doubles each time a stalled disk turns out to be merely slow. */
const STALLED_MS_MAX = 2_000
/** A flush that takes this long has stalled even if other fsyncs complete, because one file may hang alone. */
const FLUSH_MS_MAX = 15_000
/** After a stall, a disk is considered healthy again once it has been responsive for this long. */
const STEADY_MS = 5_000

/** Caps the reported sync latency, since election timeouts are extended by a multiple of it. */
const SYNC_MS_MAX = 1_000

const EMPTY_FLUSH_MS = 0.1

/** A node's status is a u8 version and u8 flags. Later versions may append fields. */
const STATUS_VERSION = 1
const UNFIT = 1
const FULL = 2
const SUSPECT = 4
/** The node's health report has a finding, so peers that are no partners fetch it too. */
const FINDINGS = 8

export interface DiskHealthOptions {
  readonly clock: Clock
  readonly timers: Timers
  /** Resolves when everything that was written is durable. */
  readonly flush: () => Promise<void>
  /**
   * The number of completed fsyncs. While it rises, the disk is busy and not stalled. A leadership transfer would not
   * help then, because the other replicas' nodes have the same writes to do.
   */
  readonly syncs: () => number
  /** Added to the time after which a flush counts as stalled. Default 0. */
  readonly graceMs?: () => number
  /** Whether appends are rejected for lack of disk space. */
  readonly isFull: () => boolean
  /** True if this node is suspect, so that its new replicas start as suspect too (law R5). */
  readonly isSuspect: () => boolean
  /** Whether to ask all peers to fetch this node's health report. Default false. */
  readonly hasFindings?: () => boolean
  /** Called when this node's `fit` changes. */
  readonly onChanged: (fit: boolean) => void
  /** Called as soon as this node should transfer its leaderships, and again with every probe while that holds. */
  readonly onHandOver: () => void
  readonly say: (status: Uint8Array) => void
}

export interface DiskStalls {
  readonly count: number
  readonly currentMs: number
}

export class DiskHealth {
  readonly #options: DiskHealthOptions
  readonly #unfitPeers = new Set<NodeId>()
  readonly #fullPeers = new Set<NodeId>()
  /** Peers that have reported that they cannot have lost acknowledged data. */
  readonly #trustedPeers = new Set<NodeId>()
  readonly #peersWithFindings = new Set<NodeId>()
  #probing: Timer | undefined
  #probedMs = 0
  /** When the pending flush began. */
  #flushedMs = 0
  #syncMs = 0
  /** How long the pending flush has taken so far, or undefined if none is pending. */
  #waitedMs: number | undefined
  /** The part of `#waitedMs` since the last fsync completed. */
  #stuckMs = 0
  #syncs = 0
  #stalled = false
  #stalls = 0
  #stalledMs = STALLED_MS
  /** Time since the disk last recovered from a stall. */
  #steadyMs = STEADY_MS
  #leaving = false
  #publishedFit = true
  #publishedFlags = 0
  #closed = false

  constructor(options: DiskHealthOptions) {
    this.#options = options
  }

  /** Whether this node may campaign. */
  get fit(): boolean {
    return !this.#stalled && !this.#leaving
  }

  /** Whether this node should receive leadership transfers. */
  get mayTakeOver(): boolean {
    return (this.#flags & (UNFIT | FULL)) === 0
  }

  /**
   * The current flush latency: the moving average, or the age of the pending flush if that is greater. At most one
   * second.
   */
  get syncMs(): number {
    const out = this.#waitedMs === undefined ? 0 : this.#waitedMs
    return Math.min(Math.max(this.#syncMs, out), SYNC_MS_MAX)
  }

  /** How often the disk has stalled, and for how long the current stall has lasted, or 0. */
  get stalls(): DiskStalls {
    return { count: this.#stalls, currentMs: this.#stalled ? (this.#waitedMs ?? 0) : 0 }
  }

  /** `mayTakeOver` for a peer, according to its latest status. */
  mayPeerTakeOver(peer: NodeId): boolean {
    return !this.#unfitPeers.has(peer)
  }

  /**
   * True once the peer has reported that it cannot have lost acknowledged data. Until then, a new replica on that peer
   * might never become usable.
   */
  isPeerTrusted(peer: NodeId): boolean {
    return this.#trustedPeers.has(peer)
  }

  /** Peers that are up and refuse producers because their disk is full. */
  get fullPeers(): ReadonlySet<NodeId> {
    return this.#fullPeers
  }

  /** Whether the peer's latest status asks for its health report to be fetched. */
  hasFindings(peer: NodeId): boolean {
    return this.#peersWithFindings.has(peer)
  }

  get leaves(): boolean {
    return this.#leaving
  }

  start(): void {
    this.#publishStatus()
    this.#probe()
  }

  /** Marks the node as about to stop, so that it takes no more leaderships. */
  leave(): void {
    this.#leaving = true
    this.#check()
  }

  /** Reverts `leave`, because the node does not stop yet after all. */
  stay(): void {
    this.#leaving = false
    this.#check()
  }

  onStatus(peer: NodeId, status: Uint8Array): void {
    const [version = 0, flags = 0] = status
    if (version >= STATUS_VERSION && (flags & (UNFIT | FULL)) !== 0) this.#unfitPeers.add(peer)
    else this.#unfitPeers.delete(peer)
    if ((flags & FULL) !== 0) this.#fullPeers.add(peer)
    else this.#fullPeers.delete(peer)
    if ((flags & SUSPECT) === 0) this.#trustedPeers.add(peer)
    else this.#trustedPeers.delete(peer)
    if ((flags & FINDINGS) !== 0) this.#peersWithFindings.add(peer)
    else this.#peersWithFindings.delete(peer)
  }

  peerDown(peer: NodeId): void {
    this.#unfitPeers.delete(peer)
    this.#fullPeers.delete(peer)
    this.#peersWithFindings.delete(peer)
    this.#trustedPeers.delete(peer)
  }

  close(): void {
    this.#closed = true
    this.#probing?.cancel()
  }

  #probe(): void {
    const { timers, clock, flush } = this.#options
    this.#probing = timers.after(PROBE_MS, () => this.#probe())
    const nowMs = clock.monotonicMs()
    // Cap the elapsed time, so that a pause of the process is not blamed on the disk.
    const sinceMs = Math.min(nowMs - this.#probedMs, 2 * PROBE_MS)
    this.#probedMs = nowMs
    const syncs = this.#options.syncs()
    this.#stuckMs = this.#waitedMs === undefined || syncs !== this.#syncs ? 0 : this.#stuckMs + sinceMs
    this.#syncs = syncs
    if (this.#waitedMs === undefined) {
      this.#waitedMs = 0
      this.#flushedMs = nowMs
      // No rejection handler is needed: if a sync fails, the writing code terminates the process.
      void flush().then(() => {
        this.#waitedMs = undefined
        this.#recordLatency(clock.monotonicMs() - this.#flushedMs)
        this.#clearStall()
        this.#publishChanges()
      })
    } else {
      this.#waitedMs += sinceMs
      const graceMs = this.#options.graceMs?.() ?? 0
      if (!this.#stalled && (this.#stuckMs >= this.#stalledMs + graceMs || this.#waitedMs >= FLUSH_MS_MAX + graceMs)) {
        this.#stalled = true
        this.#stalls++
      }
    }
    this.#steadyMs += sinceMs
    if (this.#steadyMs >= 10 * STEADY_MS) this.#stalledMs = STALLED_MS
    this.#check()
  }

  /**
   * Updates the moving average. A flush with nothing to write is instant and uninformative, so it gets little weight.
   */
  #recordLatency(ms: number): void {
    const smoothed = this.#syncMs + (ms - this.#syncMs) * (ms < EMPTY_FLUSH_MS ? 1 / 32 : 1 / 4)
    this.#syncMs = Math.min(smoothed, SYNC_MS_MAX)
  }

  #clearStall(): void {
    if (!this.#stalled) return
    this.#stalled = false
    this.#steadyMs = 0
    this.#stalledMs = Math.min(2 * this.#stalledMs, STALLED_MS_MAX)
  }

  /**
   * A recently stalled node still reports UNFIT. Otherwise leaderships would circulate endlessly when all disks are
   * slow.
   */
  get #flags(): number {
    const isSteady = this.fit && this.#steadyMs >= STEADY_MS
    const { isFull, isSuspect, hasFindings } = this.#options
    const findings = hasFindings?.() === true ? FINDINGS : 0
    return (isSteady ? 0 : UNFIT) | (isFull() ? FULL : 0) | (isSuspect() ? SUSPECT : 0) | findings
  }

  #check(): void {
    this.#publishChanges()
    if (this.#closed) return
    if (!this.fit || this.#options.isFull()) this.#options.onHandOver()
  }

  #publishChanges(): void {
    if (this.#closed) return
    const flags = this.#flags
    if (flags !== this.#publishedFlags) {
      this.#publishedFlags = flags
      this.#publishStatus()
    }
    const { fit } = this
    if (fit !== this.#publishedFit) {
      this.#publishedFit = fit
      this.#options.onChanged(fit)
    }
  }

  #publishStatus(): void {
    this.#options.say(Uint8Array.of(STATUS_VERSION, this.#publishedFlags))
  }
}
