// A program that runs in the background while a test watches what it does.

import { spawn, type ChildProcessWithoutNullStreams, type SpawnOptionsWithoutStdio } from 'node:child_process'
import type { Readable } from 'node:stream'
import { ended, sleep } from '../../src/chaos/processes/process.ts'
import type { Context } from './suite.ts'

const PATIENCE_MS = 300_000

export class Program {
  output = ''
  readonly #child: ChildProcessWithoutNullStreams

  constructor(context: Context, command: string, args: string[], options: SpawnOptionsWithoutStdio = {}) {
    this.#child = spawn(command, args, { cwd: context.directory, ...options })
    for (const stream of [this.#child.stdout, this.#child.stderr])
      stream.on('data', (bytes: Buffer) => (this.output += bytes.toString()))
    this.#child.stdin.on('error', (error) => (this.output += `writing to ${command}: ${error.message}\n`))
    context.afterSuite(() => this.stop())
  }

  get stdout(): Readable {
    return this.#child.stdout
  }

  get hasEnded(): boolean {
    return this.#child.exitCode !== null || this.#child.signalCode !== null
  }

  write(text: string): void {
    this.#child.stdin.write(text)
  }

  /** Closes standard input, and returns the exit code. */
  async endInput(): Promise<number | null> {
    this.#child.stdin.end()
    await ended(this.#child)
    return this.#child.exitCode
  }

  /** Fails, with the program's output, if the program ends first. */
  async until(what: string, isDone: () => boolean | Promise<boolean>): Promise<void> {
    const endMs = Date.now() + PATIENCE_MS
    for (;;) {
      const isOver = this.hasEnded || Date.now() > endMs
      if (await isDone()) return
      if (isOver) {
        await this.stop()
        throw new Error(`waited in vain for ${what}\n${this.output.slice(-4000)}`)
      }
      await sleep(1000)
    }
  }

  /** Waits for a line that matches, and shows it. */
  async prints(pattern: RegExp): Promise<void> {
    await this.until(String(pattern), () => pattern.test(this.output))
    console.log(`        ${this.output.split('\n').find((line) => pattern.test(line))}`)
  }

  async stop(signal: NodeJS.Signals = 'SIGKILL'): Promise<void> {
    this.#child.kill(signal)
    await ended(this.#child)
  }
}
