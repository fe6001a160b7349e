// The client's view of the cluster: its nodes, topics and partition leaders, and the connections to the nodes. Metadata
// is updated on demand (`refresh`), which callers do when a node reports that it is not the leader.

import type { Brand } from '#foundation/base/brand.ts'
import type { NetAddress } from '#foundation/env/network.ts'
import { narrowJitter, poll, raceTimeout } from '#foundation/env/retry.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { metadata } from '#foundation/protocol/messages/metadata.ts'
import type { ResponseOf } from '#foundation/protocol/message.ts'
import { StaleTopicIdTracker } from './incarnations.ts'
import { hasLostRecords, isFromStartingBroker } from './metadata-changes.ts'
import type { ClientEnv } from './client-env.ts'
import { ClientError, RequestError, throwIfError, OlderClusterError } from './client-error.ts'
import { BrokerConnection, formatBrokerAddress } from './connection.ts'
import { CONNECTION_DEFAULTS, type ConnectionOptions } from './connection-options.ts'

/**
 * After a node is silent for this long, the client also tries other nodes. A silent leader is replaced in about a
 * second.
 */
export const UNRESPONSIVE_NODE_TIMEOUT_MS = 1_000
const HEDGED_REQUESTS_MAX = 2
/** For this long, a response without a known partition is taken to be stale. Only a rollback removes partitions. */
const STALE_METADATA_MS = 5_000

export interface BootstrapOptions extends ConnectionOptions {
  readonly bootstrap: readonly NetAddress[]
  /**
   * If true, controller requests and requests that any node can serve go to the bootstrap addresses first, in order.
   * This suits a client that runs beside a Chronik node, which forwards requests as needed.
   */
  readonly homeFirst?: boolean
  /** The client's rack, from whose replicas a `RackFetcher` reads. */
  readonly rack?: string | undefined
}

export interface NodeInfo {
  readonly id: number
  readonly host: string
  readonly port: number
  readonly rack: string | null
}

export interface TopicInfo {
  readonly name: string
  /** The topic id in Kafka's text form. Zero if the broker is too old to report it. */
  readonly topicId: string
  readonly internal: boolean
  /** A Kafka error code. If it is not 0, `partitions` is empty. */
  readonly errorCode: number
  /** Indexed by partition number. */
  readonly partitions: readonly PartitionInfo[]
}

export interface PartitionInfo {
  readonly partition: number
  readonly errorCode: number
  /** The leader's node id, or -1 if there is currently no leader. */
  readonly leader: number
  /** -1 if unknown. */
  readonly leaderEpoch: number
  readonly replicas: readonly number[]
  readonly inSyncReplicas: readonly number[]
}

export interface ClusterInfo {
  readonly clusterId: string | null
  /** -1 if there is currently no controller. */
  readonly controllerId: number
  readonly nodes: readonly NodeInfo[]
  readonly topics: readonly TopicInfo[]
}

/**
 * A lane is a separate set of connections, one per node. Requests on one connection wait for each other, so
 * long-running requests, such as fetches and group joins, use their own lane. The lane `cut` is for the requests of
 * `transactions/take-cut.ts`, which wait for commit markers. The lane `progress` is for those of
 * `admin/group-progress.ts`, which wait for other nodes.
 */
export type ConnectionPoolKey = 'main' | 'cut' | 'progress' | Brand<string, 'Lane'>

export class Cluster {
  readonly env: ClientEnv
  readonly #options: BootstrapOptions
  readonly #nodes = new Map<number, NodeInfo>()
  readonly #topics = new Map<string, TopicInfo>()
  /** When a node last reported all the partitions of each entry of `#topics`, on the monotonic clock. */
  readonly #reportedMs = new Map<string, number>()
  readonly #connections = new Map<string, Promise<BrokerConnection>>()
  readonly #established = new Set<BrokerConnection>()
  /** Aborts the connections that are being opened. */
  readonly #openings = new Set<AbortController>()
  /** The ids of the topics that this client has deleted or replaced by another of the same name. */
  readonly #incarnations = new StaleTopicIdTracker()
  readonly #refreshes = new Map<string, Promise<ClusterInfo>>()
  /** Addresses whose last metadata response was empty, the most recent last. They are tried after all others. */
  readonly #starting = new Set<string>()
  #nextLane = 1
  #controllerId = -1
  #closed = false
  /** Why the latest refresh got no response, if it got none. A leader may then be unknown for that reason alone. */
  refreshFailure: RequestError | undefined

