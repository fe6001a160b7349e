// The admin API's Kafka client, opened on first use. It also assembles the `ApiContext`, which holds everything that
// the API's handlers use. That interface documents each part.

import type { ApiContext, LocalKafkaClient } from '#node/admin/api/context.ts'
import type { ChaosReports } from '#node/admin/chaos-reports.ts'
import type { NodeClusterAdmin } from '#node/admin/node-cluster-admin.ts'
import { IcebergTables } from '#node/admin/iceberg/iceberg-tables.ts'
import { LinkedTopics } from '#node/admin/linked-topics.ts'
import type { DataLossAdmin } from '#node/admin/loss-admin.ts'
import { ApiError } from '#node/admin/errors.ts'
import type { SqlRegistry } from '#node/admin/sql/caller-schemas.ts'
import type { SqlMetrics } from '#node/admin/sql/sql-metrics.ts'
import type { SqlService } from '#node/admin/sql/sql-service.ts'
import { Tails, type TailsOptions } from '#node/admin/tail/tails.ts'
import type { NodeMonitoring } from '#node/admin/watch/node-monitoring.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { CallerProducers, type OwnBroker, type RelayedCaller } from '#node/admin/api/caller-producers.ts'
import { PageCache } from '#node/admin/api/page-cache.ts'
import { clusterOnBehalfOf } from '#node/admin/api/caller-cluster.ts'
import { TurnLookups } from '#node/admin/api/turn-lookups.ts'
import type { MetadataView } from '#kafka/controller/metadata/metadata-view.ts'
import { Limiter } from '#foundation/env/limiter.ts'
import { NodeClient, type NodeClientOptions, NODE_CLIENT_TIMEOUT_MS } from './node-client.ts'
import type { CommandCaller } from '#kafka/controller/command-caller.ts'
import type { Requester } from '#foundation/security/acls/authorizer.ts'
import { encodeRequester } from '#foundation/security/acls/relayed-requester.ts'

/** The limit on concurrent record scans, each of which may hold tens of megabytes. */
const SCANS_MAX = 2
const CALLER_CONTEXTS_MAX = 64

export interface LazyAdminKafkaClientOptions extends NodeClientOptions, OwnBroker {
  readonly admin: NodeClusterAdmin
  readonly controller: MetadataView
  readonly watching: NodeMonitoring
  /** The stored reports of `chronik chaos`, the fault injection test. */
  readonly reports: ChaosReports
  /** Lets an operator list and accept data loss. */
  readonly losses: DataLossAdmin
  /** Starts and reports on scrubs, which reread the nodes' files to find corruption. */
  readonly scrub: ApiContext['scrub']
  readonly registry: NonNullable<ApiContext['registry']> & SqlRegistry
  readonly sqlMetrics: SqlMetrics
  /** Lets HTTP callers consume from share groups. */
  readonly queues: ApiContext['queues']
  readonly tails: Pick<TailsOptions, 'memory' | 'metrics'>
  readonly traffic: ApiContext['traffic']
  /** Checks the tiered storage bucket, or takes it over from a clone of the cluster. It is not the log compactor. */
  readonly cleaner?: ApiContext['cleaner']
}

type CallerContext = ReturnType<NonNullable<ApiContext['onBehalfOf']>>

const refuseToProduce = (): never => {
  throw new Error('only a caller can produce')
}

export class LazyAdminKafkaClient {
  readonly #options: LazyAdminKafkaClientOptions
  readonly #client: NodeClient
  readonly #iceberg: IcebergTables
  readonly #scans = new Limiter(SCANS_MAX)
  readonly #pageCache: PageCache
  readonly #readOnly: Cluster
  readonly #producers: CallerProducers
  /** By encoded requester, the contexts of the latest callers, for their requests that change no metadata. */
  readonly #callerContexts = new Map<string, CallerContext>()
  #context: ApiContext | undefined
  #sql: SqlService | undefined
  #tails: Tails | undefined
  #isClosed = false

