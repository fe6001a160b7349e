// A node's thread for decompressing produced batches and checking their records (decision 0207). It starts when a batch
// first needs it, and stops when it is idle. Nothing depends on it: the event loop validates every batch for which it
// has no summary.

import { stackOfError } from '#foundation/base/error-text.ts'
import { type MemoryBudget, VALIDATION_THREAD_BYTES, fitsValidationThread } from '#foundation/base/memory-budget.ts'
import type { Env, Timer } from '#foundation/env/env.ts'
import { SharedTasks } from '#foundation/env/shared-tasks.ts'
import type { SpareCore, TaskThread } from '#foundation/env/spare-core.ts'
import type { RecordsSummary } from '#foundation/records/validate.ts'

/** The memory for the copies of the batches that the thread has yet to summarize, or whose requests have yet to start. */
export const QUEUE_BYTES = 4 * 1024 * 1024
/** The thread stops after a whole period without a batch. A node that can't run it looks again after the same time. */
export const IDLE_MS = 60_000

/** A thread that has been started, with its queue. A task is valid only for the run that it was added to. */
export interface ThreadRun {
  readonly tasks: SharedTasks
  readonly thread: TaskThread
  readonly summaryOfResult: (result: Float64Array) => RecordsSummary
}

type ThreadEnv = Pick<Env, 'spareCore' | 'timers' | 'host' | 'log'>

export class ValidationThread {
  /** The batches that the event loop did not have to decompress. */
  summarizedBatches = 0
  readonly #env: ThreadEnv
  readonly #spareCore: SpareCore | undefined
  readonly #shards: number
  /** Undefined until the thread is ready. */
  #run: ThreadRun | undefined
  #thread: TaskThread | undefined
  /** Set from the start of the thread until another may be started. */
  #timer: Timer | undefined
  #wasNeeded = false
  #isClosed = false
  readonly #waiting = new Set<() => void>()

  /** `shards` is the number of nodes that share this machine's cores. */
  constructor(env: ThreadEnv, budget: MemoryBudget, shards: number) {
    this.#env = env
    this.#spareCore = fitsValidationThread(budget.bytes) ? env.spareCore : undefined
    this.#shards = shards
    budget.track('runtime', () => (this.#thread === undefined ? 0 : VALIDATION_THREAD_BYTES))
  }

  /** Undefined while no thread is ready. */
  get run(): ThreadRun | undefined {
    return this.#run
  }

  /** Like `run`, and starts the thread or keeps it from stopping. */
  demand(): ThreadRun | undefined {
    this.#wasNeeded = true
    if (this.#timer !== undefined || this.#spareCore === undefined || this.#isClosed) return this.#run
    this.#timer = this.#env.timers.after(IDLE_MS, this.#stopIfIdle)
    this.#start(this.#spareCore).catch(this.#onFailed)
    return undefined
  }

  /** Calls back once, when an awaited task is done or the thread has ended. */
  onceProgress(callback: () => void): void {
    this.#waiting.add(callback)
  }

  close(): void {
    this.#isClosed = true
    this.#timer?.cancel()
    this.#stop()
  }

  async #start(spareCore: SpareCore): Promise<void> {
    if (!spareCore.exists(this.#shards)) return
    // `compute` only matters in the simulator, which stops its clock until the program is loaded.
    const program = await this.#env.host.compute(() => import('./validation-program.ts'))
    if (this.#isClosed || this.#thread !== undefined) return
    const tasks = new SharedTasks(QUEUE_BYTES)
    const onProgress = (): void => {
      this.#run ??= { tasks, thread, summaryOfResult: program.summaryOfResult }
      this.#resumeWaiting()
    }
    const thread = spareCore.start(program, tasks.memory, { onProgress, onFailed: this.#onFailed })
    this.#thread = thread
  }

  readonly #stopIfIdle = (): void => {
    const isBusy = this.#wasNeeded && this.#thread !== undefined
    this.#wasNeeded = false
    this.#timer = isBusy ? this.#env.timers.after(IDLE_MS, this.#stopIfIdle) : undefined
    if (!isBusy) this.#stop()
  }

  readonly #onFailed = (error: unknown): void => {
    const message = 'the validation thread failed; the event loop validates all batches until the thread is restarted'
    this.#env.log.warn(message, { error: stackOfError(error) })
    this.#stop()
  }

  #stop(): void {
    this.#thread?.stop()
    this.#thread = undefined
    this.#run = undefined
    this.#resumeWaiting()
  }

  #resumeWaiting(): void {
    const waiting = [...this.#waiting]
    this.#waiting.clear()
    for (const callback of waiting) callback()
  }
}
