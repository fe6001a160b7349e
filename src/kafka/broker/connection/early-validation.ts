// Gives the compressed batches of a connection's queued Produce requests to the validation thread, and has their
// summaries ready when the requests start. The requests start in their usual order, and are checked against the
// leadership and the configs of that moment. So nothing can come between a batch's validation and its append.

import type { Timer } from '#foundation/env/env.ts'
import { TASKS_MAX } from '#foundation/env/shared-tasks.ts'
import { ProtocolError } from '#foundation/protocol/errors.ts'
import { readRequestHeader } from '#foundation/protocol/headers.ts'
import { produce } from '#foundation/protocol/messages/produce.ts'
import { Reader } from '#foundation/protocol/reader.ts'
import { codecIdAt } from '#foundation/records/batch-header.ts'
import type { BatchSummaries, RecordsSummary } from '#foundation/records/validate.ts'
import type { ClientConnectionOptions } from './connection-options.ts'
import { isProduce } from './request-queue.ts'
import { QUEUE_BYTES, type ThreadRun } from './validation-thread.ts'

/** A smaller batch costs the event loop about as much to hand over as to decompress. */
export const BATCH_BYTES_MIN = 4 * 1024
/**
 * A request of this size keeps the event loop busy for a millisecond or more, so it is left to the thread. The event
 * loop takes a smaller one back if the thread has not begun it when its turn comes, so that both cores stay busy.
 */
export const LARGE_REQUEST_BYTES_MIN = 32 * 1024
/** An idempotent producer has at most five requests in flight. */
const REQUESTS_AHEAD_MAX = 5
/** A request with more topics and partitions is left to the event loop, because it would be costly to decode twice. */
const ELEMENTS_MAX = 512
/** One connection's part of the thread's queue. */
const TASKS_PER_CONNECTION_MAX = TASKS_MAX / 4
const BYTES_PER_CONNECTION_MAX = QUEUE_BYTES / 2
/** After this wait a request starts without its summaries, whatever keeps the thread busy. */
export const WAIT_MS_MAX = 50
/**
 * A connection is looked at for this many Produce requests after one with a batch for the thread. It is left alone for
 * as many after a batch that the thread could not summarize.
 */
const REMEMBERED_REQUESTS = 16

interface Task {
  readonly slot: number
  readonly bytes: number
}

type Options = Pick<ClientConnectionOptions, 'validationThread' | 'scheduler' | 'timers'>

export class EarlyValidation implements BatchSummaries {
  readonly #options: Options
  readonly #resume: () => void
  #run: ThreadRun | undefined
  /** The tasks of the requests that have been looked at, by frame. Created on first use. */
  #tasks: Map<Uint8Array, Task[]> | undefined
  /** The request that is starting. */
  #starting: Uint8Array | undefined
  /** Count down with each Produce request. See `REMEMBERED_REQUESTS`. */
  #worthwhileRequests = 0
  #skippedRequests = 0
  #isWaiting = false
  /** Runs from the first wait of the next request until it starts. */
  #deadline: Timer | 'passed' | undefined

  /** `resume` is called when a request that `mustWait` may be able to start. */
  constructor(options: Options, resume: () => void) {
    this.#options = options
    this.#resume = resume
  }

  /**
   * Whether a recent Produce request had a batch for the thread. Other connections never pay for decoding their
   * requests twice, and only a client that may write to a topic can use the thread.
   */
  get isWorthwhile(): boolean {
    return this.#worthwhileRequests > 0 && this.#skippedRequests === 0
  }

  /** Whether the next request waits for the thread. */
  get isWaiting(): boolean {
    return this.#isWaiting
  }

