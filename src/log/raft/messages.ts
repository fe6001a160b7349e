// The messages between the replicas of a Raft group. Votes and acknowledgements are sent as `PersistedRaftMessage`
// values, which can be created only once the state that they report is durable (law R2 in docs/laws.md,
// `durability.ts`).

import type { LeaderEpoch, Offset } from '#foundation/base/brand.ts'
import type { EpochStart } from '#foundation/base/epoch-table.ts'
import type { Position } from '#foundation/base/position.ts'

/** The offsets of a record batch. The Raft core does not look at its contents. */
export interface BatchOffsetRange {
  readonly baseOffset: Offset
  /** The offset after the batch. In a compacted log, the next batch may begin later. */
  readonly nextOffset: Offset
}

/** Asks whether the receiver would vote for the sender in `term` (thesis 9.6). It changes no state at the receiver. */
export interface PreVoteRequest {
  readonly kind: 'pre-vote'
  /** The term that the sender would begin. */
  readonly term: LeaderEpoch
  /** The sender's log end, including entries that are not yet durable. */
  readonly end: Position
}

export interface PreVoteReply {
  readonly kind: 'pre-vote-reply'
  /** The responder's own term. */
  readonly term: LeaderEpoch
  /** The term that was asked about. */
  readonly forTerm: LeaderEpoch
  readonly granted: boolean
}

/** RequestVote (thesis 3.4). Sent only after the candidate's own vote in `term` is durable. */
export interface VoteRequest {
  readonly kind: 'vote'
  readonly term: LeaderEpoch
  readonly end: Position
  /**
   * A random id for this election attempt. A candidate that lost its state may campaign twice in one term, and must not
   * mix up the votes (law R5).
   */
  readonly candidacy: number
}

/** Grants a vote. Sent only after the vote is durable. */
export interface VoteGrant {
  readonly kind: 'vote-grant'
  readonly term: LeaderEpoch
  /** Echoed from the request. The vote counts only for that candidacy. */
  readonly candidacy: number
  /** The voter's log start offset. A new leader adopts the highest (law R10). */
  readonly logStart: Offset
}

export interface VoteRefusal {
  readonly kind: 'vote-refusal'
  readonly term: LeaderEpoch
}

/**
 * AppendEntries (thesis 3.5, law R1). The follower appends `starts` directly after `prev`, and then `batches`, which
 * all belong to the resulting last epoch. Both lists may be empty.
 */
export interface AppendRequest<B extends BatchOffsetRange> {
  readonly kind: 'append'
  readonly term: LeaderEpoch
  readonly prev: Position
  readonly starts: readonly EpochStart[]
  readonly batches: readonly B[]
  readonly commit: Position
  readonly logStart: Offset
  /** Requests a response even if nothing new became durable. */
  readonly probe: boolean
  /**
   * A counter that the acknowledgement echoes. It tells the leader which responses were sent after a damaged replica
   * rejoined (law R5).
   */
  readonly round: number
}

/** Acknowledges an append. Sent only after `term` and the log up to `durable` are durable on the sender. */
export interface AppendAck {
  readonly kind: 'ack'
  readonly term: LeaderEpoch
  readonly durable: Position
  /**
   * The position up to which the sender's log is known to match this leader's. These entries may not be durable yet.
   */
  readonly accepted: Position
  /** The sender's durable log start offset. */
  readonly logStart: Offset
  readonly round: number
  /** True if the sender is suspect. Its position must then not count towards a quorum (law R5). */
  readonly suspect: boolean
  /**
   * The `tombstonesRemovedBelow` of the install with which this leader durably reset the sender's log, or 0 if there
   * was none (law R10).
   */
  readonly begunBelow: Offset
}

/**
 * Rejects an append because the log does not hold `prev`. The epoch table lets the leader find the common position in
 * one round trip.
 */
export interface AppendMismatch {
  readonly kind: 'mismatch'
  readonly term: LeaderEpoch
  /** Echoed from the request. */
  readonly prev: Position
  readonly end: Position
  readonly epochs: readonly EpochStart[]
  readonly logStart: Offset
}

/** Rejects an append for a transient reason, such as a full disk. */
export interface AppendDeferred {
  readonly kind: 'deferred'
  readonly term: LeaderEpoch
}

/**
 * InstallSnapshot: resets the follower's log to a point from which the leader can replicate (law R10). It is sent when
 * the leader no longer has the follower's next records on disk, when the logs have no common position, or when the
 * leader has removed tombstones that the follower has not received.
 */
export interface InstallRequest {
  readonly kind: 'install'
  readonly term: LeaderEpoch
  readonly logStart: Offset
  /**
   * The offset at which the follower's log and replication continue. It is at or above the log start offset, and
   * everything below is committed.
   */
  readonly begin: Offset
  /** The epoch starts from the epoch at the log start offset to the epoch at `begin`. */
  readonly epochs: readonly EpochStart[]
  /** A follower whose log holds this position keeps its log. The position is committed, and at or above `begin`. */
  readonly keep: Position
  /**
   * The offset below which the leader's compaction may have removed tombstones. The follower adopts it, because it will
   * receive the compacted records.
   */
  readonly tombstonesRemovedBelow: Offset
  /**
   * The snapshot that gives the state machine the effect of the records below `begin`, or undefined if it needs none.
   */
  readonly snapshot: SnapshotPart | undefined
}

/**
 * A chunk of a state machine snapshot, taken at a committed position at or above the install's `begin`. The driver
 * collects the chunks, and passes the install to the core once the whole snapshot is durable.
 */
export interface SnapshotPart {
  readonly at: Position
  readonly totalBytes: number
  /** The byte offset of this chunk in the snapshot. The chunk extends to the end of the message. */
  readonly from: number
}

/** Tells a damaged replica that it may vote again, provided that its log is durable up to `at` (law R5). */
export interface RestoreVotingRequest {
  readonly kind: 'clear'
  readonly term: LeaderEpoch
  readonly at: Position
  /**
   * The round that the leader started when the damaged replica rejoined. The request is ignored if the replica has lost
   * its log again since.
   */
  readonly round: number
}

/** Leader transfer (thesis 3.10): campaign at once. */
export interface TimeoutNow {
  readonly kind: 'timeout-now'
  readonly term: LeaderEpoch
}

/** Tells the receiver that a higher term exists, so its own term is over. */
export interface HigherTermNotice {
  readonly kind: 'higher-term'
  readonly term: LeaderEpoch
}

/** A message that may be sent immediately, without waiting for a sync. */
export type SendImmediatelyMessage<B extends BatchOffsetRange> =
  | PreVoteRequest
  | PreVoteReply
  | VoteRefusal
  | AppendRequest<B>
  | AppendMismatch
  | AppendDeferred
  | InstallRequest
  | RestoreVotingRequest
  | TimeoutNow
  | HigherTermNotice

/** A message that may be sent only after the state that it reports is durable. */
export type SendAfterSyncMessage = VoteRequest | VoteGrant | AppendAck

export type Message<B extends BatchOffsetRange = BatchOffsetRange> = SendImmediatelyMessage<B> | SendAfterSyncMessage
