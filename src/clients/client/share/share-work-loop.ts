// The loop of a share group's worker, for `chronik consume --share` and for `chronik/queue`. It acquires records only
// for free slots, and runs a task for them while their locks are renewed. To hand a record back is to release it
// without using up a delivery attempt.

import { Condition } from '#foundation/env/condition.ts'
import { nextTurn } from '#foundation/env/turns.ts'
import type { Cluster } from '../cluster.ts'
import type { AcknowledgeOutcome } from './acknowledgements.ts'
import type { ShareWorkerTerms } from './share-session.ts'
import { ShareConsumer, type ShareConsumerOptions, type ShareConsumerRecord } from './share-consumer.ts'

export type ShareVerdict = 'accept' | 'release' | 'reject'

export interface ShareTask {
  /** At least one. */
  readonly records: readonly ShareConsumerRecord[]
  /**
   * Frees the task's slot and acknowledges its records, so that the next fetch carries the acknowledgement. Resolves
   * with the outcome for each record. Records of a task that never calls this stay locked until the loop is closed.
   * `text` is the result of an accepted record, or else why the records failed.
   */
  readonly acknowledge: (verdict: ShareVerdict | 'hand-back', text?: string) => Promise<AcknowledgeOutcome[]>
}

export interface ShareWorkLoopOptions extends Pick<
  ShareConsumerOptions,
  'groupId' | 'topics' | 'renewLocks' | 'mayDefer' | 'onLockLost' | 'onRetry'
> {
  /**
   * The worker's retry options and rate limit. The loop always adds `keepsLocks`, so that its locks outlast a leader
   * change.
   */
  readonly terms?: Omit<ShareWorkerTerms, 'keepsLocks'>
  /** The number of slots. A task takes one. */
  readonly concurrency: number
  /** Above 1, one task gets all records of a poll. That may be more than this number, unless `recordsMax` is finite. */
  readonly recordsPerTask: number
  /** The loop stops after this many records. */
  readonly recordsMax: number
  /** If it rejects, the loop stops and throws the error. */
  readonly run: (task: ShareTask) => Promise<void>
  /** Called with the number of records, before their tasks start. */
  readonly afterPoll?: (count: number) => Promise<void>
  /** Called when a poll has returned no record, which it also does while the brokers are unavailable. */
  readonly onEmptyPoll?: () => void
  /** The loop polls again when this returns or resolves, and stops if it throws. */
  readonly onPollError: (error: unknown) => void | Promise<void>
}

const POLL_MS = 200
/**
 * Once tasks have kept the event loop busy for this long, the next one waits for a turn, so that heartbeats and
 * responses get theirs.
 */
const BUSY_MS = 20

export class ShareWorkLoop {
  readonly #cluster: Cluster
  readonly #options: ShareWorkLoopOptions
  readonly #consumer: ShareConsumer
  readonly #changed = new Condition()
  #slots: number
  /** Negative while more tasks run than a lowered concurrency allows. */
  #freeSlots: number
  #recordsLeft: number
  /** The tasks that have not ended, including those that wait for the outcome of their acknowledgement. */
  #tasks = 0
  #failure: { readonly error: unknown } | undefined
  #isStopped = false

  constructor(cluster: Cluster, options: ShareWorkLoopOptions) {
    this.#cluster = cluster
    this.#options = options
    this.#slots = options.concurrency
    this.#freeSlots = options.concurrency
    this.#recordsLeft = options.recordsMax
    // Acquire no more records than requested, because an acquired but unprocessed record wastes one of its delivery
    // attempts.
    const exact = options.recordsPerTask === 1 || options.recordsMax < Infinity
    this.#consumer = new ShareConsumer(cluster, { ...options, exact, terms: { ...options.terms, keepsLocks: true } })
  }

  get hasPartitions(): boolean {
    return this.#consumer.assignment.length > 0
  }

