// A background program: a node, a third-party server or a client. It never outlives this process. To run a command to completion, use
// `run` or `runOrThrow` of src/commands/testbed/processes/process.ts instead.

import { type ChildProcess, spawn, type SpawnOptions } from 'node:child_process'
import { dirname } from 'node:path'
import { closeSync, openSync, readFileSync } from 'node:fs'
import { createInterface } from 'node:readline'
import { formatCommandLine } from '#commands/testbed/processes/process.ts'
import { type Probe, waitFor } from './wait.ts'

export interface ProgramOptions extends Pick<SpawnOptions, 'cwd' | 'uid' | 'gid' | 'timeout'> {
  /** The whole environment. Default: `childProcessEnvironment()`. */
  readonly env?: NodeJS.ProcessEnv
  /** Signals go to the whole process group, as from a terminal. */
  readonly group?: boolean
  /** Output is appended to this file instead of being collected. */
  readonly logFile?: string
  /** Also copies the program's standard error to this process's. */
  readonly echo?: boolean
}

export interface Exit {
  readonly code: number | null
  readonly signal: NodeJS.Signals | null
}

const WAIT_MS_MAX = 300_000
const OUTPUT_POLL_MS = 5
const TAIL_LENGTH = 4000

const running = new Set<Program>()
process.once('exit', killAll)

/** Kills every running program. Call it in a test file's `after`, so that a failed test's leftovers do not block other tests. */
export function killAll(): void {
  for (const program of running) program.signal('SIGKILL')
}

/** Our environment with this Node first on the PATH, and without the test runner's variables, which would change how a child behaves. */
export function childProcessEnvironment(added: NodeJS.ProcessEnv = {}): NodeJS.ProcessEnv {
  const PATH = `${dirname(process.execPath)}:${process.env['PATH'] ?? ''}`
  return { ...process.env, PATH, NODE_TEST_CONTEXT: undefined, NODE_COMPILE_CACHE: undefined, ...added }
}

export class Program {
  readonly child: ChildProcess
  /** Resolves when the output streams close, which includes waiting for child processes that inherited them. */
  readonly ended: Promise<Exit>
  hasEnded = false
  stdout = ''
  stderr = ''
  /** Standard output and standard error, interleaved. */
  output = ''
  readonly #options: ProgramOptions

  constructor(command: string, args: readonly string[], options: ProgramOptions = {}) {
    const { group = false, logFile, echo, env = childProcessEnvironment(), ...rest } = options
    const out = logFile === undefined ? 'pipe' : openSync(logFile, 'a')
    this.#options = options
    this.child = spawn(command, args, { ...rest, env, detached: group, stdio: ['pipe', out, out] })
    if (out !== 'pipe') closeSync(out)
    for (const name of ['stdout', 'stderr'] as const) {
      this.child[name]?.setEncoding('utf8').on('data', (text: string) => {
        this[name] += text
        this.output += text
        if (echo === true && name === 'stderr') process.stderr.write(text)
      })
    }
    for (const source of [this.child, this.child.stdin])
      source?.on('error', (error) => (this.output += `${error.message}\n`))
    running.add(this)
    this.ended = new Promise((resolve) => {
      this.child.once('close', (code, signal) => {
        this.hasEnded = true
        running.delete(this)
        resolve({ code, signal })
      })
    })
  }

  get pid(): number {
    if (this.child.pid === undefined) throw this.failure('did not start')
    return this.child.pid
  }

  /** An error that names the command, and shows the end of its output. */
  failure(what: string): Error {
    const { logFile } = this.#options
    const output = (logFile === undefined ? '' : readFileSync(logFile, 'utf8')) + this.output
    return new Error(
      `${formatCommandLine(this.child.spawnfile, this.child.spawnargs.slice(1))}: ${what}\n${output.slice(-TAIL_LENGTH)}`,
    )
  }

  /** Like `waitFor`, but fails immediately if the program exits first. */
  until<T>(what: string, probe: Probe<T>, { timeoutMs = WAIT_MS_MAX, pollMs = 1000 } = {}): Promise<T> {
    const probeWhileRunning = async () => {
      const { hasEnded } = this
      const result = await probe()
      if (!hasEnded || (result !== false && result !== undefined)) return result
      throw this.failure(`ended with ${this.child.exitCode ?? this.child.signalCode} before ${what}`)
    }
    return waitFor(() => this.failure(what).message, timeoutMs, probeWhileRunning, pollMs)
  }

  /** Waits until the output so far matches. */
  async says(pattern: RegExp, timeoutMs = WAIT_MS_MAX): Promise<this> {
    await this.until(String(pattern), () => pattern.test(this.output), { timeoutMs, pollMs: OUTPUT_POLL_MS })
    return this
  }

  /** Waits until a Chronik node logs that it is ready. */
  ready(): Promise<this> {
    return this.says(/is ready/)
  }

  /**
   * Returns a function that reads the next line of standard output. Call `lineReader` right after starting the program, or early
   * lines are missed.
   */
  lineReader(): () => Promise<string> {
    const lines = createInterface({ input: this.child.stdout! })[Symbol.asyncIterator]()
    return async () => {
      const line = await lines.next()
      if (line.done !== true) return line.value
      const { code, signal } = await this.ended
      throw this.failure(`ended with ${code ?? signal}`)
    }
  }

  write(text: string): void {
    this.child.stdin?.write(text)
  }

  /** Closes standard input, and returns the exit code. */
  async endInput(): Promise<number | null> {
    this.child.stdin?.end()
    return (await this.ended).code
  }

  signal(signal: NodeJS.Signals): void {
    if (this.#options.group !== true || this.child.pid === undefined) this.child.kill(signal)
    else if (!this.hasEnded) signalProcess(-this.pid, signal)
  }

  stop(signal: NodeJS.Signals = 'SIGTERM'): Promise<Exit> {
    this.signal(signal)
    return this.ended
  }

  kill(): Promise<Exit> {
    return this.stop('SIGKILL')
  }

  /** Kills the program if `ending` takes longer than the grace period. */
  async killUnless(ending: Promise<unknown>, graceMs: number): Promise<void> {
    const timer = setTimeout(() => this.signal('SIGKILL'), graceMs)
    await ending.finally(() => clearTimeout(timer))
  }
}

/** Does nothing if the process has already ended. */
export function signalProcess(pid: number, signal: NodeJS.Signals): void {
  try {
    process.kill(pid, signal)
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error
  }
}
