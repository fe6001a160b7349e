// Node's worker threads as the workers port.

import type { Worker } from 'node:worker_threads'
import { assert } from '../../base/assert.ts'
import type { WorkerLimits, WorkerOutcome, WorkerProgram, Workers, WorkerThread } from '../workers.ts'

/**
 * The thread's entry code. It is a string rather than a file, so that it is the same in the sources and in the bundle. A rejection
 * ends the thread with its error.
 */
const BOOTSTRAP = `
const { parentPort, workerData } = require('node:worker_threads')
const handler = import(workerData).then((program) => program.loadWorkerHandler())
parentPort.on('message', (request) => {
  handler
    .then(async (handle) => parentPort.postMessage(await handle(request)))
    .catch((error) => setImmediate(() => { throw error }))
})`

/**
 * A thread that reaches V8's heap limit can abort the whole process, so that limit cannot be the one that clients run into. The main
 * thread watches the heap instead, and V8's limit lies far above.
 */
const HEAP_CHECK_MS = 20
const V8_MARGIN_MEGABYTES = 2048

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
        maxOldGenerationSizeMb: limits.heapMegabytesMax + V8_MARGIN_MEGABYTES,
        maxYoungGenerationSizeMb: 16,
      },
    })
    return new NodeWorkerThread(worker, limits.heapMegabytesMax * 1024 * 1024)
  }
}

class NodeWorkerThread<Request, Response> implements WorkerThread<Request, Response> {
  readonly #worker: Worker
  readonly #heapBytesMax: number
  #heapCheck: NodeJS.Timeout | undefined
  #running: PromiseWithResolvers<WorkerOutcome<Response>> | undefined
  #ended = false

  constructor(worker: Worker, heapBytesMax: number) {
    this.#worker = worker
    this.#heapBytesMax = heapBytesMax
    worker.on('message', (response: Response) => this.#take()?.resolve({ kind: 'done', response }))
    worker.on('messageerror', (error) => this.#take()?.reject(error))
    worker.on('error', (error: NodeJS.ErrnoException) => {
      this.#ended = true
      if (error.code === 'ERR_WORKER_OUT_OF_MEMORY') this.#take()?.resolve({ kind: 'out-of-memory' })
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
    this.#heapCheck = setInterval(() => void this.#checkHeap(), HEAP_CHECK_MS)
    return this.#running.promise
  }

  async #checkHeap(): Promise<void> {
    const running = this.#running
    try {
      const heap = await this.#worker.getHeapStatistics()
      if (this.#running !== running || heap.used_heap_size <= this.#heapBytesMax) return
      this.#take()?.resolve({ kind: 'out-of-memory' })
      await this.stop()
    } catch (error) {
      // The thread is still starting, or it has exited and its own event reports why.
      const isAbsent = (error as NodeJS.ErrnoException).code === 'ERR_WORKER_NOT_RUNNING'
      if (!isAbsent) this.#take()?.reject(error)
    }
  }

  async stop(): Promise<void> {
    this.#ended = true
    await this.#worker.terminate()
  }

  #take(): PromiseWithResolvers<WorkerOutcome<Response>> | undefined {
    const running = this.#running
    this.#running = undefined
    clearInterval(this.#heapCheck)
    return running
  }
}
