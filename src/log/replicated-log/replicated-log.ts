// The interface through which all higher modules use replication. A replicated log is one Raft group, with one voter on
// a standalone node and several in a cluster; `raft-log.ts` implements it. Every state change above it follows decide →
// append → apply: nothing takes effect, and no response is sent, before the commit.

import type { KnownEras, LogEras } from '#log/replication/loss/log-eras.ts'
import type { LeaderEpoch, LocalLogStartOffset, LogId, NodeId, Offset } from '#foundation/base/brand.ts'
import type { EpochTable } from '#foundation/base/epoch-table.ts'
import type { Position } from '#foundation/base/position.ts'
import type { PeerDoubt } from '#log/peers/peer-doubts.ts'
import type { Voter } from '#foundation/base/voter.ts'
import type { VoterSet } from '#foundation/base/voter-set.ts'
import type { LearnerProgress } from '#log/replication/catch-up/learner-progress.ts'
import type { TransferOutcome } from '#log/replication/leader/leader-transfers.ts'
import type { QuorumDescription } from '#log/replication/leader/quorum.ts'
import type { ReadRequest, SegmentInfo, SegmentRange, SegmentRewriter, LogReadResult } from '#log/storage/store.ts'
import type { CleanerFiles, LogSnapshotStore, TxnIndexStore } from '#log/storage/derived-state.ts'

export type Role =
  /**
   * A leader is `established` once its epoch start is committed. Only then may it serve linearizable reads (law R9 in
   * docs/laws.md).
   */
  | { readonly kind: 'leader'; readonly epoch: LeaderEpoch; readonly established: boolean }
  | { readonly kind: 'follower'; readonly epoch: LeaderEpoch; readonly leader: NodeId | undefined }

/** Why an append was rejected. A rejected append was definitely not written. */
export type AppendRejection = 'not-leader' | 'fenced-epoch' | 'storage-full' | 'closed'

/**
 * The result of waiting for a commit. `unknown` means that the records may or may not survive. It must reach the client
 * as a timeout or as NOT_ENOUGH_REPLICAS_AFTER_APPEND, never as success and never as "not written".
 */
export type CommitOutcome =
  | { readonly kind: 'committed' }
  | { readonly kind: 'unknown'; readonly reason: 'leadership-lost' | 'quorum-lost' | 'closed' }

export type AppendResult =
  | {
      readonly kind: 'accepted'
      readonly baseOffset: Offset
      /** The exclusive end of the append, which is committed once the commit reaches this position. */
      readonly end: Position
    }
  | { readonly kind: 'rejected'; readonly reason: AppendRejection }

/**
 * Callbacks by which a state machine follows the log, on leaders and followers alike (law R9). Called synchronously, in
 * order.
 */
export interface LogObserver {
  /**
   * Leader only. Called during every `append`, with the batches after their offsets and epoch were assigned. They are
   * not committed yet. `batches` is valid only during the call.
   */
  onAppended?(batches: Uint8Array): void
  /**
   * Follower only. Called after complete, stamped batches from the leader were appended locally. They are not committed
   * yet.
   */
  onReplicated?(batches: Uint8Array, baseOffset: Offset): void
  /**
   * Called after the local log was truncated, so everything above the position must be discarded. If the log is reset
   * (law R10), that includes committed records: they are replicated again, minus those that compaction removed, and the
   * high watermark returns to the log start.
   */
  onTruncated?(to: Position): void
  /** Called when the high watermark advances. It never decreases, except when the log is reset. */
  onCommitted?(highWatermark: Offset): void
  onRoleChanged?(role: Role): void
  /**
   * Called before this replica's log start advances to this committed offset, so that state from the deleted records
   * can be saved. The log start moves once the promise resolves. Return undefined if there is nothing to do. Must not
   * reject.
   */
  beforeLogStart?(logStart: Offset): Promise<void> | undefined
  onLogStartChanged?(logStart: Offset): void
  /**
   * Whether local records may be deleted once they are in tiered storage. All observers must agree, because an observer
   * that replays the whole log at startup needs the records locally.
   */
  allowsRelease?(): boolean
  /**
   * Leader only. Called when another replica needs a snapshot of the state below the local start, and none could be
   * read. Return true if one will be taken. False, or no handler, means that the log has no such state.
   */
  snapshotWanted?(): boolean
  /**
   * Called when a snapshot from the leader is durable here (law R10). The log may not have reached its position yet.
   */
  onSnapshot?(): void
  /**
   * Leader only. Returns the offset up to which the committed records are in tiered storage, so that a new replica may
   * skip them.
   */
  remoteEnd?(): Offset | undefined
  /** Reads the range from tiered storage to verify it. Resolves to the end offset of the part that is present. */
  verifyRemote?(range: SegmentRange): Promise<Offset>
  onClosed?(): void
}

