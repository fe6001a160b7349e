// Determines this process's node identity from its options and the member file, before anything is opened. The member
// file, `members.json`, holds the node's id and its list of members.

import { asNodeId, type NodeId } from '#foundation/base/brand.ts'
import { type MemberFile, readMemberFile } from '#log/peers/membership/member-file.ts'
import type { Env } from '#foundation/env/env.ts'
import { type ClusterOptions, findSelfInInitialPeers, raftAddressOf } from './cluster-options.ts'
import { type ChronikOptions, OptionsError } from '../options.ts'
import { setAsideNodeData } from './set-aside.ts'
import { checkWrongClusterMarker } from './wrong-cluster.ts'

/** The node was removed from its cluster, and its options do not allow it to rejoin. Restarting will not help. */
export class NodeRemovedError extends Error {
  override readonly name = 'NodeRemovedError'

  constructor(nodeId: number) {
    super(
      `node ${nodeId} was removed from its cluster and can be switched off. To add this machine again under a new id, ` +
        'start it with --join and without --node-id',
    )
  }
}

export interface ResolvedNodeIdentity {
  /** The node's id. While `isJoining` is true, this is a placeholder that is never stored or sent. */
  readonly nodeId: NodeId
  /** True if the directory must get a node id from a cluster. */
  readonly isJoining: boolean
  /** The options, with the node's id and advertised Raft address filled in. */
  readonly options: ChronikOptions
  readonly file: MemberFile | undefined
}

/**
 * Determines the node's id and whether it must join a cluster. If a removed node is rejoining, its old data is moved
 * aside first. Fails with OptionsError, NodeRemovedError, WrongClusterError, StoreError or DiskError.
 */
export async function resolveNodeIdentity(
  asked: ChronikOptions,
  env: Pick<Env, 'disk' | 'log'>,
  dataDir: string,
): Promise<ResolvedNodeIdentity> {
  const { cluster } = asked
  // Refuses a directory whose cluster was found to have taken the ids and addresses of another.
  await checkWrongClusterMarker(env.disk, dataDir)
  let file = await readMemberFile(env.disk, dataDir)
  if (file !== undefined && file.nodeId !== null && file.list.removed.includes(file.nodeId)) {
    const mayJoin = cluster?.join !== undefined && asked.nodeId !== file.nodeId
    if (!mayJoin) throw new NodeRemovedError(file.nodeId)
    file = await setAsideNodeData(env, dataDir, file)
  }
  const known = knownIdOf(asked, file, dataDir)
  const nodeId = asNodeId(known ?? asked.nodeId ?? 1)
  const hasGrown = (file?.list.members.length ?? 1) > 1
  const hasOtherMachines = (file?.list.members.length ?? 1) > (asked.shard?.count ?? 1)
  // `chronik.founding=never` keeps a node with an empty data directory from founding a new cluster. The marker file
  // does the same once it exists: the node creates it on another volume when it belongs to a cluster.
  const isGuarded =
    asked.config?.['chronik.founding'] === 'never' || Boolean(asked.config?.['chronik.founding.marker.file'])
  if (hasOtherMachines && !isGuarded && cluster !== undefined && cluster.join === undefined && isSoleFounder(cluster)) {
    env.log.warn(
      'this node would found a new cluster if its data directory were ever empty while the other members are down: ' +
        'set chronik.founding=never, and add --join with the Raft address of another member',
      { event: 'node' },
    )
  }
  if (cluster !== undefined && !hasGrown && isStandalone(cluster)) {
    const { cluster: _unused, ...options } = asked
    return { nodeId, isJoining: false, options: { ...options, nodeId }, file }
  }
  const raft = cluster && { cluster: { ...cluster, advertisedRaft: raftAddressOf(asked.nodeId, cluster) } }
  return { nodeId, isJoining: known === undefined, options: { ...asked, nodeId, ...raft }, file }
}

/**
 * True if `peers` lists only this node and there is no `join` or secret. Such a node opens no Raft port, which would
 * let any local process join and bypass ACLs.
 */
const isStandalone = ({ peers, join, secret }: ClusterOptions): boolean =>
  peers?.length === 1 && join === undefined && secret === undefined

/**
 * True if the cluster has only one initial node. Such a node has no peer to tell it that the cluster already exists.
 */
const isSoleFounder = ({ peers = [] }: ClusterOptions): boolean => peers.length <= 1

/** Returns undefined if the node must join to get an id. */
function knownIdOf(
  { nodeId: configuredId, cluster }: ChronikOptions,
  file: MemberFile | undefined,
  dataDir: string,
): number | undefined {
  const mayJoin = cluster?.join !== undefined
  // A node is a founder if `peers` lists it.
  const founder = cluster && findSelfInInitialPeers(configuredId, cluster)
  if (file === undefined) {
    // `lostDirectory` names the permanently lost data directory that this empty one is to replace.
    if (cluster?.lostDirectory !== undefined && isSoleFounder(cluster)) {
      if (mayJoin) return undefined
      throw new OptionsError(
        '--lost-directory: without --join, an empty directory would found a new cluster instead of replacing the lost one; ' +
          'add --join with the Raft address of any other member',
      )
    }
    return founder?.nodeId ?? (mayJoin ? undefined : (configuredId ?? 1))
  }
  const { nodeId, list } = file
  if (nodeId === null) {
    if (mayJoin) return undefined
    throw new OptionsError(`${dataDir} belonged to a removed node; start it with --join`)
  }
  // Check the id that `peers` implies too. It defaults to 1, so this node could otherwise announce node 1's address as
  // its own.
  const named = configuredId ?? (mayJoin ? undefined : founder?.nodeId)
  if (named !== undefined && named !== nodeId) throw wrongOwnerError(dataDir, nodeId, named)
  if (mayJoin && founder === undefined && list.members.length + list.removed.length === 1) {
    throw new OptionsError(
      `${dataDir} holds the data of a cluster of one node, and clusters can't be merged; give an empty data directory. ` +
        'To grow that cluster, start this node without --join and let the other nodes join it',
    )
  }
  return nodeId
}

export const wrongOwnerError = (dataDir: string, owner: number, configuredId: number): OptionsError =>
  new OptionsError(
    `${dataDir} holds the data of node ${owner}, not of node ${configuredId}; start with node id ${owner}, or give another data directory`,
  )
