// The composition root, which assembles one node for the CLI, embedding programs and the simulator. All access to the
// environment goes through `env`.

import { type RawConfigValues, resolveBrokerConfigs } from '#foundation/base/config/resolve.ts'
import { SUPPORTED_FEATURE_LEVELS } from '#foundation/base/format-level.ts'
import { Metrics } from '#foundation/base/metrics/registry.ts'
import { Broker, type BrokerOptions } from '#kafka/broker/broker.ts'
import { newUuid } from '#kafka/controller/controller.ts'
import { METADATA_LOG_ID } from '#kafka/controller/metadata/metadata-image.ts'
import type { MetadataView } from '#kafka/controller/metadata/metadata-view.ts'
import type { Env } from '#foundation/env/env.ts'
// Captures the real timers as soon as a program imports the package, which may install fake ones later.
import '#foundation/env/node/real-time.ts'
import type { HealthMonitor } from '#log/health/health-monitor.ts'
import { DiskWatch } from '#log/health/watched-disk.ts'
import { PlaceTaken } from '#log/peers/formation.ts'
import type { ShareStatePort } from '#foundation/protocol/share-state-port.ts'
import type { ReplicatedLog } from '#log/replicated-log/replicated-log.ts'
import type { TierAdmin } from '#kafka/tiering/tier-admin.ts'
import type { ReadinessCriteria } from '#node/admin/health.ts'
import type { ClusterAdmin, Readiness } from '#node/admin/cluster-admin.ts'
import type { DataLossAdmin } from '#node/admin/loss-admin.ts'
import { ClusterTraffic } from '#node/admin/traffic/cluster-traffic.ts'
import type { ClusterScrub } from '#node/admin/scrub/cluster-scrub.ts'
import { EventLog } from '#node/admin/watch/event-log.ts'
import { createAuthorizer } from './security/access-control.ts'
import { AdminHttp, type OpenHttpQueues } from './admin/admin-http.ts'
import { AuditTrail } from './security/audit-trail.ts'
import { CleanupStack } from './cleanup-stack.ts'
import type { EmbeddedNodeHost } from './embedded/node-host.ts'
import { ownDirectory } from './embedded/own-directory.ts'
import { loadNodeCertificates } from './security/encrypted-listeners.ts'
import { ControlledShutdown } from './shutdown/controlled-shutdown.ts'
import { startCoordinatorUpkeep, unlessLoading } from './coordinators/coordinator-upkeep.ts'
import type { ListenerCertificates } from './security/listener-certificates.ts'
import { resolveInterNodeEncryption } from './members/cluster-options.ts'
import { openFoundingGuard } from './members/founding-guard.ts'
import { joinCluster } from './members/join.ts'
import { resolveNodeIdentity } from './members/node-identity.ts'
import { checkOldClusterIsStopped } from './members/old-cluster-check.ts'
import { IdentityChanged } from './members/abort-on-removal.ts'
import { checkNoClusterPeerConnects } from './members/standalone-check.ts'
import { createClusterAdmin } from './admin/open-admin.ts'
import { openGroups } from './coordinators/open-groups.ts'
import { openHealth } from './replication/open-health.ts'
import { openScrub } from './storage/open-scrub.ts'
import { openReassignmentServices } from './replication/open-scaling.ts'
import { type LateBoundComponents, openMetadata } from './metadata/open-metadata.ts'
import { type NodeReplication, openReplication } from './replication/replication.ts'
import { SINGLE_NODE_LEADER_MOVER } from '#node/admin/node-cluster-admin.ts'
import { declareClusterMetrics } from '#node/admin/metrics/cluster-metrics.ts'
import { declareDiskMetrics, declareProcessMetrics, monitorStalls } from '#node/admin/metrics/process-metrics.ts'
import { declareMemoryMetrics } from '#node/admin/metrics/memory-metrics.ts'
import { declareShardMetrics } from '#node/admin/metrics/shard-metrics.ts'
import { ClusterLeaderMover } from '#node/admin/leader-moves.ts'
import { openInternalConnector } from './client/internal-connector.ts'
import { dropOrphanedReplicas } from '#kafka/controller/orphans.ts'
import { openRecovery } from './replication/open-recovery.ts'
import { logClusterEvents } from '#node/admin/watch/cluster-event-logger.ts'
import { bindAddressOf, checkOptions, type ChronikOptions, DEFAULT_LISTENERS, staticConfigTexts } from './options.ts'
import { StartupCatchUpTracker } from './replication/initial-sync-watch.ts'
import { openObjectStorage } from './storage/open-object-storage.ts'
import { whenIcebergWriterNeeded } from './iceberg/iceberg-demand.ts'
import { fitToFileLimit } from './host/file-limits.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { makeFirstUser } from './security/first-user.ts'
import { createInitialTopics } from './metadata/initial-topics.ts'
import { withDnsWaitOnListen } from './host/host-name-wait.ts'
import { planNodeMemory } from './host/node-memory.ts'
import { checkNodeId, openStorage } from './storage/own-storage.ts'
import { withAdvertisedAddresses, type NodeListener, registerNode } from './metadata/registration.ts'
import { logTwoReplicaWarnings } from './replication/two-replica-warnings.ts'
import { openWarehouseCopyMark } from './iceberg/warehouse-copy-mark.ts'
import type { NodeParts } from './node-parts.ts'
import { type NodeKerberos, openKerberos } from './security/open-kerberos.ts'

