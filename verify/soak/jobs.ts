// Adds jobs with `chronik/queue` at a fixed rate, and runs them. A third are delayed, and every fifth fails its first attempt.

import { readDriverCredentials } from '#commands/testbed/clients/credentials.ts'
import type * as library from '#clients/queue/library.ts'
import { JobHistory } from './job-history.ts'
import type { ClientContext } from './clients.ts'

const QUEUE = 'soak-jobs'
const ADD_EVERY_MS = 200
const DELAY_MS_MAX = 20_000

export class JobLoad {
  readonly history = new JobHistory()
  /** The `error` events of the worker, which keeps trying after each. */
  errors = 0
  readonly #library: typeof library
  readonly #queue: library.Queue<number>
  readonly #worker: library.Worker<number>
  readonly #adding = new Set<Promise<void>>()
  readonly #timer: NodeJS.Timeout

  constructor(queueLibrary: typeof library, { bootstrap, accessFiles, onFailure, log }: ClientContext) {
    const { authorities, user, password } = readDriverCredentials(`${accessFiles}.kcat`)!
    const sasl = { mechanism: 'SCRAM-SHA-512', username: user, password } as const
    const access = { bootstrap, tls: { ca: authorities }, sasl }
    this.#library = queueLibrary
    this.#queue = new queueLibrary.Queue(QUEUE, access)
    const run = ({ data, attemptsMade }: library.Job<number>): void => {
      if (data % 5 === 0 && attemptsMade === 0) throw new Error('the first attempt fails')
      this.history.ran(data, Date.now())
    }
    this.#worker = new queueLibrary.Worker(QUEUE, run, { ...access, concurrency: 8, attempts: 10 })
    this.#worker.on('error', (error) => {
      this.errors++
      log(`the job worker: ${error.message}`)
    })
    this.#timer = setInterval(() => {
      const adding = this.#add().catch(onFailure)
      this.#adding.add(adding)
      void adding.then(() => this.#adding.delete(adding))
    }, ADD_EVERY_MS)
  }

  async stopAdding(): Promise<void> {
    clearInterval(this.#timer)
    await Promise.all(this.#adding)
    await this.#queue.close()
  }

  stopWorking(): Promise<void> {
    return this.#worker.close()
  }

  async #add(): Promise<void> {
    const n = this.history.size
    const dueMs = n % 3 === 0 ? Date.now() + ((n * 377) % DELAY_MS_MAX) : 0
    this.history.add(dueMs)
    try {
      await this.#queue.add(n, dueMs === 0 ? {} : { at: dueMs })
      this.history.acknowledge(n)
    } catch (error) {
      const isOutage = error instanceof this.#library.QueueError && /^(unavailable|unknown-outcome)$/.test(error.code)
      if (!isOutage) throw error
    }
  }
}
