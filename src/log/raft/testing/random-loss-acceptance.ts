// Plays the operator who accepts data loss in random schedules (decision 0023). It queries all replicas at once, and
// then applies the decision to one replica per step. A new query or a replica's restart cancels the pending steps.

import assert from 'node:assert/strict'
import { epochEraOf } from '#foundation/base/era.ts'
import { comparePositions, type Position } from '#foundation/base/position.ts'
import { buildDataLossAcceptEvents, type LossOrder, lossStateOf, type LogDurabilityState } from '../accepted-loss.ts'
import type { RaftEvent } from '../events.ts'
import { judgeGroupLoss, losesNothing, lossOrderFor, type ReplicaDataLossReport } from '../loss-verdicts.ts'
import type { Cluster } from './cluster.ts'
import type { TestNode } from './test-node.ts'
import type { TestBatch } from './disk-model.ts'
import type { Envelope } from './network-model.ts'
import type { RandomVoterChanges } from './random-voter-changes.ts'
import { testDirectoryIdOf } from './voters.ts'

export class RandomDataLossOperator {
  readonly #cluster: Cluster
  readonly #random: () => number
  readonly #changes: RandomVoterChanges | undefined
  /** The replicas that have yet to accept the loss, each with its boot id and log end at the time of the query. */
  #clear: { readonly node: TestNode; readonly boot: number; readonly end: Position; readonly order: LossOrder }[] = []
  /** The era of the last accepted loss. */
  era = 0

  constructor(cluster: Cluster, random: () => number, changes?: RandomVoterChanges) {
    this.#changes = changes
    this.#cluster = cluster
    this.#random = random
  }

  /**
   * Whether `node` may be damaged. Another node must have a durable term in the current era, or no history would be
   * left to check.
   */
  canSpare(node: TestNode): boolean {
    return this.#cluster.nodes.some((other) => other !== node && epochEraOf(other.durable.hardState.term) === this.era)
  }

  /** Takes one step of accepting loss. Returns false if there was nothing to do. */
  accept(): boolean {
    const next = this.#clear.pop()
    if (next === undefined || this.#random() < 0.1) return this.#judge()
    const { node, boot, end, order } = next
    if (node.core === undefined || node.boot !== boot) return false
    // Schedules discard logs at any time, but a real replica needs a leader's permit (law R5.18), and there is no leader.
    if (order.voters !== undefined && comparePositions(node.core.end, end) < 0) return false
    const { nowMs } = this.#cluster
    const directoryId = testDirectoryIdOf(node.id)
    const events = buildDataLossAcceptEvents(node.core, shapeOf(node), { ...order, directoryId, nowMs })
    if (events.length === 0) return false
    this.#cluster.note(`${node.id}: what it forgot is accepted as lost`)
    // Update the invariants again, because more data may have been lost since the replicas were queried.
    this.#accepted([node, ...this.#clear.map((replica) => replica.node)])
    for (const event of events) this.#cluster.step(node, event as RaftEvent<TestBatch>)
    this.era = epochEraOf(order.term)
    return true
  }

  #judge(): boolean {
    const { nodes, network } = this.#cluster
    // Replacing a disk takes longer than the messages of its last process live. One of them could make a non-voter's
    // log the longest after the query.
    const isStale = ({ from, fromBoot }: Envelope): boolean => this.#cluster.node(from).boot !== fromBoot
    if (this.#changes !== undefined && network.inFlight.some(isStale)) return false
    const judgement = judgeGroupLoss(new Map(nodes.map((node) => [node.id, reportOf(node)])), {
      initial: this.#cluster.initialVoters.nodes,
      recorded: this.#changes?.recorded,
      holders: nodes.map(({ id }) => id),
    })
    const { verdict } = judgement
    if (verdict.kind !== 'lost') return false
    const chosen = nodes.filter(({ id }) => verdict.clear.includes(id))
    this.#clear = chosen.map((node) => ({
      node,
      boot: node.boot,
      end: node.raft.end,
      order: lossOrderFor(node.id, judgement, verdict.term),
    }))
    if (nodes.some(({ raft }) => raft.voters.isJoint)) this.#cluster.invariants.jointLosses++
    const hasLostRecords = this.#accepted(chosen)
    if (losesNothing(judgement, this.#cluster.initialVoters.nodes)) {
      assert.ok(!hasLostRecords, 'an acceptance that was judged lossless has lost committed records (law R17.1)')
      this.#cluster.invariants.losslessAcceptances++
    }
    return true
  }

  #accepted(chosen: readonly TestNode[]): boolean {
    const counted = this.#cluster.nodes.filter((node) => !node.accepted.hardState.suspect || chosen.includes(node))
    return this.#cluster.invariants.lossAccepted(
      counted.filter(({ accepted }) => accepted.end.offset >= accepted.tombstonesRemovedBelow),
    )
  }
}

export function reportOf(node: TestNode): ReplicaDataLossReport | undefined {
  const sets = node.accepted.epochs.entries.at(-1)?.voters?.sets
  return node.core && { ...lossStateOf(node.core, shapeOf(node)), sets }
}

const shapeOf = ({ accepted, durable }: TestNode): LogDurabilityState => ({
  durable: durable.end,
  tombstonesRemovedBelow: accepted.tombstonesRemovedBelow,
})
