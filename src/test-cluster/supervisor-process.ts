// The test's end of the connection to its supervisor. It runs in the test's realm, where timers and clocks may be fake, so it uses none:
// every timeout belongs to the supervisor.

import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process'
import { rmSync } from 'node:fs'
import type { Socket } from 'node:net'
import { TEST_SUPERVISOR_PROGRAM } from './programs.ts'
import type { SupervisorCalls, SupervisorMessage, SupervisorRequest } from './protocol.ts'

/** Variables that would configure a node, or load the runner's debugger, coverage or module hooks into it. */
const NOT_INHERITED = /^(CHRONIK_|KAFKA_|NOTIFY_SOCKET$|NODE_(?!EXTRA_CA_CERTS$))/
const ERROR_OUTPUT_CHARACTERS_MAX = 4_000

type Reply = { readonly result?: unknown; readonly error?: string }

export class TestSupervisorProcess {
  readonly #child: ChildProcessWithoutNullStreams
  readonly #pending = new Map<number, (reply: Reply) => void>()
  readonly #closed: Promise<void>
  #nextId = 1
  #partialLine = ''
  #errorOutput = ''
  #directory: string | undefined
  /** Why calls fail. Undefined while the cluster runs. */
  #endReason: string | undefined
  #isClosed = false

  constructor() {
    const inherited = Object.entries(process.env).filter(([name]) => !NOT_INHERITED.test(name))
    // In a process group of its own, the supervisor survives a signal to the runner's group, and can clean up.
    const child = spawn(process.execPath, ['--no-warnings', TEST_SUPERVISOR_PROGRAM], {
      detached: true,
      // `spawn` passes NODE_V8_COVERAGE on unless it is set.
      env: { ...Object.fromEntries(inherited), NODE_V8_COVERAGE: '' },
    })
    this.#child = child
    child.stdin.on('error', () => undefined) // the supervisor has exited, which `close` reports
    child.stdout.setEncoding('utf8').on('data', (text: string) => this.#onOutput(text))
    child.stderr.setEncoding('utf8').on('data', (text: string) => this.#noteError(text))
    child.on('error', (error) => this.#noteError(error.message))
    child.on('exit', () => this.#killGroup())
    this.#closed = new Promise((resolve) => {
      child.on('close', (code, signal) => {
        this.#onClose(String(signal ?? code))
        resolve()
      })
    })
  }

  async call<Method extends keyof SupervisorCalls>(
    method: Method,
    argument: Parameters<SupervisorCalls[Method]>[0],
  ): Promise<Awaited<ReturnType<SupervisorCalls[Method]>>> {
    const { result, error } = await new Promise<Reply>((resolve) => {
      if (this.#endReason !== undefined) return resolve({ error: this.#endReason })
      const request: SupervisorRequest = { id: this.#nextId++, method, argument }
      this.#pending.set(request.id, resolve)
      this.#holdEventLoop()
      this.#child.stdin.write(`${JSON.stringify(request)}\n`)
    })
    // The error is created after the `await`, so that its stack trace leads to the test.
    if (error !== undefined) throw new Error(`${method === 'start' ? 'startCluster' : method}: ${error}`)
    return result as Awaited<ReturnType<SupervisorCalls[Method]>>
  }

  async stop(): Promise<void> {
    if (this.#endReason === undefined) {
      this.#endReason = 'the cluster was stopped'
      this.#holdEventLoop()
      this.#child.stdin.end()
    }
    await this.#closed
    // The supervisor has deleted the directory, unless it was killed.
    if (this.#directory !== undefined) rmSync(this.#directory, { recursive: true, force: true, maxRetries: 5 })
  }

  /** Keeps the test's process alive only while it waits for the supervisor, so that a forgotten `stop` blocks nothing. */
  #holdEventLoop(): void {
    if (this.#isClosed) return
    const isWaiting = this.#pending.size > 0 || this.#endReason !== undefined
    const { stdin, stdout, stderr } = this.#child
    for (const handle of [this.#child, stdin as Socket, stdout as Socket, stderr as Socket]) {
      if (isWaiting) handle.ref()
      else handle.unref()
    }
  }

  #onOutput(text: string): void {
    const lines = text.split('\n')
    lines[0] = this.#partialLine + lines[0]
    this.#partialLine = lines.pop()!
    for (const line of lines) {
      const message = JSON.parse(line) as SupervisorMessage
      if ('directory' in message) this.#directory = message.directory
      else if ('warning' in message) process.emitWarning(message.warning, 'ChronikWarning')
      else {
        this.#pending.get(message.id)?.(message)
        this.#pending.delete(message.id)
        this.#holdEventLoop()
      }
    }
  }

  #noteError(text: string): void {
    this.#errorOutput = (this.#errorOutput + text).slice(-ERROR_OUTPUT_CHARACTERS_MAX)
  }

  /** Ends the nodes of a supervisor that was killed. A paused node would not notice that. */
  #killGroup(): void {
    try {
      process.kill(-this.#child.pid!, 'SIGKILL')
    } catch (error) {
      // The group is empty, as usual. macOS reports a group of zombies with EPERM.
      if (!['ESRCH', 'EPERM'].includes((error as NodeJS.ErrnoException).code ?? '')) throw error
    }
  }

  #onClose(how: string): void {
    this.#isClosed = true
    const isUnexpected = this.#endReason === undefined
    this.#endReason ??= `the cluster's supervisor process has ended (${how})\n${this.#errorOutput}`.trim()
    for (const reply of this.#pending.values()) reply({ error: this.#endReason })
    this.#pending.clear()
    if (isUnexpected) this.stop().catch((error: unknown) => process.emitWarning(String(error), 'ChronikWarning'))
  }
}
