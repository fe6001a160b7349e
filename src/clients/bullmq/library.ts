// The entry point of `chronik/bullmq`, with which BullMQ 6 stores its queues in Chronik. It binds the backend to Node's
// clock and network. It must load nothing of the broker, and nothing of BullMQ.

import { nodeClientEnv } from '#foundation/env/node/embedded/client-env.ts'
import { ChronikBackend, type LocalWorkers } from './backend.ts'
import type { ChronikConnection } from './types.ts'

const workers: LocalWorkers = new Map()

/**
 * BullMQ's `BackendFactory`, for `setDefaultBackendFactory` and `withBackend`. Throws TypeError for a connection that is
 * not valid, and QueueError for an option that Chronik does not support.
 */
export function createChronikBackend(
  name: string,
  options: { readonly connection: ChronikConnection },
  role: { readonly blocking?: boolean; readonly withBlockingConnection?: boolean } = {},
): ChronikBackend {
  return new ChronikBackend(nodeClientEnv(), name, options, role, workers)
}

export { QueueError, type QueueErrorCode } from '#clients/queue/errors.ts'
export type { ChronikBackend, ChronikConnection }
