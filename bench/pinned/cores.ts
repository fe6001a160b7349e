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

/** Returns the CPU seconds of a JVM's JIT compiler threads, and 0 for any other process. */
export function compilerCpuSeconds(pid: number): number {
  let nanoseconds = 0
  for (const thread of readdirSync(`/proc/${pid}/task`)) {
    try {
      const read = (file: string) => readFileSync(`/proc/${pid}/task/${thread}/${file}`, 'utf8')
      if (/^C[12] Compiler/.test(read('comm'))) nanoseconds += Number.parseInt(read('schedstat'))
    } catch (error) {
      const hasExited = ['ENOENT', 'ESRCH'].includes((error as NodeJS.ErrnoException).code ?? '')
      if (!hasExited) throw error
    }
  }
  return nanoseconds / 1e9
}
