// The names of ids that stay taken until their job has finished, which clients and nodes share (decision 0171).

/** A schedule is dropped while an unfinished job has this id. Its value is the key that a delayed job with that id has. */
export const UNIQUE_JOB_ID_HEADER = 'chronik-deduplication-job-id'
/** The share group whose finish frees the job's ids. Without it, any group's does. */
export const UNIQUE_GROUP_HEADER = 'chronik-unique-group'
/** Set by the leader: the further windows that a schedule opens. */
export const UNIQUE_WINDOWS_HEADER = 'chronik-unique-windows'

/**
 * How far a share group has got with a job. A `failed` one still waits for its dead letter, and then becomes `finished` like a completed
 * one. A job that is `gone` was cancelled, deleted or skipped.
 */
export type JobProgress = UnfinishedProgress | 'failed' | 'finished' | 'gone'
export type UnfinishedProgress = 'waiting' | 'active' | 'delayed'

export const isJobUnfinished = (progress: string): progress is UnfinishedProgress =>
  progress === 'waiting' || progress === 'active' || progress === 'delayed'

/** The job that has taken an id. */
export interface IdHolder {
  /** The end of its window, which tells it apart from a later job with the id. */
  readonly untilMs: number
  /** Undefined if it is not known now. */
  readonly progress: JobProgress | undefined
  /** The key of its schedule, and whether that is still pending. */
  readonly key?: Uint8Array | undefined
  readonly isPending?: boolean
  /** The offset of its schedule, if that is pending and has no known copy. */
  readonly uncopiedAt?: number | undefined
}

/** What a leader has found out about the ids of a batch since that arrived. An id without a holder was free. */
export interface CheckedIds {
  readonly leaderEpoch: number
  /** By the digest of their window's key. */
  readonly holders: ReadonlyMap<string, IdHolder>
}
