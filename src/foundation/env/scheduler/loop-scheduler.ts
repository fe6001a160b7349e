// Divides a node's event loop among its clients and its background work (decision 0141).
//
// - Heartbeats, replication and completed fsyncs are not scheduled. They come first because scheduled work runs in
//   short slices, with a whole turn of the event loop between two of them. Slices are longer while only bulk clients
//   use the node.
// - The client that has used the least CPU time lately goes next, however many requests the others have pipelined
//   (client-shares.ts).
// - Slices would make journal frames and replication messages small. So what bulk clients append is written and sent
//   once per round (round.ts), which ends when no client waits any more, or when it is full. A quiet client's appends
//   leave at once.
// - Background work gets its share (background-shares.ts), and more of the time that clients leave.
//
// README.md beside this file explains slices, rounds, and quiet and bulk clients.

import { assert } from '#foundation/base/assert.ts'
import type { Clock, Timer, Timers } from '../env.ts'
import { BACKGROUND_SHARES, type BackgroundKind, BackgroundShares, type BackgroundStep } from './background-shares.ts'
import { ClientShares, NEGLIGIBLE_SHARE, type ScheduledClient, THREAD_BYTES_PER_MS } from './client-shares.ts'
import { SchedulerRound } from './round.ts'

/** No request starts in a slice after this long. A request is never interrupted. */
export const SLICE_MS = 0.3
/**
 * The slice once no quiet client, peer or background work has needed the node for `afterMs`. Fewer turns save CPU time.
 */
export const BULK_SLICE = { ms: 4, afterMs: 250 }
/** After a long turn, a slice takes this fraction of its time, so that unscheduled work can't starve the clients. */
const SLICE_PER_TURN = 1 / 4
/** The limit of such a slice, and of the time in which clients with a negligible share start without queueing. */
export const SLICE_MS_MAX = 40
/** The node is idle this long after a client's request, which usually leaves that request the time to commit. */
const IDLE_AFTER_MS = 2

export type WorkKind = 'client' | BackgroundKind

export class LoopScheduler {
  /** Receives the queueing delay of each task that had to wait. */
  onDelay: (kind: WorkKind, ms: number) => void = () => {}
  readonly #clock: Clock
  readonly #timers: Timers
  readonly #taskMsMin: number
  readonly #clients = new ClientShares()
  readonly #background = new BackgroundShares()
  readonly #round = new SchedulerRound()
  #lastRequestMs = -Infinity
  /** The task that runs now, and when it began. */
  #running: ScheduledClient | undefined
  #step: BackgroundStep | undefined
  #beganMs = 0
  #isBulk = false
  /** The client whose `resume` is running. */
  #resumed: ScheduledClient | undefined
  /** The time that clients have taken of the current slice. */
  #spentMs = 0
  /** The length to which a long turn has stretched the running slice. */
  #stretchedSliceMs = 0
  #shortSlicesUntilMs = -Infinity
  /** When the last slice ended, or the first work had to wait. */
  #yieldedMs = 0
  /** True while `#plan` or `#runSlice` is pending. */
  #isActive = false
  #idleTimer: Timer | undefined

  /**
   * Every task is charged at least `taskMsMin`. The simulator raises it, because its clock stands still during a task.
   */
  constructor({ clock, timers }: { readonly clock: Clock; readonly timers: Timers }, taskMsMin = 0.002) {
    this.#clock = clock
    this.#timers = timers
    this.#taskMsMin = taskMsMin
  }

  /** True during a request of a bulk client. Its appends should wait for `afterRound`. */
  get isBulk(): boolean {
    return this.#isBulk
  }

  /** True during a request of a quiet client. Its appends may overtake those of others. */
  get isQuiet(): boolean {
    return this.#running !== undefined && !this.#isBulk
  }

