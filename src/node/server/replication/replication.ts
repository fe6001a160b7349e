// Starts Raft replication, either standalone or as a cluster member. The founders first form the cluster if needed, and
// are recorded in the metadata log's descriptor.

import type { NodeId } from '#foundation/base/brand.ts'
import type { FeatureLevelRange } from '#foundation/base/format-level.ts'
import { hostPort } from '#foundation/base/hosts.ts'
import type { Voter } from '#foundation/base/voter.ts'
import { METADATA_LOG_DIRECTORY, METADATA_LOG_ID } from '#kafka/controller/metadata/metadata-image.ts'
import type { MemoryBudget } from '#foundation/base/memory-budget.ts'
import type { Env } from '#foundation/env/env.ts'
import { encodeRaftConfiguration } from '#log/replication/group/descriptor.ts'
import type { ClusterNode } from '#log/peers/cluster-node.ts'
import type { PeerEncryptionMode } from '#log/peers/transport/encryption.ts'
import { ClusterFormation, type FormedCluster } from '#log/peers/formation.ts'
import { FoundingDelay } from '#log/peers/founding-delay.ts'
import { LossAcceptance } from '#log/replication/loss/loss-acceptance.ts'
import { MultiRaft } from '#log/replication/multiraft.ts'
import { DEFAULT_TIMING } from '#log/replication/options.ts'
import type { GroupObserver } from '#log/replication/observer.ts'
import { isStoreIntact, votersOf } from '#log/replication/loss/suspect-replicas.ts'
import type { Store } from '#log/storage/store.ts'
import { MemberListExchange } from '#log/peers/membership/list-exchange.ts'
import type { MemberFile } from '#log/peers/membership/member-file.ts'
import { isSameAddress, memberOf } from '#log/peers/membership/member-list.ts'
import type { PeerAddress } from '#log/peers/transport/transport.ts'
import { MemberTable } from '#log/peers/membership/member-table.ts'
import type { MetadataView } from '#kafka/controller/metadata/metadata-view.ts'
import {
  type ClusterOptions,
  initialPeerAddresses,
  type RaftAddress,
  raftAddressOf,
} from '../members/cluster-options.ts'
import { JoinRequestHandler } from '../members/join-request-handler.ts'
import { DuplicateClusterDetector } from '../members/duplicate-cluster-detector.ts'
import { syncMembersFromMetadata, syncPartnersFromMetadata } from '../members/follow-members.ts'
import type { FoundingGuard } from '../members/founding-guard.ts'
import { NodeRemovedError } from '../members/node-identity.ts'
import { createAbortOnRemoval, type AbortOnRemoval } from '../members/abort-on-removal.ts'
import type { CleanupStack } from '../cleanup-stack.ts'
import { OptionsError } from '../options.ts'
import type { HistoryStore } from '#log/peers/history/history-store.ts'
import type { RollbackGuardSetup } from '#log/peers/history/rollback-guard.ts'
import { openHistories } from '../rollbacks/open-histories.ts'

export interface NodeReplication {
  readonly node: MultiRaft
  /** The founders: the initial voters of the metadata log. */
  readonly voters: readonly Voter[]
  /** Assigned when the cluster was formed. Undefined on a standalone node's first start. */
  readonly clusterId: string | undefined
  readonly isCluster: boolean
  /** How far each data directory is known to have got, which reveals a rollback. */
  readonly histories: HistoryStore
  /** Resumes the Raft groups that have lost most of their replicas. Absent on a standalone node. */
  readonly losses?: LossAcceptance
  /** Lets the check for disk corruption verify the stored list of members. Absent on a standalone node. */
  readonly membership?: Pick<MemberTable, 'checked'>
  /** Resolves when the node learns that it was removed from its cluster. */
  readonly removed: Promise<void>
  readonly unlessRemoved: AbortOnRemoval
  /** Starts applying membership changes from the metadata, and admitting nodes that want to join. */
  readonly followMetadata: (metadata: MetadataView) => void
  /**
   * Writes the marker file, if one is configured, which keeps this node from founding another cluster after it has lost
   * its data directory.
   */
  readonly markFounded: FoundingGuard['mark']
}