/** Re-exported for programs that embed a node. */
export type { NodeListener }

/**
 * How long `stop` spends on the leaderships that `leave` has not transferred. Partitions that the node still leads hold
 * an election.
 */
const LEAVE_MS_MAX = 1_000

/** A running node. */
export class Chronik {
  readonly nodeId: number
  /**
   * Resolves when the node has been removed from its cluster and has stopped serving. The HTTP port stays open until
   * `stop`, and `/readyz` reports the removal.
   */
  readonly removed: Promise<void>
  /**
   * Resolves, with the reason, if the node has halted because continuing would be unsafe, as after a failed fsync. It
   * has then released its ports and files, `stop` rejects with the same error, and other calls may never complete. With
   * the option `env`, that environment handles such errors instead.
   */
  readonly failed: Promise<Error>
  readonly listeners: readonly NodeListener[]
  /** Undefined if HTTP is off. */
  readonly http: { readonly host: string; readonly port: number } | undefined
  /** The schema registry's own port; undefined without `chronik.schema.registry.address`. */
  readonly registryAddress: { readonly host: string; readonly port: number } | undefined
  /** Direct access to the schema registry, without going through HTTP. */
  readonly registry: Pick<Broker['registry'], 'answer' | 'resolve'>
  readonly clusterId: string
  readonly dataDir: string
  /** The cluster administration interface. */
  readonly admin: ClusterAdmin
  /** Lists and accepts data loss. */
  readonly losses: DataLossAdmin
  /** Starts scrubs, which reread the files of all nodes to find corruption, and reports on them. */
  readonly scrub: Pick<ClusterScrub, 'ask'>
  /** Ranks the topics, partitions and clients of all nodes by their traffic. */
  readonly traffic: Pick<ClusterTraffic, 'rank' | 'ofCaller'>
  /** @internal Receives and acknowledges as the HTTP API does, without its ACLs and quotas. For the simulation. */
  readonly queues: OpenHttpQueues
  /** @internal Opens a Kafka client that has this node's permissions. The caller must close it. */
  readonly openOwnClient: (clientId: string) => Promise<Cluster>
  /** @internal What has failed so far in a `stop` that is still in progress. */
  readonly stopFailure = (): Error | undefined => this.#closing.failure
  /** The metrics that `/metrics` serves. */
  readonly metrics: Metrics
  /** Whether the node can serve clients, as reported by `/readyz`. */
  readonly readiness: (when?: ReadinessCriteria) => Readiness
  /** Undefined if the node has no object store. */
  readonly tiers: TierAdmin | undefined
  readonly #controller: MetadataView
  readonly #leaving: ControlledShutdown | undefined
  readonly #warnOfStop: () => void
  readonly #closing: CleanupStack
  readonly #embedded: EmbeddedNodeHost | undefined
  #stopping: Promise<void> | undefined

