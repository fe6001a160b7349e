// Node's worker threads as the workers port.

import type { Worker } from 'node:worker_threads'
import { assert } from '../../base/assert.ts'
import type {
  WorkerLimits,
  WorkerOutcome,
  WorkerProgram,
  Workers,
  WorkerThread,
} from '../workers.ts'

/** Text rather than a file, so that it is the same in the sources and in the bundle. A rejection ends the thread with its error. */
const BOOTSTRAP = `
const { parentPort, workerData } = require('node:worker_threads')
const handler = import(workerData).then((program) => program.loadWorkerHandler())
parentPort.on('message', (request) => {
  handler
    .then(async (handle) => parentPort.postMessage(await handle(request)))
    .catch((error) => setImmediate(() => { throw error }))
})`

export class NodeWorkers implements Workers {
  start<Request, Response>(
    program: WorkerProgram<Request, Response>,
    limits: WorkerLimits,
  ): WorkerThread<Request, Response> {
    const threads = process.getBuiltinModule('node:worker_threads')
    const worker = new threads.Worker(BOOTSTRAP, {
      eval: true,
      workerData: program.workerModuleUrl,
      // The flags of an embedding program (--input-type, --import) are not meant for this thread.
      execArgv: [],
      resourceLimits: {
        maxOldGenerationSizeMb: limits.heapMegabytesMax,
        maxYoungGenerationSizeMb: 16,
      },
    })
    return new NodeWorkerThread(worker)
  }
}

class NodeWorkerThread<Request, Response> implements WorkerThread<Request, Response> {
  readonly #worker: Worker
  #running: PromiseWithResolvers<WorkerOutcome<Response>> | undefined
  #ended = false

  constructor(worker: Worker) {
    this.#worker = worker
    worker.on('message', (response: Response) => this.#take()?.resolve({ kind: 'done', response }))
    worker.on('messageerror', (error) => this.#take()?.reject(error))
    worker.on('error', (error: NodeJS.ErrnoException) => {
      this.#ended = true
      if (error.code === 'ERR_WORKER_OUT_OF_MEMORY')
        this.#take()?.resolve({ kind: 'out-of-memory' })
      else this.#take()?.reject(error)
    })
    worker.on('exit', () => {
      this.#ended = true
      this.#take()?.resolve({ kind: 'stopped' })
    })
  }

  async run(request: Request): Promise<WorkerOutcome<Response>> {
    assert(this.#running === undefined, 'a worker thread runs one request at a time')
    if (this.#ended) return { kind: 'stopped' }
    this.#worker.postMessage(request)
    this.#running = Promise.withResolvers()
    return this.#running.promise
  }

  async stop(): Promise<void> {
    this.#ended = true
    await this.#worker.terminate()
  }

  #take(): PromiseWithResolvers<WorkerOutcome<Response>> | undefined {
    const running = this.#running
    this.#running = undefined
    return running
  }
}
