// The node's HTTP server. It opens first during startup, so that probes can see that the node is alive and why it is
// not ready yet.

import type { ApiContext } from '#node/admin/api/context.ts'
import type { NodeQuotas } from '#node/admin/api/quota-meter.ts'
import { ApiError } from '#node/admin/errors.ts'
import { ChaosReports } from '#node/admin/chaos-reports.ts'
import type { DataLossAdmin } from '#node/admin/loss-admin.ts'
import type { Readiness } from '#node/admin/cluster-admin.ts'
import { type UserAccounts, HttpAuthenticator } from '#node/admin/callers/callers.ts'
import type { SingleSignOn } from '#node/admin/callers/sso/single-sign-on.ts'
import { WebhookCallers } from '#node/admin/callers/webhook-callers.ts'
import type { ReadinessCriteria } from '#node/admin/health.ts'
import {
  type HttpApiOptions,
  bodyRulesOf,
  createHttpApiHandler,
  createRegistryPortHandler,
} from '#node/admin/http-api.ts'
import { lazyIcebergCatalog } from '#node/admin/iceberg/catalog-entry.ts'
import type { ServeCatalog } from '#node/admin/iceberg/catalog-http.ts'
import { metricsPage } from '#node/admin/metrics-page.ts'
import type { HttpQueues } from '#node/admin/queues/http-queues.ts'
import { REGISTRY_BODY_RULES } from '#node/admin/registry-http.ts'
import { isFromLocalProxy } from '#node/admin/request-guard.ts'
import { SqlMetrics } from '#node/admin/sql/sql-metrics.ts'
import { TailMetrics } from '#node/admin/tail/tail-metrics.ts'
import { type RawConfigValues, resolveBrokerConfigs } from '#foundation/base/config/resolve.ts'
import { isLoopback, parseListenHostPort } from '#foundation/base/hosts.ts'
import type { MemoryBudget } from '#foundation/base/memory-budget.ts'
import type { Metrics } from '#foundation/base/metrics/registry.ts'
import type { Broker } from '#kafka/broker/broker.ts'
import type { MetadataImage } from '#kafka/controller/metadata/metadata-image.ts'
import type { MetadataView } from '#kafka/controller/metadata/metadata-view.ts'
import type { Env, Timers } from '#foundation/env/env.ts'
import type { AnswerHttp, HttpListenOptions, HttpMemory, HttpRequest } from '#foundation/env/http.ts'
import type { NetAddress, NetListener } from '#foundation/env/network.ts'
import { QuietLog } from '#foundation/env/quiet-log.ts'
import type { NodeHealthView } from '#log/health/verdict.ts'
import { failedLoginFields } from '#foundation/security/audit.ts'
import type { Authorizer } from '#foundation/security/acls/authorizer.ts'
import { nodeFingerprint } from '#foundation/security/crypto/node-fingerprint.ts'
import type { LazyAdminKafkaClientOptions, LazyAdminKafkaClient } from '../client/kafka-access.ts'
import { NodeMonitoring, type NodeMonitoringOptions } from '#node/admin/watch/node-monitoring.ts'
import type { NodeKerberos } from '../security/open-kerberos.ts'
import type { NodeCertificates } from '../security/encrypted-listeners.ts'
import { guardsMetrics, unauthenticatedHostPredicate } from '../security/unauthenticated-listeners.ts'
import { type ChronikOptions, OptionsError } from '../options.ts'
import { listenWhenResolvable } from '../host/host-name-wait.ts'

/**
 * Loads the service with which HTTP callers consume from share groups, on first use. Fails with ApiError unless the
 * node serves.
 */
export type OpenHttpQueues = () => Promise<HttpQueues>

interface HttpEndpoints {
  readonly queues: OpenHttpQueues
  readonly http: NetAddress | undefined
  readonly registryAddress: NetAddress | undefined
  readonly readiness: (when?: ReadinessCriteria) => Readiness
}

/** If HTTP is off, this opens no port and only tracks readiness. */
export class AdminHttp {
  readonly address: NetAddress | undefined
  readonly #state: State
  readonly #listener: NetListener | undefined
  readonly #registryListener: NetListener | undefined
  #loadQueues: (() => Promise<HttpQueues>) | undefined
  #loadedQueues: Promise<HttpQueues> | undefined
  #leave: (() => Promise<void>) | undefined

  private constructor(listener: NetListener | undefined, state: State, registry?: NetListener) {
    this.#registryListener = registry
    this.address = listener?.address
    this.#listener = listener
    this.#state = state
  }

