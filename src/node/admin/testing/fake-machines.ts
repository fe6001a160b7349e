// Test support: a made-up cluster of machines with shards, behind the real HTTP API. The nodes' answers are invented,
// and pass through JSON as they would between nodes. Everything that gathers and presents them is the product's.

import assert from 'node:assert/strict'
import { asNodeId } from '#foundation/base/brand.ts'
import { RATE_WINDOW_SECONDS } from '#foundation/base/metrics/rate-counter.ts'
import type { NetListener } from '#foundation/env/network.ts'
import { NodeHttp } from '#foundation/env/node/http/node-http.ts'
import { createLogger } from '#foundation/env/node/logger.ts'
import type { Env } from '#foundation/env/env.ts'
import { ALLOWS_ALL } from '#foundation/security/acls/authorizer.ts'
import type { NodeView } from '../cluster-admin.ts'
import { computeClusterStatus } from '../cluster-status.ts'
import type { ConsoleFiles } from '../console-files.ts'
import { createHttpApiHandler } from '../http-api.ts'
import { type RankingRequest, TrafficRanking } from '../traffic/traffic-ranking.ts'
import { ClusterMonitor, type NodeMonitor } from '../watch/cluster-monitor.ts'
import { EventLog } from '../watch/event-log.ts'
import { ClusterEventStream } from '../watch/feed.ts'
import { type NodeStats, STATS_INTERVAL_MS } from '../watch/node-stats.ts'
import type { MonitoringQuery } from '../watch/watch-rpc.ts'
import { FakeCluster } from './fake-cluster.ts'
import { testApiContext } from './test-api-context.ts'
import { testAuthenticator } from './test-authenticator.ts'

const QUIET = createLogger({ write: () => undefined })

export class FakeMachines extends FakeCluster {
  readonly watch: ClusterMonitor
  /** The events that nodes have sent in their answers. */
  sentEvents = 0
  readonly #env: Pick<Env, 'clock' | 'timers'>
  readonly #machines: number
  readonly #shards: number
  readonly #events = new Map<number, EventLog>()

