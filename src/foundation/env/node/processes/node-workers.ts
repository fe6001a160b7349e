// Implements the `Workers` interface with Node's worker threads.

import type { ResourceLimits, Worker } from 'node:worker_threads'
import { assert } from '#foundation/base/assert.ts'
import type { WorkerLimits, WorkerOutcome, WorkerProgram, Workers, WorkerThread } from '../../workers.ts'
import { exemptWorkersFromHeapLimit } from '../host/heap-limit.ts'
import { realTime } from '../real-time.ts'

/**
 * The worker thread's entry code. It is an inline string so that it works unchanged in the source tree and in the
 * bundle. If the handler rejects, the thread exits with that error.
 *
 * V8 sees no reason to collect far below its own limit, so `RelieveHeap` does. The flag that exposes `gc` belongs to the
 * whole process, and is set only briefly. If another thread resets it meanwhile, the next call tries again.
 */
const BOOTSTRAP = `
const { parentPort, workerData } = require('node:worker_threads')
function createHeapRelief() {
  let collect = globalThis.gc
  let liveBytes = 0
  return (isForced) => {
    const v8 = require('node:v8')
    if (!isForced && v8.getHeapStatistics().used_heap_size < liveBytes + (workerData.heapBytesMax - liveBytes) / 3) return
    if (collect === undefined) {
      v8.setFlagsFromString('--expose-gc')
      collect = require('node:vm').runInNewContext('globalThis.gc')
      v8.setFlagsFromString('--no-expose-gc')
    }
    // Only this flavor gives the heap's free pages back to the operating system.
    collect?.({ type: 'major', execution: 'sync', flavor: isForced ? 'last-resort' : 'regular' })
    liveBytes = v8.getHeapStatistics().used_heap_size
  }
}
const handler = import(workerData.moduleUrl).then((program) => program.loadWorkerHandler(createHeapRelief()))
parentPort.on('message', (request) => {
  handler
    .then(async (handle) => parentPort.postMessage(await handle(request)))
    .catch((error) => setImmediate(() => { throw error }))
})`

/**
 * How often the main thread checks a worker's heap size. Chronik enforces the heap limit itself and sets V8's limit
 * much higher, because reaching V8's limit can abort the whole process.
 */
const HEAP_CHECK_MS = 20
const V8_MARGIN_MEGABYTES = 2048

export function startWorker(bootstrap: string, workerData: unknown, resourceLimits: ResourceLimits): Worker {
  exemptWorkersFromHeapLimit()
  const threads = process.getBuiltinModule('node:worker_threads')
  // Do not inherit Node flags such as --input-type or --import from a program that embeds Chronik.
  return new threads.Worker(bootstrap, { eval: true, workerData, execArgv: [], resourceLimits })
}

export class NodeWorkers implements Workers {
  start<Request, Response>(
    program: WorkerProgram<Request, Response>,
    limits: WorkerLimits,
  ): WorkerThread<Request, Response> {
    const heapBytesMax = limits.heapMegabytesMax * 1024 * 1024
    const workerData = { moduleUrl: program.workerModuleUrl, heapBytesMax }
    const worker = startWorker(BOOTSTRAP, workerData, {
      maxOldGenerationSizeMb: limits.heapMegabytesMax + V8_MARGIN_MEGABYTES,
      maxYoungGenerationSizeMb: 16,
    })
    return new NodeWorkerThread(worker, heapBytesMax)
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

  async run(request: Request, transfer?: readonly ArrayBuffer[]): Promise<WorkerOutcome<Response>> {
    assert(this.#running === undefined, 'a worker thread runs one request at a time')
    if (this.#ended) return { kind: 'stopped' }
    this.#worker.postMessage(request, transfer)
    this.#running = Promise.withResolvers()
    this.#heapCheck = realTime.setInterval(() => void this.#checkHeap(), HEAP_CHECK_MS)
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
      // ERR_WORKER_NOT_RUNNING is harmless: the thread is still starting, or has exited and the `exit` handler reports
      // that.
      const isAbsent = (error as NodeJS.ErrnoException).code === 'ERR_WORKER_NOT_RUNNING'
      if (!isAbsent) this.#take()?.reject(error)
    }
  }

  async cpuMs(): Promise<number | undefined> {
    try {
      const { user, system } = await this.#worker.cpuUsage()
      return (user + system) / 1000
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ERR_WORKER_NOT_RUNNING') return undefined
      throw error
    }
  }

  async stop(): Promise<void> {
    this.#ended = true
    await this.#worker.terminate()
  }

  #take(): PromiseWithResolvers<WorkerOutcome<Response>> | undefined {
    const running = this.#running
    this.#running = undefined
    realTime.clearInterval(this.#heapCheck)
    return running
  }
}
