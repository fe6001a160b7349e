// Whether the disks of the nodes answer and have room (law R8). A node whose journal has not synced for a while is unfit, not
// dead: it says so in its status, does not campaign, and hands its leaderships to nodes that are fit, where there are any that
// hold everything. One whose disk is full hands over too, but campaigns all the same: somebody must lead for records to be read
// and deleted, also where all disks are full.

import type { NodeId } from '../base/brand.ts'
import type { Clock, Timer, Timers } from '../env/env.ts'

const PROBE_MS = 250
const STALLED_MS = 1_000
/** A disk that was called stalled and answered after all is slow rather: each time it is given twice as long, up to here. */
const STALLED_MS_MAX = 2_000
/** A disk that has answered for so long again is as good as any. */
const STEADY_MS = 5_000

/** Elections are given no more time than some of these. */
const SYNC_MS_MAX = 1_000

const NOTHING_MS = 0.1

/** Status of a node: u8 version, u8 flags. Versions may append to it. */
const STATUS_VERSION = 1
const UNFIT = 1
const FULL = 2
const SUSPECT = 4

export interface DiskHealthOptions {
  readonly clock: Clock
  readonly timers: Timers
  /** Resolves when everything that was written is durable. */
  readonly flush: () => Promise<void>
  /** Whether the disk refuses appends for want of room. */
  readonly isFull: () => boolean
  /** Law R5: whatever replica this node creates is a suspect. */
  readonly isSuspect: () => boolean
  /** Of this node. */
  readonly onChanged: (fit: boolean) => void
  /** With every probe while others should lead in its place, beginning at once. */
  readonly onHandOver: () => void
  readonly say: (status: Uint8Array) => void
}

export class DiskHealth {
  readonly #options: DiskHealthOptions
  readonly #unfitPeers = new Set<NodeId>()
  readonly #fullPeers = new Set<NodeId>()
  /** Those that said that what they create is whole. */
  readonly #trustedPeers = new Set<NodeId>()
  #probing: Timer | undefined
  #probedMs = 0
  /** When the flush that is out began. */
  #flushedMs = 0
  #syncMs = 0
  /** How long the flush that is out has taken; undefined: none is. */
  #waitedMs: number | undefined
  #stalled = false
  #stalledMs = STALLED_MS
  /** For so long it has answered since it was last called stalled. */
  #steadyMs = STEADY_MS
  #leaving = false
  #toldFit = true
  #toldFlags = 0
  #closed = false

  constructor(options: DiskHealthOptions) {
    this.#options = options
  }

  /** Whether this node may campaign. */
  get fit(): boolean {
    return !this.#stalled && !this.#leaving
  }

  /** Whether this node is a good place for a leadership. */
  get mayTakeOver(): boolean {
    return (this.#flags & (UNFIT | FULL)) === 0
  }

  /** How long a flush takes at present: smoothed, or as long as one has taken that is still out. At most a second. */
  get syncMs(): number {
    const out = this.#waitedMs === undefined ? 0 : this.#waitedMs
    return Math.min(Math.max(this.#syncMs, out), SYNC_MS_MAX)
  }

  /** The same of a peer, by what it said last. */
  mayPeerTakeOver(peer: NodeId): boolean {
    return !this.#unfitPeers.has(peer)
  }

  /** False until it has said so, since a replica that a suspect creates may never be of use. */
  isPeerTrusted(peer: NodeId): boolean {
    return this.#trustedPeers.has(peer)
  }

  /** Peers that are up and refuse producers because their disk is full. */
  get fullPeers(): ReadonlySet<NodeId> {
    return this.#fullPeers
  }

  get leaves(): boolean {
    return this.#leaving
  }

  start(): void {
    this.#say()
    this.#probe()
  }

  /** It is about to stop: from now on it takes no leadership. */
  leave(): void {
    this.#leaving = true
    this.#check()
  }

  /** It does not stop yet after all. */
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
  }

  peerDown(peer: NodeId): void {
    this.#unfitPeers.delete(peer)
    this.#fullPeers.delete(peer)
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
    // A process that stood still has not asked for long: its disk may have answered meanwhile.
    const sinceMs = Math.min(nowMs - this.#probedMs, 2 * PROBE_MS)
    this.#probedMs = nowMs
    if (this.#waitedMs === undefined) {
      this.#waitedMs = 0
      this.#flushedMs = nowMs
      // What fails to become durable ends the process where it is written.
      void flush().then(() => {
        this.#waitedMs = undefined
        this.#measured(clock.monotonicMs() - this.#flushedMs)
        this.#answered()
        this.#tell()
      })
    } else {
      this.#waitedMs += sinceMs
      if (this.#waitedMs >= this.#stalledMs) this.#stalled = true
    }
    this.#steadyMs += sinceMs
    if (this.#steadyMs >= 10 * STEADY_MS) this.#stalledMs = STALLED_MS
    this.#check()
  }

  /** A flush of nothing takes no time, and says little: what was measured before is forgotten slowly. */
  #measured(ms: number): void {
    const smoothed = this.#syncMs + (ms - this.#syncMs) * (ms < NOTHING_MS ? 1 / 32 : 1 / 4)
    this.#syncMs = Math.min(smoothed, SYNC_MS_MAX)
  }

  #answered(): void {
    if (!this.#stalled) return
    this.#stalled = false
    this.#steadyMs = 0
    this.#stalledMs = Math.min(2 * this.#stalledMs, STALLED_MS_MAX)
  }

  /** Where all disks are slow, leaderships would go round in circles: who was stalled a moment ago takes none. */
  get #flags(): number {
    const isSteady = this.fit && this.#steadyMs >= STEADY_MS
    const { isFull, isSuspect } = this.#options
    return (isSteady ? 0 : UNFIT) | (isFull() ? FULL : 0) | (isSuspect() ? SUSPECT : 0)
  }

  #check(): void {
    this.#tell()
    if (this.#closed) return
    if (!this.fit || this.#options.isFull()) this.#options.onHandOver()
  }

  #tell(): void {
    if (this.#closed) return
    const flags = this.#flags
    if (flags !== this.#toldFlags) {
      this.#toldFlags = flags
      this.#say()
    }
    const { fit } = this
    if (fit !== this.#toldFit) {
      this.#toldFit = fit
      this.#options.onChanged(fit)
    }
  }

  #say(): void {
    this.#options.say(Uint8Array.of(STATUS_VERSION, this.#toldFlags))
  }
}
