// One node of a group in the tests of consensus: its core, its disk, and what a variant of the protocol gets wrong on purpose.

import { assert } from '../../base/assert.ts'
import { asLeaderEpoch, type LeaderEpoch, type NodeId } from '../../base/brand.ts'
import type { HardState } from '../durability.ts'
import type { LocalBytes, RaftEvent } from '../events.ts'
import type { Message } from '../messages.ts'
import type { Raft, RaftTiming } from '../raft.ts'
import type { Cluster } from './cluster.ts'
import { DiskModel, type JournalOp, type StoredReplica, type TestBatch } from './disk-model.ts'
import type { Focus } from './schedule.ts'
import type { LastAck } from './variants.ts'

export const TIMING: RaftTiming = {
  rankStepMs: 10,
  firstStepMs: 100,
  claimMs: 150,
  retryMs: 100,
  quorumMs: 300,
  deferMs: 50,
  transferMs: 200,
}

export const NO_VOTE: HardState = { term: asLeaderEpoch(0), votedFor: undefined, suspect: false }

/** What a broken core, or a broken driver of it, would do otherwise. */
export interface Variant {
  readonly name: string
  /** Promises are not checked as they leave: what comes of them must show. */
  readonly blind?: boolean
  /** Makes random schedules likely to meet it. */
  readonly focus?: Focus
  readonly voters?: number
  readonly incoming?: (node: TestNode, message: Message<TestBatch>) => Message<TestBatch>
  readonly outgoing?: (node: TestNode, to: NodeId, message: Message<TestBatch>) => Message<TestBatch>
  /** Before it is saved. */
  readonly hardState?: (node: TestNode, state: HardState) => void
  readonly operation?: (node: TestNode, op: JournalOp) => JournalOp
  /** What the core is told to be durable. */
  readonly durable?: (node: TestNode) => StoredReplica
  readonly damaged?: (state: HardState) => HardState
  readonly tombstone?: (state: HardState) => HardState
  /** What the core is told instead of its log's bytes. */
  readonly local?: Partial<LocalBytes>
  readonly after?: (node: TestNode, cluster: Cluster, event: RaftEvent<TestBatch>) => void
}

export class TestNode {
  readonly id: NodeId
  readonly disk: DiskModel
  /** Undefined: it is down. */
  core: Raft<TestBatch> | undefined
  boot = 0
  damaged = false
  /** Refuses what has bytes: its disk is full. */
  full = false
  wantsPump = false
  /** For variants. */
  readonly claimedVotes = new Map<LeaderEpoch, NodeId>()
  lastAck: LastAck | undefined
  candidacy = 0

  constructor(id: NodeId) {
    this.id = id
    this.disk = new DiskModel(NO_VOTE)
  }

  get accepted(): StoredReplica {
    return this.disk.accepted
  }

  get durable(): StoredReplica {
    return this.disk.durable
  }

  get raft(): Raft<TestBatch> {
    assert(this.core !== undefined, `node ${this.id} is down`)
    return this.core
  }
}
