// Gives a callback a chance between pieces of synchronous work that Node runs back to back. When ten handlers resume in one phase of
// the event loop and each computes for 5 s, no timer fires for 50 s, but each of them is a promise's continuation.

import { promiseHooks } from 'node:v8'
import { NodeConnection } from '../network/node-connection.ts'
import { realTime } from '../real-time.ts'

const INTERVAL_MS = 100

/** Calls `callback` now and then, and sends what it has written, until the returned function is called. It must not throw. */
export function watchBusyLoop(callback: () => void): () => void {
  let calledMs = realTime.monotonicMs()
  return promiseHooks.onBefore(() => {
    const nowMs = realTime.monotonicMs()
    if (nowMs - calledMs < INTERVAL_MS) return
    calledMs = nowMs
    callback()
    NodeConnection.sendAll()
  }) as () => void
}
