// Random schedules in which any number of replicas may be damaged, and loss is accepted where too many are (decision 0023). All are
// asked at one time, and those that are to be whole are told later: each unless it was asked again, or is another process.

import type { LeaderEpoch } from '../../base/brand.ts'
import { eraOf } from '../../base/era.ts'
import { eventsOfLoss, judgeLoss, lossStateOf, type StoredShape } from '../accepted-loss.ts'
import type { RaftEvent } from '../events.ts'
import type { Cluster } from './cluster.ts'
import type { TestNode } from './test-node.ts'
import type { TestBatch } from './disk-model.ts'

export class Losing {
  readonly #cluster: Cluster
  readonly #random: () => number
  /** Who is still to be told, and the process that had answered. */
  #clear: { readonly node: TestNode; readonly boot: number }[] = []
  #term = 0 as LeaderEpoch
  /** Of the last loss. */
  era = 0

  constructor(cluster: Cluster, random: () => number) {
    this.#cluster = cluster
    this.#random = random
  }

  /** Where nobody remembers an era, there is no history left that another could contradict. */
  canSpare(node: TestNode): boolean {
    return this.#cluster.nodes.some((other) => other !== node && eraOf(other.durable.hardState.term) === this.era)
  }

  /** False: there was nothing to do. */
  accept(): boolean {
    const next = this.#clear.pop()
    if (next === undefined || this.#random() < 0.1) return this.#judge()
    const { node, boot } = next
    if (node.core === undefined || node.boot !== boot) return false
    const { nowMs } = this.#cluster
    const term = this.#term
    const events = eventsOfLoss(node.core, shapeOf(node), { term, nowMs })
    if (events.length === 0) return false
    this.#cluster.note(`${node.id}: what it forgot is accepted as lost`)
    // More may have been lost since all were asked.
    this.#accepted([node, ...this.#clear.map((one) => one.node)])
    for (const event of events) this.#cluster.step(node, event as RaftEvent<TestBatch>)
    this.era = eraOf(term)
    return true
  }

  #judge(): boolean {
    const { nodes } = this.#cluster
    const states = nodes.map((node) => {
      const state = node.core && lossStateOf(node.core, shapeOf(node))
      return [node.id, state] as const
    })
    const verdict = judgeLoss(new Map(states))
    if (verdict.kind !== 'lost') return false
    const chosen = nodes.filter(({ id }) => verdict.clear.includes(id))
    this.#clear = chosen.map((node) => ({ node, boot: node.boot }))
    this.#term = verdict.term
    this.#accepted(chosen)
    return true
  }

  #accepted(chosen: readonly TestNode[]): void {
    const whole = this.#cluster.nodes.filter(({ accepted }) => !accepted.hardState.suspect)
    this.#cluster.invariants.lossAccepted([...whole, ...chosen])
  }
}

const shapeOf = ({ accepted, durable }: TestNode): StoredShape => ({
  durable: durable.end,
  tombstonesRemovedBelow: accepted.tombstonesRemovedBelow,
})
