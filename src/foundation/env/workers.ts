// The interface to worker threads, for pure computations whose cost a client controls. A thread can be terminated at
// any time and has its own heap, so such work can neither stall the event loop nor exhaust the node's memory.
// `WorkerQueue` adds a queue and timeouts.

export type WorkerHandler<Request, Response> = (request: Request) => Promise<Response>

/**
 * Collects the thread's garbage if there is much of it. The heap limit counts garbage too, so a handler that works
 * through many items calls this between them. It takes a few microseconds otherwise. Buffers lie outside the heap, so
 * a handler that has dropped a large one sets `isForced`.
 */
export type RelieveHeap = (isForced?: boolean) => void

/**
 * The exports of a module that runs in a worker thread. Load the module only with `import()`, so that the bundler emits
 * it as a separate file with these exports. The handler must not use `Env`, and its requests and responses must survive
 * `structuredClone`.
 */
export interface WorkerProgram<Request, Response> {
  readonly workerModuleUrl: string
  /** Called once in each thread. */
  loadWorkerHandler(relieveHeap?: RelieveHeap): Promise<WorkerHandler<Request, Response>>
}

export type WorkerOutcome<Response> =
  | { readonly kind: 'done'; readonly response: Response }
  | { readonly kind: 'out-of-memory' | 'stopped' }

export interface WorkerThread<Request, Response> {
  /**
   * One request at a time. Rejects if the handler throws. After any outcome but `done`, the thread accepts no more
   * requests. The request's buffers in `transfer` move to the thread, instead of being copied twice.
   */
  run(request: Request, transfer?: readonly ArrayBuffer[]): Promise<WorkerOutcome<Response>>
  /** The CPU time that the thread has used so far. Undefined if it has ended. The simulator's threads have none. */
  cpuMs?(): Promise<number | undefined>
  /** Interrupts a running request, whose outcome is then `stopped`. Idempotent. */
  stop(): Promise<void>
}

export interface WorkerLimits {
  readonly heapMegabytesMax: number
}

export interface Workers {
  start<Request, Response>(
    program: WorkerProgram<Request, Response>,
    limits: WorkerLimits,
  ): WorkerThread<Request, Response>
}
