// The entry point of `chronik/queue`, a job queue for Node with an API like BullMQ's.
//
// This file binds `Queue`, `Worker` and `QueueEvents` to Node's clock and network. It must load nothing of the broker.

import { watchBusyLoop } from '#foundation/env/node/embedded/busy-loop-watch.ts'
import { nodeClientEnv } from '#foundation/env/node/embedded/client-env.ts'
import { JobQueue } from './queue.ts'
import { JobQueueEvents } from './queue-events.ts'
import type { JobHandler, QueueEventsOptions, QueueOptions, WorkerOptions } from './types.ts'
import { JobWorker } from './worker.ts'

/**
 * Adds jobs to the queue `name`, which is a topic. It connects at the first call, and keeps the process alive until
 * `close`.
 */
class NodeJobQueue<Data = unknown> extends JobQueue<Data> {
  constructor(name: string, options: QueueOptions) {
    super(nodeClientEnv(), name, options)
  }
}

/** Runs `handler` for the jobs of the queue `name`, at least once each, from now until `close`. */
// oxlint-disable-next-line no-explicit-any -- a handler without type arguments must be able to use `job.data`
class NodeJobWorker<Data = any, Result = unknown> extends JobWorker<Data, Result> {
  constructor(name: string, handler: JobHandler<Data, Result>, options: WorkerOptions) {
    super({ ...nodeClientEnv(), watchBusyLoop }, name, handler, options)
  }
}

/** Emits the events of the queue `name`, which must have results, from now until `close`. */
class NodeJobQueueEvents<Result = unknown> extends JobQueueEvents<Result> {
  constructor(name: string, options: QueueEventsOptions) {
    super(nodeClientEnv(), name, options)
  }
}

export { NodeJobQueue as Queue, NodeJobQueueEvents as QueueEvents, NodeJobWorker as Worker }
export { AddBulkError } from './add-bulk.ts'
export { QueueError, type QueueErrorCode, UnrecoverableError } from './errors.ts'
export type {
  AddedJob,
  BackoffOptions,
  BulkJob,
  DeduplicationOptions,
  DefaultJobOptions,
  Job,
  JobDeserializer,
  JobEncoding,
  JobHandler,
  JobLookupOptions,
  JobOptions,
  JobScheduler,
  JobSerializer,
  JobSnapshot,
  JobState,
  JobStateOfId,
  JobTemplate,
  ListedState,
  QueueEventsOptions,
  QueueOptions,
  QueueSaslOptions,
  QueueTlsOptions,
  RateLimitOptions,
  RepeatOptions,
  SerializerHeaders,
  WorkerCloseOptions,
  WorkerOptions,
} from './types.ts'
