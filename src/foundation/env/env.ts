// `Env` bundles the interfaces (ports) to the outside: clock, timers, randomness, disk and network. Code outside
// `env/node` uses only these, so that it also runs in the simulator. `env/node` is the real implementation and
// `env/sim` the simulated one. Both pass the contract tests in `env/contract`.

import type { ProcessActivity } from './activity.ts'
import type { Disk } from './disk.ts'
import type { GssProgramLoader } from './gssapi.ts'
import type { Network } from './network.ts'
import type { OutgoingHttp } from './outgoing-http.ts'
import type { LoopScheduler } from './scheduler/loop-scheduler.ts'
import type { SpareCore } from './spare-core.ts'
import type { Workers } from './workers.ts'

export interface Env {
  readonly clock: Clock
  readonly timers: Timers
  /** Shares the event loop among clients and background work. It is not a port: the simulator runs the same code. */
  readonly scheduler: LoopScheduler
  readonly random: Random
  readonly disk: Disk
  readonly network: Network
  readonly outgoingHttp: OutgoingHttp
  readonly log: Logger
  /** Absent: the level of `log` can't be changed. */
  readonly logLevel?: LogLevelControl | undefined
  readonly host: Host
  readonly workers: Workers
  /** Absent: all work of a node stays on its event loop. */
  readonly spareCore?: SpareCore | undefined
  readonly gssapi: GssProgramLoader
}

export interface Clock {
  /** Wall-clock Unix time in whole milliseconds. It may jump, so use it only for record timestamps and retention. */
  nowMs(): number
  /** Fractional milliseconds since an arbitrary origin. It never decreases, so use it for all intervals. */
  monotonicMs(): number
}

/** The longest delay that a Node.js timer supports. `Timers` chains several for longer delays. */
export const TIMER_MS_MAX = 2 ** 31 - 1

export interface Timers {
  /**
   * Calls `callback` once, after at least `delayMs`. The delay has no upper limit, because configs can hold 64-bit
   * values.
   */
  after(delayMs: number, callback: () => void): Timer
  /** Calls `callback` in a later turn of the event loop, after the I/O events already waiting (as setImmediate). */
  soon(callback: () => void): Timer
}

export interface Timer {
  /** Idempotent; after it returns the callback will not run. */
  cancel(): void
}

export interface Random {
  /** Uniform in [0, 1). */
  float(): number
  /** Uniform integer in [0, bound). `bound` is 1 … 2^32. */
  below(bound: number): number
  bytes(count: number): Uint8Array
}

export type LogLevel = 'debug' | 'info' | 'warn' | 'error'
export type LogFields = Readonly<Record<string, string | number | boolean | null | undefined>>

/** A structured logger. Log one line per notable event, and never one per request. */
export interface Logger {
  debug(message: string, fields?: LogFields): void
  info(message: string, fields?: LogFields): void
  warn(message: string, fields?: LogFields): void
  error(message: string, fields?: LogFields): void
  /** A logger that adds `fields` to every line. */
  child(fields: LogFields): Logger
}

/** The level of a logger and all its children. */
export interface LogLevelControl {
  readonly level: LogLevel | 'silent'
  /** A line for which `isKept` returns true is also written if the initial level would have written it. */
  setLevel(level: LogLevel | 'silent', isKept: (fields: LogFields) => boolean): void
}

/** Never settles, so that whatever awaits it stops for good. */
export type Halted = PromiseLike<never>

export interface Host {
  /**
   * Exits the process immediately without cleanup, for example after a failed fsync. Nothing more is written, sent or
   * acknowledged. In the simulator it kills the simulated process. In a node that is embedded in a user's program it
   * cuts off all I/O and timers, and returns: so a caller returns the result, unless the call is the last thing that it
   * does.
   */
  fatal(message: string, cause?: unknown): Halted
  /**
   * Runs asynchronous CPU work that does no I/O, such as Web Crypto. The simulator stops its clock until the work
   * finishes, which keeps runs deterministic.
   */
  compute<T>(work: () => Promise<T>): Promise<T>
  /**
   * True in tests and simulations. A pool then overwrites each buffer that it gets back, so that a use after release
   * fails at once, and not only when the buffer happens to be reused.
   */
  readonly poisonsReleasedMemory: boolean
  /** The resident memory of this process in bytes. */
  memoryBytes(): number
  /** The memory of the container, or else of the machine, and V8's heap limit. */
  memoryLimits(): { readonly machineBytes: number; readonly heapBytes: number }
  /** The CPU time that this process has used, over all threads. */
  cpuSeconds(): number
  /** The number of open file descriptors and their limit, or undefined if the OS does not report them. */
  descriptors(): Promise<{ readonly open: number; readonly max: number } | undefined>
  /**
   * What the process has spent its time on, up to this call. Garbage collection is measured only during `watchLoop`.
   */
  activity(): Promise<ProcessActivity>
  /** Calls `late` several times per second with the event loop lag. Returns a function that stops the reports. */
  watchLoop(late: (seconds: number) => void): () => void
}