export interface ReplicatedLog {
  readonly id: LogId
  /** Tells this replica from earlier ones of the same log in this data directory. */
  readonly incarnation: number
  readonly role: Role
  /** True while this leader is transferring leadership. It accepts no appends, so that its successor can catch up. */
  readonly handsOver: boolean
  /** The log start offset, which is the first offset that consumers can read. */
  readonly logStart: Offset
  /**
   * The first offset on this replica's disk (see StoredLog.localStart). Local reads, compaction and replay begin there.
   */
  readonly localStart: LocalLogStartOffset
  /** The end of the local log, including appends that are not durable yet. */
  readonly logEnd: Position
  /** The commit offset as this replica knows it. Everything below it is durable on a majority. */
  readonly highWatermark: Offset
  readonly epochs: EpochTable
  readonly bytes: number
  /** The latest voter configuration in this replica's log. It excludes learners, and may lag behind the group's. */
  readonly voterSet: VoterSet
  /** The nodes of `voterSet`. */
  readonly voters: readonly NodeId[]
  /** True if this replica is the only voter, so that no other replica can lead or supply data for a repair. */
  readonly isSoleVoter: boolean
  /**
   * Leader only. The offset up to which the follower has acknowledged. Undefined if it has sent no acknowledgement in
   * this epoch, or is suspect.
   */
  followerEnd(node: NodeId): Offset | undefined
  /**
   * Leader only. Sends each commit to the followers at once for the rest of this epoch, overriding
   * `LogSpec.commitMayWait`. Called when consumers fetch from a follower.
   */
  sendCommitsPromptly(): void
  segments(): readonly SegmentInfo[]
  /** Rolls the active segment soon, unless it is empty. A restart may reopen that segment. */
  roll(): void
  readonly snapshots: LogSnapshotStore
  readonly txnIndex: TxnIndexStore
  readonly cleanerFiles: CleanerFiles
  /**
   * Reports that this replica has no readable snapshot for the records below its local start. The replica then requests
   * the leader's snapshot, and does not lead until `onSnapshot` (law R5). Returns false if there is no other replica.
   */
  needSnapshot(): boolean
  /** Withdraws `needSnapshot`, because the disk has returned a local snapshot after all. */
  foundSnapshot(): void
  /** Asks the observers for a new snapshot. Returns false if none of them keeps snapshots. */
  snapshotWanted(): boolean

  /**
   * Appends one or more complete, validated v2 batches whose base offsets are contiguous from 0. Stamps the base offset
   * and leader epoch in place, and takes ownership of the bytes only if they exceed `COPIED_APPEND_BYTES_MAX`.
   * Synchronous, so appends are ordered by call. Rejected as `fenced-epoch` if this node leads in an epoch other than
   * `expectedEpoch`.
   */
  append(batches: Uint8Array, options?: { readonly expectedEpoch?: LeaderEpoch }): AppendResult

  /**
   * Resolves when the commit reaches `position` during this leadership. Also usable for an earlier append, such as the
   * original of a duplicate batch.
   */
  whenCommitted(position: Position): Promise<CommitOutcome>
  /**
   * Like `whenCommitted`, but without allocating a promise, for the hot path. `settle` is called at once or during a
   * Raft step, so it must neither throw nor touch a log. It receives `token`, so that one callback can serve many
   * appends.
   */
  onceCommitted(position: Position, settle: OnCommit, token?: number): void

