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

export type QueuedOutcome<Response> = WorkerOutcome<Response> | { readonly kind: 'timeout' | 'queue-full' }

export type WorkerEnv = Pick<Env, 'workers' | 'timers'> & { readonly host: Pick<Host, 'compute'> }

/** A request's CPU time counts from this long after its start, so that short requests are not measured. */
const UNMEASURED_MS = 50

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
  async run(request: Request, size: number, timeoutMsMin = 0): Promise<QueuedOutcome<Response>> {
    if (this.#closed) return { kind: 'stopped' }
    const { lengthMax, sizeMax, idleMs } = this.#options
    if (this.#length >= lengthMax || (this.#length > 0 && this.#size + size > sizeMax)) {
      return { kind: 'queue-full' }
    }
    this.#length += 1
    this.#size += size
    this.#idleTimer?.cancel()
    try {
      return await this.#enqueue(() => this.#execute(request, timeoutMsMin))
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

  async #execute(request: Request, timeoutMsMin: number): Promise<QueuedOutcome<Response>> {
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
    const expire = (): void => timeout.resolve({ kind: 'timeout' })
    const timer =
      cpuTime === undefined
        ? this.#env.timers.after(timeoutMs, expire)
        : this.#afterCpuTime(this.#thread, timeoutMs, expire, timeout.reject)
    let outcome: QueuedOutcome<Response> | undefined
    try {
      outcome = await Promise.race([this.#thread.run(request), timeout.promise])
      return outcome
    } finally {
      timer.cancel()
      if (outcome?.kind !== 'done') await this.#stopThread()
    }
  }

  #afterCpuTime(
    thread: WorkerThread<Request, Response>,
    ms: number,
    expire: () => void,
    fail: (error: unknown) => void,
  ): Pick<Timer, 'cancel'> {
    let isCancelled = false
    let firstMs: number | undefined
    const measure = async (): Promise<void> => {
      const nowMs = await thread.cpuMs?.()
      if (isCancelled) return
      firstMs ??= nowMs
      const leftMs = nowMs === undefined ? ms : ms - (nowMs - firstMs!)
      if (leftMs <= 0) return expire()
      timer = this.#env.timers.after(Math.max(UNMEASURED_MS, Math.ceil(leftMs)), () => void measure().catch(fail))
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
