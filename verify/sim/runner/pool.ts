// Runs seeds in several processes. A seed that hangs or crashes its process fails alone, without affecting the others.

import { fork, type ChildProcess, type StdioOptions } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { runQueueMsOf, startWatchdog } from './watchdog.ts'
import type { Summary, SeedTask } from './summary.ts'

const WORKER = fileURLToPath(new URL('worker.ts', import.meta.url))
const STDIO: StdioOptions = ['ignore', 'inherit', 'inherit', 'ipc']
/**
 * V8 flags that reduce garbage collection cost in the workers. A large young generation suits the short-lived objects of a seed.
 * Parallel collection is off, because each worker has only one core.
 */
const EXEC_ARGV = [
  ...process.execArgv,
  '--external-memory-accounted-in-global-limit',
  '--max-semi-space-size=128',
  '--min-semi-space-size=128',
  '--initial-old-space-size=1024',
  '--single-threaded-gc',
]
const SEED_MS_MAX = 120_000

export class SeedProcessPool {
  #free: number
  readonly #waiting: (() => void)[] = []
  readonly #idle: ChildProcess[] = []

  constructor(jobs: number) {
    this.#free = jobs
  }

  /** Runs `body` when a process is free for it. */
  async slot<T>(body: () => Promise<T>): Promise<T> {
    if (this.#free > 0) this.#free -= 1
    else await new Promise<void>((resolve) => this.#waiting.push(resolve))
    try {
      return await body()
    } finally {
      const next = this.#waiting.shift()
      if (next === undefined) this.#free += 1
      else next()
    }
  }

  run(task: SeedTask): Promise<Summary> {
    const child = this.#idle.pop() ?? fork(WORKER, [], { stdio: STDIO, execArgv: EXEC_ARGV, serialization: 'advanced' })
    return new Promise((resolve) => {
      const stopWaiting = startWatchdog(
        SEED_MS_MAX,
        () => child.kill('SIGKILL'),
        () => runQueueMsOf(child.pid),
      )
      const done = (summary: Summary): void => {
        stopWaiting()
        child.off('message', answered)
        child.off('exit', ended)
        resolve(summary)
      }
      const answered = (summary: Summary): void => {
        this.#idle.push(child)
        done(summary)
      }
      const ended = (code: number | null): void => done(broken(task, code))
      child.on('message', answered)
      child.on('exit', ended)
      child.send(task)
    })
  }

  close(): void {
    for (const child of this.#idle) child.disconnect()
  }
}

function broken(task: SeedTask, code: number | null): Summary {
  const text = code === null ? `it took more than ${SEED_MS_MAX} ms` : `its process ended with ${code}`
  return {
    problems: [{ name: 'broken', where: `seed ${task.seed}`, text }],
    traceHash: '',
    operations: 0,
    acknowledged: 0,
    faults: 0,
    starts: 0,
    virtualMs: 0,
    coverage: {},
  }
}