  private constructor(parts: NodeParts, embedded: EmbeddedNodeHost | undefined) {
    this.#embedded = embedded
    this.failed = embedded?.failed ?? new Promise(() => undefined)
    this.nodeId = parts.nodeId
    this.removed = parts.removed
    this.listeners = parts.listeners
    this.http = parts.http
    this.registryAddress = parts.registryAddress
    this.registry = parts.broker.registry
    this.clusterId = parts.controller.image.clusterId
    this.dataDir = parts.dataDir
    this.admin = parts.admin
    this.losses = parts.losses
    this.scrub = parts.scrub
    this.traffic = parts.traffic
    this.queues = parts.queues
    this.openOwnClient = async (id) => new (await import('./client/node-client.ts')).NodeClient(parts).openAsNode(id)
    this.tiers = parts.tiers
    this.metrics = parts.metrics
    this.readiness = (when) => embedded?.whyNotReady() ?? parts.readiness(when)
    this.#controller = parts.controller
    this.#leaving = parts.leaving
    this.#warnOfStop = parts.warnOfStop
    this.#closing = parts.closing
  }

  /** `host:port` of the first listener, for clients on this machine. */
  get bootstrap(): string {
    const [first] = this.listeners
    if (first === undefined) throw new Error('a node has at least one listener')
    return `${first.advertisedHost}:${first.advertisedPort}`
  }

  /**
   * Starts a node, and resolves when it serves. Fails with OptionsError, NodeRemovedError, NetError if a port cannot be
   * bound, or DiskError or FormatError if the data directory is unusable. A failed start leaves nothing open.
   */
  static async start(options: ChronikOptions = {}): Promise<Chronik> {
    const closing = new CleanupStack()
    if (options.env !== undefined) return Chronik.#start(options, options.env, closing)
    const embedded = new (await import('./embedded/node-host.ts')).EmbeddedNodeHost(options, closing)
    return embedded.unlessFailed(async () =>
      Chronik.#start(await embedded.resolveOptions(), embedded.env, closing, embedded),
    )
  }

