// A `chronik` command that runs alongside the nodes, such as a backup.

import { spawn, type ChildProcess } from 'node:child_process'
import { closeSync, openSync, readFileSync } from 'node:fs'
import { waitForProcessExit } from './process.ts'

const SAID_LENGTH_MAX = 1_500

export class BackgroundCliProcess {
  readonly #child: ChildProcess
  readonly #logFile: string
  readonly #ended: Promise<void>
  #spawnError: Error | undefined

  constructor(command: readonly string[], logFile: string) {
    const [program = '', ...args] = command
    const out = openSync(logFile, 'a')
    // Detach the child so that Ctrl-C does not reach it. The harness decides when it stops.
    this.#child = spawn(program, args, { stdio: ['ignore', out, out], detached: true })
    this.#child.once('error', (error) => (this.#spawnError = error))
    closeSync(out)
    this.#logFile = logFile
    this.#ended = waitForProcessExit(this.#child)
    process.once('exit', this.#killNow)
    void this.#ended.then(() => process.off('exit', this.#killNow))
  }

  /** Waits for the process to exit. Returns undefined on success, or else a description of the failure. */
  async failure(): Promise<string | undefined> {
    await this.#ended
    if (this.#spawnError !== undefined) return `could not be started: ${this.#spawnError.message}`
    const { exitCode, signalCode } = this.#child
    return exitCode === 0 ? undefined : `exited with ${exitCode ?? signalCode}: ${this.#said()}`
  }

  get isRunning(): boolean {
    return this.#child.exitCode === null && this.#child.signalCode === null
  }

  get hasFailed(): boolean {
    return !this.isRunning && this.#child.exitCode !== 0
  }

  /** Sends SIGKILL and resolves when the process has exited. */
  async kill(): Promise<void> {
    this.#killNow()
    await this.#ended
  }

  readonly #killNow = (): void => void this.#child.kill('SIGKILL')

  #said(): string {
    return readFileSync(this.#logFile, 'utf8').trim().slice(-SAID_LENGTH_MAX)
  }
}
