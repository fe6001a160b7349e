// Helpers that run child processes to completion with a timeout, or wait for them. Nothing here is specific to Kafka.

import { spawn } from 'node:child_process'
import type { ChildProcess } from 'node:child_process'
import { NodeClock, NodeTimers } from '#foundation/env/node/node-clock.ts'
import { sleepFor, type RetryEnv } from '#foundation/env/retry.ts'

export interface FinishedProcess {
  readonly code: number | null
  readonly signal: string | null
  readonly stdout: Buffer
  readonly stderr: string
  readonly ms: number
}

export interface CommandOptions {
  readonly input?: Uint8Array | string
  readonly timeoutMs?: number
  readonly env?: Readonly<Record<string, string>>
  readonly cwd?: string
}

/**
 * Runs a command to completion. Rejects if the command can't start or times out, but never because of its exit code.
 */
export function run(command: string, args: readonly string[], options: CommandOptions = {}): Promise<FinishedProcess> {
  const timeoutMs = options.timeoutMs ?? 60_000
  const startedMs = Date.now()
  return new Promise((resolve, reject) => {
    const child = spawn(command, args, {
      stdio: ['pipe', 'pipe', 'pipe'],
      env: { ...process.env, ...options.env },
      ...(options.cwd === undefined ? {} : { cwd: options.cwd }),
    })
    const out: Buffer[] = []
    const err: Buffer[] = []
    let late = false
    const timer = setTimeout(() => {
      late = true
      child.kill('SIGKILL')
    }, timeoutMs)
    child.stdout.on('data', (chunk: Buffer) => out.push(chunk))
    child.stderr.on('data', (chunk: Buffer) => err.push(chunk))
    child.on('error', (error) => {
      clearTimeout(timer)
      reject(error)
    })
    child.stdin.on('error', () => {}) // the child may exit without reading its input, and its exit code reports any failure
    child.on('close', (code, signal) => {
      clearTimeout(timer)
      const stderr = Buffer.concat(err).toString()
      if (late) {
        const said = (stderr + Buffer.concat(out).toString()).slice(-1500)
        reject(new Error(`${formatCommandLine(command, args)} did not end within ${timeoutMs} ms\n${said}`))
        return
      }
      resolve({ code, signal, stdout: Buffer.concat(out), stderr, ms: Date.now() - startedMs })
    })
    child.stdin.end(options.input ?? '')
  })
}

/** Like `run`, but rejects unless the exit code is 0. The error includes the command's output. */
export async function runOrThrow(
  command: string,
  args: readonly string[],
  options: CommandOptions = {},
): Promise<FinishedProcess> {
  const done = await run(command, args, options)
  if (done.code !== 0) {
    const said = (done.stderr + done.stdout.toString()).slice(-3000)
    throw new Error(`${formatCommandLine(command, args)} ended with ${done.code ?? done.signal}\n${said}`)
  }
  return done
}

export function formatCommandLine(command: string, args: readonly string[]): string {
  const words = [command, ...args].map((word) => (/^[\w./:=@,+-]+$/.test(word) ? word : JSON.stringify(word)))
  const line = words.join(' ')
  return line.length > 400 ? `${line.slice(0, 400)}…` : line
}

export const realClockAndTimers: RetryEnv = { clock: new NodeClock(), timers: new NodeTimers() }

export function sleep(ms: number): Promise<void> {
  return sleepFor(realClockAndTimers.timers, Math.max(0, ms))
}

export function waitForProcessExit(child: ChildProcess): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return Promise.resolve()
  // A program that could not be started emits `close`, but no `exit`.
  return new Promise((resolve) => child.once(child.pid === undefined ? 'close' : 'exit', () => resolve()))
}