  static async #start(
    options: ChronikOptions,
    env: Env,
    closing: CleanupStack,
    embedded?: EmbeddedNodeHost,
  ): Promise<Chronik> {
    const staticConfigs = checkOptions(options)
    const dataDir = options.dataDir ?? (await ownDirectory(closing))
    for (const mark = closing.mark(); ;) {
      try {
        await checkOldClusterIsStopped(options, env, dataDir)
        const kerberos = await openKerberos(options, { env, dataDir, staticConfigs, closing })
        const basis = { baseEnv: env, dataDir, staticConfigs, kerberos }
        return new Chronik(await startParts(options, basis, closing), embedded)
      } catch (error) {
        // `PlaceTaken` means that this data directory has just replaced a lost one. `IdentityChanged` means that the
        // node must resolve its identity again, as after joining a cluster.
        const startsAgain = error instanceof PlaceTaken || error instanceof IdentityChanged
        await closing.run(startsAgain ? mark : 0)
        if (!startsAgain) throw error
      }
    }
  }

  /**
   * Resolves once a topic has `chronik.iceberg.mode` on. Its table is written only while `chronik iceberg run` runs.
   */
  whenIcebergWriterNeeded(): Promise<void> {
    return whenIcebergWriterNeeded(this.#controller)
  }

  /**
   * Controlled shutdown, to be called before `stop`. Resolves when other nodes have taken over this node's leaderships.
   * With `chronik.stop.wait.ms`, it also waits until the cluster no longer needs this node, and that setting limits the
   * whole wait. The node keeps serving meanwhile, and reports what it is waiting for to `onWaiting`.
   */
  async leave(onWaiting?: (waitsFor: string) => void): Promise<void> {
    this.#warnOfStop()
    await Promise.race([this.#leaving?.run(onWaiting), this.failed])
  }

  /**
   * Completes in-flight requests, makes all data durable, and releases the ports and the data directory. Idempotent.
   */
  stop(): Promise<void> {
    this.#stopping ??= this.#embedded?.unlessFailed(() => this.#stop()) ?? this.#stop()
    return this.#stopping
  }

  async #stop(): Promise<void> {
    this.#warnOfStop()
    const failure = await this.#closing.run()
    if (failure !== undefined) throw failure
  }
}

/** The inputs that don't depend on the node's identity. If that changes, startup begins again. */
interface StartBasis {
  readonly baseEnv: Env
  readonly dataDir: string
  readonly staticConfigs: RawConfigValues
  readonly kerberos: NodeKerberos
}

/** The first half of startup: opens HTTP and storage, and founds or joins the cluster. */
async function openMember(asked: ChronikOptions, basis: StartBasis, closing: CleanupStack) {
  const { baseEnv, dataDir, kerberos } = basis
  const { nodeId, options, file, isJoining } = await resolveNodeIdentity(asked, baseEnv, dataDir)
  const { listeners = DEFAULT_LISTENERS, levels = SUPPORTED_FEATURE_LEVELS } = options
  const metrics = new Metrics()
  const { memory, configs, replicasMax } = planNodeMemory(basis.staticConfigs, baseEnv, options.shard?.count)
  const fittedConfigs = await fitToFileLimit(configs, baseEnv, file?.list.members.length)
  const startConfig = resolveBrokerConfigs({ staticBroker: fittedConfigs })
  const trail = auditTrail(startConfig, { nodeId, metrics, clock: baseEnv.clock })
  const known: LateBoundComponents = { broker: Promise.withResolvers() }
  const { env, events } = watched({ ...baseEnv, log: trail.watch(baseEnv.log) }, options, known)
  declareProcessMetrics(metrics, env)
  declareMemoryMetrics(metrics, memory, replicasMax)
  declareShardMetrics(metrics, options.shard)
  options.shard?.onOpening({ nodeId: isJoining ? undefined : nodeId, metrics })
  closing.add('loop watch', monitorStalls(metrics, env, startConfig['chronik.stall.threshold.ms']))
  const image = () => known.metadata?.image
  const authorizer = options.authorizer ?? createAuthorizer(startConfig, env, () => known.metadata)
  const early = { env, staticConfigs: fittedConfigs, metrics, closing, kerberos }
  const certificates = await loadNodeCertificates({ ...early, listeners, http: options })
  const http = await AdminHttp.open({ ...options, listeners }, { ...early, memory, authorizer, image, certificates })
  known.http = http
  closing.add('http', () => http.close())
  const whenRemoved = closing.mark()
  const staticConfigs = staticConfigTexts(fittedConfigs, { nodeId, dataDir, listeners, rack: options.rack })
  const config = resolveBrokerConfigs({ staticBroker: staticConfigs })

  declareDiskMetrics(metrics, env, dataDir)
  const diskWatch = new DiskWatch(env)
  const store = await openStorage(options, {
    env: { ...env, disk: diskWatch.disk },
    dataDir,
    config,
    metrics,
    memory,
    levels,
    file,
  })
  closing.add('storage', () => store.close())
  const encryption = resolveInterNodeEncryption(config['chronik.cluster.encryption'], listeners)
  if (isJoining && asked.cluster !== undefined) {
    const onWaiting = (reason: string): void => http.waitsForNodes(() => reason)
    await joinCluster(asked, asked.cluster, { env, dataDir, store, encryption, file, onWaiting })
    throw new IdentityChanged()
  }
  checkNodeId(store, nodeId, dataDir)
  const unusedRaft = options.cluster === undefined ? asked.cluster?.raft : undefined
  if (unusedRaft !== undefined && store.get(METADATA_LOG_ID) === undefined) {
    await checkNoClusterPeerConnects(env, { nodeId, directoryId: store.directoryId }, unusedRaft)
  }

  const replication = await openReplication({
    // Keeps an accidentally empty data directory from founding (forming) a new cluster.
    founding: await openFoundingGuard(env.disk, config, { ...asked, dataDir }),
    env,
    nodeId,
    store,
    dataDir,
    levels,
    closing,
    file,
    encryption,
    memory,
    replicasMax,
    cluster: options.cluster,
    shards: options.shard?.count ?? 1,
    kafkaPorts: listeners.map(({ port, advertisedPort = port }) => advertisedPort),
    newClusterId: () => newUuid(env.random),
    observer: options.observer,
    onWaiting: (reason) => http.waitsForNodes(reason),
  })
  return {
    nodeId,
    options,
    listeners,
    levels,
    metrics,
    memory,
    trail,
    known,
    env,
    events,
    authorizer,
    certificates,
    http,
    whenRemoved,
    staticConfigs,
    config,
    store,
    diskWatch,
    replication,
  }
}

async function startParts(asked: ChronikOptions, basis: StartBasis, closing: CleanupStack): Promise<NodeParts> {
  const { dataDir, kerberos } = basis
  const member = await openMember(asked, basis, closing)
  const { nodeId, options, listeners, levels, metrics, trail, known, env, events } = member
  const { authorizer, certificates, http, staticConfigs, config, store, replication } = member
  const { node, isCluster } = replication
  const { host, log, losses, controller } = await openMetadata(
    { ...replication, env, nodeId, store, metrics, staticConfigs, levels, closing, http },
    known,
  )

  await replication.markFounded(controller.image.clusterId)
  options.observer?.follows?.(controller)
  const health = openHealth({ ...basis, ...member, node, controller, log, closing, bucket: () => objects?.findings() })

  // `broker` is created below. This is safe, because the group coordinator loads no partition until the broker opens.
  const shareState = (): ShareStatePort => broker.share.state
  const groups = openGroups(env, { controller, host, shareState, memory: member.memory, health }, closing)
  const objects = await openObjectStorage({ ...member, dataDir, controller, closing, bounds: options.tiering })
  const olderRecordsOf = objects && ((of: ReplicatedLog) => objects.recordsOf(of))
  const shared = { env, nodeId, host, controller, groups, metrics, authorizer, olderRecordsOf }
  const { calls } = node.cluster
  // Tells Iceberg writers if this data directory is a clone, which must not change the original's tables.
  const runsOnCopy = openWarehouseCopyMark(env, { dataDir, controller, closing })
  const broker = newBroker(options, certificates.listeners, {
    ...shared,
    dataDir,
    calls,
    // These RPCs use the peer connection for log entries, and not the one for heartbeats and votes.
    dataCalls: calls.onDataLane,
    runsOnCopy,
    kerberos: kerberos.logins,
    health,
    memory: member.memory,
  })
  closing.add('broker', () => broker.close())
  declareClusterMetrics(metrics, {
    nodeId,
    host,
    controller,
    groups,
    clock: env.clock,
    timers: env.timers,
    cluster: node.cluster,
    share: broker.share,
    lag: broker.lag,
    partitions: broker.partitions,
  })
  const scaling = openReassignmentServices({ ...shared, dataDir, node, log, closing })
  await broker.open()
  known.broker.resolve(broker)
  startCoordinatorUpkeep({ ...member, controller, groups, broker, closing })
  // Starts tiered storage's uploads and bucket cleanup. `cleaner` serves the `chronik tier` commands.
  const cleaner = objects?.serve(broker)
  const bound = withAdvertisedAddresses(listeners, await broker.bind())
  await registerNode(controller, env, {
    nodeId,
    directoryId: store.directoryId,
    listeners: bound,
    http: http.address,
    options,
    unlessRemoved: replication.unlessRemoved,
  })
  await makeFirstUser({ env, controller }, options)
  await createInitialTopics(env, controller, options.initialTopics)
  dropOrphanedReplicas({ env, store, host, controller })
  const suspects = openRecovery({ ...member, controller, log, broker, losses, closing })
  // `doubts` tracks the peers that this node does not reach, but that are not confirmed to be down.
  await node.cluster.doubts.settled()
  broker.serve()
  health.start()
  const moves = isCluster ? new ClusterLeaderMover({ env, host, controller }) : SINGLE_NODE_LEADER_MOVER
  const admin = createClusterAdmin({ ...shared, node, health, suspects, broker, log, moves, scaling })
  const traffic = new ClusterTraffic({ env, nodeId, admin, broker, peers: node.cluster })
  const parts = { env, nodeId, dataDir, admin, traffic, losses, controller, broker, host, metrics, events }
  const own = await openInternalConnector({ env, nodeId, broker, cluster: node.cluster })
  const scrub = openScrub({ ...shared, store, replication, closing })
  const served = { ...parts, calls, listeners: bound, own, cleaner, health, scrub, directoryId: store.directoryId }
  closing.add('audit trail', await trail.open(served))
  const held = { env, nodeId, controller, node, closing, machine: options.shard }
  const once = StartupCatchUpTracker.watch(held)
  http.serve(served, (when) => unlessLoading(readiness(held, health, once, when), { groups, broker }))
  if (isCluster) closing.add('leaderships', () => node.leave(LEAVE_MS_MAX))
  const waitMs = config['chronik.stop.wait.ms']
  const leaving = isCluster ? new ControlledShutdown({ ...held, admin, waitMs, lag: broker.lag }) : undefined
  closing.add('readiness', () => http.leave())
  closing.add('happenings', logClusterEvents(parts))
  env.log.info('serving', { event: 'node', node: nodeId, cluster: controller.image.clusterId })
  const warnOfStop = logTwoReplicaWarnings(held)
  const removed = replication.removed.then(() => stopServingAsRemoved(member, closing))
  return { ...served, ...http.shown, tiers: cleaner, leaving, warnOfStop, closing, removed }
}

/** Closes everything except the HTTP port, on which `/readyz` reports the removal. */
async function stopServingAsRemoved(
  { nodeId, env, http, whenRemoved }: Awaited<ReturnType<typeof openMember>>,
  closing: CleanupStack,
): Promise<void> {
  env.log.warn('this node was removed from its cluster and stops serving', { event: 'node' })
  const failure = await closing.run(whenRemoved)
  if (failure !== undefined) env.log.error(failure.message)
  http.markRemoved(nodeId)
}

function newBroker(
  { listeners = DEFAULT_LISTENERS, shard }: ChronikOptions,
  certificates: readonly ListenerCertificates[],
  parts: Omit<BrokerOptions, 'listeners'>,
): Broker {
  return new Broker({
    ...parts,
    shards: shard?.count,
    listeners: listeners.map(({ name, securityProtocol = 'PLAINTEXT', plainUsers, ...address }) => ({
      name,
      securityProtocol,
      plainUsers,
      encryption: certificates.find(({ listener }) => listener === name),
      bind: bindAddressOf(address, listeners),
    })),
  })
}

/**
 * Not ready while the node is unhealthy, or knows no controller: it is then cut off from the majority, and its metadata
 * may be stale.
 */
function readiness(
  { controller, node }: { readonly controller: MetadataView } & Pick<NodeReplication, 'node'>,
  health: HealthMonitor,
  once: StartupCatchUpTracker,
  when: ReadinessCriteria | undefined,
): Readiness {
  const reason =
    controller.controllerId === undefined
      ? `no controller is known: ${node.cluster.rollbacks?.refusalAmong() ?? 'a majority of the nodes is down or unreachable'}`
      : health.whyNotReady(when)
  if (reason !== undefined) return { ready: false, reason }
  return when?.inSync === true ? once.readiness() : { ready: true }
}

const auditTrail = (
  { 'chronik.audit.topic': topic }: ReturnType<typeof resolveBrokerConfigs>,
  parts: Omit<ConstructorParameters<typeof AuditTrail>[0], 'topic'>,
): AuditTrail => new AuditTrail({ topic, ...parts })

/**
 * Wraps the environment so that log lines are recorded as cluster events, and a cluster member waits for DNS before
 * listening.
 */
function watched(
  baseEnv: Env,
  { cluster }: ChronikOptions,
  known: LateBoundComponents,
): { readonly env: Env; readonly events: EventLog } {
  const events = new EventLog(baseEnv.clock)
  const env = { ...baseEnv, log: events.watch(baseEnv.log) }
  const onWaiting = (reason: string): void => known.http?.notReady(() => reason)
  return { env: { ...env, network: withDnsWaitOnListen(env, cluster !== undefined, onWaiting) }, events }
}
