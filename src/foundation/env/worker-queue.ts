// A bounded request queue for one worker thread. The thread is started on demand, and stopped after a request timeout
// or an idle period.

import type { Env, Host, Timer } from './env.ts'
import type { WorkerLimits, WorkerOutcome, WorkerProgram, WorkerThread } from './workers.ts'

export interface WorkerQueueOptions<Request, Response> extends WorkerLimits {
  readonly program: () => Promise<WorkerProgram<Request, Response>>
  /** The timeout of one request, counted from when it leaves the queue. */
  readonly timeoutMs: number
  /**
   * If set, the timeout counts the thread's own CPU time, so that a starved thread never reaches it. A thread's first
   * request, which loads the program, has at least `startMs`.
   */
  readonly cpuTime?: { readonly startMs: number }
  readonly idleMs: number
  /** Bounds on the requests that are waiting or running. A single request may exceed `sizeMax`. */
  readonly lengthMax: number
  readonly sizeMax: number
}

/** A part of a request that has its own limit of CPU time. No two steps of a request have the same id. */
export interface WorkerStep {
  readonly id: number
  readonly cpuMsMax: number
}

export interface RequestLimits {
  readonly timeoutMsMin?: number
  /** Returns the step that the thread is in. It needs `cpuTime`. */
  readonly currentStep?: (() => WorkerStep | undefined) | undefined
  /** See `WorkerThread.run`. */
  readonly transfer?: readonly ArrayBuffer[]
}

export type QueuedOutcome<Response> =
  | WorkerOutcome<Response>
  /** With `step`, that step has exceeded its own limit. */
  | { readonly kind: 'timeout'; readonly step?: WorkerStep }
  | { readonly kind: 'queue-full' }

export type WorkerEnv = Pick<Env, 'workers' | 'timers'> & { readonly host: Pick<Host, 'compute'> }

/** A request's CPU time counts from this long after its start, so that short requests are not measured. */
const UNMEASURED_MS = 50
const STEP_POLL_MS = 100

export class WorkerQueue<Request, Response> {
  readonly #env: WorkerEnv
  readonly #options: WorkerQueueOptions<Request, Response>
  #thread: WorkerThread<Request, Response> | undefined
  /** Resolves when everything queued so far has finished. Never rejects. */
  #tail: Promise<unknown> = Promise.resolve()
  #length = 0
  #size = 0
  #idleTimer: Timer | undefined
  #closed = false

  constructor(env: WorkerEnv, options: WorkerQueueOptions<Request, Response>) {
    this.#env = env
    this.#options = options
  }

  /**
   * Queues the request, which counts as `size` towards `sizeMax`. Its timeout is at least `timeoutMsMin`. Rejects if the
   * handler throws.
   */
  async run(request: Request, size: number, limits: RequestLimits = {}): Promise<QueuedOutcome<Response>> {
    if (this.#closed) return { kind: 'stopped' }
    const { lengthMax, sizeMax, idleMs } = this.#options
    if (this.#length >= lengthMax || (this.#length > 0 && this.#size + size > sizeMax)) {
      return { kind: 'queue-full' }
    }
    this.#length += 1
    this.#size += size
    this.#idleTimer?.cancel()
    try {
      return await this.#enqueue(() => this.#execute(request, limits))
    } finally {
      this.#length -= 1
      this.#size -= size
      if (this.#length === 0 && !this.#closed) {
        this.#idleTimer = this.#env.timers.after(idleMs, () => {
          void this.#enqueue(() => this.#stopThread())
        })
      }
    }
  }

  /** Requests that are waiting or running end as `stopped`. */
  async close(): Promise<void> {
    this.#closed = true
    this.#idleTimer?.cancel()
    await this.#stopThread()
    await this.#tail
  }

  #enqueue<T>(work: () => Promise<T>): Promise<T> {
    const result = this.#tail.then(work)
    this.#tail = Promise.allSettled([result]).then(() => undefined)
    return result
  }

  async #execute(request: Request, limits: RequestLimits): Promise<QueuedOutcome<Response>> {
    const { timeoutMsMin = 0, currentStep, transfer } = limits
    const { cpuTime } = this.#options
    const startMs = this.#thread === undefined ? (cpuTime?.startMs ?? 0) : 0
    const timeoutMs = Math.max(this.#options.timeoutMs, timeoutMsMin, startMs)
    if (this.#thread === undefined && !this.#closed) {
      // `compute` only matters in the simulator, which stops its clock until the program is loaded.
      const program = await this.#env.host.compute(this.#options.program)
      if (!this.#closed) this.#thread = this.#env.workers.start(program, this.#options)
    }
    if (this.#thread === undefined) return { kind: 'stopped' }
    const timeout = Promise.withResolvers<QueuedOutcome<Response>>()
    const expire = (step?: WorkerStep): void => timeout.resolve({ kind: 'timeout', ...(step && { step }) })
    const timer =
      cpuTime === undefined
        ? this.#env.timers.after(timeoutMs, expire)
        : this.#afterCpuTime(this.#thread, timeoutMs, currentStep, expire, timeout.reject)
    let outcome: QueuedOutcome<Response> | undefined
    try {
      outcome = await Promise.race([this.#thread.run(request, transfer), timeout.promise])
      return outcome
    } finally {
      timer.cancel()
      if (outcome?.kind !== 'done') await this.#stopThread()
    }
  }

  #afterCpuTime(
    thread: WorkerThread<Request, Response>,
    ms: number,
    currentStep: RequestLimits['currentStep'],
    expire: (step?: WorkerStep) => void,
    fail: (error: unknown) => void,
  ): Pick<Timer, 'cancel'> {
    let isCancelled = false
    let firstMs: number | undefined
    let watched: { readonly id: number; readonly sinceMs: number } | undefined
    const measure = async (): Promise<void> => {
      const stepBefore = currentStep?.()
      const nowMs = await thread.cpuMs?.()
      if (isCancelled) return
      firstMs ??= nowMs
      const leftMs = nowMs === undefined ? ms : ms - (nowMs - firstMs!)
      const step = currentStep?.()
      // A reading counts for a step only if the thread was in it both before and after.
      if (step !== undefined && step.id === stepBefore?.id && nowMs !== undefined) {
        if (watched?.id !== step.id) watched = { id: step.id, sinceMs: nowMs }
        if (nowMs - watched.sinceMs >= step.cpuMsMax) return expire(step)
      }
      if (leftMs <= 0) return expire()
      const waitMs = currentStep === undefined ? leftMs : Math.min(leftMs, STEP_POLL_MS)
      timer = this.#env.timers.after(Math.max(UNMEASURED_MS, Math.ceil(waitMs)), () => void measure().catch(fail))
    }
    let timer = this.#env.timers.after(UNMEASURED_MS, () => void measure().catch(fail))
    return {
      cancel() {
        isCancelled = true
        timer.cancel()
      },
    }
  }

  async #stopThread(): Promise<void> {
    const thread = this.#thread
    this.#thread = undefined
    await thread?.stop()
  }
}
