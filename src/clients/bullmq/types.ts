// The parts of BullMQ 6's types that its backend uses. They are repeated here, so that the package needs no BullMQ.

import type { QueueOptions } from '#clients/queue/types.ts'

/** The option `connection` of BullMQ's classes. */
export type ChronikConnection = Pick<
  QueueOptions,
  'bootstrap' | 'tls' | 'sasl' | 'clientId' | 'timeout' | 'topicConfig'
>

/** Which finished jobs to keep. `age` is in seconds, and `limit` bounds the jobs that one outcome removes for their age. */
export interface KeepJobs {
  readonly count?: number
  readonly age?: number
  readonly limit?: number
}

export type RemoveOption = boolean | number | KeepJobs | undefined
export type FinishedState = 'completed' | 'failed'
export type BullState = FinishedState | 'waiting' | 'prioritized' | 'delayed' | 'active'

/** The options of a `Queue`, a `Worker` or a `QueueEvents`. */
export interface BullClassOptions {
  readonly connection: ChronikConnection
  readonly prefix?: string
  readonly name?: string
  readonly limiter?: { readonly max: number; readonly duration: number }
  readonly maxStalledCount?: number
  readonly lockDuration?: number
  readonly removeOnComplete?: KeepJobs
  readonly removeOnFail?: KeepJobs
  readonly metrics?: { readonly maxDataPoints?: number }
  readonly settings?: object
  readonly lastEventId?: string
}

export interface BullRepeat {
  readonly every?: number
  readonly pattern?: string
  readonly tz?: string
  readonly limit?: number
  readonly offset?: number
  readonly count?: number
  readonly startDate?: number | string | Date
  readonly endDate?: number | string | Date
}

export interface BullJobOptions {
  readonly jobId?: string
  readonly delay?: number
  readonly priority?: number
  readonly attempts?: number
  readonly backoff?: number | { readonly type: string; readonly delay?: number; readonly jitter?: number }
  readonly timestamp?: number
  readonly lifo?: boolean
  readonly parent?: { readonly id: string; readonly queue: string }
  readonly removeOnComplete?: RemoveOption
  readonly removeOnFail?: RemoveOption
  readonly deduplication?: {
    readonly id: string
    readonly ttl?: number
    readonly extend?: boolean
    readonly replace?: boolean
    readonly reschedule?: boolean
    readonly keepLastIfActive?: boolean
  }
  readonly repeat?: BullRepeat
  readonly prevMillis?: number
}

/** `data`, `returnvalue` and `stacktrace` are JSON. */
export interface JobJson {
  id: string
  name: string
  data: string
  // oxlint-disable-next-line no-explicit-any -- it must be assignable to and from BullMQ's own type
  opts: any
  progress: number | string | boolean | object
  attemptsMade: number
  attemptsStarted: number
  stalledCounter: number
  timestamp: number
  delay?: number
  priority?: number
  processedOn?: number
  processedBy?: string
  finishedOn?: number
  failedReason: string
  stacktrace?: string
  returnvalue: string
  repeatJobKey?: string
  deduplicationId?: string
  deferredFailure?: string
}

/** What a `Worker` gets when it asks for a job. It is empty if none waits. */
export type NextJob = [job?: JobJson, id?: string, limitedMs?: number, nextDueMs?: number]

/** An event of `QueueEvents`. */
export type BullEvent = Readonly<Record<string, string | number | undefined>>