  /** Fails with NetError. */
  static async open(
    options: ChronikOptions & Required<Pick<ChronikOptions, 'listeners'>>,
    parts: HttpParts,
  ): Promise<AdminHttp> {
    const { env, metrics, certificates } = parts
    const state: State = {
      readiness: () => ({ ready: false, reason: 'it is loading its data' }),
      timers: env.timers,
      memory: parts.memory,
      isWatched: options.http !== undefined || options.shard !== undefined,
      reportsDirectory: options.chaosReportsDir,
    }
    options.onReadiness?.(() => state.readiness())
    metrics.read('gauge', READY, () => (state.readiness().ready ? 1 : 0))
    let evictions = 0
    metrics.read('counter', EVICTED, () => evictions)
    const { http } = options
    const config = resolveBrokerConfigs({ staticBroker: parts.staticConfigs })
    const registryAddress = parseListenHostPort(config['chronik.schema.registry.address'])
    if (http === undefined && registryAddress !== undefined) {
      throw new OptionsError('config chronik.schema.registry.address: turn on the HTTP port too')
    }
    if (http === undefined) return new AdminHttp(undefined, state)
    if (config['http.oauth.listener'] !== '') {
      state.sso = await (await import('../security/open-single-sign-on.ts')).openSingleSignOn(env, config, options)
    }
    const { NodeHttp } = await import('#foundation/env/node/http/node-http.ts')
    const { packageFiles } = await import('#foundation/env/node/files/package-files.ts')
    const publicUrl = URL.parse(config['http.public.url']) ?? undefined
    let files: ReturnType<typeof packageFiles> | undefined
    const api: HttpApiOptions = {
      readiness: (when) => machineReadiness(state.readiness(when), options, when),
      context: () => state.context?.(),
      isServing: () => state.registry !== undefined,
      staleness: () => state.health?.staleness(),
      registry: () => state.registry,
      catalog: () => state.catalog,
      fingerprint: () => state.fingerprint,
      guard: {
        access: options.httpApi ?? 'loopback',
        names: namesOf(options, http.host),
        publicUrl: state.sso?.redirectUrl ?? publicUrl,
        isCertified: (name) => certificates.http?.isValidFor(name) === true,
      },
      tailOrigins: config['http.tail.origins'],
      httpsOnly: options.httpEncryption === 'required',
      guardsMetrics: guardsMetrics(options, parts.staticConfigs),
      callers: callersOf(options, parts, state, publicUrl),
      webhooks: () => state.webhooks,
      authorizer: parts.authorizer,
      quotas: () => state.quotas,
      metrics: metricsPage(metrics, env, options.shard),
      nextTurn: () => new Promise((resolve) => void env.timers.soon(resolve)),
      files: () => (files ??= packageFiles('dist/console')),
      nodes: () => state.nodes?.() ?? [],
      log: env.log,
    }
    const tls = certificates.http && { ...certificates.http.tls, onRefused: refusalLog(env) }
    const memory: HttpMemory = {
      bytesMax: parts.memory.bytesOf('http') / (registryAddress === undefined ? 1 : 2),
      budgetBytes: parts.memory.bytes,
      track: (usedBytes) => parts.memory.track('http', usedBytes),
      onEvicted: () => evictions++,
    }
    const open = async (at: NetAddress, answer: AnswerHttp, bodyRules: HttpListenOptions['bodyRules']) => {
      const listen = () => new NodeHttp().listen(at, answer, { tls, bodyRules, memory })
      const listener = await (options.cluster ? listenWhenResolvable(env, at, listen) : listen())
      if (listener.warning !== undefined) env.log.warn(listener.warning)
      certificates.http?.onListening(listener)
      return listener
    }
    const listener = await open(http, createHttpApiHandler(api), (path) => bodyRulesOf(path, api.webhooks?.()))
    try {
      const own =
        registryAddress && (await open(registryAddress, createRegistryPortHandler(api), () => REGISTRY_BODY_RULES))
      return new AdminHttp(listener, state, own)
    } catch (error) {
      await listener.close()
      throw error
    }
  }

  /** The addresses and readiness that `Chronik` exposes. Readiness is available even if HTTP is off. */
  get shown(): HttpEndpoints {
    return {
      http: this.address,
      queues: () => this.#queues(),
      registryAddress: this.#registryListener?.address,
      readiness: (when) => this.#state.readiness(when),
    }
  }

  markRemoved(nodeId: number): void {
    const removed = {
      ready: false,
      reason: `node ${nodeId} was removed from its cluster and can be switched off`,
    } as const
    // `asVoter` is the probe `/readyz?voter`, for orchestrators that count ready nodes.
    this.#state.readiness = (when) => (when?.asVoter === true ? { ...removed, isRemoved: true } : removed)
  }

