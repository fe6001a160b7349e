// Sets up monitoring on a node: it samples statistics, serves other nodes' queries and queries them. Not used if HTTP
// is off.

import { computeClusterStatus } from '../cluster-status.ts'
import type { ClusterAdmin } from '../cluster-admin.ts'
import { ClusterMonitor, NodeMonitor } from './cluster-monitor.ts'
import type { EventLog } from './event-log.ts'
import { ClusterEventStream } from './feed.ts'
import { StatsHistory } from './node-stats.ts'
import { MONITORING_RPC } from './watch-rpc.ts'
import { asNodeId, type NodeId } from '#foundation/base/brand.ts'
import type { Metrics } from '#foundation/base/metrics/registry.ts'
import type { Env } from '#foundation/env/env.ts'
import { Measured } from '#foundation/env/measured.ts'
import type { RpcTransport } from '#log/peers/rpc.ts'

export interface NodeMonitoringOptions {
  readonly env: Env
  readonly nodeId: NodeId
  readonly metrics: Metrics
  readonly dataDir: string
  readonly admin: ClusterAdmin
  readonly calls: RpcTransport
  readonly events: EventLog
}

/** The timeout for querying another node. It is short, because the data is served from memory. */
const ANSWER_MS_MAX = 700

export class NodeMonitoring {
  readonly watch: ClusterMonitor
  readonly feed: ClusterEventStream
  readonly #ends: readonly (() => void)[]

  constructor(options: NodeMonitoringOptions) {
    const { env, nodeId, dataDir, admin, calls, events, metrics } = options
    const { clock, timers, disk } = env
    const space = new Measured(timers, async () => ({
      free: await disk.freeBytes(dataDir),
      size: await disk.sizeBytes(dataDir),
    }))
    const stats = new StatsHistory({ nodeId, metrics, clock, timers, space })
    const own = new NodeMonitor(stats, events)
    MONITORING_RPC.serve(calls, (question) => own.answer(question))
    this.watch = new ClusterMonitor({
      nodeId,
      clock,
      own,
      nodes: () => admin.view().nodes,
      // The RPC has already validated the response against the query's kind.
      ask: (node, question) => MONITORING_RPC.tryCall(calls, asNodeId(node), question, ANSWER_MS_MAX) as Promise<never>,
    })
    this.feed = new ClusterEventStream({
      timers,
      log: env.log,
      watch: this.watch,
      cluster: async () => JSON.stringify(await computeClusterStatus(admin, timers)),
      nodeCount: () => admin.view().nodes.length,
    })
    this.#ends = [() => this.feed.close(), () => stats.close()]
  }

  close(): void {
    for (const end of this.#ends) end()
  }
}
