// The interface for running a confined process: a child with limits on its memory and CPU time. It is for work whose
// cost a client controls, such as a SQL query, and that a worker thread cannot contain because it runs native code. The
// child gets an empty environment and one pipe, and can be killed at any time. The interface is not part of `Env`, so
// that a node loads its implementation only when it needs it.

/** Matches what Node, V8 and native libraries say when a child reaches its memory limit. */
export const OUT_OF_MEMORY = /out of memory|bad_alloc|allocation failed|failed to allocate|cannot allocate|\bOOM\b/i

/** One message on the pipe. `body` survives JSON; `bytes` travels beside it without being encoded. */
export interface PipeMessage<Body> {
  readonly body: Body
  readonly bytes: Uint8Array
}

/** The child's end of the pipe. Both methods block, and end the process if the parent is gone. */
export interface ParentPipe<Sent, Received> {
  send(body: Sent): void
  /** The message's bytes are written to the start of `space` if they fit, which is cheaper than new memory. */
  receive(space?: Uint8Array): PipeMessage<Received>
}

/** The exports of a module that runs in a confined process. */
export interface ConfinedProgram<ToChild, ToParent> {
  /** Called in the child, which exits when the promise settles. */
  runConfined(pipe: ParentPipe<ToParent, ToChild>): Promise<void>
}

export interface Confinement {
  /**
   * The limit on the process's private memory (`ulimit -d`), apart from V8's range for compiled code. On macOS, its
   * resident memory.
   */
  readonly memoryBytes?: number | undefined
  /** The limit on CPU time (`ulimit -t`), which also ends a child that outlives its parent. */
  readonly cpuSeconds?: number | undefined
  /** Whether the child has a lower CPU priority than this process. It always has the highest OOM score. */
  readonly background: boolean
  /** Whether to create a private temporary directory, which is removed when the child ends. */
  readonly scratch: boolean
  /**
   * A file that the child produces. It writes to `draftFile`, which `keepOutput` renames and which is removed
   * otherwise.
   */
  readonly outputFile?: string | undefined
  /** The child is killed if it sends a larger message. */
  readonly messageBytesMax: number
}

export interface ConfinedExit {
  /** `memory`: an allocation failed, or the OOM killer struck. `cpu`, `message-size`: that limit was exceeded. */
  readonly cause: 'memory' | 'cpu' | 'message-size' | 'other'
  /** The exit code or signal, and the start of the child's error output. */
  readonly detail: string
}

export interface ConfinedProcess<Sent, Received> {
  readonly scratchDirectory: string | undefined
  readonly draftFile: string | undefined
  /**
   * Creates those two, if the confinement asks for them, or throws. Until then, nothing is left behind if a signal ends
   * this process.
   */
  createFiles(): void
  /** The message is dropped if the child has ended. */
  send(body: Sent, bytes?: readonly Uint8Array[]): void
  /** One call at a time. A child whose messages are not received blocks, so a slow parent holds it back. */
  receive(): Promise<{ readonly body: Received } | { readonly exit: ConfinedExit }>
  keepOutput(): Promise<void>
  /** Sends SIGKILL, and resolves once the child has ended and its files are removed. Idempotent. */
  stop(): Promise<void>
}

export interface ConfinedProcesses {
  /** The memory that the machine, or this process's container, can still provide. */
  availableMemoryBytes(): number
  /**
   * `programUrl` is that of a `ConfinedProgram`. Throws if the system has no shell to set the limits.
   */
  start<ToChild, ToParent>(programUrl: string, confinement: Confinement): ConfinedProcess<ToChild, ToParent>
}