  /** Shard `s` of machine `m`, which counts from 1, is node `m + s * machines`. */
  constructor(
    env: Pick<Env, 'clock' | 'timers'>,
    { machines, shards }: { readonly machines: number; readonly shards: number },
  ) {
    super()
    ;[this.#env, this.#machines, this.#shards] = [env, machines, shards]
    const nodes = Array.from({ length: machines * shards }, (_, i) => shardView(i + 1, machines))
    this.nodes.splice(0, Infinity, ...nodes)
    for (const { nodeId } of nodes) this.#events.set(nodeId, new EventLog(env.clock))
    const ask = (nodeId: number, question: MonitoringQuery): Promise<never> =>
      Promise.resolve(JSON.parse(JSON.stringify(this.#answer(nodeId, question))) as never)
    const own = { answer: (question: MonitoringQuery) => ask(1, question) } as unknown as NodeMonitor
    this.watch = new ClusterMonitor({ nodeId: 1, clock: env.clock, own, nodes: () => this.nodes, ask })
  }

  /** Adds a topic whose partitions each have three replicas in one cell. Those on nodes that are down are out of sync. */
  addSpreadTopic(name: string, count: number): void {
    const [machines, shards] = [this.#machines, this.#shards]
    const partitions = Array.from({ length: count }, (_, i) => {
      const cell = Math.floor(i / machines) % shards
      const replicas = [0, 1, 2].map((step) => 1 + ((i + step) % machines) + cell * machines)
      const isr = replicas.filter((id) => this.nodes[id - 1]!.up)
      return { replicas, isr, leader: isr.length < 2 ? null : isr[0]! }
    })
    this.addTopic(name, ...partitions)
  }

  shardsOf(machine: number): number[] {
    return this.nodes.filter((node) => node.machine === String(machine)).map(({ nodeId }) => nodeId)
  }

  change(ids: readonly number[], fields: Partial<NodeView>): void {
    for (const id of ids) this.nodes[id - 1] = { ...this.nodes[id - 1]!, ...fields }
  }

  /** Every other node logs the loss. */
  kill(ids: readonly number[]): void {
    this.change(ids, { up: false, trouble: 'its Raft port does not answer' })
    for (const { nodeId } of this.nodes.filter(({ up }) => up)) {
      this.reports.set(nodeId, { unreachable: this.nodes.filter(({ up }) => !up).map((node) => asNodeId(node.nodeId)) })
      for (const node of ids) this.logOf(nodeId).warn('node is down', { event: 'node', node, reason: 'timeout' })
    }
  }

  logOf(nodeId: number): Env['log'] {
    return this.#events.get(nodeId)!.watch(QUIET)
  }

  /** Serves the HTTP API, and the console if its files are given, on a free loopback port. */
  async serve(files: ConsoleFiles = new Map()): Promise<NetListener> {
    const [{ timers }, log] = [this.#env, createLogger({ write: assert.fail })]
    const feed = new ClusterEventStream({
      timers,
      log,
      watch: this.watch,
      cluster: async () => JSON.stringify(await computeClusterStatus(this, timers)),
      nodeCount: () => this.nodes.length,
    })
    const traffic = { rank: (request: RankingRequest) => this.#rank(request) }
    const parts = Object.getOwnPropertyDescriptors({ watch: this.watch, feed, traffic })
    const context = Object.defineProperties(await testApiContext(this), parts)
    const handler = createHttpApiHandler({
      authorizer: ALLOWS_ALL,
      readiness: () => ({ ready: true }),
      context: () => Promise.resolve(context),
      guard: { access: 'loopback', names: new Set() },
      callers: testAuthenticator(),
      metrics: () => assert.fail('the made-up nodes have no metrics'),
      files: () => Promise.resolve(files),
      log,
    })
    return new NodeHttp().listen({ host: '127.0.0.1', port: 0 }, handler)
  }

  #answer(nodeId: number, question: MonitoringQuery): unknown {
    const nowMs = this.#env.clock.nowMs()
    if (question.kind === 'stats') return statsOf(nodeId, nowMs)
    if (question.kind === 'history') {
      const length = Math.floor((question.seconds * 1000) / STATS_INTERVAL_MS)
      return Array.from({ length }, (_, i) => statsOf(nodeId, nowMs - (length - i) * STATS_INTERVAL_MS))
    }
    const events = this.#events.get(nodeId)!.read(question.limit, question.after)
    this.sentEvents += events.length
    return events
  }

  /** Each partition takes as many kilobytes per second as its leader's node id. */
  async #rank(request: RankingRequest) {
    const ranking = new TrafficRanking(request)
    const all = [...this.topics()].flatMap((topic) => this.partitionsOf(topic).map((view) => ({ topic, ...view })))
    for (const [nodeId, led] of Map.groupBy(all, ({ leader }) => leader)) {
      if (nodeId === null) continue
      const amounts = { bytesIn: 1000 * nodeId * RATE_WINDOW_SECONDS, recordsIn: 10, bytesOut: 0, recordsOut: 0 }
      const rows = { rows: led.map(({ topic, partition }) => ({ topic, partition, ...amounts })), omittedMax: 0 }
      const clients = { rows: [], isComplete: true }
      await ranking.add(this.#env, nodeId, { topics: rows, partitions: rows, producers: clients, consumers: clients })
    }
    const missingNodes = this.nodes.filter(({ up }) => !up).map(({ nodeId }) => ({ nodeId, reason: 'down' }))
    return {
      windowSeconds: RATE_WINDOW_SECONDS,
      ...ranking.result(),
      machines: ranking.machines(this.nodes),
      missingNodes,
    }
  }
}

function shardView(nodeId: number, machines: number): NodeView {
  const [machine, shard] = [1 + ((nodeId - 1) % machines), Math.floor((nodeId - 1) / machines)]
  const host = `m${machine}.invalid`
  return {
    nodeId,
    machine: String(machine),
    rack: 'abc'[(machine - 1) % 3]!,
    role: nodeId <= Math.min(5, machines) ? 'voter' : 'learner',
    up: true,
    bootId: `boot-${nodeId}`,
    version: '0.8.0',
    draining: false,
    kafka: { PLAINTEXT: `${host}:${9092 + shard}` },
    raft: `${host}:${9192 + shard}`,
    http: shard === 0 ? `${host}:6092` : null,
  }
}

function statsOf(nodeId: number, atMs: number): NodeStats {
  const seconds = (atMs / 1000) % 1e6
  const bytes = Math.round((1 + (nodeId % 16) / 8) * 1e7 * (seconds + 5 * Math.sin(seconds / 20 + nodeId)))
  const times = { p50: 1.2, p99: 4 + ((atMs + nodeId) % 7), max: 20 }
  return {
    nodeId,
    atMs,
    up: true,
    producedBytes: bytes,
    producedRecords: Math.round(bytes / 1000),
    fetchedBytes: 2 * bytes,
    requests: Math.round(bytes / 1e5),
    requestErrors: 0,
    produceMs: times,
    fetchMs: times,
    commitMs: times,
    syncMs: times,
    connections: 40,
    memoryBytes: 4e8,
    cpuSeconds: seconds * (0.2 + (nodeId % 37) / 100),
    eventLoopMs: 1,
    diskFreeBytes: 3e12,
    diskSizeBytes: 4e12,
    logBytes: 6e10,
    leaders: 200,
    uptimeSeconds: 86_400,
  }
}
