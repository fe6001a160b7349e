// The broker: wires together the listeners, the API table and this node's partitions. It is given the environment
// (`env`), the logs (`host`) and the cluster metadata (`controller`), and owns none of them.
//
//   new Broker(…) → open() partitions → bind() ports → serve() requests → close()

import { asNodeId, type NodeId } from '#foundation/base/brand.ts'
import type { BrokerConfigs } from '#foundation/base/config/broker/broker-configs.ts'
import { lagBytesMaxOf, type MemoryBudget } from '#foundation/base/memory-budget.ts'
import type { Metrics } from '#foundation/base/metrics/registry.ts'
import type { RpcTransport } from '#log/peers/rpc.ts'
import type { MetadataView } from '#kafka/controller/metadata/metadata-view.ts'
import type { Env } from '#foundation/env/env.ts'
import type { Connection, NetAddress } from '#foundation/env/network.ts'
import { QuietLog } from '#foundation/env/quiet-log.ts'
import type { GroupApi, GroupCoordinatorControl } from '#kafka/groups/group-api.ts'
import type { NodeHealthView } from '#log/health/verdict.ts'
import type { RegistryService } from '#kafka/schema-registry/registry-service.ts'
import type { ProducerMemory } from '#kafka/partition/producers/producer-memory.ts'
import type { ReplicatedLogHost } from '#log/replicated-log/replicated-log.ts'
import type { Authorizer } from '#foundation/security/acls/authorizer.ts'
import type { PlainLogin } from '#foundation/security/sasl/plain.ts'
import { protocolUsesSasl, type SecurityProtocol } from '#foundation/security/security-protocol.ts'
import { nodePrincipal } from '#foundation/security/identity/principal.ts'
import type { TransactionCoordinator } from '#kafka/transactions/transaction-coordinator.ts'
import type { ShareManager } from '#kafka/share/share.ts'
import type { LagMonitor, LagMonitorOptions } from '#kafka/lag/lag-monitor.ts'
import { PartitionActivity } from '#kafka/lag/partition-activity.ts'
import { activeFeatureLevelOf } from '#kafka/controller/metadata/metadata-image.ts'
import { KeyIndexes } from '#kafka/key-index/key-indexes.ts'
import { RECORD_KEY_INDEX } from '#kafka/key-index/ports.ts'
import { keyLookupApi } from './api-tables/key-lookup.ts'
import { groupProgressApi } from './api-tables/group-progress.ts'
import { payloadFindingsApi } from './api-tables/payload-findings.ts'
import { openLagMonitor } from './open-lag.ts'
import { servedApis } from './api-table.ts'
import { cutApi } from './api-tables/transaction.ts'
import { icebergApis } from './api-tables/iceberg.ts'
import { linkApis } from './api-tables/link.ts'
import { revocationApis } from './api-tables/revocations.ts'
import { jobIdsApi } from './api-tables/job-ids.ts'
import { jobApis } from './api-tables/jobs.ts'
import { scheduleApis } from './api-tables/schedules.ts'
import { ClientListener } from './connection/client-listener.ts'
import { ClusterView } from './cluster-view.ts'
import { declareConnectionMetrics } from './connection/connection-metrics.ts'
import type { ConnectionLimits } from './connection/connection-options.ts'
import { createMetadataBarrier } from './controller-waits.ts'
import { RequestDeadlineTimer } from './deadlines.ts'
import { Dispatcher, type ServedApi } from './dispatcher.ts'
import { FetchSessions } from './fetch/fetch-sessions.ts'
import { BrokerLoggers } from './handlers/broker-loggers.ts'
import { ProduceHandler } from './handlers/produce.ts'
import { Housekeeping } from './housekeeping.ts'
import { deletableJobsOf, idIndexOf, openDeduplicationService } from './open-deduplication.ts'
import type { ListenerEncryption } from './listener-encryption.ts'
import { LeaderBalancer } from './leader-balancer.ts'
import { declarePartitionMetrics } from './partition-metrics.ts'
import type { SaslExchangeFactory } from './login/step.ts'
import { ListenerSaslRegistry } from './login/listener-logins.ts'
import { createLoginFactory } from './login/logins.ts'
import { openProducerMemory } from './open-producer-memory.ts'
import { openSchemaRegistryService } from './open-registry.ts'
import { openScheduleService } from './open-schedules.ts'
import { createShareManager, applyMetadataToShareManager } from './open-share.ts'
import { PasswordVerifier } from './login/password-verifier.ts'
import { RevokedSessionCloser } from './login/revocations.ts'
import { completesTopicRestore, openTransactionCoordinator } from './open-transactions.ts'
import { type RemoteLogFactory, Partitions } from './partitions.ts'
import { type LocalProduceParts, LocalProduceSession } from './connection/local-produce.ts'
import { LargeBatches } from './produce/large-batches.ts'
import { UnconfirmedWrites } from './produce/unconfirmed-writes.ts'
import { ProducerIds } from './producer-ids.ts'
import type { ClientQuotas } from './quotas/client-quotas.ts'
import { Throttling } from './quotas/throttling.ts'
import { ClientMemory } from './connection/client-memory.ts'
import { ValidationThread } from './connection/validation-thread.ts'
import { RequestMetrics } from './request-metrics.ts'
import type { Services } from './services.ts'
import { TokenSecrets } from './token-secrets.ts'
import { TrafficMeter } from './traffic/traffic-meter.ts'
import type { CommandCaller } from '#kafka/controller/command-caller.ts'

