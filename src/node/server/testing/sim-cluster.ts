// Test support: a simulated cluster of full nodes, and clients for it.

import assert from 'node:assert/strict'
import type { PartitionView } from '#node/admin/cluster-admin.ts'
import type { FeatureLevelRange } from '#foundation/base/format-level.ts'
import { RawClient } from '#kafka/broker/testing/raw-client.ts'
import { batchOf, produce } from '#kafka/broker/testing/requests.ts'
import { Cluster } from '#clients/client/cluster.ts'
import type { Env } from '#foundation/env/env.ts'
import type { Sickness } from '#foundation/env/sickness.ts'
import { sicken } from '#foundation/env/sim/sicken.ts'
import { Simulation } from '#foundation/env/sim/simulation.ts'
import { createTopics } from '#foundation/protocol/messages/create-topics.ts'
import { Chronik } from '../chronik.ts'
import type { ClusterOptions, RaftAddress } from '../members/cluster-options.ts'
import type { ChronikOptions, ListenerOptions } from '../options.ts'

const KAFKA_PORT = 9092
const RAFT_PORT = 9192
export const SIM_SASL_PORT = 9093

export const LOGIN_LISTENER: Omit<ListenerOptions, 'host'> = {
  name: 'SASL_PLAINTEXT',
  securityProtocol: 'SASL_PLAINTEXT',
  port: SIM_SASL_PORT,
}

export const SIM_SECRET = 'known to all nodes of this test'

type OwnOptions = Omit<ChronikOptions, 'nodeId' | 'cluster'> & {
  readonly nodeId?: number | undefined
  readonly cluster?: ClusterOptions | undefined
}

export interface SimClusterOptions {
  readonly seed?: number
  readonly nodes?: number
  readonly config?: Readonly<Record<string, string>>
  /** Adds a second listener that requires SASL authentication. */
  readonly asksForLogin?: boolean
  /** Called with each line that a node logs. */
  readonly log?: (line: string) => void
  /** An existing simulation to share with other clusters. `seed` and `log` are then ignored. */
  readonly simulation?: Simulation
  /** The hosts are named `<hostPrefix>-<node id>`; `node` by default. */
  readonly hostPrefix?: string
  readonly firstUser?: ChronikOptions['firstUser']
  /** Overrides for internal limits that have no broker config. */
  readonly bounds?: Pick<ChronikOptions, 'storage' | 'tiering'>
}

export class SimCluster {
  readonly simulation: Simulation
  /** The ids of the cluster's initial nodes. */
  readonly ids: readonly number[]
  readonly #config: Readonly<Record<string, string>>
  readonly #asksForLogin: boolean
  readonly hostPrefix: string
  readonly #firstUser: ChronikOptions['firstUser']
  readonly #bounds: SimClusterOptions['bounds']
  readonly #nodes = new Map<number, Chronik>()
  readonly #network
  /** The `--lost-directory` value that each node starts with. */
  readonly lostDirectories = new Map<number, string>()
  /** Per-node configs, which apply from the node's next start. */
  readonly configs = new Map<number, Readonly<Record<string, string>>>()
  readonly racks = new Map<number, string>()
  /** The feature levels that each node supports. Defaults to this build's. */
  readonly levels = new Map<number, FeatureLevelRange>()
  /**
   * Per-node option overrides, which apply from the node's next start. `cluster: undefined` makes the node standalone.
   */
  readonly options = new Map<number, OwnOptions>()
  /** Maps each node that starts with `--join` to the nodes that it joins through. */
  readonly #joined = new Map<number, readonly number[]>()

  private constructor({
    seed = 1,
    nodes = 3,
    config = {},
    log,
    asksForLogin = false,
    simulation = new Simulation(seed, log === undefined ? {} : { log }),
    hostPrefix = 'node',
    firstUser,
    bounds,
  }: SimClusterOptions) {
    this.simulation = simulation
    this.hostPrefix = hostPrefix
    this.#firstUser = firstUser
    this.#bounds = bounds
    this.ids = Array.from({ length: nodes }, (_, i) => i + 1)
    this.#config = config
    this.#asksForLogin = asksForLogin
    const client = simulation.host(hostPrefix === 'node' ? 'client' : `${hostPrefix}-client`)
    // Kill any client process that an earlier cluster left on this host.
    client.kill()
    this.#network = client.boot().network
  }