export interface ReplicationOptions {
  readonly env: Env
  readonly nodeId: NodeId
  readonly store: Store
  readonly dataDir: string
  readonly cluster: ClusterOptions | undefined
  /** The number of nodes that run on this machine. */
  readonly shards: number
  /** The advertised Kafka ports. */
  readonly kafkaPorts: readonly number[]
  readonly file: MemberFile | undefined
  readonly encryption: PeerEncryptionMode
  readonly memory: MemoryBudget
  readonly replicasMax: number | undefined
  /**
   * Says whether the configs let a node with an empty data directory found a cluster. If not, its `prohibition` is the
   * reason.
   */
  readonly founding: FoundingGuard
  readonly newClusterId: () => string
  readonly observer: GroupObserver | undefined
  readonly levels: FeatureLevelRange
  readonly closing: CleanupStack
  /** Receives a function that describes what the node is currently waiting for. */
  readonly onWaiting: (reason: () => string) => void
}

/** The log config of the metadata log. Its segments are deleted once a snapshot covers them. */
export const METADATA_LOG_CONFIG = {
  segmentBytes: 8 * 1024 * 1024,
  segmentMs: 7 * 24 * 3_600_000,
  indexIntervalBytes: 4096,
}

/** Resolves once the node belongs to a cluster. Fails with OptionsError, FormationError or NetError. */
export async function openReplication(options: ReplicationOptions): Promise<NodeReplication> {
  const { cluster, founding, file, store } = options
  const metadata = store.get(METADATA_LOG_ID)
  const members = file?.list.members ?? (metadata && votersOf(metadata)?.members) ?? []
  const rollbacks = await openHistories(options, { isAlone: members.length <= 1 && !store.suspect })
  const opened = cluster === undefined ? openAlone(options) : await openMember(options, cluster, rollbacks)
  const guard = opened.node.cluster.rollbacks
  // A sole voter would lead as soon as its log is open. So it first gives its peers, the witnesses, time to report a
  // rollback.
  if (guard && metadata && votersOf(metadata)?.nodes.length === 1) await opened.unlessRemoved(guard.awaitWitnesses())
  return { ...opened, histories: rollbacks.histories, markFounded: founding.mark }
}

type OpenedReplication = Omit<NodeReplication, 'markFounded' | 'histories'>

function openAlone(options: ReplicationOptions): OpenedReplication {
  const { env, nodeId, store, dataDir, file, closing } = options
  const node = MultiRaft.standalone({
    env,
    nodeId,
    store,
    timing: DEFAULT_TIMING,
    levels: options.levels,
    replicasMax: options.replicasMax,
    ...observing(options),
  })
  closing.add('replication', () => node.close())
  const descriptor = node.descriptorOf(METADATA_LOG_ID)
  const voters = descriptor?.voters ?? [{ nodeId, directoryId: store.directoryId }]
  // A `suspect` store may have lost acknowledged data, which only peers can restore (law R5 in docs/laws.md), so refuse
  // to start standalone.
  if (store.suspect) {
    throw new OptionsError(
      `${dataDir} belongs to a cluster node that must recover its data from the other nodes; start it with its --peers or --join`,
    )
  }
  const { prohibition } = options.founding
  if (prohibition !== undefined && store.get(METADATA_LOG_ID) === undefined)
    throw new OptionsError(`${dataDir}: ${prohibition}`)
  const members = file?.list.members ?? voters
  if (members.some((member) => member.nodeId !== nodeId)) {
    const how = file === undefined ? 'list them with --peers' : 'start it with its --peers, --join or --raft'
    throw new OptionsError(`${dataDir} belongs to node ${nodeId} of a cluster with the nodes ${names(members)}; ${how}`)
  }
  return {
    node,
    voters,
    clusterId: descriptor?.clusterId,
    isCluster: false,
    removed: new Promise(() => {}),
    unlessRemoved: (work) => work,
    followMetadata: () => {},
  }
}

function withOnlyOwnUserAsPeer(env: Env): Env {
  let hasWarned = false
  const onOtherUser = (): void => {
    if (!hasWarned) env.log.warn('refused a peer that may run as another OS user; such nodes need a cluster secret')
    hasWarned = true
  }
  const network: Env['network'] = {
    connect: (address, options) => env.network.connect(address, options),
    listen: (address, onConnection, options) => env.network.listen(address, onConnection, { ...options, onOtherUser }),
  }
  return { ...env, network }
}

