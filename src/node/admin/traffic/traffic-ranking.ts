// Adds up the nodes' traffic reports, and ranks what one caller may see. Hidden rows are dropped before they are added,
// so no total includes the traffic of a hidden topic.
//
// A row's *weight* is its bytes or its records, whichever the caller sorts by. `visitInTurns` yields to the event loop
// between rows.

import { groupByMachine, type NodeOnMachine } from '#foundation/base/features/machine-text.ts'
import { RATE_WINDOW_SECONDS, type TrafficAmount } from '#foundation/base/metrics/rate-counter.ts'
import type { PassEnv } from '#foundation/env/turns.ts'
import {
  addTraffic,
  type FlowRow,
  type InAndOut,
  NO_TRAFFIC,
  type TrafficQuery,
  type TrafficReport,
  visitInTurns,
  weightOf,
} from './traffic-report.ts'

export interface RankingRequest extends TrafficQuery {
  /** The length of each list. */
  readonly limit: number
  readonly showsTopic: (topic: string) => boolean
  readonly showsUser: (user: string) => boolean
}

interface ClientSum extends TrafficAmount {
  readonly clientId: string
  readonly user: string
  readonly weightByTopic: Map<string, number>
}

const perSecond = (amount: number): number => Math.round((100 * amount) / RATE_WINDOW_SECONDS) / 100

const ratesOf = (sum: InAndOut) => ({
  bytesInPerSecond: perSecond(sum.bytesIn),
  recordsInPerSecond: perSecond(sum.recordsIn),
  bytesOutPerSecond: perSecond(sum.bytesOut),
  recordsOutPerSecond: perSecond(sum.recordsOut),
})

export class TrafficRanking {
  readonly #request: RankingRequest
  readonly #isTopicShown = new Map<string, boolean>()
  readonly #total = { ...NO_TRAFFIC }
  readonly #byNode = new Map<number, InAndOut>()
  readonly #topics = new Map<string, InAndOut & { topic: string }>()
  readonly #partitions = new Map<string, InAndOut & { topic: string; partition: number }>()
  readonly #producers = new Map<string, ClientSum>()
  readonly #consumers = new Map<string, ClientSum>()
  #omittedPartitionMax = 0
  #hasAllTopicsAndClients = true

  constructor(request: RankingRequest) {
    this.#request = request
  }

  async add(env: PassEnv, nodeId: number, report: TrafficReport): Promise<void> {
    const { topics, partitions, producers, consumers } = report
    const ofNode = this.#byNode.getOrInsertComputed(nodeId, () => ({ ...NO_TRAFFIC }))
    this.#omittedPartitionMax = Math.max(this.#omittedPartitionMax, partitions.omittedMax)
    this.#hasAllTopicsAndClients &&= topics.omittedMax === 0 && producers.isComplete && consumers.isComplete
    await visitInTurns(env, topics.rows, (row) => {
      if (!this.#shows(row.topic)) return
      const sum = this.#topics.getOrInsertComputed(row.topic, () => ({ ...row, ...NO_TRAFFIC }))
      addTraffic(sum, row)
      addTraffic(ofNode, row)
      addTraffic(this.#total, row)
    })
    await visitInTurns(env, partitions.rows, (row) => {
      if (!this.#shows(row.topic)) return
      const sum = this.#partitions.getOrInsertComputed(`${row.topic} ${row.partition}`, () => ({
        ...row,
        ...NO_TRAFFIC,
      }))
      addTraffic(sum, row)
    })
    await visitInTurns(env, producers.rows, (flow) => this.#addFlow(this.#producers, flow))
    await visitInTurns(env, consumers.rows, (flow) => this.#addFlow(this.#consumers, flow))
  }

  result() {
    const { sort, limit } = this.#request
    const weigh = (row: InAndOut): number => weightOf(row, sort)
    const partitions = this.#busiest(this.#partitions, weigh)
    const weightToBeListed = weigh(partitions[limit - 1] ?? NO_TRAFFIC)
    return {
      total: ratesOf(this.#total),
      topics: this.#busiest(this.#topics, weigh).map((sum) => ({ topic: sum.topic, ...ratesOf(sum) })),
      partitions: partitions.map((sum) => ({ topic: sum.topic, partition: sum.partition, ...ratesOf(sum) })),
      producers: this.#rankClients(this.#producers),
      consumers: this.#rankClients(this.#consumers),
      isApproximate: !this.#hasAllTopicsAndClients || this.#omittedPartitionMax > weightToBeListed,
    }
  }

  /** The machines and their shards, busiest first. Nodes that have not reported are left out. */
  machines(nodes: readonly NodeOnMachine[]) {
    const weigh = ({ sum }: { sum: InAndOut }): number => weightOf(sum, this.#request.sort)
    const reported = nodes
      .flatMap((node) => (this.#byNode.has(node.nodeId) ? [{ ...node, sum: this.#byNode.get(node.nodeId)! }] : []))
      .sort((a, b) => weigh(b) - weigh(a) || a.nodeId - b.nodeId)
    return groupByMachine(reported)
      .map((shards) => {
        const sum = { ...NO_TRAFFIC }
        for (const shard of shards) addTraffic(sum, shard.sum)
        return { sum, shards }
      })
      .sort((a, b) => weigh(b) - weigh(a))
      .map(({ sum, shards }) => ({
        machine: shards[0]!.machine!,
        ...ratesOf(sum),
        shards: shards.map((shard) => ({ nodeId: shard.nodeId, ...ratesOf(shard.sum) })),
      }))
  }

  #shows(topic: string): boolean {
    return this.#isTopicShown.getOrInsertComputed(topic, () => this.#request.showsTopic(topic))
  }

  #addFlow(clients: Map<string, ClientSum>, flow: FlowRow): void {
    const { clientId, user, topic } = flow
    if (!this.#shows(topic) || !this.#request.showsUser(user)) return
    const key = JSON.stringify([clientId, user])
    const sum = clients.getOrInsertComputed(key, () => ({
      clientId,
      user,
      bytes: 0,
      records: 0,
      weightByTopic: new Map(),
    }))
    sum.bytes += flow.bytes
    sum.records += flow.records
    sum.weightByTopic.set(topic, (sum.weightByTopic.get(topic) ?? 0) + flow[this.#request.sort])
  }

  #rankClients(clients: ReadonlyMap<string, ClientSum>) {
    return this.#busiest(clients, (sum) => sum[this.#request.sort]).map((sum) => ({
      clientId: sum.clientId,
      user: sum.user,
      topic: rankEntries(sum.weightByTopic, (weight) => weight)[0]![0],
      topicCount: sum.weightByTopic.size,
      bytesPerSecond: perSecond(sum.bytes),
      recordsPerSecond: perSecond(sum.records),
    }))
  }

  #busiest<Sum>(sums: ReadonlyMap<string, Sum>, weigh: (sum: Sum) => number): Sum[] {
    return rankEntries(sums, weigh)
      .slice(0, this.#request.limit)
      .map(([, sum]) => sum)
  }
}

/** The keys break ties, so that the order does not depend on which node responded first. */
function rankEntries<Sum>(sums: ReadonlyMap<string, Sum>, weigh: (sum: Sum) => number): [string, Sum][] {
  return [...sums].sort((a, b) => weigh(b[1]) - weigh(a[1]) || (a[0] < b[0] ? -1 : 1))
}
