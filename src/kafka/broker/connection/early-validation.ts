// Gives the compressed batches of a connection's queued Produce requests to the validation thread, and has their
// summaries ready when the requests start. The requests start in their usual order, and are checked against the
// leadership and the configs of that moment. So nothing can come between a batch's validation and its append.

import type { LoopScheduler } from '#foundation/env/scheduler/loop-scheduler.ts'
import { ProtocolError } from '#foundation/protocol/errors.ts'
import { readRequestHeader } from '#foundation/protocol/headers.ts'
import { produce } from '#foundation/protocol/messages/produce.ts'
import { Reader } from '#foundation/protocol/reader.ts'
import { codecIdAt } from '#foundation/records/batch-header.ts'
import type { BatchSummaries, RecordsSummary } from '#foundation/records/validate.ts'
import type { ClientConnectionOptions } from './connection-options.ts'
import { isProduce } from './request-queue.ts'
import { QUEUE_BYTES, type ThreadRun, type ValidationThread } from './validation-thread.ts'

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

interface Task {
  readonly slot: number
  readonly bytes: number
}

export class EarlyValidation implements BatchSummaries {
  readonly #thread: ValidationThread
  readonly #scheduler: LoopScheduler
  readonly #resume: () => void
  /** The run that the tasks belong to. */
  #run: ThreadRun | undefined
  /** The tasks of the requests that have been looked at, by frame. Created on first use. */
  #tasks: Map<Uint8Array, Task[]> | undefined
  /** The request that is starting. */
  #starting: Uint8Array | undefined
  #isWorthwhile = false
  #isWaiting = false

  /** `resume` is called when a request that `mustWait` may be able to start. */
  constructor(
    { validationThread, scheduler }: Pick<ClientConnectionOptions, 'validationThread' | 'scheduler'>,
    resume: () => void,
  ) {
    this.#thread = validationThread
    this.#scheduler = scheduler
    this.#resume = resume
  }

  /**
   * Whether the last Produce request had a batch for the thread. Other connections never pay for decoding their
   * requests twice, and only a client that may write to a topic can use the thread.
   */
  get isWorthwhile(): boolean {
    return this.#isWorthwhile
  }

  /** Whether the next request waits for the thread. */
  get isWaiting(): boolean {
    return this.#isWaiting
  }

  /** Hands over the batches of the first `queued` requests. `startsNow`: the very first is not going to wait. */
  offer(queued: readonly Uint8Array[], startsNow: boolean, rank: number): void {
    let hasAdded = false
    for (let i = 0; i < Math.min(queued.length, REQUESTS_AHEAD_MAX); i++) {
      const frame = queued[i]!
      const bytesMin = i === 0 && startsNow ? LARGE_REQUEST_BYTES_MIN : BATCH_BYTES_MIN
      if (frame.length < bytesMin || !isProduce(frame) || this.#tasksOf(frame) !== undefined) continue
      const run = this.#thread.demand()
      if (run === undefined) return
      const tasks: Task[] = []
      for (const batch of batchesOf(frame).filter(isForThread)) {
        // The fraction keeps a connection's requests in order.
        const slot = run.tasks.add(batch, rank + i / 1024)
        if (slot !== undefined) tasks.push({ slot, bytes: batch.length })
      }
      this.#run = run
      this.#tasks ??= new Map()
      this.#tasks.set(frame, tasks)
      hasAdded ||= tasks.length > 0
    }
    if (hasAdded) this.#run!.thread.wake()
  }

  /** Whether the request should not start before `resume`. */
  mustWait(frame: Uint8Array): boolean {
    const tasks = this.#tasksOf(frame)
    if (tasks === undefined) return false
    const shared = this.#run!.tasks
    const isSmall = frame.length < LARGE_REQUEST_BYTES_MIN
    if (tasks.every(({ slot }) => (isSmall && shared.isQueued(slot)) || shared.isDoneOrAwait(slot))) return false
    this.#isWaiting = true
    this.#thread.onceProgress(this.#onProgress)
    return true
  }

  onRequestStarting(frame: Uint8Array): void {
    this.#starting = frame
    this.#isWaiting = false
    if (isProduce(frame)) this.#isWorthwhile = false
  }

  summaryOf(batch: Uint8Array): RecordsSummary | undefined {
    if (!isForThread(batch)) return undefined
    this.#isWorthwhile = true
    for (const { slot, bytes } of (this.#starting && this.#tasksOf(this.#starting)) ?? []) {
      const result = bytes === batch.length ? this.#run!.tasks.resultFor(slot, batch) : undefined
      if (result === undefined) continue
      this.#thread.summarizedBatches++
      this.#scheduler.countOffloaded(bytes)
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
    this.#isWorthwhile = false
    this.#isWaiting = false
  }

  #forget(frame: Uint8Array): void {
    const tasks = this.#tasksOf(frame)
    if (tasks === undefined) return
    for (const { slot } of tasks) this.#run!.tasks.remove(slot)
    this.#tasks!.delete(frame)
    // An idle connection must not keep the queue of a thread that has ended.
    if (this.#tasks!.size === 0) this.#run = undefined
  }

  /** Undefined if the request has not been looked at, or its thread has ended. */
  #tasksOf(frame: Uint8Array): readonly Task[] | undefined {
    if (this.#run !== undefined && this.#run !== this.#thread.run) {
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
  batch.length >= BATCH_BYTES_MIN && batch.length <= QUEUE_BYTES / 2 && codecIdAt(batch, 0) !== 0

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
