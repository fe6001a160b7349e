// The interface to a thread on a second core, which takes pure work off the event loop. It finds its work in shared
// memory (shared-tasks.ts). Unlike a thread of `Workers`, it suits tasks of well under a millisecond, and has no
// timeout.

/** The thread's side of the queue, which names each task by the number of its slot. */
export interface TaskRunner {
  /** Takes the next queued task, and returns its slot. Undefined if there is none. */
  claim(): number | undefined
  /** Computes the result of a claimed task. Returns true if the event loop must be told. */
  run(slot: number): boolean
}

/** The exports of the module that the thread runs. Load it only with `import()`, like a `WorkerProgram`. */
export interface TaskProgram {
  readonly workerModuleUrl: string
  /** Called once in the thread. */
  openTaskRunner(memory: SharedArrayBuffer): TaskRunner
}

/** None of these is called synchronously, or after `stop`. */
export interface TaskThreadEvents {
  /** The thread has started, or has finished a task that the event loop awaits. */
  readonly onProgress: () => void
  /** The thread has ended by an error. Its running task never finishes, so its memory can't be used again. */
  readonly onFailed: (error: unknown) => void
}

export interface TaskThread {
  /** Call after adding tasks. */
  wake(): void
  stop(): void
}

export interface SpareCore {
  /** Whether the CPU affinity and the container's CPU limit give each of this many processes at least two cores. */
  exists(processes: number): boolean
  /** May throw if the operating system refuses a thread. */
  start(program: TaskProgram, memory: SharedArrayBuffer, events: TaskThreadEvents): TaskThread
}
