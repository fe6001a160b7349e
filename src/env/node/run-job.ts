// Runs a program to its end with some bytes as its standard input. No shell is involved; its output goes where ours goes.

import { spawn } from 'node:child_process'
import type { ChildExit } from './child-process.ts'

export interface JobSpec {
  readonly program: string
  readonly args: readonly string[]
  /** In addition to this process's own variables. */
  readonly environment: Readonly<Record<string, string>>
  readonly input: Uint8Array
}

export interface RunningJob {
  readonly exit: Promise<ChildExit>
  kill(): void
}

export function startJob({ program, args, environment, input }: JobSpec): RunningJob {
  const child = spawn(program, args, {
    stdio: ['pipe', 'inherit', 'inherit'],
    env: { ...process.env, ...environment },
  })
  const exit = new Promise<ChildExit>((resolve) => {
    child.on('error', (error) => resolve({ code: null, signal: null, error: error.message }))
    child.on('exit', (code, signal) => resolve({ code, signal }))
  })
  // The program need not read its input; only its exit code counts.
  child.stdin?.on('error', () => undefined)
  child.stdin?.end(input)
  return { exit, kill: () => void child.kill('SIGKILL') }
}