  /**
   * Returns true if the client may start one request now, and must then call `end`. Otherwise the client waits for its
   * `resume`.
   */
  begin(client: ScheduledClient): boolean {
    if (client.isWaiting) return false
    const nowMs = this.#clock.monotonicMs()
    const share = client.share(nowMs)
    const isNext = client === this.#resumed || this.#clients.isFirst(share, nowMs)
    // Queueing a thousand equal clients would cost a tenth of their CPU time, and not change their order.
    const limitMs = share < NEGLIGIBLE_SHARE ? SLICE_MS_MAX : this.#sliceMs(nowMs)
    if (isNext && this.#spentMs < limitMs && this.#running === undefined) {
      this.#running = client
      this.#isBulk = !this.#clients.isQuiet(client, share, nowMs)
      if (!this.#isBulk) this.keepSlicesShort(nowMs)
      this.#beganMs = nowMs
      return true
    }
    if (this.#clients.isEmpty) this.#yieldedMs = nowMs
    this.#clients.add(client, nowMs)
    this.#activate()
    return false
  }

  end(client: ScheduledClient, requestBytes: number): void {
    assert(client === this.#running, 'a request ends that has not begun')
    const nowMs = this.#clock.monotonicMs()
    const ms = Math.max(nowMs - this.#beganMs, this.#taskMsMin)
    this.#clients.charge(client, ms, requestBytes, nowMs)
    this.#round.charge(ms, requestBytes)
    this.#spentMs += ms
    this.#lastRequestMs = nowMs
    this.#running = undefined
    this.#isBulk = false
    // The next slice begins with the next turn, so that the next request of an idle node need not queue.
    if (this.#spentMs >= SLICE_MS) this.#activate()
  }

  /** Calls back at the end of the round. If no client is waiting, that is the end of this turn. */
  afterRound(callback: () => void): void {
    if (!this.#round.addCallback(callback)) return
    this.#round.begin(this.#clock.monotonicMs())
    this.#activate()
  }

  /**
   * Counts a log or Raft group that the running request leaves to the end of the round. `isNew`: it was not waiting
   * yet.
   */
  countRoundItem(isNew: boolean): void {
    this.#round.countItem(isNew)
  }

  /**
   * Counts the compressed bytes that another thread has processed for the running request. Otherwise one slice and one
   * round would take all requests in flight, and both cores would idle during their fsync.
   */
  countOffloaded(bytes: number): void {
    this.#round.chargeTime(bytes / THREAD_BYTES_PER_MS)
    this.keepSlicesShort(this.#beganMs)
  }

  /** Announces work that should not wait long between two turns. */
  keepSlicesShort(nowMs = this.#clock.monotonicMs()): void {
    this.#shortSlicesUntilMs = nowMs + BULK_SLICE.afterMs
  }

  #sliceMs(nowMs: number): number {
    return Math.max(nowMs < this.#shortSlicesUntilMs ? SLICE_MS : BULK_SLICE.ms, this.#stretchedSliceMs)
  }

  /** Keeps large appends from ending the current round early. */
  keepRoundLong(): void {
    this.#round.keepLong()
  }

  /**
   * Resolves when background work may process the `bytes` that it has read. The time until its next I/O is charged to
   * its kind, and should be about a slice.
   */
  pace(kind: BackgroundKind, bytes: number, share: number = BACKGROUND_SHARES[kind]): Promise<void> {
    this.keepSlicesShort()
    return new Promise((start) => {
      this.#background.add({ kind, bytes, share, start, sinceMs: this.#clock.monotonicMs() })
      this.#activate()
    })
  }

  #activate(): void {
    if (this.#isActive) return
    this.#isActive = true
    this.#timers.soon(this.#plan)
  }

  /** Runs in the turn between two slices, in which the writes and messages that I/O events have caused are started. */
  readonly #plan = (): void => {
    const nowMs = this.#clock.monotonicMs()
    const hasClients = !this.#clients.isEmpty
    const step = this.#background.isEmpty ? undefined : this.#nextStep(nowMs)
    this.#spentMs = 0
    this.#isActive = hasClients || step !== undefined
    // A step runs in microtasks, so only the next callback can tell how long it took.
    if (step !== undefined) this.#timers.soon(() => this.#startStep(step))
    if (this.#isActive) this.#timers.soon(this.#runSlice)
    if (!hasClients || this.#round.isDue(nowMs)) this.#round.end()
  }

  #nextStep(nowMs: number): BackgroundStep | undefined {
    const unqueued = nowMs < this.#lastRequestMs + IDLE_AFTER_MS ? 'serving' : 'idle'
    const step = this.#background.take(nowMs, this.#clients.isEmpty ? unqueued : 'saturated')
    if (step !== undefined || this.#idleTimer !== undefined) return step
    this.#idleTimer = this.#timers.after(IDLE_AFTER_MS, () => {
      this.#idleTimer = undefined
      this.#activate()
    })
    return undefined
  }

  #startStep(step: BackgroundStep): void {
    this.#step = step
    this.#beganMs = this.#clock.monotonicMs()
    this.onDelay(step.kind, this.#beganMs - step.sinceMs)
    step.start()
  }

  readonly #runSlice = (): void => {
    this.#timers.soon(this.#plan)
    const nowMs = this.#clock.monotonicMs()
    if (this.#step !== undefined) {
      this.#background.charge(this.#step, Math.max(nowMs - this.#beganMs, this.#taskMsMin), nowMs)
      this.#step = undefined
    }
    this.#stretchedSliceMs = Math.min((nowMs - this.#yieldedMs) * SLICE_PER_TURN, SLICE_MS_MAX)
    for (this.#spentMs = 0; this.#spentMs < this.#sliceMs(nowMs) && !this.#clients.isEmpty;) {
      const client = this.#clients.take()!
      this.onDelay('client', Math.max(0, nowMs - client.waitingSinceMs))
      this.#resumed = client
      client.resume()
    }
    this.#resumed = undefined
    this.#yieldedMs = this.#clock.monotonicMs()
    this.#stretchedSliceMs = 0
    this.#spentMs = 0
  }
}
