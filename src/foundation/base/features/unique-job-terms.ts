// The headers and types of unique jobs, which clients and nodes share (decisions 0171 and 0252). A unique job takes
// an id until a share group has finished it, and the broker stores no further job with that id meanwhile. An immediate
// job holds its ids by its record in the queue, and a delayed one by deduplication windows in the schedule topic.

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

/** The limit of a share group's id. */
export const UNIQUE_GROUP_BYTES_MAX = 1000
/** The longest TTL of an id that a record in a queue takes: 366 days. */
export const DEDUPLICATION_TTL_MS_MAX = 366 * 86_400_000

export const ID_OF_DELAYED_JOB =
  'a delayed job has this job id; remove it first, or replace it with a job that has a time, such as at: new Date()'

/** Deduplication ids and job ids are separate sets. */
export type IdKind = 'deduplication' | 'job'
/** A letter for an id's kind, followed by its bytes in latin1. Indexes and releases store it. */
export type IdName = string

export const idNameOf = (kind: IdKind, latin1: string): IdName => (kind === 'job' ? 'j' : 'd') + latin1
export const idKindOf = (id: IdName): IdKind => (id.startsWith('j') ? 'job' : 'deduplication')

/** In a refusal, the original of a duplicate is committed. Any other value is the original's position in the batch. */
export const DUPLICATE_OF_STORED = -2
/** The `untilMs` of an id without a TTL. */
export const UNTIL_FINISHED = -1

/** A record of a queue that has taken an id. */
export interface QueuedIdHolder {
  readonly id: IdName
  readonly partition: number
  readonly offset: number
  readonly timestampMs: number
  readonly untilMs: number
  /** The share group that must finish the job, or '' for any. */
  readonly groupId: string
}

/** With `delayed`, a delayed job has the job id without holding it. */
export type IdVerdict = 'free' | 'taken' | 'delayed' | 'undecided'

/** What a check that began after a batch's arrival has found out about its ids. */
export interface QueueIdVerdicts {
  verdictOf(id: IdName): IdVerdict
  holderOf(id: IdName): QueuedIdHolder | undefined
}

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
