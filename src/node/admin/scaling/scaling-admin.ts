// The node's interface for moving partitions and removing nodes. The HTTP API is one of its callers.

import type { OperationResponse } from '../api/operation.ts'
import type { scalingOperations } from '../api/operations/scaling.ts'
import type { AdminResult } from '../cluster-admin.ts'

type Answer<Name extends keyof typeof scalingOperations> = OperationResponse<(typeof scalingOperations)[Name]>

export type Reassignments = Answer<'reassignments'>
export type ReassignmentProgress = Reassignments['progress']
export type MoveProgress = Reassignments['moves'][number]
export type BalanceReport = Answer<'balance'>
export type RemovalReport = Answer<'removal'>
export type RemovalState = Answer<'removeNode'>

export interface ReassignRequest {
  readonly topic: string
  readonly partition: number
  /** The preferred leader first. */
  readonly replicas: readonly number[]
}

/** An absent field matches every topic or partition. */
export interface PartitionFilter {
  readonly topic?: string | undefined
  readonly partition?: number | undefined
}

export interface TopicVisibilityOptions {
  /** Whether messages may name the topic. Default: all may be named. */
  readonly mayName?: (topic: string) => boolean
}

export interface RemovalOptions extends TopicVisibilityOptions {
  /** The node is the first shard of a machine, and the request is about all of its shards. */
  readonly machine?: boolean
}

/** A change resolves once the controller has recorded the intent, and is safe to repeat. */
export interface ScalingAdmin {
  reassignments(): Promise<Reassignments>
  /** Only for programs that embed a node: the HTTP handler calls the controller itself. */
  reassign(request: ReassignRequest): Promise<AdminResult<Answer<'reassign'>>>
  cancelReassignments(
    filter: PartitionFilter,
    options?: TopicVisibilityOptions,
  ): Promise<AdminResult<Answer<'cancelReassignments'>>>
  /** Without `execute`, it only plans. */
  balance(options: TopicVisibilityOptions & { readonly execute: boolean }): Promise<AdminResult<BalanceReport>>
  /** `waitMs`: while the node is leaving, how long to wait for its removal. */
  removal(nodeId: number, options?: RemovalOptions & { readonly waitMs?: number }): Promise<AdminResult<RemovalReport>>
  removeNode(nodeId: number, options?: RemovalOptions): Promise<AdminResult<RemovalState>>
  /** Cancels `removeNode`. */
  keepNode(nodeId: number, options?: RemovalOptions): Promise<AdminResult<RemovalState>>
}