  /** Works until the loop stops, and then waits for its tasks. Throws the first error of a callback. */
  async run(): Promise<void> {
    try {
      while (!this.#isStopped && this.#recordsLeft > 0) await this.#fillSlots()
    } catch (error) {
      this.#fail(error)
    }
    await this.whenIdle()
    if (this.#failure !== undefined) throw this.#failure.error
  }

  /** Starts no further task. Records that arrive from now on are handed back. */
  stop(): void {
    this.#isStopped = true
    this.#consumer.stopAcquiring()
    this.#changed.wake()
  }

  /** Running tasks go on. Records that arrive beyond the new number are handed back, so 0 pauses the loop. */
  setConcurrency(slots: number): void {
    this.#freeSlots += slots - this.#slots
    this.#slots = slots
    this.#changed.wake()
  }

  /** See `HeldRecords.renewIfDue`. */
  renewIfDue(): void {
    this.#consumer.renewIfDue()
  }

  whenIdle(): Promise<void> {
    return this.#changed.until(() => this.#tasks === 0)
  }

  /** Stops, hands back the records that are not acknowledged, and leaves the group. It does not wait for tasks. */
  async close(): Promise<void> {
    this.stop()
    await this.#consumer.handBack()
    await this.#consumer.close()
  }

  /** Stops without notifying the brokers. */
  abort(): void {
    this.stop()
    this.#consumer.abort()
  }

  async #fillSlots(): Promise<void> {
    const { recordsPerTask, afterPoll } = this.#options
    const { clock, timers } = this.#cluster.env
    if (this.#freeSlots <= 0) await this.#changed.until(() => this.#freeSlots > 0 || this.#isStopped)
    // Let the other tasks of this turn finish, so that one fetch acknowledges and replaces them all.
    await nextTurn(timers)
    if (this.#isStopped || this.#freeSlots <= 0) return
    const slots = this.#slots
    const records = await this.#poll(Math.min(this.#freeSlots * recordsPerTask, this.#recordsLeft))
    if (afterPoll !== undefined) await afterPoll(records.length)
    if (records.length === 0) this.#options.onEmptyPoll?.()
    let turnMs = clock.monotonicMs()
    for (let at = 0; at < records.length;) {
      if (clock.monotonicMs() - turnMs >= BUSY_MS) {
        this.renewIfDue()
        await nextTurn(timers)
        turnMs = clock.monotonicMs()
      }
      // A broker without the record limit (KIP-1206) may deliver more records than there are free slots.
      if (this.#freeSlots <= 0)
        await this.#changed.until(() => this.#freeSlots > 0 || this.#isStopped || this.#slots < slots)
      if (this.#isStopped || this.#recordsLeft === 0 || this.#freeSlots <= 0) {
        for (const record of records.slice(at)) void this.#consumer.acknowledge(record, 'hand-back')
        return
      }
      const count = Math.min(recordsPerTask === 1 ? 1 : records.length - at, this.#recordsLeft)
      this.#recordsLeft -= count
      void this.#runTask(records.slice(at, (at += count)))
    }
  }

  async #poll(recordsMax: number): Promise<ShareConsumerRecord[]> {
    try {
      return await this.#consumer.poll(POLL_MS, recordsMax)
    } catch (error) {
      await this.#options.onPollError(error)
      return []
    }
  }

  async #runTask(records: readonly ShareConsumerRecord[]): Promise<void> {
    let hasSlot = true
    const freeSlot = (): void => {
      if (hasSlot) this.#freeSlots++
      hasSlot = false
      if (this.#freeSlots === 1 || this.#tasks === 0) this.#changed.wake()
    }
    const acknowledge: ShareTask['acknowledge'] = (verdict, text) => {
      freeSlot()
      if (records.length === 1)
        return this.#consumer.acknowledge(records[0]!, verdict, text).then((outcome) => [outcome])
      return Promise.all(records.map((record) => this.#consumer.acknowledge(record, verdict, text)))
    }
    this.#freeSlots--
    this.#tasks++
    try {
      await this.#options.run({ records, acknowledge })
    } catch (error) {
      this.#fail(error)
    }
    this.#tasks--
    freeSlot()
  }

  #fail(error: unknown): void {
    this.#failure ??= { error }
    this.stop()
  }
}