  /** Resolves when all nodes serve. */
  static async start(options: SimClusterOptions = {}): Promise<SimCluster> {
    const cluster = SimCluster.off(options)
    await cluster.boot(...cluster.ids)
    return cluster
  }

  /** Creates the cluster without starting any node. */
  static off(options: SimClusterOptions = {}): SimCluster {
    return new SimCluster(options)
  }

  async boot(...ids: readonly number[]): Promise<void> {
    await this.settle(this.begin(...ids), 20_000)
  }

  /**
   * Like `boot`, but the caller must advance the time. The promise never settles if a node is killed before it serves.
   */
  async begin(...ids: readonly number[]): Promise<void> {
    await Promise.all(ids.map(async (id) => this.#nodes.set(id, await this.#start(id))))
  }

  /**
   * Starts the hosts one by one with `--join` and no node id, and resolves when they serve. The cluster assigns ids in
   * sequence, so host numbers match node ids if the hosts join in order.
   */
  async join(...ids: readonly number[]): Promise<void> {
    for (const id of ids) {
      this.joinsThrough(id, this.up)
      await this.boot(id)
    }
  }

  /** Makes host `id` start with `--join` and the addresses of `seeds` from now on. */
  joinsThrough(id: number, seeds: readonly number[]): void {
    this.#joined.set(id, seeds)
  }

  raftAddress(id: number): RaftAddress {
    return { host: this.#nameOf(id), port: RAFT_PORT }
  }

  #start(id: number): Promise<Chronik> {
    const name = this.#nameOf(id)
    const lostDirectory = this.lostDirectories.get(id)
    const levels = this.levels.get(id)
    const rack = this.racks.get(id)
    const seeds = this.#joined.get(id)
    const usual: ClusterOptions = {
      raft: this.raftAddress(id),
      ...(seeds === undefined
        ? { peers: this.ids.map((peer) => ({ nodeId: peer, ...this.raftAddress(peer) })) }
        : { join: seeds.map((seed) => this.raftAddress(seed)) }),
      secret: SIM_SECRET,
      ...(lostDirectory === undefined ? {} : { lostDirectory }),
    }
    const { nodeId, cluster, ...own } = {
      nodeId: seeds === undefined ? id : undefined,
      cluster: usual,
      ...this.options.get(id),
    }
    return Chronik.start({
      ...(nodeId === undefined ? {} : { nodeId }),
      dataDir: '/data',
      listeners: [
        { name: 'PLAINTEXT', host: name, port: KAFKA_PORT },
        ...(this.#asksForLogin ? [{ ...LOGIN_LISTENER, host: name }] : []),
      ],
      ...(cluster === undefined ? {} : { cluster }),
      config: {
        'offsets.topic.num.partitions': '3',
        'transaction.state.log.num.partitions': '3',
        'group.initial.rebalance.delay.ms': '50',
        ...this.#config,
        ...this.configs.get(id),
      },
      ...(rack === undefined ? {} : { rack }),
      ...(levels === undefined ? {} : { levels }),
      ...(this.#firstUser === undefined ? {} : { firstUser: this.#firstUser }),
      ...this.#bounds,
      ...own,
      env: this.host(id).boot(),
    })
  }

  #nameOf(id: number): string {
    return `${this.hostPrefix}-${id}`
  }

  /** Tries to start the node, and resolves with the reason why it fails. */
  refusal(id: number): Promise<string> {
    const refused = this.begin(id).then(
      () => 'it started',
      (error: unknown) => String(error),
    )
    return this.settle(refused, 20_000)
  }

  host(id: number) {
    return this.simulation.host(this.#nameOf(id))
  }

  node(id: number): Chronik {
    const node = this.#nodes.get(id)
    assert.ok(node !== undefined, `node ${id} does not run`)
    return node
  }

  get up(): readonly number[] {
    return [...this.#nodes.keys()].toSorted((a, b) => a - b)
  }

  kill(id: number): void {
    this.#nodes.delete(id)
    this.host(id).kill()
  }

  /** Makes the node sick, and returns a function that heals it. */
  sicken(id: number, sickness: Sickness): () => void {
    const peers = [...this.ids, ...this.#joined.keys()].filter((peer) => peer !== id).map((peer) => this.#nameOf(peer))
    return sicken({ host: this.host(id), network: this.simulation.network, peers }, sickness)
  }

  async stop(id: number): Promise<void> {
    const node = this.node(id)
    this.#nodes.delete(id)
    await this.settle(node.stop(), 10_000)
    this.host(id).kill()
  }

  settle<T>(promise: Promise<T>, withinMs = 10_000): Promise<T> {
    return this.simulation.settle(promise, { withinMs })
  }

  async pass(ms: number): Promise<void> {
    await this.simulation.run({ untilMs: this.simulation.nowMs + ms })
  }

  /** Advances the simulated time until `holds` returns true. Returns the elapsed time in ms. */
  async until(what: string, holds: () => boolean, withinMs = 10_000): Promise<number> {
    const sinceMs = this.simulation.nowMs
    const end = await this.simulation.run({ untilMs: sinceMs + withinMs, until: holds })
    assert.equal(end, 'until', `not within ${withinMs} ms: ${what}`)
    return this.simulation.nowMs - sinceMs
  }

  /** A regular client that bootstraps from all nodes. */
  client(
    env: Env = this.simulation.host('program').boot(),
    options: {
      readonly requestTimeoutMs?: number
      readonly clientId?: string
      readonly acceptsOlderCluster?: boolean
    } = {},
  ): Cluster {
    const bootstrap = [...new Set([...this.ids, ...this.#joined.keys()])].map((id) => ({
      host: this.#nameOf(id),
      port: KAFKA_PORT,
    }))
    return new Cluster(env, { bootstrap, ...options })
  }

  connect(id: number, clientId = 'test'): Promise<RawClient> {
    const at = { host: this.#nameOf(id), clientId }
    return this.settle(RawClient.connect(this.#network, KAFKA_PORT, at))
  }

  /** Produces one batch of `values` to partition 0, and asserts that it is acknowledged. */
  async write(client: RawClient, topic: string, values: readonly string[]): Promise<void> {
    const { errorCode } = await this.settle(produce(client, topic, batchOf(values)))
    assert.equal(errorCode, 0)
  }

  /** Writes each value as a batch of its own, over a new connection to the leader. */
  async writeEach(topic: string, values: readonly string[]): Promise<void> {
    const client = await this.connect(this.leaderOf(topic)!)
    for (const value of values) await this.write(client, topic, [value])
    client.close()
  }

  /** Resolves when the partitions have leaders that all running nodes know. */
  async create(name: string, options: SimTopicOptions = {}): Promise<void> {
    const { partitions = 1, replicas, assignments = [], configs = {} } = options
    const client = await this.connect(this.up[0]!)
    const { topics } = await this.settle(
      client.send(createTopics, 7, {
        topics: [
          {
            name,
            numPartitions: assignments.length > 0 ? -1 : partitions,
            replicationFactor: assignments.length > 0 ? -1 : (replicas ?? -1),
            assignments: assignments.map((brokerIds, partitionIndex) => ({ partitionIndex, brokerIds })),
            configs: Object.entries(configs).map(([key, value]) => ({ name: key, value })),
          },
        ],
        timeoutMs: 10_000,
        validateOnly: false,
      }),
    )
    client.close()
    assert.equal(topics[0]?.errorCode, 0, topics[0]?.errorMessage ?? '')
    await this.until(`${name} is led`, () =>
      this.up.every((id) => {
        const views = this.node(id).admin.partitionsOf(name)
        return views.length > 0 && views.every(({ leader }) => leader !== null)
      }),
    )
  }

  partition(id: number, topic: string, index = 0): PartitionView {
    const view = this.node(id).admin.partitionsOf(topic)[index]
    assert.ok(view !== undefined, `node ${id} knows no ${topic}-${index}`)
    return view
  }

  /** The leader that all running nodes agree on, or undefined if they disagree or there is none. */
  leaderOf(topic: string, index = 0): number | undefined {
    const said = new Set(this.up.map((id) => this.partition(id, topic, index).leader))
    const [leader] = said
    return said.size === 1 && leader !== null ? leader : undefined
  }
}

export interface SimTopicOptions {
  readonly partitions?: number
  readonly replicas?: number
  /** Brokers by partition. */
  readonly assignments?: readonly (readonly number[])[]
  readonly configs?: Readonly<Record<string, string>>
}
