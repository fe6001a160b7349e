// What scheduled delivery needs from the rest of a node. The broker implements it (`broker/open-schedules.ts`).

import type { NodeId, Offset } from '#foundation/base/brand.ts'
import type { TopicConfigs } from '#foundation/base/config/topic/topic-configs.ts'
import type { JobProgress } from '#foundation/base/features/unique-job-terms.ts'
import type { RpcTransport } from '#log/peers/rpc.ts'
import type { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { AbortedRange } from '#log/replicated-log/remote-log.ts'
import type { ReplicatedLog } from '#log/replicated-log/replicated-log.ts'
import type { LogReadResult, ReadRequest } from '#log/storage/store.ts'

export interface ScheduleReplica {
  readonly topic: string
  readonly index: number
  readonly log: ReplicatedLog
  readonly config: TopicConfigs
  /** True while a restore or a cluster link writes to it. */
  readonly isReadOnly: boolean
  /** What a `read_committed` consumer may read. */
  readonly stable: {
    readonly readableEnd: Offset | undefined
    load(): Promise<void>
    abortedOf(from: Offset, read: LogReadResult): readonly AbortedRange[] | Promise<readonly AbortedRange[]>
  }
}

export interface TargetTopic {
  readonly topicId: string
  readonly partitionCount: number
  /** The same object until a config changes. */
  readonly config: TopicConfigs
  /** Why it takes no copies now. */
  readonly problem: string | undefined
}

export interface CopyBatch {
  readonly topicId: string
  readonly partition: number
  readonly batch: Uint8Array
  /** If set, the batch is appended only if the partition has none of its copies yet. */
  readonly search?: CopySearchRange | undefined
}

/** A partition that this node leads, as a search for copies sees it. */
export interface SearchTarget {
  /** A cache key for the log, which changes with its leader epoch. */
  readonly name: string
  readonly log: Pick<ReplicatedLog, 'read' | 'seekTimestamp' | 'observe' | 'logEnd' | 'logStart' | 'localStart'>
  /** The log with its part in tiered storage. Both methods fail if they need that part and can't read it. */
  readonly whole: {
    read(request: ReadRequest): Promise<LogReadResult>
    seekTimestamp(timestampMs: number, below: Offset): Promise<Offset | undefined>
  }
  /** The search leaves out these offsets, which may hold a copy, because too many records follow them. */
  onUnsearched(range: { readonly from: number; readonly below: number }): void
}

/**
 * An earlier attempt's copy has at least this offset and this timestamp. A search from beyond the log's end only
 * reports that end.
 */
export interface CopySearchRange {
  readonly fromOffset: number
  readonly sinceMs: number
}

export interface FoundCopy {
  /** The place of the same copy in the batch. */
  readonly index: number
  readonly offset: number
  readonly timestampMs: number
}

/** Below `nextOffset`, the partition has the `found` copies of the batch, and no others. */
export interface CopySearchResult {
  readonly found: readonly FoundCopy[]
  readonly nextOffset: number
}

export interface CopyOutcome {
  /** NONE once the batch is committed. After another code, it may still be in the log. */
  readonly errorCode: ErrorCode
  readonly errorMessage: string | null
  readonly baseOffset: number
  /** If set, nothing was appended, because the search found copies or is not finished. What it says is committed. */
  readonly searched?: CopySearchResult | null
}

/** The copy of the schedule `id` that was due at `dueMs`. */
export interface PlacedCopy {
  readonly offset: number
  readonly id: Uint8Array
  readonly dueMs: number
}

export interface ScheduleCluster {
  readonly nodeId: NodeId
  /** Absent on a single node. */
  readonly calls: RpcTransport | undefined
  /** For copies, which must not delay votes and other calls. */
  readonly dataCalls: RpcTransport | undefined
  /** The most schedules that this node's replicas may hold together. */
  readonly nodePendingMax: number
  /** Undefined if there is no such topic. */
  target(name: string): TargetTopic | undefined
  partitionCountOf(topic: string): number
  leaderOf(topicId: string, partition: number): NodeId | undefined
  /** Appends to a partition that this node leads, with the checks of a produce request other than ACLs and quotas. */
  append(copy: CopyBatch): Promise<CopyOutcome>
  /**
   * Searches a partition that this node leads, and appends nothing. Without `searched`, it has none of the batch's
   * copies.
   */
  find(copy: CopyBatch & { readonly search: CopySearchRange }): Promise<CopyOutcome>
  /** Resolves with true once this node's metadata has everything that was committed before the call. */
  catchUp(): Promise<boolean>
  /**
   * How far the group has durably got with each copy. Undefined if the partition's leader can't tell. `groupId` names a
   * share group, whose jobs the copies are. With `orAnyGroup`, if that group does not read the partition, the group
   * that is furthest with a job counts.
   */
  progressOf(of: {
    topicId: string
    partition: number
    groupId: string
    orAnyGroup: boolean
    jobs: readonly PlacedCopy[]
  }): Promise<readonly JobProgress[] | undefined>
  /**
   * True for each copy that is in the partition, and that no share group has received. Undefined if its leader can't
   * tell.
   */
  areWaiting(of: {
    topicId: string
    partition: number
    copies: readonly PlacedCopy[]
  }): Promise<readonly boolean[] | undefined>
  /** Resolves when the transfer has succeeded or failed. */
  transferLeadership(log: ReplicatedLog, to: NodeId): Promise<unknown>
}
