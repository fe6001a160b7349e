// Adds up, partition by partition, how many nodes and which racks the cluster can lose while its partitions stay
// writable.
//
// The `LossModel` predicts the effect of losing given nodes on a Raft group. `spareNodes` is how many nodes the cluster
// can lose. A partition is *exposed* if the loss of some rack leaves it unwritable.

import { NO_NODES } from '#foundation/base/availability.ts'
import { type Survival, TOPICS_NAMED_MAX } from '#foundation/base/features/survival-text.ts'
import {
  dependsOnOneRack,
  machineOf,
  misplacementTest,
  racksAllow,
  racksFavorThree,
} from '#foundation/base/rack-rule.ts'
import { internalTopicSpec } from '#kafka/controller/internal-topics.ts'
import type { Timers } from '#foundation/env/env.ts'
import { Turns } from '#foundation/env/turns.ts'
import type { ClusterAdmin, ClusterOverview, PartitionView } from '../cluster-admin.ts'
import { ElectionGrace } from './election-grace.ts'
import { LossModel } from './loss-model.ts'

interface RackTally {
  readonly rack: string
  readonly nodes: ReadonlySet<number>
  readonly topics: Set<string>
  offline: number
  underMinInSync: number
}

export interface SurvivalVerdict {
  readonly spareNodes: number
  readonly survival: Survival
}

/**
 * Surveys the nodes and judges every partition, after any election in progress. `visit` sees each partition, and `view`
 * is the cluster, as they were judged.
 */
export async function tallySurvival(
  admin: ClusterAdmin,
  timers: Timers,
  visit: (partition: PartitionView) => void,
): Promise<{ readonly view: ClusterOverview; readonly verdict: SurvivalVerdict }> {
  const survey = await admin.surveyReplicas()
  const grace = new ElectionGrace(admin, timers, survey.elapsedMs)
  await grace.awaitController()
  const [tally, view] = [new SurvivalTally(new LossModel(admin, survey)), admin.view()]
  const add = (topic: string, partition: PartitionView): void => {
    tally.add(topic, partition)
    visit(partition)
  }
  const turns = new Turns(timers)
  for (const topic of admin.topics()) {
    for await (const partition of turns.each(admin.eachPartition(topic))) {
      if (!grace.defer(topic, partition)) add(topic, partition)
    }
  }
  for await (const settled of grace.settled()) add(settled.topic, settled.view)
  return { view, verdict: tally.result() }
}

class SurvivalTally {
  readonly #model: LossModel
  readonly #racks: readonly RackTally[]
  /** Whether the loss of one rack takes the voters' majority, although the racks allow better. */
  readonly #isMisplaced: (voters: readonly number[]) => boolean
  readonly #misplaced = { user: 0, internal: 0 }
  readonly #machines: number
  /**
   * Set if the metadata log can survive any two nodes (with five voters) or any rack (with three), but not both. It
   * says which of these losses the log survives now.
   */
  readonly #favors: Survival['favors']
  #unreplicatedInternal = 0
  #spareNodes: number
  #hasOffline = false
  #unwritable = 0

  constructor(model: LossModel) {
    const { nodes, metadata } = model
    this.#model = model
    this.#racks = [...new Set(nodes.flatMap(({ rack }) => rack ?? []))]
      .sort()
      .map((rack) => ({
        rack,
        nodes: new Set(nodes.filter((node) => node.rack === rack).map(({ nodeId }) => nodeId)),
        topics: new Set(),
        offline: 0,
        underMinInSync: 0,
      }))
    const staying = nodes.filter(({ leaving }) => leaving !== true)
    this.#isMisplaced = misplacementTest(staying)
    this.#spareNodes = model.spareNodes(metadata)
    const isExposed = metadata.quorums.some(({ voters }) =>
      dependsOnOneRack(nodes.filter(({ nodeId }) => voters.includes(nodeId))),
    )
    this.#machines = new Set(staying.map(machineOf)).size
    if (this.#machines >= 5 && racksFavorThree(staying) && (metadata.voters.length >= 5 || !isExposed)) {
      this.#favors = isExposed ? 'nodes' : 'rack'
    } else if (this.#racks.length > 0 && isExposed && racksAllow(staying, 3)) this.#misplaced.internal++
  }

  add(topic: string, partition: PartitionView): void {
    const group = this.#model.stateOf(topic, partition)
    this.#spareNodes = Math.min(this.#spareNodes, this.#model.spareNodes(group))
    this.#hasOffline ||= group.isOffline
    if (this.#model.effect(group, NO_NODES) === 'offline') this.#unwritable++
    const isInternal = internalTopicSpec(topic) !== undefined
    if (isInternal && group.voters.length === 1 && this.#machines > 1) this.#unreplicatedInternal++
    let isExposed = false
    for (const rack of this.#racks) {
      const effect = this.#model.effect(group, rack.nodes)
      isExposed ||= effect !== 'writable'
      if (effect === 'writable' || effect === 'alreadyOffline') continue
      rack[effect === 'unknown' ? 'offline' : effect]++
      rack.topics.add(topic)
    }
    if (isExposed && this.#isMisplaced(partition.reassignment?.target ?? group.voters)) {
      this.#misplaced[isInternal ? 'internal' : 'user']++
    }
  }

  result(): SurvivalVerdict {
    const model = this.#model
    const racks = this.#racks.map(({ rack, nodes, topics, offline, underMinInSync }) => {
      const losesController = model.effect(model.metadata, nodes) !== 'writable'
      const survives = !losesController && topics.size === 0 && !this.#hasOffline
      const named = [...topics].slice(0, TOPICS_NAMED_MAX).sort()
      return { rack, survives, losesController, offline, underMinInSync, topics: named, topicCount: topics.size }
    })
    // The replicas on live nodes that a majority can't rely on, for example because their disk is full.
    const { uncounted } = model
    const survival = {
      racks,
      misplaced: this.#misplaced,
      ...(uncounted.length > 0 && { uncounted }),
      ...(this.#favors !== undefined && { favors: this.#favors }),
      ...(this.#unreplicatedInternal > 0 && { unreplicatedInternal: this.#unreplicatedInternal }),
      ...(this.#unwritable > 0 && { unwritable: this.#unwritable }),
    }
    return { spareNodes: this.#spareNodes, survival }
  }
}
