// Implements the `SpareCore` interface with a worker thread. It is not a thread of libuv's pool, so no fsync ever
// queues behind its tasks.

import type { SpareCore, TaskProgram, TaskThread, TaskThreadEvents } from '../../spare-core.ts'
import { availableResources } from '../host/resources.ts'
import { startWorker } from './node-workers.ts'

/**
 * The thread's entry code. `wakeUps` counts the calls of `wake`, so that one between `claim` and `wait` is not missed.
 * The thread regularly returns to its own event loop, where Node frees the decoders that it has closed.
 */
const BOOTSTRAP = `
const { parentPort, workerData: { url, memory, wakeUps } } = require('node:worker_threads')
import(url).then((program) => {
  const runner = program.openTaskRunner(memory)
  const serve = () => {
    for (let tasks = 0; tasks < 16; tasks++) {
      const seen = Atomics.load(wakeUps, 0)
      const slot = runner.claim()
      if (slot === undefined) Atomics.wait(wakeUps, 0, seen)
      else if (runner.run(slot)) parentPort.postMessage(0)
    }
    setImmediate(serve)
  }
  parentPort.postMessage(0)
  setImmediate(serve)
})`

/** Tasks leave only short-lived garbage. */
const HEAP_LIMITS = { maxYoungGenerationSizeMb: 2 }

export class NodeSpareCore implements SpareCore {
  exists(processes: number): boolean {
    return availableResources().cores >= 2 * processes
  }

  start(program: TaskProgram, memory: SharedArrayBuffer, { onProgress, onFailed }: TaskThreadEvents): TaskThread {
    const wakeUps = new Int32Array(new SharedArrayBuffer(4))
    const worker = startWorker(BOOTSTRAP, { url: program.workerModuleUrl, memory, wakeUps }, HEAP_LIMITS)
    let hasEnded = false
    const fail = (error: unknown): void => {
      if (hasEnded) return
      hasEnded = true
      onFailed(error)
    }
    worker.on('message', () => hasEnded || onProgress())
    worker.on('error', fail)
    worker.on('exit', (code) => fail(new Error(`the thread exited with code ${code}`)))
    return {
      wake() {
        Atomics.add(wakeUps, 0, 1)
        Atomics.notify(wakeUps, 0)
      },
      stop() {
        hasEnded = true
        void worker.terminate()
      },
    }
  }
}
