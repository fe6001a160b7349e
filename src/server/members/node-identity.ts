// Determines this process's node identity from its options and the member file, before anything is opened.

import { asNodeId, type NodeId } from '../../base/brand.ts'
import { type MemberFile, readMemberFile } from '../../peers/membership/member-file.ts'
import type { Env } from '../../env/env.ts'
import { type ClusterOptions, founderOf, raftAddressOf } from '../cluster-options.ts'
import { type ChronikOptions, OptionsError } from '../options.ts'
import { setAsideNodeData } from './set-aside.ts'
import { refuseWrongCluster } from './wrong-cluster.ts'

/** The node was removed from its cluster, and its options do not let it join again. Starting it again can't help. */
export class NodeRemovedError extends Error {
  override readonly name = 'NodeRemovedError'

  constructor(nodeId: number) {
    super(
      `node ${nodeId} was removed from its cluster and can be switched off. To add this machine again under a new id, ` +
        'start it with --join and without --node-id',
    )
  }
}

export interface StartIdentity {
  /** While the node is joining, a placeholder that is stored and sent nowhere. */
  readonly nodeId: NodeId
  /** True if the directory must get a node id from a cluster. */
  readonly isJoining: boolean
  /** With the node's id and its advertised Raft address filled in. */
  readonly options: ChronikOptions
  readonly file: MemberFile | undefined
}

/**
 * Sets the data of a removed node aside if it is to join again. Fails with OptionsError, NodeRemovedError, WrongClusterError, StoreError or
 * DiskError.
 */
export async function resolveNodeIdentity(
  asked: ChronikOptions,
  env: Pick<Env, 'disk' | 'log'>,
  dataDir: string,
): Promise<StartIdentity> {
  const { cluster } = asked
  await refuseWrongCluster(env.disk, dataDir)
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
  if (hasOtherMachines && cluster !== undefined && cluster.join === undefined && isSoleFounder(cluster)) {
    env.log.warn(
      'this node would found a new cluster if its data directory were ever empty while the other members are down: ' +
        'add --join with the Raft address of another member',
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

/** A node with one peer and no secret stays standalone, because a Raft port would let any local process join and bypass ACLs. */
const isStandalone = ({ peers, join, secret }: ClusterOptions): boolean =>
  peers?.length === 1 && join === undefined && secret === undefined

/** A sole founder has no other founder to tell it that its cluster already exists. */
const isSoleFounder = ({ peers = [] }: ClusterOptions): boolean => peers.length <= 1

/** Returns undefined if the node must join to get an id. */
function knownIdOf(
  { nodeId: given, cluster }: ChronikOptions,
  file: MemberFile | undefined,
  dataDir: string,
): number | undefined {
  const mayJoin = cluster?.join !== undefined
  const founder = cluster && founderOf(given, cluster)
  if (file === undefined) {
    if (cluster?.lostDirectory !== undefined && isSoleFounder(cluster)) {
      if (mayJoin) return undefined
      throw new OptionsError(
        '--lost-directory: without --join, an empty directory would found a new cluster instead of replacing the lost one; ' +
          'add --join with the Raft address of any other member',
      )
    }
    return founder?.nodeId ?? (mayJoin ? undefined : (given ?? 1))
  }
  const { nodeId, list } = file
  if (nodeId === null) {
    if (mayJoin) return undefined
    throw new OptionsError(`${dataDir} belonged to a removed node; start it with --join`)
  }
  // Without an id, `peers` makes this node 1, and it would announce that node's address as its own.
  const named = given ?? (mayJoin ? undefined : founder?.nodeId)
  if (named !== undefined && named !== nodeId) throw wrongOwnerError(dataDir, nodeId, named)
  if (mayJoin && founder === undefined && list.members.length + list.removed.length === 1) {
    throw new OptionsError(
      `${dataDir} holds the data of a cluster of one node, and clusters can't be merged; give an empty data directory. ` +
        'To grow that cluster, start this node without --join and let the other nodes join it',
    )
  }
  return nodeId
}

export const wrongOwnerError = (dataDir: string, owner: number, given: number): OptionsError =>
  new OptionsError(
    `${dataDir} holds the data of node ${owner}, not of node ${given}; start with node id ${owner}, or give another data directory`,
  )
