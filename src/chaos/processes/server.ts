// The server under test, behind one interface, so that every suite runs against Chronik and against Apache Kafka alike:
// what passes on both is what Kafka's clients expect, not what we believe they do.

import { spawn } from 'node:child_process'
import type { ChildProcess } from 'node:child_process'
import { mkdirSync, openSync, closeSync, existsSync, readFileSync, readdirSync } from 'node:fs'
import { connect } from 'node:net'
import path from 'node:path'
import { packageRoot } from '../../env/node/package-files.ts'
import { isFree } from '../../env/node/free-port.ts'
import { RetryLoop } from '../../env/retry.ts'
import { ended, realTime } from './process.ts'

export interface Server {
  readonly kind: 'chronik' | 'kafka'
  readonly bootstrap: string
  readonly port: number
  /** Undefined while it is not running. */
  readonly pid: number | undefined
  /** Resolves once it answers requests; returns the milliseconds from the start of the process to that answer. */
  start(): Promise<number>
  /** SIGKILL, and waits until the process is gone. The data stays. */
  kill(): Promise<void>
  /** SIGTERM; SIGKILL after 20 s. */
  stop(): Promise<void>
  /** The directory of one partition's segment files, or undefined when there is none. */
  partitionDirectory(topic: string, partition: number): string | undefined
  /** The last lines of the server's own output, for error reports. */
  tail(): string
}

export interface ServerOptions {
  /** A directory of its own; kept between starts. */
  readonly directory: string
  readonly port: number
  /** Further settings: lines of server.properties for Kafka, flags for Chronik. */
  readonly settings?: readonly string[]
  /** Default 1. */
  readonly nodeId?: number
  /** Chronik's, for HTTP. Default: the next one. */
  readonly httpPort?: number
  /** What runs `chronik`; the arguments of its command come after these. Default: this checkout's. */
  readonly program?: readonly [program: string, ...args: string[]]
  /** Without `program`: the checkout whose `bin/chronik` runs. Default: this one. */
  readonly checkout?: string | undefined
}

export abstract class ProcessServer {
  readonly bootstrap: string
  readonly port: number
  protected child: ChildProcess | undefined
  protected readonly options: ServerOptions

  constructor(options: ServerOptions) {
    this.options = options
    this.port = options.port
    this.bootstrap = `127.0.0.1:${options.port}`
    mkdirSync(options.directory, { recursive: true })
  }

  get pid(): number | undefined {
    return this.child?.pid
  }

  /** The server ends when we do, however we die: it holds a pipe from us and notices its end. */
  protected get endsWithUs(): boolean {
    return false
  }

  protected get logFile(): string {
    return path.join(this.options.directory, 'server.out')
  }

  protected async launch(command: string, args: readonly string[], env: NodeJS.ProcessEnv): Promise<number> {
    if (this.child !== undefined) throw new Error('the server is already running')
    // Whoever listens there would answer in the place of ours, and get all that is meant for it.
    if (!(await isFree(this.port))) {
      throw new Error(`port ${this.port} is in use by another program`)
    }
    const out = openSync(this.logFile, 'a')
    const startedMs = performance.now()
    const child = spawn(command, args, {
      stdio: [this.endsWithUs ? 'pipe' : 'ignore', out, out],
      env,
      cwd: this.options.directory,
      // A key stroke that interrupts us is not for the servers: what becomes of them is for us to say.
      detached: this.endsWithUs,
    })
    child.stdin?.on('error', () => undefined) // the server is gone, which `exit` tells too
    closeSync(out)
    this.child = child
    child.once('exit', () => {
      if (this.child === child) this.child = undefined
    })
    await firstAnswer(this.port, 60_000, () => {
      if (child.exitCode !== null || child.signalCode !== null) {
        throw new Error(`the server exited during startup (${child.exitCode ?? child.signalCode})\n${this.tail()}`)
      }
    })
    return performance.now() - startedMs
  }

  signal(name: NodeJS.Signals): void {
    this.child?.kill(name)
  }

  async kill(): Promise<void> {
    const child = this.child
    if (child === undefined) return
    child.kill('SIGKILL')
    await ended(child)
    this.child = undefined
  }

  async stop(): Promise<void> {
    const child = this.child
    if (child === undefined) return
    child.kill('SIGTERM')
    const timer = setTimeout(() => child.kill('SIGKILL'), 20_000)
    await ended(child)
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
    if (this.options.program !== undefined) {
      const [command, ...first] = this.options.program
      return this.launch(command, [...first, ...args, '--stop-with-stdin'], process.env)
    }
    // Another program can take its place, such as the `chronik` of an installed package.
    // It is told apart from a setting of the node, which would refuse a variable of this name.
    const { checkout = packageRoot() } = this.options
    const { CHRONIK_BIN: program = path.join(checkout, 'bin/chronik'), ...env } = process.env
    return this.launch(program, args, env)
  }

  partitionDirectory(topic: string, partition: number): string | undefined {
    return findDirectory(path.join(this.options.directory, 'data'), `${topic}-${partition}`, 4)
  }
}

/** The first directory of that name, or of that name and an incarnation, at most `depth` levels below `root`. */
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

/** Sends ApiVersions until it is answered. `watch` may throw to give up. */
export async function firstAnswer(port: number, timeoutMs: number, watch: () => void): Promise<void> {
  // Each attempt takes CPU time from the server that is starting.
  const loop = new RetryLoop(realTime, { delay: POLL_MS, timeoutMs })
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