  /**
   * Like `whenCommitted`, but also waits until `voters` replicas have persisted the position, because
   * min.insync.replicas may exceed a majority.
   */
  whenHeld(position: Position, voters: number): Promise<CommitOutcome>
  /**
   * Resolves once a majority has confirmed this leadership in a round that began after the call (law R9), so that the
   * local committed state is not stale. The outcome is `unknown` if leadership could not be confirmed.
   */
  readBarrier(): Promise<CommitOutcome>

  /** As StoredLog.read; the caller bounds `below` by the high watermark. */
  read(request: ReadRequest): LogReadResult | Promise<LogReadResult>
  seekTimestamp(timestampMs: number, below: Offset): Promise<Offset | undefined>

  /**
   * Like StoredLog.rewriteSegments, on this replica only. The caller bounds the range by the high watermark (law R10).
   */
  rewriteSegments(range: SegmentRange): Promise<SegmentRewriter | undefined>

  /** The offset below which compaction may have removed tombstones (see StoredLog.tombstonesRemovedBelow). */
  readonly tombstonesRemovedBelow: Offset
  /**
   * Compaction must keep tombstones from this offset on, because another replica may need them to catch up or to be
   * repaired.
   */
  readonly tombstonesKeptFrom: Offset

  /**
   * Leader only. Deletes the records below `offset`, which is at most the high watermark (law R10). Resolves when a
   * majority has done so.
   */
  advanceLogStart(offset: Offset): Promise<CommitOutcome>

  /**
   * Deletes this replica's sealed segments that lie entirely below the offset. The local start advances, and the log
   * start does not. Only committed records are deleted, once a snapshot covers them (`beforeLogStart`). The caller
   * guarantees that the same records, from this replica's log start to the offset, are stored permanently elsewhere.
   * Resolves to true when the deletion is durable, or to false if nothing was deleted.
   */
  release(to: Offset): Promise<boolean>

  /** Adds an observer, and returns a function that removes it. */
  observe(observer: LogObserver): () => void
}

export interface LastLeader {
  /** Set if this node has lost the leader, but has no proof that the cluster has (law R15). */
  readonly nodeId: NodeId | undefined
  /** The last epoch that is known to have had a leader, or -1. */
  readonly epoch: number
}

/**
 * The state of a node's peers. `silent`: one is sick, or unreachable without refusing connections, so requests to it
 * may hang. Here a peer counts as sick if it is up, but is demoted, ineligible to lead, or late with its responses.
 */
export type PeerCondition = 'none' | 'responsive' | 'silent'

