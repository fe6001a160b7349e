// How the node takes part in replication: by itself, or as one of the nodes of a cluster, which it helps to form where that has
// not happened yet.

import { asNodeId, type NodeId } from '../base/brand.ts'
import type { LevelRange } from '../base/format-level.ts'
import type { Voter } from '../base/voter.ts'
import { METADATA_LOG_DIRECTORY, METADATA_LOG_ID } from '../controller/metadata-image.ts'
import type { Env } from '../env/env.ts'
import { encodeDescriptor } from '../replication/descriptor.ts'
import type { ClusterNode } from '../cluster/cluster-node.ts'
import type { Encryption } from '../cluster/transport/encryption.ts'
import { Formation, type FormedCluster } from '../cluster/formation.ts'
import { LossAcceptance } from '../replication/loss-acceptance.ts'
import { MultiRaft } from '../replication/multiraft.ts'
import { DEFAULT_TIMING } from '../replication/options.ts'
import type { GroupObserver } from '../replication/observer.ts'
import { isWhole } from '../replication/suspect-replicas.ts'
import type { Store } from '../storage/store.ts'
import type { ClusterOptions } from './cluster-options.ts'
import type { Closing } from './closing.ts'
import { OptionsError } from './options.ts'

export interface NodeReplication {
  readonly node: MultiRaft
  /** Of the metadata log. */
  readonly voters: readonly Voter[]
  /** Fixed when the cluster was formed; undefined on a node by itself that starts for the first time. */
  readonly clusterId: string | undefined
  readonly isCluster: boolean
  /** In a cluster. */
  readonly losses?: LossAcceptance
}

export interface ReplicationOptions {
  readonly env: Env
  readonly nodeId: NodeId
  readonly store: Store
  readonly dataDir: string
  readonly cluster: ClusterOptions | undefined
  readonly encryption: Encryption
  readonly newClusterId: () => string
  readonly observer: GroupObserver | undefined
  readonly levels: LevelRange
  readonly closing: Closing
  /** What the node waits for, asked as long as it does. */
  readonly onWaiting: (reason: () => string) => void
}

/** Whole segments go once a snapshot stands for them. */
export const METADATA_LOG_CONFIG = {
  segmentBytes: 8 * 1024 * 1024,
  segmentMs: 7 * 24 * 3_600_000,
  indexIntervalBytes: 4096,
}

/** Resolves once the node belongs to a cluster. Fails with OptionsError, FormationError or NetError. */
export function openReplication(options: ReplicationOptions): Promise<NodeReplication> {
  const { cluster } = options
  const isCluster = cluster !== undefined && cluster.peers?.length !== 1
  return isCluster ? openMember(options, cluster) : Promise.resolve(openAlone(options))
}

function openAlone(options: ReplicationOptions): NodeReplication {
  const { env, nodeId, store, dataDir, closing } = options
  const node = MultiRaft.alone({
    env,
    nodeId,
    store,
    timing: DEFAULT_TIMING,
    levels: options.levels,
    ...observing(options),
  })
  closing.add('replication', () => node.close())
  const descriptor = node.descriptorOf(METADATA_LOG_ID)
  const voters = descriptor?.voters ?? [{ nodeId, directoryId: store.directoryId }]
  if (voters.length > 1) {
    throw new OptionsError(
      `${dataDir} belongs to node ${nodeId} of a cluster with the nodes ${names(voters)}; list them with --peers`,
    )
  }
  // Only a member of a cluster begins anew (law R5). By itself it would wait for ever, and be no member any more.
  if (store.suspect) {
    throw new OptionsError(
      `${dataDir} belongs to a cluster node that must recover its data from the other nodes; list the nodes with --peers`,
    )
  }
  return { node, voters, clusterId: descriptor?.clusterId, isCluster: false }
}

