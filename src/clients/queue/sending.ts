// The internal types with which a queue (`job-writer.ts`) sends its records.

import type { Producer } from '#clients/client/producer/producer.ts'
import type { JobRecord } from './job-record.ts'
import type { JobTopic } from './topic-setup.ts'

export type TopicKind = 'jobs' | 'schedules'

/** A call of `upsertJobScheduler`. With `hasDefaultName`, the program gave no name, so the id serves as one. */
export type Upsert = { readonly hasDefaultName: boolean }

/** Reads the stored job or scheduler, and returns the record to send. It runs after the earlier calls with that id. */
export type Revision = (scheduleId: string) => Promise<JobRecord>

export interface Sending {
  /** The data, for a queue with a serializer. */
  readonly job?: { readonly data: unknown }
  readonly revise?: Revision | undefined
  /** Set for `remove`. */
  readonly removal?: {
    readonly id: string
    /** Whether it also ends the job's deduplication window. */
    readonly releasesWindow: boolean
    /** Runs once the cancellation is stored, and before any later job that it can affect (`pending-removals.ts`). */
    readonly afterwards: () => Promise<void>
  }
  /** The record is sent only once this has resolved. Later calls wait for it too, which keeps their order. */
  readonly admission?: Promise<unknown> | undefined
}

/** `hasWaited` is set if the record has already waited for the earlier calls. */
export type Writing = Sending & { readonly hasWaited?: boolean }

export interface Setup extends JobTopic {
  readonly producer: Producer
  /** Why a job must have no priority. */
  readonly priorityProblem: string | undefined
}
