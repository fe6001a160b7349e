// A client that runs as a child process, with a line-based protocol over standard input and output.

import { spawn, type ChildProcess } from 'node:child_process'
import { createInterface } from 'node:readline'
import { waitForProcessExit } from './process.ts'

const SAID_LENGTH_MAX = 2_000

export interface LineProtocolProcessOptions {
  readonly name: string
  readonly command: readonly string[]
  /** Variables to add to this process's environment. */
  readonly environment?: Readonly<Record<string, string>>
  readonly onLine: (line: string) => void
  /** Called if the program exits unexpectedly or cannot be started. */
  readonly onFailure: (why: Error) => void
}

export class LineProtocolProcess {
  readonly #child: ChildProcess
  #said = ''
  #closing = false

  constructor({ name, command, environment, onLine, onFailure }: LineProtocolProcessOptions) {
    const [program = '', ...args] = command
    const child = spawn(program, args, {
      env: { ...process.env, ...environment },
      stdio: ['pipe', 'pipe', 'pipe'],
      detached: true, // Ctrl-C must not reach the child, which exits when its standard input closes
    })
    this.#child = child
    createInterface({ input: child.stdout }).on('line', onLine)
    child.stderr.on('data', (chunk: Buffer) => this.captureOutput(chunk.toString()))
    child.stdin.on('error', () => undefined) // the program has exited, which the `exit` event also reports
    child.on('error', onFailure)
    child.on('exit', (code, signal) => {
      if (this.#closing) return
      onFailure(new Error(`${name} ended (${code ?? signal})\n${this.#said}`))
    })
  }

  writeLine(line: string): void {
    this.#child.stdin?.write(`${line}\n`)
  }

  /** Keeps recent output for the error message, in case the program exits unexpectedly. */
  captureOutput(text: string): void {
    this.#said = (this.#said + text).slice(-SAID_LENGTH_MAX)
  }

  signal(signal: 'SIGSTOP' | 'SIGCONT'): void {
    this.#child.kill(signal)
  }

  /** Closes the program's standard input and resolves when it has exited. */
  finish(): Promise<void> {
    this.#closing = true
    this.#child.stdin?.end()
    return waitForProcessExit(this.#child)
  }

  close(): Promise<void> {
    this.#closing = true
    this.#child.kill('SIGKILL')
    return waitForProcessExit(this.#child)
  }
}