export interface ListenerBinding {
  /** `PLAINTEXT`, or any name that the node is registered with. */
  readonly name: string
  readonly securityProtocol: SecurityProtocol
  /** Absent: the listener has no TLS. */
  readonly encryption?: ListenerEncryption | undefined
  /** Absent: SASL/PLAIN accepts the users of the cluster. */
  readonly plainUsers?: readonly PlainLogin[] | undefined
  /** Port 0 picks a free port. */
  readonly bind: NetAddress
}

export interface BrokerOptions {
  readonly env: Env
  readonly nodeId: number
  readonly dataDir: string
  readonly listeners: readonly ListenerBinding[]
  /** What begins a Kerberos login, for each listener that offers GSSAPI. */
  readonly kerberos?: ReadonlyMap<string, SaslExchangeFactory> | undefined
  readonly host: ReplicatedLogHost
  readonly controller: MetadataView
  readonly groups: GroupApi & GroupCoordinatorControl & LagMonitorOptions['groups']
  readonly authorizer: Authorizer
  readonly memory: MemoryBudget
  /** The number of nodes that share this machine's cores as its shards. Default: 1. */
  readonly shards?: number | undefined
  /** Absent: every node counts as healthy. */
  readonly health?: NodeHealthView | undefined
  /** RPCs to and from the other nodes. Absent on a single node. */
  readonly calls?: RpcTransport | undefined
  /** Like `calls`, over the connections that carry replication. */
  readonly dataCalls?: RpcTransport | undefined
  /** Opens the part of a log that is in tiered storage. Absent: this node has no object store. */
  readonly olderRecordsOf?: RemoteLogFactory | undefined
  /** Whether the data directory is a file-level copy, for Iceberg writers. Absent: it is not. */
  readonly runsOnCopy?: (() => Promise<boolean>) | undefined
  /** Absent: no metrics are collected. */
  readonly metrics?: Metrics | undefined
}

export interface BoundListener {
  readonly name: string
  /** Contains the port that was actually bound. */
  readonly address: NetAddress
}

/** Per connection, the limit on bytes of responses queued behind the response to an earlier request. */
const HELD_BYTES_MAX = 64 * 1024 * 1024
/** Minimum interval between repeats of a log line that clients can trigger. */
const LOG_INTERVAL_MS = 1_000

export class Broker {
  readonly partitions: Partitions
  readonly producerMemory: ProducerMemory
  readonly share: ShareManager
  readonly registry: RegistryService
  /** Partition leadership as this node sees it. */
  readonly cluster: ClusterView
  /** Verifies passwords one at a time, whichever interface they arrive on. */
  readonly passwords: PasswordVerifier
  readonly logins: ListenerSaslRegistry
  readonly transactions: TransactionCoordinator
  readonly lag: LagMonitor
  /** Remembers when records were appended, so that lag can be reported in time. */
  readonly #activity: PartitionActivity
  readonly #services: Services
  readonly #listeners: readonly ClientListener[]
  /** Accepts connections from the nodes themselves, which act as Kafka clients on behalf of their own callers. */
  readonly #internalListener: ClientListener
  readonly #localProduce: LocalProduceParts
  /** Runs the periodic tasks, such as retention and compaction. */
  readonly #housekeeping: Housekeeping
  #stopListening: (() => void) | undefined
  readonly #balance: LeaderBalancer
  readonly #revocations: RevokedSessionCloser
  readonly #memory: ClientMemory
  readonly #throttling: Throttling
  readonly #validationThread: ValidationThread

