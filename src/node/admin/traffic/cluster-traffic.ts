// Finds the cluster's busiest topics, partitions and clients by asking every node, and counts the traffic of this
// node's HTTP callers. Nodes exchange nothing until a caller asks.

import { asNodeId, type NodeId } from '#foundation/base/brand.ts'
import { hasShards } from '#foundation/base/features/machine-text.ts'
import { RATE_WINDOW_SECONDS, type TrafficAmount } from '#foundation/base/metrics/rate-counter.ts'
import { Limiter } from '#foundation/env/limiter.ts'
import type { PassEnv } from '#foundation/env/turns.ts'
import type { Requester } from '#foundation/security/acls/authorizer.ts'
import { ANONYMOUS } from '#foundation/security/identity/principal.ts'
import type { Broker } from '#kafka/broker/broker.ts'
import type { ClusterNode } from '#log/peers/cluster-node.ts'
import { HTTP_CLIENT_ID } from '../api-path.ts'
import type { ClusterAdmin } from '../cluster-admin.ts'
import { type RankingRequest, TrafficRanking } from './traffic-ranking.ts'
import { reportTraffic, TRAFFIC_RPC, type TrafficQuery, type TrafficReport } from './traffic-report.ts'

/** An overloaded node is slow to respond, and is the one that the caller wants to see. */
const REPORT_TIMEOUT_MS = 2_000
/** Further callers wait, because each ranking holds the reports of all nodes. */
const CONCURRENT_RANKINGS_MAX = 3

export type MissingReason = 'down' | 'no-response'

export interface ClusterTrafficParts {
  readonly env: PassEnv
  readonly nodeId: NodeId
  readonly admin: Pick<ClusterAdmin, 'view'>
  readonly broker: Pick<Broker, 'partitions' | 'traffic'>
  readonly peers: Pick<ClusterNode, 'calls' | 'isUp'>
}

/** Counts the records of one HTTP caller. Their partitions are counted by the nodes that serve them. */
export interface CallerTraffic {
  produced(topic: string, amount: TrafficAmount): void
  fetched(topic: string, amount: TrafficAmount): void
}

export class ClusterTraffic {
  readonly #parts: ClusterTrafficParts
  readonly #rankings = new Limiter(CONCURRENT_RANKINGS_MAX)

  constructor(parts: ClusterTrafficParts) {
    this.#parts = parts
    TRAFFIC_RPC.serve(parts.peers.calls, (query) => reportTraffic(parts.env, parts.broker, query))
  }

  rank(request: RankingRequest) {
    const { env, admin } = this.#parts
    return this.#rankings.within(async () => {
      const ranking = new TrafficRanking(request)
      const missingNodes: { nodeId: number; reason: MissingReason }[] = []
      const { nodes } = admin.view()
      const asked = nodes.map(async ({ nodeId }) => {
        const report = await this.#reportOf(asNodeId(nodeId), { topic: request.topic, sort: request.sort })
        if (typeof report === 'string') missingNodes.push({ nodeId, reason: report })
        else await ranking.add(env, nodeId, report)
      })
      await Promise.all(asked)
      missingNodes.sort((a, b) => a.nodeId - b.nodeId)
      const machines = hasShards(nodes) && { machines: ranking.machines(nodes) }
      return { windowSeconds: RATE_WINDOW_SECONDS, ...ranking.result(), ...machines, missingNodes }
    })
  }

  ofCaller(requester: Requester | undefined): CallerTraffic {
    const { traffic } = this.#parts.broker
    const client = { principal: requester?.principal ?? ANONYMOUS, clientId: HTTP_CLIENT_ID }
    return {
      produced: (topic, { bytes, records }) =>
        traffic.producers.add(client, topic, traffic.currentSlot(), bytes, records),
      fetched: (topic, { bytes, records }) =>
        traffic.consumers.add(client, topic, traffic.currentSlot(), bytes, records),
    }
  }

  async #reportOf(node: NodeId, query: TrafficQuery): Promise<TrafficReport | MissingReason> {
    const { env, nodeId, broker, peers } = this.#parts
    if (node === nodeId) return reportTraffic(env, broker, query)
    if (!peers.isUp(node)) return 'down'
    return (await TRAFFIC_RPC.tryCall(peers.calls, node, query, REPORT_TIMEOUT_MS)) ?? 'no-response'
  }
}