  constructor(options: LazyAdminKafkaClientOptions) {
    this.#options = options
    this.#client = new NodeClient(options)
    this.#readOnly = this.#client.open('chronik-api')
    this.#producers = new CallerProducers(
      this.#readOnly,
      {
        lingerMs: 0,
        deliveryTimeoutMs: NODE_CLIENT_TIMEOUT_MS,
        requestTimeoutMs: NODE_CLIENT_TIMEOUT_MS,
        autoCreateTopics: false,
        // A caller's requests share batches, so a refused record must not fail the others in its batch.
        isolatesRefusals: true,
        partitionCountOf: (topic) => options.admin.partitionCount(topic),
      },
      options,
    )
    const { memory } = options.tails
    this.#pageCache = new PageCache(options.env.timers, memory.bytesOf('http') / 2)
    memory.track('http', () => this.#pageCache.bytes)
    this.#iceberg = new IcebergTables(options.controller, options.env.clock)
  }

  get context(): ApiContext {
    return (this.#context ??= this.#createContext())
  }

  #createContext(): ApiContext {
    const { env, admin, controller, losses, scrub, cleaner, watching, reports, registry } = this.#options
    const { timers } = env
    // `watch` collects all nodes' statistics and events, and `feed` streams them as server-sent events.
    const { watch, feed } = watching
    const scans = this.#scans
    const links = new LinkedTopics(controller, env.clock)
    const sql = () => this.#openSql()
    const context: ApiContext = {
      sql,
      queues: this.#options.queues,
      tails: () => (this.#tails ??= new Tails({ ...this.#options.tails, env, context })),
      traffic: this.#options.traffic,
      links,
      iceberg: this.#iceberg,
      admin,
      controller,
      losses,
      scrub,
      cleaner,
      timers,
      isClosing: () => this.#isClosed,
      kafka: this.#clientOf(this.#readOnly, { send: refuseToProduce, sendAll: refuseToProduce }),
      watch,
      feed,
      reports,
      scans,
      pageCache: this.#pageCache,
      registry,
      onBehalfOf: (requester, caller) => this.#onBehalfOf(requester, caller, context),
    }
    return context
  }

  #onBehalfOf(requester: Requester, caller: CommandCaller | undefined, shared: ApiContext): CallerContext {
    const encoded = encodeRequester(requester)
    if (caller === undefined) {
      return this.#callerContexts.get(encoded) ?? this.#keepContextOf({ requester, encoded }, shared)
    }
    const home = this.#client.withCommandsOf(caller, this.#readOnly)
    const kafka = this.#clientFor({ requester, encoded }, home.cluster)
    const controller = shared.controller.onBehalfOf(caller)
    const admin = this.#options.admin.withController(controller)
    return { context: { ...shared, controller, admin, kafka }, close: () => home.close() }
  }

  #keepContextOf(caller: RelayedCaller, shared: ApiContext): CallerContext {
    const contexts = this.#callerContexts
    const kafka = this.#clientFor(caller, this.#readOnly)
    const kept = { context: { ...shared, kafka, lookups: new TurnLookups(shared.timers) }, close: () => {} }
    if (contexts.set(caller.encoded, kept).size > CALLER_CONTEXTS_MAX) contexts.delete(contexts.keys().next().value!)
    return kept
  }

  #clientFor(caller: RelayedCaller, cluster: Cluster): LocalKafkaClient {
    return this.#clientOf(clusterOnBehalfOf(cluster, caller.encoded), {
      send: (record) => this.#producers.send(caller, record),
      sendAll: (records) => this.#producers.sendAll(caller, records),
    })
  }

  #clientOf(cluster: Cluster, producer: LocalKafkaClient['producer']): LocalKafkaClient {
    const addressOf = (nodeId: number) => this.#client.addressOf(nodeId)
    return { cluster, readOnly: this.#readOnly, producer, addressOf }
  }

  /** Resolves when the processes of all queries have ended. */
  async close(): Promise<void> {
    this.#isClosed = true
    this.#tails?.close()
    this.#pageCache.close()
    this.#producers.abort()
    this.#readOnly.close()
    await this.#sql?.close()
  }

  async #openSql(): Promise<SqlService> {
    const { env, controller, registry, sqlMetrics: metrics } = this.#options
    const { openSqlService } = await import('../admin/open-sql.ts')
    if (this.#isClosed) throw new ApiError('NOT_READY', 'the node is stopping')
    const openClient = (requester: Requester) => this.#client.open('chronik-sql', requester)
    this.#sql ??= openSqlService({ env, config: controller.brokerConfigs(), metrics, registry, openClient })
    return this.#sql
  }
}
