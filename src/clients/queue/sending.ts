// The internal types with which a queue (`job-writer.ts`) sends its records.

import type { Producer } from '#clients/client/producer/producer.ts'
import type { JobRecord } from './job-record.ts'
import type { JobTopic } from './topic-setup.ts'

export type TopicKind = 'jobs' | 'schedules'

/** A call of `upsertJobScheduler`. With `hasDefaultName`, the program gave no name, so the id serves as one. */
export type Upsert = { readonly hasDefaultName: boolean }

/** Reads the stored scheduler, and returns the record to send. It runs after the earlier calls with that id. */
export type Revision = (scheduleId: string) => Promise<JobRecord>

export interface Sending {
  /** The data, for a queue with a serializer. */
  readonly job?: { readonly data: unknown }
  readonly revise?: Revision | undefined
  /**
   * Whether a cancellation also ends the job's deduplication window. Brokers do that only from `FeatureLevel.JOB_RULES`
   * on.
   */
  readonly releasesWindow?: boolean
  /** Whether to warn if that has freed a deduplication id. */
  readonly warnsOfRelease?: boolean
}

export interface Setup extends JobTopic {
  readonly producer: Producer
}