  constructor(options: BrokerOptions) {
    const { env, host, controller, authorizer } = options
    const config = controller.brokerConfigs()
    const nodeId: NodeId = asNodeId(options.nodeId)
    const { activity, producerMemory, ...replicas } = openReplicas(options)
    this.producerMemory = producerMemory
    this.#activity = activity
    this.partitions = replicas.partitions
    this.cluster = new ClusterView({ nodeId, metadata: controller, host, clock: env.clock, health: options.health })
    this.#services = openServices(options, { ...replicas, cluster: this.cluster })
    this.transactions = this.#services.transactions
    this.share = this.#services.share
    this.registry = this.#services.registry
    this.#balance = new LeaderBalancer({ env, host, metadata: controller })
    this.#housekeeping = new Housekeeping(this.#services, options.memory.bytesOf('compaction'))
    this.#memory = new ClientMemory(env, options.memory, config)
    options.memory.track('shareReads', () => this.share.readCacheBytes)
    this.lag = openLagMonitor(options, this.#services, {
      activity,
      throttledClients: () => this.quotas.throttledConsumers(),
    })
    const produce = new ProduceHandler(this.#services)
    const apis = allApis(this.#services, options, { lag: this.lag, produce })
    const counting = options.metrics && new RequestMetrics(options.metrics, { clock: env.clock, apis })
    const firstListener = options.listeners[0]?.name ?? ''
    this.#localProduce = { services: this.#services, handler: produce, metrics: counting, listener: firstListener }
    const dispatcher = new Dispatcher({
      apis,
      authorizer,
      limits: this.#memory.requestCostLimits,
      log: env.log,
      metrics: counting,
      // While this node's metadata may be outdated, it must not authorize or answer requests from it.
      isStale: () => this.cluster.isStale,
    })
    this.#throttling = new Throttling(env, controller, options.metrics)
    this.#validationThread = new ValidationThread(env, options.memory, options.shards ?? 1)
    const shared = {
      network: env.network,
      clock: env.clock,
      timers: env.timers,
      scheduler: env.scheduler,
      validationThread: this.#validationThread,
      dispatcher,
      memory: this.#memory,
      revocations: () => controller.image.revocations,
      endLongPolls: () => this.#services.longPolls.expire(),
      quietLog: new QuietLog({ clock: env.clock, log: env.log, intervalMs: LOG_INTERVAL_MS }),
      counts: { total: 0, byHost: new Map<string, number>() },
      connectionLimits: () => {
        const activeConfig = controller.brokerConfigs()
        return {
          connectionsMax: activeConfig['max.connections'],
          connectionsPerHostMax: activeConfig['max.connections.per.ip'],
        }
      },
      idleMsMax: config['connections.max.idle.ms'],
      limits: connectionLimitsOf(config),
    }
    this.logins = new ListenerSaslRegistry(env, controller)
    const users = () => controller.image
    this.passwords = new PasswordVerifier(env, users)
    const logins = {
      env,
      users,
      quietLog: shared.quietLog,
      passwords: this.passwords,
      tokenSecrets: this.#services.tokenSecrets,
    }
    this.#listeners = options.listeners.map(({ name, bind, securityProtocol, encryption, plainUsers }) => {
      const credentials = { plainUsers, beginKerberos: options.kerberos?.get(name) }
      const sasl = protocolUsesSasl(securityProtocol) ? this.logins.add(name, plainUsers) : undefined
      const beginLogin = sasl && createLoginFactory({ ...logins, ...sasl, ...credentials }, dispatcher)
      const own = { name, bind, encryption, ...this.#throttling.forClients }
      return new ClientListener({ ...shared, ...own, beginLogin })
    })
    this.#revocations = new RevokedSessionCloser(env, this.#listeners, this.#services.longPolls)
    this.#internalListener = new ClientListener({
      ...shared,
      name: firstListener,
      // Separate counters and no limits, because the client connection limits do not apply to connections from nodes.
      counts: { total: 0, byHost: new Map<string, number>() },
      connectionLimits: () => ({ connectionsMax: Infinity, connectionsPerHostMax: Infinity }),
    })
    // When this node becomes unhealthy or stale, its clients should reconnect to other nodes.
    options.health?.onShedClients(() => this.#closeConnections())
    if (options.metrics === undefined) return
    declareConnectionMetrics(options.metrics, this.#listeners, this.#validationThread)
    declarePartitionMetrics(options.metrics, this)
    this.#housekeeping.compactionBacklog.declareMetrics(options.metrics)
  }

  #closeConnections(): void {
    for (const listener of [...this.#listeners, this.#internalListener]) {
      for (const connection of [...listener.connections]) connection.close()
    }
  }

  /** Opens the partitions that are assigned to this node, and follows metadata changes from now on. */
  async open(): Promise<void> {
    await this.partitions.start()
    this.#services.keyIndexes.start()
    this.#housekeeping.start()
    this.transactions.start()
    this.#stopListening = this.#services.controller.onChange((change) => {
      this.#services.fetchSessions.onMetadataChanged()
      this.registry.findings.prune()
      if (activeFeatureLevelOf(change.image) !== activeFeatureLevelOf(change.before))
        for (const partition of this.partitions.all()) this.#services.keyIndexes.configure(partition)
      if (change.brokerConfigsChanged) this.#housekeeping.configsChanged()
      // A restore from a backup can leave orphans: open transactions that no coordinator knows.
      if (completesTopicRestore(change)) this.transactions.checkLocalOrphans()
      if (change.clientQuotasChanged) this.#throttling.changed()
      // A waiting fetch may have lost its Read ACL. End it, so that the next fetch is authorized again.
      if (change.accessRulesChanged) this.#services.longPolls.expire()
      applyMetadataToShareManager(this.share, change)
      if (change.usersChanged) this.#revocations.usersChanged()
    })
    // Quotas may have changed since the constructor ran.
    this.#throttling.changed()
    this.#balance.start()
    this.logins.start()
  }

  /**
   * Binds the listeners' ports. Fails with a NetError such as `EADDRINUSE`; `close` then frees the ports already bound.
   * Clients can connect from now on but get no response before `serve`, so that the node can first register with its
   * ports.
   */
  async bind(): Promise<BoundListener[]> {
    const bound: BoundListener[] = []
    for (const listener of this.#listeners) {
      bound.push({ name: listener.name, address: await listener.bind() })
    }
    return bound
  }

  serve(): void {
    this.lag.start()
    this.#internalListener.serve()
    for (const listener of this.#listeners) listener.serve()
  }

  /**
   * Serves a connection whose client is a node (possibly this one). Its responses advertise the first listener's
   * addresses.
   */
  acceptNode(nodeId: number, connection: Connection, caller?: CommandCaller): void {
    this.#internalListener.accept(connection, nodePrincipal(nodeId), { caller })
  }

  /** For one producer of this node's HTTP API. */
  openLocalProduce(clientId: string): LocalProduceSession {
    return new LocalProduceSession(this.#localProduce, clientId)
  }

  get traffic(): TrafficMeter {
    return this.#services.traffic
  }

  /** Shared with the HTTP API, so that a user has one quota on this node across both protocols. */
  get quotas(): ClientQuotas {
    return this.#throttling.forClients.quotas
  }

  /** Current counts, for operators. */
  stats(): {
    readonly connections: number
    readonly requestBytes: number
    readonly fetchSessions: number
    readonly waiting: number
  } {
    let connections = 0
    for (const listener of this.#listeners) connections += listener.connectionCount
    return {
      connections,
      requestBytes: this.#memory.requestBytes,
      fetchSessions: this.#services.fetchSessions.size,
      waiting: this.#services.deadlines.size + this.#services.longPolls.size,
    }
  }

  /**
   * Gives in-flight requests up to a second to complete, then closes the connections and releases the partitions. Close
   * the log host and the controller afterwards.
   */
  async close(): Promise<void> {
    this.lag.close()
    await Promise.all([this.lag.handOver(), this.share.handOver()])
    const closing = [...this.#listeners, this.#internalListener].map((listener) => listener.close())
    // Long polls return the data they have.
    this.#services.longPolls.expire()
    await Promise.all(closing)
    this.#validationThread.close()
    await this.#services.largeBatches.close()
    this.#memory.responses.close()
    this.#throttling.close()
    this.#balance.close()
    this.logins.close()
    this.#revocations.close()
    this.#stopListening?.()
    this.share.close()
    this.#housekeeping.close()
    this.#services.deadlines.close()
    this.#services.longPolls.close()
    this.#services.fetchSessions.close()
    this.#services.unconfirmedWrites.close()
    this.transactions.close()
    const indexesClosed = this.#services.keyIndexes.close()
    this.partitions.close()
    this.#activity.close()
    await Promise.all([this.registry.close(), indexesClosed])
  }
}

const connectionLimitsOf = (config: BrokerConfigs): ConnectionLimits => ({
  requestBytesMax: config['socket.request.max.bytes'],
  inFlightRequestsMax: config['queued.max.requests'],
  inFlightBytesMax: config['chronik.connection.inflight.bytes.max'],
  heldBytesMax: HELD_BYTES_MAX,
  coalesceMsMax: config['chronik.produce.coalesce.ms'],
})

function allApis(
  services: Services,
  options: BrokerOptions,
  { lag, produce }: { readonly lag: LagMonitor; readonly produce: ProduceHandler },
): ServedApi[] {
  return [
    ...servedApis(services, produce),
    ...linkApis(services),
    ...scheduleApis(services),
    ...jobApis(services),
    jobIdsApi(services),
    ...revocationApis(services),
    ...icebergApis(services, options.runsOnCopy),
    cutApi(services),
    groupProgressApi(services, lag),
    payloadFindingsApi(services),
    keyLookupApi(services),
  ]
}

/** Creates the owner of this node's partitions, with what follows each of them. */
function openReplicas(options: BrokerOptions) {
  const { env, host, controller: metadata, memory } = options
  const { producerMemory, producerIdThrottle } = openProducerMemory(options)
  const activity = new PartitionActivity(env, host, lagBytesMaxOf(memory.bytes).appendTimes)
  const keyIndexes = new KeyIndexes({ ...options, definitions: [RECORD_KEY_INDEX, idIndexOf(metadata)] })
  const partitions = new Partitions({
    ...options,
    nodeId: asNodeId(options.nodeId),
    metadata,
    producerMemory,
    activity,
    onConfigured: (partition) => keyIndexes.configure(partition),
  })
  return { producerMemory, producerIdThrottle, activity, keyIndexes, partitions }
}

/** Creates the services that the request handlers use. */
function openServices(
  options: BrokerOptions,
  opened: Pick<Services, 'partitions' | 'keyIndexes' | 'cluster' | 'producerIdThrottle'>,
): Services {
  const { partitions, keyIndexes, cluster, producerIdThrottle } = opened
  const { env, host, controller, groups, authorizer } = options
  const producerIds = new ProducerIds(controller, env)
  const waits = { deadlines: new RequestDeadlineTimer(env), longPolls: new RequestDeadlineTimer(env) }
  const largeBatches = new LargeBatches(env)
  const registry = openSchemaRegistryService({ ...options, partitions, largeBatches })
  const traffic = new TrafficMeter(env.clock, options.memory.bytes)
  const share = createShareManager({ ...options, ...waits, partitions, cluster, traffic })
  const scheduler = openScheduleService({ ...options, ...waits, partitions, cluster, registry, share, traffic })
  const metadataBarrier = createMetadataBarrier(options)
  const deduplication = openDeduplicationService({ ...options, ...opened, metadataBarrier, share, scheduler })
  return {
    env,
    authorizer,
    get config() {
      return controller.brokerConfigs()
    },
    host,
    controller,
    metadataBarrier,
    groups,
    transactions: openTransactionCoordinator({ ...options, partitions, producerIds }),
    partitions,
    keyIndexes,
    cluster,
    loggers: new BrokerLoggers(env, options.nodeId),
    ...waits,
    share,
    registry,
    largeBatches,
    scheduler,
    deduplication,
    deletableJobs: deletableJobsOf({ share, partitions, deduplication }),
    fetchSessions: new FetchSessions({
      clock: env.clock,
      timers: env.timers,
      random: env.random,
      slotsMax: controller.brokerConfigs()['max.incremental.fetch.session.cache.slots'],
      memory: options.memory,
    }),
    producerIds,
    producerIdThrottle,
    // Reports records that this node accepted for a deleted topic while it was cut off from the controller.
    unconfirmedWrites: new UnconfirmedWrites(env, controller),
    tokenSecrets: new TokenSecrets(controller),
    traffic,
  }
}