async function openMember(
  options: ReplicationOptions,
  cluster: ClusterOptions,
): Promise<NodeReplication> {
  const { env, nodeId, store, dataDir, closing } = options
  const peers = (cluster.peers ?? []).map(({ nodeId: id, host, port }) => ({
    nodeId: asNodeId(id),
    host,
    port,
  }))
  const node = await MultiRaft.open({
    env,
    nodeId,
    store,
    timing: DEFAULT_TIMING,
    levels: options.levels,
    ...observing(options),
    cluster: {
      listen: cluster.raft,
      encryption: options.encryption,
      peers: peers.filter((peer) => peer.nodeId !== nodeId),
      ...(cluster.secret === undefined ? {} : { secret: new TextEncoder().encode(cluster.secret) }),
    },
  })
  closing.add('replication', () => node.close())
  const formation = new Formation({
    timers: env.timers,
    log: env.log,
    self: { nodeId, directoryId: store.directoryId, presentId: store.presentId },
    store,
    lostDirectory: cluster.lostDirectory,
    isWhole: () => isWhole(store),
    onReplaced: (by) =>
      env.host.fatal(
        `${dataDir} was declared lost and replaced by another directory (${by}): it must not be used again`,
      ),
    peers,
    formed: formedBefore({ node, store, nodeId, dataDir }),
    lost: store.suspect,
    newClusterId: options.newClusterId,
    send: (to, body) => node.cluster.sendFormation(to, body),
    adopt: (formed) => adopt(store, formed),
  })
  node.cluster.setFormation(formation)
  closing.add('formation', () => formation.close())
  const losses = new LossAcceptance({
    nodeId,
    nodes: peers.map((peer) => peer.nodeId),
    random: env.random,
    calls: node.cluster.calls,
    groupOf: (id) => node.get(id),
    flush: () => store.flush(),
    formation,
  })
  options.onWaiting(() => {
    const { missing, waitsFor } = formation
    if (waitsFor !== undefined)
      return `its replacement disk is taking the place of the lost one: ${waitsFor}`
    return missing.length === 0
      ? 'its cluster is being formed'
      : `the cluster is not formed yet; it is waiting for ${node.cluster.named(missing)}`
  })
  const { voters, clusterId } = await formation.run()
  return { node, voters, clusterId, isCluster: true, losses }
}

/** Also of nodes of which some would do. */
export function waitsForMajority(cluster: ClusterNode): string {
  const missing = cluster.peers.filter((peer) => cluster.troubleWith(peer) !== undefined)
  const which = missing.length === 0 ? '' : `; it cannot reach ${cluster.named(missing)}`
  return `it is waiting for a controller, which requires a majority of the nodes${which}`
}

const observing = ({ observer }: ReplicationOptions) => (observer === undefined ? {} : { observer })

function formedBefore(options: {
  readonly node: MultiRaft
  readonly store: Store
  readonly nodeId: NodeId
  readonly dataDir: string
}): FormedCluster | undefined {
  const { node, store, nodeId, dataDir } = options
  if (store.get(METADATA_LOG_ID) === undefined) return undefined
  const descriptor = node.descriptorOf(METADATA_LOG_ID)
  if (
    descriptor === undefined ||
    descriptor.voters.length === 1 ||
    descriptor.clusterId === undefined
  ) {
    throw new OptionsError(
      `${dataDir} holds the data of the standalone node ${nodeId}, which can't be grown into a cluster yet: ` +
        'start it without --peers, or give an empty data directory and copy the topics with a mirroring tool',
    )
  }
  return { voters: descriptor.voters, clusterId: descriptor.clusterId }
}

/** The creation record of the metadata log is what makes this node a member (laws R6, R7). */
async function adopt(store: Store, formed: FormedCluster): Promise<void> {
  store.create(METADATA_LOG_ID, {
    directory: METADATA_LOG_DIRECTORY,
    config: METADATA_LOG_CONFIG,
    descriptor: encodeDescriptor(formed),
  })
  await store.flush()
}

const names = (voters: readonly Voter[]): string => voters.map(({ nodeId }) => nodeId).join(', ')