/** This node's replicated logs, and its view of the logs on other nodes. */
export interface ReplicatedLogHost {
  readonly nodeId: NodeId
  /** The id of this node's data directory (law R6). */
  readonly directoryId: string
  /** Whether this node can reach the given node. Always true for itself. */
  isUp(node: NodeId): boolean
  /** The log's leader, whether or not this node has a replica. Undefined if no leader is known. */
  leaderOf(id: LogId): Leader | undefined
  /** Set if this node does not reach the given one, but others may (law R15). */
  doubtOf(node: NodeId): PeerDoubt | undefined
  peerCondition(): PeerCondition
  /** What is known of a log for which `leaderOf` has no live leader. */
  lastLeaderOf(id: LogId): LastLeader
  /** The followers that lagged in another leader's last report, however old that is. */
  lastLagging(id: LogId, leader: NodeId): readonly NodeId[]
  /** Filters `replicas` to those in sync with the leader (replica.lag.time.max.ms), as far as this node knows. */
  inSync(id: LogId, replicas: readonly NodeId[]): readonly NodeId[]
  /**
   * Calls `listener` when a local replica's role, leader or ISR may have changed, until the returned function is
   * called. It may run in the middle of that change, so it must only take note of the id.
   */
  onReplicaChanged(listener: (id: LogId) => void): () => void
  /**
   * Which logs of the cluster have lost committed records to an accepted loss or a rollback, and continue in a new era.
   */
  readonly eras: Pick<KnownEras, 'isEmpty' | 'of' | 'onNewEra'>
  /** Asks the leaders for these logs' loss offsets. A log whose leader does not respond has no entry. */
  readEras(ids: Iterable<LogId>): Promise<ReadonlyMap<LogId, LogEras>>
  /**
   * Keeps this node from starting elections for partitions of user topics, until the returned function is called. It
   * still votes.
   */
  holdElections(): () => void
  /** Lets the local replica start its election before those of other logs, because a client is waiting for a leader. */
  expediteElection(id: LogId): void
  /** True if the node can take over a leadership: it is up, and its disk is responsive and not full (law R8). */
  isLeaderEligible(node: NodeId): boolean
  /** True if the node is unhealthy, and should lead only where no other node can (law R8). */
  isDemoted(node: NodeId): boolean
  /** Transfers the log's leadership, whichever node has it. Resolves on success or failure, within a few seconds. */
  transferLeadership(id: LogId, to: NodeId): Promise<TransferOutcome>
  /**
   * The voters' replication progress, as the leader sees it. Undefined if no leader is known or it does not respond.
   */
  describeQuorum(id: LogId): Promise<QuorumDescription | undefined>
  /** The learners of the whole cluster that are catching up, with one RPC to each live node. */
  describeCatchUps(): Promise<readonly LearnerProgress[]>
  logs(): Iterable<ReplicatedLog>
  get(id: LogId): ReplicatedLog | undefined
  /** Creates (durably, before it resolves) or opens the log. */
  open(spec: LogSpec): Promise<ReplicatedLog>
  configure(id: LogId, config: LogSpec['config']): void
  /** Whether this node has a replica of the log on its disk, open or not. */
  isStored(id: LogId): boolean
  /**
   * Deletes an open replica that is no longer a voter, and leaves a replica tombstone (law R7). `epoch` is the epoch of
   * a recorded configuration without this replica, and the replica's log must not end in a later epoch. The replica is
   * stopped synchronously.
   */
  remove(id: LogId, epoch: LeaderEpoch): Promise<void>
  /**
   * Drops this node's replica or its tombstone, because the group was permanently deleted. Pending appends end as
   * unknown.
   */
  drop(id: LogId): Promise<void>
  /** True while appends are refused because this node's disk is full. */
  readonly storageFull: boolean
  /** True while the disk of another node is full. */
  readonly peerStorageFull: boolean
  /** Whether this node's disk is nearly full, or the disk of one of `nodes` is full. */
  isShortOfDisk(nodes: readonly NodeId[]): boolean
  /** True if this node is about to stop, and so must not receive leaderships. */
  readonly leaves: boolean
  close(): Promise<void>
}

export type { LearnerProgress as CatchUp, QuorumDescription, TransferOutcome }

export interface Leader {
  readonly nodeId: NodeId
  readonly epoch: LeaderEpoch
}

export interface LogSpec {
  readonly id: LogId
  /** Readable folder name, `<topic>-<partition>`. */
  readonly directory: string
  readonly config: { readonly segmentBytes: number; readonly segmentMs: number; readonly indexIntervalBytes: number }
  /**
   * The group's initial voters, the preferred leader first (law R7). A replica that is not listed starts as a learner.
   */
  readonly voters: readonly Voter[]
  /**
   * The epoch of the last configuration that the controller has recorded. It is the minimum epoch of a replica that is
   * created empty.
   */
  readonly recordedEpoch?: LeaderEpoch
  /**
   * If true, followers may learn of a commit late (by 100 ms, or up to 1 s with many groups), because nothing on a
   * follower waits for it.
   */
  readonly commitMayWait?: boolean
  /** Set only for the metadata log. */
  readonly clusterId?: string
}

export type OnCommit = (outcome: CommitOutcome, token: number) => void
