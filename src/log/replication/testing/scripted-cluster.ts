// Test support: a simulated cluster in which node 1 is real and the others are scripted.

import assert from 'node:assert/strict'
import { asLogId, asNodeId, type LogId } from '#foundation/base/brand.ts'
import type { Env } from '#foundation/env/env.ts'
import { Simulation } from '#foundation/env/sim/simulation.ts'
import { openStore } from '#log/storage/open-store.ts'
import type { Store } from '#log/storage/store.ts'
import { ClusterFormation, type ClusterFormationOptions } from '#log/peers/formation.ts'
import type { RaftGroup } from '../group/group.ts'
import { MultiRaft } from '../multiraft.ts'
import { DEFAULT_TIMING } from '../options.ts'
import { SILENT_LISTENER } from './sim-members.ts'
import { ScriptedPeer } from './scripted-peer.ts'
import { hostName, RAFT_PORT, SECRET } from '#log/peers/transport/testing/sim-node.ts'

export const GROUP = asLogId('group-0')
const CONFIG = { segmentBytes: 1 << 20, segmentMs: 1e9, indexIntervalBytes: 4096 }
const FIRST_NODE = asNodeId(1)

export class ScriptedCluster {
  readonly simulation = new Simulation(1)
  readonly host = this.simulation.host(hostName(1))
  readonly peers: readonly ScriptedPeer[]
  node!: MultiRaft
  store!: Store
  env!: Env

  constructor(count: number) {
    const ids = Array.from({ length: count }, (_, i) => i + 1)
    this.peers = ids.slice(1).map((id) => new ScriptedPeer(this.simulation, id, ids))
  }

  static async start(count = 3): Promise<ScriptedCluster> {
    const cluster = new ScriptedCluster(count)
    for (const peer of cluster.peers) await peer.start()
    await cluster.startNode()
    for (const { nodeId } of cluster.peers) {
      await cluster.until(() => cluster.node.cluster.isUp(asNodeId(nodeId)))
    }
    return cluster
  }

  async startNode(): Promise<void> {
    const env = this.host.boot()
    this.env = env
    const { simulation } = this
    this.store = await simulation.settle(openStore(env, { directory: '/data', journalFirstFileBytes: 1 << 18 }))
    const common = { env, nodeId: FIRST_NODE, store: this.store, timing: DEFAULT_TIMING }
    if (this.peers.length === 0) {
      this.node = MultiRaft.standalone(common)
      return
    }
    const peers = this.peers.map(({ nodeId, host }) => ({ nodeId: asNodeId(nodeId), host: host.name, port: RAFT_PORT }))
    const listen = { host: this.host.name, port: RAFT_PORT }
    this.node = await simulation.settle(MultiRaft.open({ ...common, cluster: { listen, peers, secret: SECRET } }))
  }

  peer(id: number): ScriptedPeer {
    return this.peers[id - 2]!
  }

  opening(id: LogId = GROUP, voters = [1, ...this.peers.map(({ nodeId }) => nodeId)]): Promise<RaftGroup> {
    const directories = voters.map((nodeId) => ({
      nodeId: asNodeId(nodeId),
      directoryId: nodeId === 1 ? this.store.directoryId : `d${nodeId}`,
    }))
    const spec = { id, directory: id, config: CONFIG, descriptor: { voters: directories } }
    return this.node.open(spec, () => SILENT_LISTENER)
  }

  open(id: LogId = GROUP, voters?: number[]): Promise<RaftGroup> {
    return this.simulation.settle(this.opening(id, voters))
  }

  async leading(): Promise<RaftGroup> {
    const group = await this.open()
    await this.until(() => group.raft.established)
    return group
  }

  async until(condition: () => boolean, withinMs = 5_000): Promise<void> {
    await this.simulation.run({ until: condition, untilMs: this.simulation.nowMs + withinMs })
    assert.ok(condition(), `${String(condition)} within ${withinMs} ms`)
  }

  pass(ms: number): Promise<unknown> {
    return this.simulation.run({ untilMs: this.simulation.nowMs + ms })
  }

  form(options: Pick<ClusterFormationOptions, 'adopt'> & Partial<ClusterFormationOptions>): Promise<unknown> {
    const { env, node, store } = this
    const ids = [1, ...this.peers.map(({ nodeId }) => nodeId)].map(asNodeId)
    const formation = new ClusterFormation({
      ...env,
      self: { nodeId: FIRST_NODE, directoryId: store.directoryId, advertisedId: store.advertisedId },
      store,
      isWhole: () => true,
      onReplaced: () => assert.fail('nobody replaces it'),
      peers: ids.map((nodeId) => ({ nodeId, host: hostName(nodeId), port: RAFT_PORT })),
      formed: undefined,
      newClusterId: () => 'new',
      send: (to, body) => node.cluster.sendFormation(to, body),
      ...options,
    })
    node.cluster.setFormation(formation)
    return formation.run()
  }

  partition(): void {
    const others = this.peers.map(({ host }) => host.name)
    this.simulation.network.partition([[this.host.name], others])
  }
}
