// The supervisor that started this process and wants to hear how it is: systemd, or another that speaks as sd_notify(3) does.
//
// It listens on a Unix datagram socket. Node can't write to those, and `systemd-notify` can, which is wherever systemd is. A shell that
// runs as long as this process starts it for each message, so that this one forks only once, while it is small.

import { type ChildProcess, spawn } from 'node:child_process'
import { Socket } from 'node:net'
import { createInterface } from 'node:readline'
import type { Logger } from '../env.ts'

export interface Supervisor {
  /** It takes the process for hung after so long without WATCHDOG=1; undefined: never. */
  readonly silenceMsMax: number | undefined
  /** Each is an assignment of sd_notify(3), such as READY=1; together they are one message. */
  tell(...news: readonly string[]): void
}

/** What it says to the process that it started, and to none that this one starts. */
const VARIABLES = ['NOTIFY_SOCKET', 'WATCHDOG_USEC', 'WATCHDOG_PID'] as const

/**
 * One message a line, its assignments parted by tabs, until the input ends. A stop signals the whole service: the shell is needed until
 * the node has ended, so it and what it starts ignore that.
 */
const RELAY = `trap '' HUP INT TERM
set -f
while IFS= read -r line; do
  IFS='\t'
  systemd-notify $line </dev/null
done`

/** Undefined where nobody listens. Takes the variables out of `environment`, this process' own. */
export function takeSupervisor(environment: Record<string, string | undefined>, log: Logger): Supervisor | undefined {
  const [socket, watchdog, watched] = VARIABLES.map((name) => environment[name])
  for (const name of VARIABLES) delete environment[name]
  if (socket === undefined || socket === '') return undefined
  const isWatched = watched === undefined || watched === String(process.pid)
  const silenceMsMax = isWatched ? Number(watchdog ?? 0) / 1000 : 0
  const relay = new Relay({ PATH: environment['PATH'], NOTIFY_SOCKET: socket }, log)
  return { silenceMsMax: silenceMsMax > 0 ? silenceMsMax : undefined, tell: (...news) => relay.write(news) }
}

class Relay {
  readonly #environment: Readonly<Record<string, string | undefined>>
  readonly #log: Logger
  #shell: ChildProcess | undefined
  #hasFailed = false

  constructor(environment: Readonly<Record<string, string | undefined>>, log: Logger) {
    this.#environment = environment
    this.#log = log
  }

  write(news: readonly string[]): void {
    this.#shell ??= this.#start()
    const line = news.map((assignment) => assignment.replaceAll(/[\t\n]/g, ' ')).join('\t')
    this.#shell.stdin?.write(`${line}\n`)
  }

  /** Anew where the last one was killed. None of its handles keeps this process alive. */
  #start(): ChildProcess {
    const shell = spawn('/bin/sh', ['-c', RELAY], { stdio: ['pipe', 'ignore', 'pipe'], env: { ...this.#environment } })
    const gone = (): void => {
      if (this.#shell === shell) this.#shell = undefined
    }
    shell.on('exit', gone)
    shell.on('error', (error) => {
      gone()
      this.#failed(error.message)
    })
    // Whoever writes to one that ended a moment ago is told here; 'exit' says the same.
    shell.stdin?.on('error', gone)
    // A shell writes one complaint in several pieces.
    createInterface({ input: shell.stderr }).on('line', (line) => this.#failed(line))
    shell.unref()
    for (const stream of shell.stdio) if (stream instanceof Socket) stream.unref()
    return shell
  }

  /** Once: what fails does so with each message. */
  #failed(reason: string): void {
    if (this.#hasFailed) return
    this.#hasFailed = true
    this.#log.warn('the status of this process could not be sent to its supervisor', { reason })
  }
}
