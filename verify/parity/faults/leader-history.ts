// Checks what the nodes report about one sequence's topics and their leaders.

import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { Report } from './invariants.ts'

export interface Leadership {
  readonly leaderId: number
  readonly leaderEpoch: number
}

export interface DescribedTopic {
  readonly errorCode: number
  readonly name: string | null
  readonly topicId: string
  readonly partitions: readonly (Leadership & { readonly partitionIndex: number })[]
}

/** What one node has reported. Its reports must be passed in the order in which it made them. */
interface NodeView {
  readonly leaders: Map<string, Leadership>
  readonly topicIds: Map<string | null, string[]>
}

export class LeaderHistory {
  readonly #report: Report
  readonly #recreatedTopic: string
  readonly #views = new Map<number, NodeView>()
  readonly #leaderOfEpoch = new Map<string, number>()
  /** The partitions that were reported as leaderless, with the leader that the reporting node had named before. */
  #doubts: { node: number; key: string; name: string; before: Leadership }[] = []

  constructor(report: Report, recreatedTopic: string) {
    this.#report = report
    this.#recreatedTopic = recreatedTopic
  }

  leaderSeenBy(node: number, topicId: string, partition: number): Leadership | undefined {
    return this.#views.get(node)?.leaders.get(`${topicId}/${partition}`)
  }

  described(node: number, api: string, { errorCode, name, topicId, partitions }: DescribedTopic): void {
    const view = this.#views.getOrInsertComputed(node, () => ({ leaders: new Map(), topicIds: new Map() }))
    const ids = view.topicIds.getOrInsertComputed(name, () => [])
    const source = `${api} of node ${node}`
    if (errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION && ids.length > 0 && name !== this.#recreatedTopic)
      this.#report('topic-known', `${source} no longer knows ${name}`)
    if (errorCode !== ErrorCode.NONE) return
    if (!ids.includes(topicId)) ids.push(topicId)
    if (ids.at(-1) !== topicId) this.#report('topic-known', `${source} returns to a deleted ${name}`)
    for (const now of partitions) {
      const [key, partition] = [`${topicId}/${now.partitionIndex}`, `${name}-${now.partitionIndex}`]
      const before = view.leaders.get(key) ?? now
      view.leaders.set(key, now)
      if (now.leaderEpoch < before.leaderEpoch)
        this.#report(
          'epoch-order',
          `${source} reports epoch ${now.leaderEpoch} and leader ${now.leaderId} for ${partition}, after epoch ${before.leaderEpoch}`,
        )
      if (now.leaderId < 0 && before.leaderId >= 0 && name !== this.#recreatedTopic)
        this.#doubts.push({ node, key, name: partition, before })
      this.named(`${source}, for ${partition},`, topicId, now.partitionIndex, now)
    }
  }

  named(source: string, topicId: string, partition: number, { leaderId, leaderEpoch }: Leadership): void {
    if (leaderId < 0) return
    const first = this.#leaderOfEpoch.getOrInsertComputed(`${topicId}/${partition}/${leaderEpoch}`, () => leaderId)
    if (first !== leaderId)
      this.#report('one-leader', `${source} names leader ${leaderId} in epoch ${leaderEpoch}, which node ${first} led`)
  }

  listed(source: string, named: readonly number[], brokers: readonly { readonly nodeId: number }[]): void {
    const missing = named.find((id) => id >= 0 && !brokers.some(({ nodeId }) => nodeId === id))
    if (missing !== undefined) this.#report('leader-listed', `${source} names node ${missing} without listing it`)
  }

  /** Call once the cluster has recovered from a fault. `paused` is the node, if the fault was its pause. */
  recovered(paused: number | undefined): void {
    for (const { node, key, name, before } of this.#doubts) {
      const now = this.#views.get(node)!.leaders.get(key)!
      const wasHealthy = now.leaderId === before.leaderId && now.leaderEpoch === before.leaderEpoch
      if (paused !== undefined && paused !== before.leaderId && wasHealthy)
        this.#report(
          'healthy-leader',
          `node ${node} reported no leader for ${name}, which node ${now.leaderId} led throughout the pause of node ${paused}`,
        )
    }
    this.#doubts = []
  }
}
