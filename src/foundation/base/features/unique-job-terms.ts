// The headers and types of unique jobs, which clients and nodes share (decision 0171). A unique job takes an id until a
// share group has finished it, and the broker drops further jobs with that id meanwhile. That period is the id's
// deduplication window. The job is first stored as a schedule in the queue's schedule topic, and stays pending there
// until the leader has copied it to the queue.

/**
 * A schedule is dropped while an unfinished job has this id. Its value is the key that a delayed job with that id has.
 */
export const UNIQUE_JOB_ID_HEADER = 'chronik-deduplication-job-id'
/** Names the share group that must finish the job before its ids can be reused. If absent, any group may. */
export const UNIQUE_GROUP_HEADER = 'chronik-unique-group'
/**
 * Set by the leader: the keys and ends of the schedule's deduplication windows, other than one that its deduplication
 * id header gives.
 */
export const UNIQUE_WINDOWS_HEADER = 'chronik-unique-windows'

/**
 * How far a share group has got with a job. A `failed` one still waits for its dead letter, and then becomes `finished`
 * like a completed one. A job that is `gone` was cancelled, deleted or skipped. One that is `publishing` has
 * finished, but its outcome is not in the queue's events topic yet.
 */
export type JobProgress = UnfinishedProgress | 'failed' | 'publishing' | 'finished' | 'gone'
export type UnfinishedProgress = 'waiting' | 'active' | 'delayed'

/** The most offsets that one DescribeJob request reports. */
export const JOB_RUN_LENGTH_MAX = 1000

export const isJobUnfinished = (progress: string): progress is UnfinishedProgress =>
  progress === 'waiting' || progress === 'active' || progress === 'delayed'

export interface IdHolder {
  /** The end of its deduplication window, which tells it apart from a later job with the id. */
  readonly untilMs: number
  /** Undefined if it is not known now. */
  readonly progress: JobProgress | undefined
  /** The key of its schedule, and whether that is still pending. */
  readonly key?: Uint8Array | undefined
  readonly isPending?: boolean
  /** The offset of its schedule, if that is pending and has no known copy. */
  readonly uncopiedAt?: number | undefined
}

/** The holders of a produced batch's ids, looked up after the batch arrived. An id without a holder was free. */
export interface CheckedIds {
  readonly leaderEpoch: number
  /** By the digest of their deduplication window's key. */
  readonly holders: ReadonlyMap<string, IdHolder>
}