async function openMember(
  options: ReplicationOptions,
  cluster: ClusterOptions,
  rollbacks: RollbackGuardSetup,
): Promise<OpenedReplication> {
  const { env, nodeId, store, dataDir, file, closing } = options
  const self = { nodeId, ...raftAddressOf(nodeId, cluster) }
  const peers = initialPeerAddresses(cluster)
  const membership = new MemberTable({ env, dataDir, peers, file, self: { ...self, directoryId: store.directoryId } })
  closing.add('members', () => membership.close())
  const node = await MultiRaft.open({
    env: cluster.admitsOnlyOwnUser === true ? withOnlyOwnUserAsPeer(env) : env,
    nodeId,
    store,
    timing: DEFAULT_TIMING,
    levels: options.levels,
    replicasMax: options.replicasMax,
    founders: options.founding.founders,
    isShard: options.shards > 1,
    ...observing(options),
    cluster: {
      listen: cluster.raft,
      encryption: options.encryption,
      memory: options.memory,
      peers: membership.peers,
      rollbacks,
      ...(cluster.secret === undefined ? {} : { secret: new TextEncoder().encode(cluster.secret) }),
    },
  })
  closing.add('replication', () => node.close())
  const founders = peers.length > 0 ? peers : [self]
  const stored = storedCluster(options, node, founders)
  const delay = new FoundingDelay(env.clock, founders.length, cluster.foundingDelayMs, options.founding.prohibition)
  const formation = newFormation(options, { node, membership, founders, stored, delay })
  const seeds = otherSeeds(cluster, self)
  const guard = new DuplicateClusterDetector({ ...options, membership, configured: [...seeds, ...peers] })
  const admission = new JoinRequestHandler({ membership, store, isUp: (peer) => node.cluster.isUp(peer) })
  const exchange = new MemberListExchange({
    env,
    cluster: node.cluster,
    membership,
    seeds,
    formerAddresses: () => guard.formerAddresses(),
    kafkaPortsAt: (address) => guard.kafkaPortsAt(address),
    onOtherCluster: (other) => guard.onOtherCluster(other),
    admit: (directoryId, request) => admission.admit(directoryId, request),
  })
  closing.add('exchange of member lists', () => exchange.close())
  membership.onChange((_list, addressesChanged) => {
    node.cluster.setPeers(membership.peers)
    if (addressesChanged) formation.announceMembers(node.cluster.peers)
  })
  const losses = newLossAcceptance(options, node, formation)
  const unlessRemoved = createAbortOnRemoval(
    membership,
    node.cluster.rollbacks!.rolledBack,
    () => new NodeRemovedError(nodeId),
  )
  // Law R6: contact the `--join` addresses before forming a cluster. If all founders have lost their disks, only nodes
  // that joined later know that the cluster exists.
  if (stored === undefined && file === undefined && cluster.join !== undefined) {
    await exchange.askSeeds((seed) =>
      options.onWaiting(() => `${hostPort(seed)} from --join accepts connections but is silent`),
    )
  }
  options.onWaiting(() => waitsForFormation(formation, delay, node.cluster))
  const isNamed = stored === undefined || stored.clusterId !== undefined
  const { voters, clusterId } = isNamed ? await unlessRemoved(formation.run()) : stored
  if (clusterId !== undefined) membership.bind(clusterId)
  guard.setFounders(voters)
  const recorded = file && memberOf(file.list, nodeId)
  // A changed address may mean that another cluster's directory was mounted here, so wait for members to report a
  // conflict.
  if (stored !== undefined && recorded !== undefined && !isSameAddress(recorded, self)) {
    await guard.listen()
  }
  const followMetadata = (metadata: MetadataView): void => {
    if (clusterId === undefined) {
      formation.setFormed({ voters, clusterId: metadata.image.clusterId })
      membership.bind(metadata.image.clusterId)
    }
    closing.add('members in the metadata', syncMembersFromMetadata(metadata, membership, founders))
    closing.add('partners', syncPartnersFromMetadata(metadata, node.cluster.partners))
    admission.useController(metadata)
    guard.useMetadata(metadata)
  }
  const { removed } = membership
  return { node, voters, clusterId, isCluster: true, losses, membership, removed, unlessRemoved, followMetadata }
}

function newLossAcceptance(
  { env, nodeId, store }: ReplicationOptions,
  node: MultiRaft,
  formation: ClusterFormation,
): LossAcceptance {
  return new LossAcceptance({
    nodeId,
    random: env.random,
    calls: node.cluster.calls,
    formation,
    get nodes() {
      return [nodeId, ...node.cluster.peers].toSorted((a, b) => a - b)
    },
    groupOf: (id) => node.get(id),
    flush: () => store.flush(),
  })
}