  /**
   * Hands over the batches of the first `queued` requests. `startsNow`: the very first is not going to wait. `rankMs`
   * is the connection's place in the thread's queue.
   */
  offer(queued: readonly Uint8Array[], startsNow: boolean, rankMs: number): void {
    let hasAdded = false
    for (let i = 0; i < Math.min(queued.length, REQUESTS_AHEAD_MAX); i++) {
      const frame = queued[i]!
      const bytesMin = i === 0 && startsNow ? LARGE_REQUEST_BYTES_MIN : BATCH_BYTES_MIN
      if (frame.length < bytesMin || !isProduce(frame) || this.#tasksOf(frame) !== undefined) continue
      const run = this.#options.validationThread.demand()
      if (run === undefined || !this.#add(run, frame, rankMs)) break
      hasAdded = true
    }
    if (hasAdded) this.#run!.thread.wake()
  }

  /** Returns false if the connection's part of the queue is full, so that the request is offered again later. */
  #add(run: ThreadRun, frame: Uint8Array, rankMs: number): boolean {
    const all = (this.#tasks ??= new Map())
    let count = 0
    let bytes = frame.length
    for (const tasks of all.values()) {
      count += tasks.length
      for (const task of tasks) bytes += task.bytes
    }
    if (count >= TASKS_PER_CONNECTION_MAX || (count > 0 && bytes > BYTES_PER_CONNECTION_MAX)) return false
    const tasks: Task[] = []
    bytes -= frame.length
    for (const batch of batchesOf(frame).filter(isForThread)) {
      if (count >= TASKS_PER_CONNECTION_MAX || (bytes += batch.length) > BYTES_PER_CONNECTION_MAX) break
      // Each further task of a connection ranks a millisecond later, so that connections take turns.
      const slot = run.tasks.add(batch, rankMs + count++)
      if (slot !== undefined) tasks.push({ slot, bytes: batch.length })
    }
    this.#run = run
    all.set(frame, tasks)
    return true
  }

  /** Whether the request should not start before `resume`. */
  mustWait(frame: Uint8Array): boolean {
    const tasks = this.#tasksOf(frame)
    if (tasks === undefined || this.#deadline === 'passed') return false
    const shared = this.#run!.tasks
    const isSmall = frame.length < LARGE_REQUEST_BYTES_MIN
    if (tasks.every(({ slot }) => (isSmall && shared.isQueued(slot)) || shared.isDoneOrAwait(slot))) return false
    this.#isWaiting = true
    this.#options.validationThread.onceProgress(this.#onProgress)
    this.#deadline ??= this.#options.timers.after(WAIT_MS_MAX, () => {
      this.#deadline = 'passed'
      this.#onProgress()
    })
    return true
  }

  onRequestStarting(frame: Uint8Array): void {
    this.#starting = frame
    this.#endWait()
    if (this.#worthwhileRequests === 0 || !isProduce(frame)) return
    this.#worthwhileRequests--
    if (this.#skippedRequests > 0) this.#skippedRequests--
  }

  summaryOf(batch: Uint8Array): RecordsSummary | undefined {
    if (!isForThread(batch)) return undefined
    this.#worthwhileRequests = REMEMBERED_REQUESTS
    for (const { slot, bytes } of (this.#starting && this.#tasksOf(this.#starting)) ?? []) {
      const result = bytes === batch.length ? this.#run!.tasks.resultFor(slot, batch) : undefined
      if (result === undefined) continue
      this.#options.validationThread.summarizedBatches++
      this.#options.scheduler.countOffloaded(bytes)
      return this.#run!.summaryOfResult(result)
    }
    return undefined
  }

  /** A batch that is appended later, after a wait, has no summary any more. */
  onRequestStarted(frame: Uint8Array): void {
    this.#starting = undefined
    this.#forget(frame)
  }

  /** Ends all tasks, and leaves the queued requests to the event loop. */
  clear(): void {
    for (const frame of this.#tasks?.keys() ?? []) this.#forget(frame)
    this.#endWait()
  }

  #endWait(): void {
    if (typeof this.#deadline === 'object') this.#deadline.cancel()
    this.#deadline = undefined
    this.#isWaiting = false
  }

  #forget(frame: Uint8Array): void {
    const tasks = this.#tasksOf(frame)
    if (tasks === undefined) return
    const shared = this.#run!.tasks
    for (const { slot } of tasks) {
      if (shared.hasEndedWithoutResult(slot)) this.#skippedRequests = REMEMBERED_REQUESTS
      shared.remove(slot)
    }
    this.#tasks!.delete(frame)
    // An idle connection must not keep the queue of a thread that has ended.
    if (this.#tasks!.size === 0) this.#run = undefined
  }

  /** Undefined if the request has not been looked at, or its thread has ended. */
  #tasksOf(frame: Uint8Array): readonly Task[] | undefined {
    if (this.#run !== undefined && this.#run !== this.#options.validationThread.run) {
      this.#run = undefined
      this.#tasks = undefined
    }
    return this.#tasks?.get(frame)
  }

  readonly #onProgress = (): void => {
    if (!this.#isWaiting) return
    this.#isWaiting = false
    this.#resume()
  }
}

const isForThread = (batch: Uint8Array): boolean =>
  batch.length >= BATCH_BYTES_MIN && batch.length <= BYTES_PER_CONNECTION_MAX && codecIdAt(batch, 0) !== 0

function batchesOf(frame: Uint8Array): Uint8Array[] {
  try {
    const reader = new Reader(frame).limitAsRequest(ELEMENTS_MAX)
    const { apiVersion } = readRequestHeader(reader)
    if (apiVersion < produce.minVersion || apiVersion > produce.maxVersion) return []
    const { topicData } = produce.request.read(reader, apiVersion)
    return topicData.flatMap(({ partitionData }) => partitionData.flatMap(({ records }) => (records ? [records] : [])))
  } catch (error) {
    // A malformed request is rejected when it starts.
    if (error instanceof ProtocolError) return []
    throw error
  }
}
