// One node in the Raft tests: its core and its disk, plus the hooks through which a `PlantedRaftBug` plants a bug.

import { assert } from '#foundation/base/assert.ts'
import { asLeaderEpoch, type LeaderEpoch, type NodeId } from '#foundation/base/brand.ts'
import type { HardState } from '../durability.ts'
import type { LocalLogBounds, RaftEvent } from '../events.ts'
import type { Message } from '../messages.ts'
import type { Raft, RaftTiming } from '../raft.ts'
import type { Cluster } from './cluster.ts'
import { DiskModel, type JournalOp, type StoredReplica, type TestBatch } from './disk-model.ts'
import type { ScheduleActionWeights } from './schedule.ts'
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

/** A planted bug: hooks that make a correct core, or its driver, behave like a broken one. */
export interface PlantedRaftBug {
  readonly name: string
  /** Disables the checks on outgoing messages, so that the bug must be detected by its consequences. */
  readonly blind?: boolean
  /** Weights that make random schedules more likely to trigger the bug. */
  readonly focus?: ScheduleActionWeights
  readonly voters?: number
  readonly event?: (event: RaftEvent<TestBatch>) => RaftEvent<TestBatch>
  readonly incoming?: (node: TestNode, message: Message<TestBatch>) => Message<TestBatch>
  readonly outgoing?: (node: TestNode, to: NodeId, message: Message<TestBatch>) => Message<TestBatch>
  /** Called before a hard state is saved. */
  readonly hardState?: (node: TestNode, state: HardState) => void
  readonly operation?: (node: TestNode, op: JournalOp) => JournalOp
  /** Overrides the state that is reported to the core as durable. */
  readonly durable?: (node: TestNode) => StoredReplica
  readonly damaged?: (state: HardState) => HardState
  readonly tombstone?: (state: HardState) => HardState
  /** Overrides the local log bounds that are passed to the core. */
  readonly local?: Partial<LocalLogBounds>
  readonly after?: (node: TestNode, cluster: Cluster, event: RaftEvent<TestBatch>) => void
}

export class TestNode {
  readonly id: NodeId
  readonly disk: DiskModel
  /** Undefined while the node is down. */
  core: Raft<TestBatch> | undefined
  boot = 0
  damaged = false
  /** Simulates a full disk: the node defers appends that carry batches. */
  full = false
  wantsPump = false
  /** State that the injected bugs in `variants.ts` keep between their hooks. */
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
