// One interface for the server under test, so that every suite runs against both Chronik and Apache Kafka. A test that
// passes on both checks real Kafka behaviour rather than our assumptions about it.

import { spawn } from 'node:child_process'
import type { ChildProcess } from 'node:child_process'
import { mkdirSync, openSync, closeSync, existsSync, readFileSync, readdirSync } from 'node:fs'
import { connect } from 'node:net'
import path from 'node:path'
import type { Duplex } from 'node:stream'
import { packageRoot } from '#foundation/env/node/files/package-files.ts'
import { isFree } from '#foundation/env/node/network/free-port.ts'
import { RetryLoop } from '#foundation/env/retry.ts'
import { ECHO_FD } from './disk-sickness.ts'
import { waitForProcessExit, realClockAndTimers } from './process.ts'

export interface Server {
  readonly kind: 'chronik' | 'kafka'
  readonly bootstrap: string
  readonly port: number
  /** Undefined while the server is not running. */
  readonly pid: number | undefined
  /** Starts the server and returns the milliseconds until its first response. */
  start(): Promise<number>
  /** Sends SIGKILL and waits for the process to exit. The data directory is kept. */
  kill(): Promise<void>
  /** Sends SIGTERM, then SIGKILL after 20 s. */
  stop(): Promise<void>
  /** The directory of one partition's segment files, or undefined when there is none. */
  partitionDirectory(topic: string, partition: number): string | undefined
  /** The last lines of the server's own output, for error reports. */
  tail(): string
}

export interface ServerOptions {
  /** The server's own directory, which is kept across restarts. */
  readonly directory: string
  readonly port: number
  /** Extra configuration: server.properties lines for Kafka, or command-line flags for Chronik. */
  readonly settings?: readonly string[]
  /** Default 1. */
  readonly nodeId?: number
  /** Chronik's HTTP port. Default: `port` + 1. */
  readonly httpPort?: number
  /** The command that runs `chronik`, to which the subcommand's arguments are appended. Default: this checkout's. */
  readonly program?: readonly [program: string, ...args: string[]]
  /** The checkout whose `bin/chronik` runs if `program` is not set. Default: this checkout. */
  readonly checkout?: string | undefined
  /**
   * Whether the server gets the descriptor `ECHO_FD`, on which this process echoes what the server writes.
   * `clients/sick-disk.ts` blocks in reads of it to imitate a hung disk.
   */
  readonly hasEcho?: boolean
  /** Whether the server stays in this process's group, so that a signal to the group reaches it. */
  readonly sharesProcessGroup?: boolean | undefined
  /** How long the server may take to respond after its start. Default: a minute. */
  readonly startMsMax?: number | undefined
  /** Called if the server exits by itself after it has started. `how` is its exit code or signal. */
  readonly onCrash?: (how: string) => void
}

export abstract class ProcessServer {
  readonly bootstrap: string
  readonly port: number
  protected child: ChildProcess | undefined
  protected readonly options: ServerOptions
  #isExitExpected = false

  constructor(options: ServerOptions) {
    this.options = options
    this.port = options.port
    this.bootstrap = `127.0.0.1:${options.port}`
    mkdirSync(options.directory, { recursive: true })
  }

  get pid(): number | undefined {
    return this.child?.pid
  }

  /** True if the server exits when the harness dies for any reason, which it detects by its stdin pipe closing. */
  protected get endsWithUs(): boolean {
    return false
  }

  protected get logFile(): string {
    return path.join(this.options.directory, 'server.out')
  }