const otherSeeds = ({ join = [] }: ClusterOptions, self: RaftAddress): RaftAddress[] =>
  join.filter((seed) => !isSameAddress(seed, self))

function newFormation(
  options: ReplicationOptions,
  parts: {
    readonly node: MultiRaft
    readonly membership: MemberTable
    readonly founders: readonly PeerAddress[]
    readonly stored: StoredCluster | undefined
    readonly delay: FoundingDelay
  },
): ClusterFormation {
  const { env, nodeId, store, dataDir, closing } = options
  const { node, membership, founders, stored, delay } = parts
  const formation = new ClusterFormation({
    timers: env.timers,
    log: env.log,
    store,
    membership,
    peers: founders,
    self: { nodeId, directoryId: store.directoryId, advertisedId: store.advertisedId },
    delay,
    lostDirectory: options.cluster?.lostDirectory,
    isWhole: () => isStoreIntact(store),
    onReplaced: (by) =>
      void env.host.fatal(
        `${dataDir} was declared lost and replaced by another directory (${by}): it must not be used again`,
      ),
    formed: stored?.clusterId === undefined ? undefined : { ...stored, clusterId: stored.clusterId },
    lost: store.suspect,
    versionProblem: () => node.cluster.admission.refusalOf(),
    newClusterId: options.newClusterId,
    send: (to, body) => node.cluster.sendFormation(to, body),
    adopt: (formed) => adopt(store, formed),
  })
  node.cluster.setFormation(formation)
  closing.add('formation', () => formation.close())
  return formation
}

function waitsForFormation(
  { missing, waitsFor }: ClusterFormation,
  delay: FoundingDelay,
  cluster: ClusterNode,
): string {
  if (waitsFor !== undefined) {
    return `its replacement disk is taking the place of the lost one: ${waitsFor}`
  }
  if (delay.waitsFor !== undefined) return delay.waitsFor
  return missing.length === 0
    ? 'its cluster is being formed'
    : `the cluster is not formed yet; it is waiting for ${cluster.describeNodes(missing)}`
}

/** Describes the wait for a controller. Lists all unreachable peers, even if only some of them are needed. */
export function describeControllerQuorumWait(cluster: ClusterNode): string {
  const missing = cluster.peers.filter((peer) => cluster.connectionProblemOf(peer) !== undefined)
  const which = missing.length === 0 ? '' : `; it cannot reach ${cluster.describeNodes(missing)}`
  const suspect = cluster.store.suspect
    ? '; this node may have lost data and does not vote. If all nodes are up, see "chronik cluster accept-loss"'
    : ''
  return `it is waiting for a controller, which requires a majority of the nodes${which}${suspect}`
}

const observing = ({ observer }: ReplicationOptions) => (observer === undefined ? {} : { observer })

interface StoredCluster {
  readonly voters: readonly Voter[]
  /** Undefined for a former standalone node, which stores its cluster id only in the metadata log. */
  readonly clusterId: string | undefined
}

/**
 * Reads the cluster's founders and id from the data directory. Returns undefined if the directory has no metadata log.
 */
function storedCluster(
  { store, nodeId, dataDir, file }: ReplicationOptions,
  node: MultiRaft,
  founders: readonly PeerAddress[],
): StoredCluster | undefined {
  if (store.get(METADATA_LOG_ID) === undefined) return undefined
  const descriptor = node.descriptorOf(METADATA_LOG_ID)
  // A directory from an early standalone version has no descriptor, so this node is its only voter.
  const voters = descriptor?.voters ?? [{ nodeId, directoryId: store.directoryId }]
  if (file === undefined && voters.length === 1 && founders.length > 1) {
    throw new OptionsError(
      `${dataDir} holds the data of the standalone node ${nodeId}, and --peers only founds a new cluster. To grow, ` +
        'start this node with --raft and a cluster secret instead, and the other nodes with --join',
    )
  }
  return { voters, clusterId: descriptor?.clusterId ?? file?.list.clusterId }
}

/** Durably creates the local metadata log, which makes this node a member of the newly formed cluster (laws R6, R7). */
async function adopt(store: Store, formed: FormedCluster): Promise<void> {
  store.create(METADATA_LOG_ID, {
    directory: METADATA_LOG_DIRECTORY,
    config: METADATA_LOG_CONFIG,
    descriptor: encodeRaftConfiguration(formed),
  })
  await store.flush()
}

const names = (voters: readonly Voter[]): string => voters.map(({ nodeId }) => nodeId).join(', ')