  constructor(env: ClientEnv, options: Partial<BootstrapOptions> & Pick<BootstrapOptions, 'bootstrap'>) {
    this.env = env
    this.#options = { ...CONNECTION_DEFAULTS, ...options }
  }

  get requestTimeoutMs(): number {
    return this.#options.requestTimeoutMs
  }

  get connectionOptions(): ConnectionOptions {
    return this.#options
  }

  get rack(): string | undefined {
    return this.#options.rack
  }

  /** The live nodes in the client's rack, according to the cached metadata. */
  get nodesInRack(): readonly NodeInfo[] {
    return [...this.#nodes.values()].filter(({ rack }) => rack === this.rack)
  }

  get knowsController(): boolean {
    return this.#controllerId >= 0
  }

  /** The cached metadata, from the last refresh that requested and found the topic. */
  topic(name: string): TopicInfo | undefined {
    return this.#topics.get(name)
  }

  /** The age of the topic's cached partition count. Infinity if there is none. */
  metadataAgeMs(name: string): number {
    return this.env.clock.monotonicMs() - (this.#reportedMs.get(name) ?? -Infinity)
  }

  /** Frees the cached metadata of a topic that somebody else has deleted. */
  forgetTopic(name: string, topicId: string): void {
    if (this.#topics.get(name)?.topicId === topicId) this.#dropTopic(name)
  }

  /** Lets the next refresh report a lower leader epoch than the cached one, as it does after some rollbacks. */
  forgetLeader(topic: string, partition: number): void {
    const info = this.#topics.get(topic)
    const known = info?.partitions[partition]
    if (info === undefined || known === undefined) return
    this.#topics.set(topic, { ...info, partitions: info.partitions.with(partition, { ...known, leader: -1 }) })
  }

  /** The partition's leader according to the cached metadata. */
  leaderOf(topic: string, partition: number): { node: NodeInfo; epoch: number } | undefined {
    const info = this.#topics.get(topic)?.partitions[partition]
    const node = info === undefined ? undefined : this.#nodes.get(info.leader)
    return info === undefined || node === undefined ? undefined : { node, epoch: info.leaderEpoch }
  }

  /**
   * Call this before deleting or creating a topic, and call the returned function on success (with the new topic id
   * after a creation). The client then ignores the old topic if a node with stale metadata still reports it.
   */
  replacingTopic(name: string): (created?: string) => void {
    const replaced = this.#incarnations.replacing(name, this.#topics.get(name)?.topicId)
    return (created) => {
      replaced(created)
      const known = this.#topics.get(name)
      if (known !== undefined && this.#incarnations.isGone(known.topicId)) this.#dropTopic(name)
    }
  }

  /**
   * Records a leader from a Produce or Fetch response (KIP-951), unless that epoch's leader or a later one is known.
   */
  learnLeader(topic: string, partition: number, leader: { node: NodeInfo; epoch: number }): void {
    const info = this.#topics.get(topic)
    const known = info?.partitions[partition]
    if (info === undefined || known === undefined || known.leaderEpoch > leader.epoch) return
    if (known.leaderEpoch === leader.epoch && known.errorCode !== ErrorCode.LEADER_NOT_AVAILABLE) return
    this.#nodes.set(leader.node.id, leader.node)
    const partitions = [...info.partitions]
    partitions[partition] = { ...known, errorCode: ErrorCode.NONE, leader: leader.node.id, leaderEpoch: leader.epoch }
    this.#topics.set(topic, { ...info, partitions })
  }

  /**
   * Fetches metadata for the named topics, or all, from any node. Nonexistent topics have an error code. Identical
   * concurrent calls share one request. Throws RequestError if no node responds.
   */
  refresh(
    topics: readonly string[] | 'all',
    options: { readonly autoCreate?: boolean; readonly homeFirst?: boolean } = {},
  ): Promise<ClusterInfo> {
    const key = JSON.stringify([topics === 'all' ? null : topics.toSorted(), options])
    const underWay = this.#refreshes.get(key)
    if (underWay !== undefined) return underWay
    const refresh = this.#refresh(topics, options).finally(() => this.#refreshes.delete(key))
    this.#refreshes.set(key, refresh)
    return refresh
  }

  /**
   * Returns the lane's connection to the node, and opens it if necessary. Throws RequestError, ClientError `closed`.
   */
  async connectionTo(node: NetAddress, lane: ConnectionPoolKey = 'main'): Promise<BrokerConnection> {
    if (this.#closed) throw new ClientError('closed', 'the client is closed')
    const key = `${lane} ${formatBrokerAddress(node)}`
    const existing = this.#connections.get(key)
    if (existing !== undefined) return existing
    const opening = this.#open(node, key)
    this.#connections.set(key, opening)
    return opening
  }

  /**
   * Connects to any responsive node: known nodes first, or with `homeFirst` the bootstrap addresses first. Throws
   * RequestError.
   */
  async anyConnection(homeFirst = this.#options.homeFirst === true): Promise<BrokerConnection> {
    const tried = new Set<string>()
    const silent: Promise<BrokerConnection>[] = []
    let failure: unknown
    const { bootstrap } = this.#options
    const others = this.#shuffled()
    const addresses = homeFirst ? [...bootstrap, ...others] : [...others, ...bootstrap]
    const rankOf = (address: NetAddress): number => [...this.#starting].indexOf(formatBrokerAddress(address))
    for (const address of addresses.toSorted((a, b) => rankOf(a) - rankOf(b))) {
      if (tried.has(formatBrokerAddress(address))) continue
      tried.add(formatBrokerAddress(address))
      const opening = this.connectionTo(address)
      try {
        const connection = await raceTimeout(this.env.timers, opening, UNRESPONSIVE_NODE_TIMEOUT_MS)
        if (connection !== undefined && connection.silentMs < UNRESPONSIVE_NODE_TIMEOUT_MS) return connection
        silent.push(opening)
        // Catch a late connection failure, so that it does not become an unhandled rejection.
        opening.catch((error: unknown) => (failure = error))
      } catch (error) {
        if (error instanceof ClientError) throw error
        if (!(failure instanceof OlderClusterError)) failure = error
      }
    }
    if (silent.length > 0) return Promise.race(silent)
    if (failure instanceof OlderClusterError) throw failure
    const why = failure instanceof Error ? failure.message : 'no bootstrap address'
    throw new RequestError('not-sent', `no broker is reachable: ${why}`, { cause: failure })
  }

  /**
   * Connects to the controller, or to any node if none is known. With `homeFirst`, it uses a bootstrap node instead,
   * unless `elsewhere` is set because that node failed to forward the request. Throws RequestError.
   */
  async controllerConnection(elsewhere = false): Promise<BrokerConnection> {
    if (this.#options.homeFirst === true && !elsewhere) return this.anyConnection()
    if (this.#controllerId < 0) await this.refresh([], { homeFirst: false })
    const controller = this.#nodes.get(this.#controllerId)
    return controller === undefined ? this.anyConnection() : this.connectionTo(controller)
  }

  /**
   * Whether a response from the node is arriving on any lane. If so, the node may be slow, but it is not frozen or
   * partitioned.
   */
  isReceivingFrom(node: NetAddress): boolean {
    return [...this.#established].some(
      (connection) =>
        connection.isReceiving &&
        connection.silentMs < UNRESPONSIVE_NODE_TIMEOUT_MS &&
        formatBrokerAddress(connection.address) === formatBrokerAddress(node),
    )
  }

  /** Allocates a lane for the caller. Release it with `closeLane`. */
  openLane(): ConnectionPoolKey {
    return `lane-${this.#nextLane++}` as ConnectionPoolKey
  }

  /** Closes the lane's connections. Their in-flight requests fail. */
  closeLane(lane: ConnectionPoolKey): void {
    for (const [key, opening] of this.#connections) {
      if (key.startsWith(`${lane} `)) this.#end(key, opening)
    }
  }

  /** Clears the cached controller, as after a node has responded that it is not the controller. */
  forgetController(): void {
    this.#controllerId = -1
  }

  /** Closes every connection. In-flight requests fail. */
  close(): void {
    this.#closed = true
    // A frozen node accepts a connection and never responds, which would keep the process alive until the timeout.
    for (const opening of this.#openings) opening.abort()
    for (const [key, opening] of this.#connections) this.#end(key, opening)
  }

  #end(key: string, opening: Promise<BrokerConnection>): void {
    this.#connections.delete(key)
    opening.then(
      (connection) => connection.close(),
      () => undefined,
    )
  }

  async #open(node: NetAddress, key: string): Promise<BrokerConnection> {
    const opening = new AbortController()
    this.#openings.add(opening)
    try {
      const connection = await BrokerConnection.open(this.env, node, this.#options, opening.signal)
      if (this.#closed) connection.close()
      this.#established.add(connection)
      connection.onClosed(() => this.#forget(key, connection))
      return connection
    } catch (error) {
      this.#connections.delete(key)
      this.#unreachable(node)
      throw error
    } finally {
      this.#openings.delete(opening)
    }
  }

  /**
   * Clears an unreachable node's roles as leader and controller from the cache, so that the next use refreshes the
   * metadata.
   */
  #unreachable(address: NetAddress): void {
    const node = [...this.#nodes.values()].find((node) => formatBrokerAddress(node) === formatBrokerAddress(address))
    if (node === undefined) return
    if (this.#controllerId === node.id) this.#controllerId = -1
    for (const [name, topic] of this.#topics) {
      if (!topic.partitions.some(({ leader }) => leader === node.id)) continue
      const partitions = topic.partitions.map((partition) =>
        partition.leader === node.id ? { ...partition, leader: -1 } : partition,
      )
      this.#topics.set(name, { ...topic, partitions })
    }
  }

  /** Removes a closed connection from the pool, unless a new one has already replaced it. */
  #forget(key: string, connection: BrokerConnection): void {
    this.#established.delete(connection)
    const current = this.#connections.get(key)
    if (current === undefined) return
    current.then(
      (other) => {
        if (other === connection && this.#connections.get(key) === current) this.#connections.delete(key)
      },
      () => undefined,
    )
  }

  async #refresh(
    topics: readonly string[] | 'all',
    options: { readonly autoCreate?: boolean; readonly homeFirst?: boolean },
  ): Promise<ClusterInfo> {
    const names = topics === 'all' ? null : topics.map((name) => ({ name }))
    const ask = async (connection: BrokerConnection): Promise<ResponseOf<typeof metadata>> => {
      const response = await connection.request(metadata, () => ({
        topics: names,
        allowAutoTopicCreation: options.autoCreate === true,
      }))
      const address = formatBrokerAddress(connection.address)
      this.#starting.delete(address)
      if (isFromStartingBroker(response)) this.#starting.add(address)
      return response
    }
    const delay = { firstMs: 50, maxMs: 500, jitter: narrowJitter(this.env.random) }
    let answer: ResponseOf<typeof metadata>
    try {
      answer = await poll<ResponseOf<typeof metadata>>(
        this.env,
        { delay, timeoutMs: this.requestTimeoutMs, until: (response) => !isFromStartingBroker(response) },
        () => this.#hedgedRequest(options.homeFirst, ask),
      )
    } catch (error) {
      if (error instanceof RequestError) this.refreshFailure = error
      throw error
    }
    this.refreshFailure = undefined
    if (isFromStartingBroker(answer)) {
      throw new RequestError(
        'timed-out',
        `${[...this.#starting].join(', ')}: no metadata yet; check that the controller can reach the broker`,
      )
    }
    throwIfError(answer.errorCode, 'metadata')
    return this.#applyMetadata(answer, topics)
  }

  /**
   * Sends a hedged request: if a node stays silent, another node is asked too, because the first may be frozen or
   * partitioned.
   */
  async #hedgedRequest<T>(
    homeFirst: boolean | undefined,
    ask: (connection: BrokerConnection) => Promise<T>,
  ): Promise<T> {
    const asked: Promise<T>[] = []
    for (let i = 0; i <= HEDGED_REQUESTS_MAX; i++) {
      const connection = await this.anyConnection(homeFirst)
      asked.push(ask(connection))
      // Keep waiting while the response is arriving, because a second copy of a large response would only slow down the
      // first.
      do {
        const first = await raceTimeout(this.env.timers, Promise.race(asked), UNRESPONSIVE_NODE_TIMEOUT_MS)
        if (first !== undefined) return first
      } while (connection.isReceiving && connection.silentMs < UNRESPONSIVE_NODE_TIMEOUT_MS)
    }
    return Promise.race(asked)
  }

  #applyMetadata(answer: ResponseOf<typeof metadata>, asked: readonly string[] | 'all'): ClusterInfo {
    const nodes = answer.brokers.map(({ nodeId, host, port, rack }) => ({ id: nodeId, host, port, rack }))
    this.#nodes.clear()
    for (const node of nodes) this.#nodes.set(node.id, node)
    this.#controllerId = answer.controllerId
    const topics = answer.topics.map(topicInfo)
    if (asked === 'all') {
      this.#topics.clear()
      this.#reportedMs.clear()
    }
    for (const topic of topics) {
      if (topic.errorCode !== 0 || this.#incarnations.isGone(topic.topicId)) this.#dropTopic(topic.name)
      else this.#keepTopic(topic)
    }
    return { clusterId: answer.clusterId, controllerId: answer.controllerId, nodes, topics }
  }

  #dropTopic(name: string): void {
    this.#topics.delete(name)
    this.#reportedMs.delete(name)
  }

  #keepTopic(topic: TopicInfo): void {
    const known = this.#topics.get(topic.name)
    const isSame = known?.topicId === topic.topicId
    const isFewer = isSame && topic.partitions.length < known.partitions.length
    const partitions = isSame ? this.#mergeLeaders(known, topic) : [...topic.partitions]
    const mayBeRollback =
      hasLostRecords(topic) && topic.partitions[0]?.leaderEpoch !== known?.partitions[0]?.leaderEpoch
    if (isFewer && !mayBeRollback && this.metadataAgeMs(topic.name) < STALE_METADATA_MS) {
      partitions.push(...known.partitions.slice(partitions.length))
    } else {
      this.#reportedMs.set(topic.name, this.env.clock.monotonicMs())
    }
    this.#topics.set(topic.name, { ...topic, partitions })
  }

  /** Keeps the leader with the higher epoch for each partition, because a node may respond with stale metadata. */
  #mergeLeaders(known: TopicInfo, topic: TopicInfo): PartitionInfo[] {
    return topic.partitions.map((partition, i) => {
      const before = known.partitions[i]
      if (before === undefined || !this.#nodes.has(before.leader)) return partition
      // During an election, the last leader is still the best node to ask.
      return before.leaderEpoch > partition.leaderEpoch ||
        (before.leaderEpoch === partition.leaderEpoch && partition.leader < 0)
        ? before
        : partition
    })
  }

  #shuffled(): NodeInfo[] {
    const nodes = [...this.#nodes.values()]
    for (let i = nodes.length - 1; i > 0; i--) {
      const j = this.env.random.below(i + 1)
      const [a, b] = [nodes[i], nodes[j]]
      if (a !== undefined && b !== undefined) [nodes[i], nodes[j]] = [b, a]
    }
    return nodes
  }
}

type MetadataTopic = ResponseOf<typeof metadata>['topics'][number]

function topicInfo(topic: MetadataTopic): TopicInfo {
  const partitions = topic.partitions
    .map((partition) => ({
      partition: partition.partitionIndex,
      errorCode: partition.errorCode,
      leader: partition.leaderId,
      leaderEpoch: partition.leaderEpoch,
      replicas: partition.replicaNodes,
      inSyncReplicas: partition.isrNodes,
    }))
    .toSorted((a, b) => a.partition - b.partition)
  return {
    name: topic.name ?? '',
    topicId: topic.topicId,
    internal: topic.isInternal,
    errorCode: topic.errorCode,
    partitions,
  }
}