  protected async launch(command: string, args: readonly string[], env: NodeJS.ProcessEnv): Promise<number> {
    if (this.child !== undefined) throw new Error('the server is already running')
    this.#isExitExpected = false
    // Fail early if the port is taken, because the other program would be mistaken for this server.
    if (!(await isFree(this.port))) {
      throw new Error(`port ${this.port} is in use by another program`)
    }
    if (this.#isExitExpected) throw new Error('the server was stopped before it had started')
    const out = openSync(this.logFile, 'a')
    const startedMs = performance.now()
    const child = spawn(command, args, {
      stdio: [
        this.endsWithUs ? 'pipe' : 'ignore',
        out,
        out,
        ...(this.options.hasEcho === true ? ['pipe' as const] : []),
      ],
      env,
      cwd: this.options.directory,
      // Detach the server so that Ctrl-C does not reach it. The harness decides when it stops.
      detached: this.endsWithUs && this.options.sharesProcessGroup !== true,
    })
    child.stdin?.on('error', () => undefined) // the server has exited, which the `exit` event also reports
    const echo = child.stdio[ECHO_FD] as Duplex | undefined
    echo?.on('error', () => undefined).pipe(echo) // likewise
    closeSync(out)
    this.child = child
    let hasStarted = false
    let spawnError: Error | undefined
    child.once('error', (error) => (spawnError = error))
    child.once('exit', (code, signal) => {
      if (this.child === child) this.child = undefined
      if (hasStarted && !this.#isExitExpected) this.options.onCrash?.(String(code ?? signal))
    })
    await waitForKafkaPort(this.port, this.options.startMsMax ?? 60_000, () => {
      if (spawnError !== undefined) throw spawnError
      if (child.exitCode !== null || child.signalCode !== null) {
        throw new Error(`the server exited during startup (${child.exitCode ?? child.signalCode})\n${this.tail()}`)
      }
    })
    hasStarted = true
    return performance.now() - startedMs
  }

  /** Announces that the server is about to exit, so that its exit is not a crash. */
  expectExit(): void {
    this.#isExitExpected = true
  }

  signal(name: NodeJS.Signals): void {
    this.child?.kill(name)
  }

  async kill(): Promise<void> {
    this.expectExit()
    const child = this.child
    if (child === undefined) return
    child.kill('SIGKILL')
    await waitForProcessExit(child)
    this.child = undefined
  }

  async stop(): Promise<void> {
    this.expectExit()
    const child = this.child
    if (child === undefined) return
    child.kill('SIGTERM')
    const timer = setTimeout(() => child.kill('SIGKILL'), 20_000)
    await waitForProcessExit(child)
    clearTimeout(timer)
    this.child = undefined
  }

  tail(): string {
    if (!existsSync(this.logFile)) return ''
    return readFileSync(this.logFile, 'utf8').slice(-1500)
  }
}

export class ChronikServer extends ProcessServer implements Server {
  readonly kind = 'chronik'

  protected override get endsWithUs(): boolean {
    return this.options.program !== undefined
  }

  start(): Promise<number> {
    const args = [
      'start',
      '--node-id',
      String(this.options.nodeId ?? 1),
      '--data-dir',
      path.join(this.options.directory, 'data'),
    ]
    args.push(
      '--kafka',
      this.bootstrap,
      '--http',
      `127.0.0.1:${this.options.httpPort ?? this.port + 1}`,
      ...(this.options.settings ?? []),
    )
    // CHRONIK_BIN selects another executable, such as an installed `chronik`. The variable is not passed on to the
    // node, which would reject it as an unknown config.
    const { checkout = packageRoot() } = this.options
    const { CHRONIK_BIN: program = path.join(checkout, 'bin/chronik'), ...env } = process.env
    if (this.options.program === undefined) return this.launch(program, args, env)
    const [command, ...first] = this.options.program
    return this.launch(command, [...first, ...args, '--stop-with-stdin'], env)
  }

  partitionDirectory(topic: string, partition: number): string | undefined {
    return findDirectory(path.join(this.options.directory, 'data'), `${topic}-${partition}`, 4)
  }
}

export function findDirectory(root: string, name: string, depth: number): string | undefined {
  if (!existsSync(root)) return undefined
  const entries = readdirSync(root, { withFileTypes: true }).filter((entry) => entry.isDirectory())
  for (const entry of entries) {
    const full = path.join(root, entry.name)
    if (entry.name.replace(/\.\d+$/, '') === name) return full
    const below = depth > 1 ? findDirectory(full, name, depth - 1) : undefined
    if (below !== undefined) return below
  }
  return undefined
}

/** ApiVersions v0, correlation id 7, client id null: the smallest request that every broker answers. */
export const apiVersionsRequest = Buffer.from([0, 0, 0, 10, 0, 18, 0, 0, 0, 0, 0, 7, 0xff, 0xff])

const POLL_MS = 20

/** Sends ApiVersions until the server responds. `watch` is called between attempts and may throw to give up. */
export async function waitForKafkaPort(port: number, timeoutMs: number, watch: () => void): Promise<void> {
  // Pause between attempts, so that polling does not take CPU time from the starting server.
  const loop = new RetryLoop(realClockAndTimers, { delay: POLL_MS, timeoutMs })
  while (!(await answers(port))) {
    watch()
    if (!(await loop.again())) throw new Error(`nothing responded on port ${port} within ${timeoutMs} ms`)
  }
}

function answers(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ port, host: '127.0.0.1' })
    const done = (answer: boolean): void => {
      socket.destroy()
      resolve(answer)
    }
    socket.setTimeout(2_000, () => done(false))
    socket.on('connect', () => socket.write(apiVersionsRequest))
    socket.on('data', () => done(true))
    socket.on('error', () => done(false))
    socket.on('close', () => done(false))
  })
}
