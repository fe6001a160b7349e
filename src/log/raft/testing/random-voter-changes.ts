// Plays the controller in random schedules: it requests changes of voters, records committed configurations, and
// deletes and recreates removed replicas (law R7). Every replica outside the configuration is a learner.

import type { LeaderEpoch, NodeId } from '#foundation/base/brand.ts'
import type { VoterSet } from '#foundation/base/voter-set.ts'
import type { VotersKnownToMetadata } from '../loss-verdicts.ts'
import { mayDeleteReplica, hardStateAfterRemoval } from '../removal.ts'
import type { Cluster } from './cluster.ts'
import { votersOf } from './voters.ts'

export class RandomVoterChanges {
  /**
   * If true, replicas may be damaged, and every voter set has three members so that recovery is possible. If false,
   * sets have any size.
   */
  readonly allowsDamage: boolean
  readonly #cluster: Cluster
  readonly #random: () => number
  readonly #records: { readonly epoch: LeaderEpoch; readonly voters: VoterSet }[] = []

  constructor(cluster: Cluster, random: () => number) {
    this.#cluster = cluster
    this.#random = random
    this.allowsDamage = cluster.initialVoters.nodes.length === 3 && random() < 0.5
  }

  get recorded(): VotersKnownToMetadata['recorded'] {
    const last = this.#records.toSorted((a, b) => a.epoch - b.epoch).at(-1)
    return last && { epoch: last.epoch, voters: last.voters.current }
  }

  /** Asks a leader to change to a random voter set. Returns false if no leader can begin a change. */
  change(): boolean {
    const leader = this.#pick(this.#cluster.leaders())
    if (leader === undefined) return false
    const committed = leader.raft.committedVoters
    if (committed?.voters.isJoint === false) this.#records.push(committed)
    const to = votersOf(this.#anySet())
    if (!leader.raft.canChangeVoters(to)) return false
    this.#cluster.step(leader, { kind: 'change-voters', to, nowMs: this.#cluster.nowMs })
    return true
  }

  /**
   * Deletes a removed replica based on a recorded configuration, even a stale one. Returns the node, which is down
   * afterwards.
   */
  deleteReplica(): NodeId | undefined {
    const record = this.#pick(this.#records.slice(-4))
    if (record === undefined) return undefined
    const { epoch, voters } = record
    const node = this.#pick(
      this.#cluster.nodes.filter(({ id, accepted }) => !voters.has(id) && mayDeleteReplica(accepted.end, epoch)),
    )
    if (node === undefined) return undefined
    const tombstone = hardStateAfterRemoval({ self: node.id, epoch, hardState: node.accepted.hardState })
    this.#cluster.deleteReplica(node.id, tombstone)
    return node.id
  }

  #anySet(): NodeId[] {
    const left = this.#cluster.nodes.map(({ id }) => id)
    const size = this.allowsDamage ? 3 : 1 + this.#below(4)
    return Array.from({ length: size }, () => left.splice(this.#below(left.length), 1)[0]!)
  }

  #below(count: number): number {
    return Math.floor(this.#random() * count)
  }

  #pick<T>(items: readonly T[]): T | undefined {
    return items[this.#below(items.length)]
  }
}
