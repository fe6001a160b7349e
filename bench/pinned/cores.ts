// Pins the generator and the brokers to their cores, and reads the CPU time of a broker's threads.

import { execFileSync } from 'node:child_process'
import { readdirSync, readFileSync } from 'node:fs'

export interface Cores {
  readonly generator: number
  readonly broker: number
}

/** Chooses the first and the last of the cores that this process may use. */
export function chooseCores(): Cores {
  const list = /Cpus_allowed_list:\s+(\S+)/.exec(readFileSync('/proc/self/status', 'utf8'))?.[1] ?? ''
  const bounds = list.split(/[,-]/).map(Number)
  if (bounds.length < 2) throw new Error(`the benchmark needs two cores, but may use only core ${list}`)
  return { generator: bounds[0]!, broker: bounds.at(-1)! }
}

/** Pins every thread of this process. Child processes inherit the core, with all the threads that they will start. */
export function pinThisProcess(core: number): void {
  execFileSync('taskset', ['--all-tasks', '--cpu-list', '--pid', String(core), String(process.pid)])
}

/** Returns the ids of a JVM's JIT compiler threads, and none for any other process. On one core they never exit. */
export function findCompilerThreads(pid: number): string[] {
  return readdirSync(`/proc/${pid}/task`).filter((thread) => {
    try {
      return /^C[12] Compiler/.test(readFileSync(`/proc/${pid}/task/${thread}/comm`, 'utf8'))
    } catch (error) {
      const hasExited = ['ENOENT', 'ESRCH'].includes((error as NodeJS.ErrnoException).code ?? '')
      if (hasExited) return false
      throw error
    }
  })
}

export function pinThreads(threads: readonly string[], core: number): void {
  for (const thread of threads) execFileSync('taskset', ['--cpu-list', '--pid', String(core), thread])
}

export function threadCpuSeconds(threads: readonly string[]): number {
  const nanoseconds = threads.map((thread) => Number.parseInt(readFileSync(`/proc/${thread}/schedstat`, 'utf8')))
  return nanoseconds.reduce((sum, one) => sum + one, 0) / 1e9
}