  /** Marks the node as not ready. `reason` is evaluated on each query. */
  notReady(reason: () => string): void {
    this.#state.readiness = () => ({ ready: false, reason: reason() })
  }

  /** Marks the node as not ready because it is waiting for other nodes. */
  waitsForNodes(reason: () => string): void {
    this.#state.readiness = () => ({ ready: false, reason: reason(), waitsForNodes: true })
  }

  /**
   * Serves the data loss API during startup, because startup may be blocked until an operator accepts a loss (decision
   * 0023). That resumes a partition which has lost most of its replicas, with the records that are left.
   */
  async serveLossApi(losses: DataLossAdmin): Promise<void> {
    if (this.#listener === undefined) return
    const { startupApiContext } = await import('#node/admin/api/context.ts')
    const context = startupApiContext({ losses, timers: this.#state.timers }, () => {
      const readiness = this.#state.readiness()
      return readiness.ready ? 'it has only just begun to serve' : readiness.reason
    })
    this.#state.context = () => Promise.resolve(context)
  }

  /** Enables the full admin API. From now on, `readiness` determines whether the node is ready. */
  serve(
    options: NodeMonitoringOptions &
      Omit<LazyAdminKafkaClientOptions, 'watching' | 'reports' | 'registry' | 'sqlMetrics' | 'queues' | 'tails'> &
      ServedBy,
    readiness: (when?: ReadinessCriteria) => Readiness,
  ): void {
    this.#state.readiness = readiness
    const { broker, controller } = options
    this.#state.fingerprint = nodeFingerprint(controller.image.clusterId, options.directoryId)
    this.#state.health = options.health
    this.#state.registry = broker.registry
    this.#state.catalog = lazyIcebergCatalog(options.env, controller)
    this.#state.quotas = { env: options.env, quotas: broker.quotas }
    this.#state.accounts = {
      users: () => controller.image.users,
      passwords: broker.passwords,
      refusalDelayMs: () => controller.brokerConfigs()['connection.failed.authentication.delay.ms'],
    }
    this.#state.webhooks = new WebhookCallers({ ...options, image: () => controller.image })
    this.#state.sso?.serve(broker.logins, controller, options)
    const sqlMetrics = new SqlMetrics(options.metrics)
    const tails = { metrics: new TailMetrics(options.metrics), memory: this.#state.memory }
    this.#loadQueues = async () => {
      const { openHttpQueues } = await options.env.host.compute(() => import('./open-http-queues.ts'))
      return openHttpQueues({ ...options, share: broker.share, memory: this.#state.memory })
    }
    if (!this.#state.isWatched) return
    const queues = () => this.#queues()
    this.#state.nodes = () => options.admin.view().nodes.flatMap(({ http }) => http ?? [])
    const watching = new NodeMonitoring(options)
    const reports = new ChaosReports(options.env.disk, this.#state.reportsDirectory)
    let loading: Promise<LazyAdminKafkaClient> | undefined
    let loaded: ApiContext | undefined
    const load = async (): Promise<ApiContext> => {
      // Load the Kafka client lazily, on the first API request.
      loading ??= import('../client/kafka-access.ts').then(
        (module) =>
          new module.LazyAdminKafkaClient({
            ...options,
            watching,
            reports,
            registry: broker.registry,
            sqlMetrics,
            queues,
            tails,
          }),
      )
      return (loaded = (await loading).context)
    }
    this.#state.context = () => loaded ?? load()
    this.#leave = async () => {
      watching.close()
      // Ignore a failed import here: the API request that triggered it has already reported the error.
      const kafka = await loading?.catch(() => undefined)
      await kafka?.close()
    }
  }

  /** Called when the node stops. Disables the API, but keeps serving health checks. */
  async leave(): Promise<void> {
    this.notReady(() => 'stopping')
    this.#state.context = undefined
    this.#state.registry = undefined
    this.#state.catalog = undefined
    this.#state.sso?.close()
    this.#loadQueues = undefined
    // Ignore a failed import, as in `#leave`.
    await (await this.#loadedQueues?.catch(() => undefined))?.close()
    await this.#leave?.()
  }

  async #queues(): Promise<HttpQueues> {
    if (this.#loadQueues === undefined) throw new ApiError('NOT_READY', 'the node is starting or stopping')
    return (this.#loadedQueues ??= this.#loadQueues())
  }

  async close(): Promise<void> {
    await Promise.all([this.#listener?.close(), this.#registryListener?.close()])
  }
}

function machineReadiness(own: Readiness, { shard }: ChronikOptions, when?: ReadinessCriteria): Readiness {
  if (shard === undefined) return own
  const state = own.ready ? shard.readinessOfOthers(when) : own
  // The shards' parent process stops every removed shard except shard 0.
  return !state.ready && state.isRemoved === true ? { ...state, isRemoved: shard.health().length === 1 } : state
}

const EVICTED = {
  name: 'chronik_http_connections_evicted_total',
  help: 'HTTP connections closed to stay within the memory budget',
}
const READY = {
  name: 'chronik_ready',
  help: 'Whether the node is ready to serve clients, as reported by /readyz: 1 or 0',
}

interface State {
  /**
   * True if a web console can show this node's statistics, either through the node's own HTTP port or through shard 0.
   */
  readonly isWatched: boolean
  readonly timers: Timers
  readonly memory: MemoryBudget
  readonly reportsDirectory: string | undefined
  readiness: (when?: ReadinessCriteria) => Readiness
  context?: (() => ApiContext | Promise<ApiContext>) | undefined
  registry?: Broker['registry'] | undefined
  catalog?: ServeCatalog | undefined
  /** A hash by which a client recognizes this node before it sends credentials. */
  fingerprint?: string
  health?: NodeHealthView
  sso?: SingleSignOn
  accounts?: UserAccounts
  webhooks?: WebhookCallers
  quotas?: NodeQuotas
  nodes?: () => readonly string[]
}

interface HttpParts {
  readonly env: Env
  readonly metrics: Metrics
  readonly memory: MemoryBudget
  readonly staticConfigs: RawConfigValues
  readonly authorizer: Authorizer
  /** Returns undefined until the node has read its metadata. */
  readonly image: () => MetadataImage | undefined
  readonly certificates: NodeCertificates
  readonly kerberos: Pick<NodeKerberos, 'verifier'>
}

interface ServedBy {
  readonly directoryId: string
  readonly health: NodeHealthView
  readonly broker: Pick<Broker, 'logins' | 'passwords' | 'quotas' | 'registry' | 'share'>
  readonly controller: MetadataView
}

const ANOTHER_MACHINE = '192.0.2.1'

function callersOf(
  { httpToken, listeners }: Parameters<typeof AdminHttp.open>[0],
  { env, staticConfigs, certificates, image, kerberos: { verifier } }: HttpParts,
  state: State,
  publicUrl: URL | undefined,
): HttpAuthenticator {
  const letsIn = unauthenticatedHostPredicate(listeners, staticConfigs)
  const { http } = certificates
  // A proxy on this machine forwards the requests of other machines.
  const originOf = (request: HttpRequest) =>
    isFromLocalProxy(request, publicUrl) ? ANOTHER_MACHINE : request.remoteHost
  const ticketsFrom = resolveBrokerConfigs({ staticBroker: staticConfigs })['http.kerberos']
  return new HttpAuthenticator({
    env,
    token: httpToken,
    sso: state.sso,
    principalOf: http && ((certificate) => http.principalOf(certificate)),
    accounts: () => state.accounts,
    revocations: () => image()?.revocations,
    letsIn: (request) => letsIn(originOf(request)),
    offersHttps: http !== undefined,
    asksForCertificate: http?.tls.clientCertificates !== undefined,
    kerberos: verifier && {
      verifier,
      allows: (request) => ticketsFrom === 'all' || (ticketsFrom === 'loopback' && isLoopback(originOf(request))),
      fingerprint: () => state.fingerprint,
    },
  })
}

const LOG_INTERVAL_MS = 1_000

/** Logs failed TLS handshakes in the same form as the Kafka listeners. */
function refusalLog({ clock, log }: Env): (client: string, reason: string) => void {
  const quiet = new QuietLog({ clock, log, intervalMs: LOG_INTERVAL_MS })
  return (client, reason) =>
    quiet.warn('a TLS handshake with a client failed', {
      client,
      ...failedLoginFields({ host: client, listener: 'HTTP', via: 'http', mechanism: 'TLS', reason }),
    })
}

/** The host names that HTTP requests may use: those that the node listens on or advertises. */
function namesOf(options: ChronikOptions, httpHost: string): ReadonlySet<string> {
  const { listeners = [], cluster } = options
  const names = [
    httpHost,
    ...listeners.map(({ host, advertisedHost }) => advertisedHost ?? host),
    ...(cluster?.advertisedRaft === undefined ? [] : [cluster.advertisedRaft.host]),
  ]
  return new Set(names.map((name) => name.toLowerCase()))
}
