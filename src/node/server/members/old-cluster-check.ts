// Keeps a node from migrating its data directory while its cluster still runs an earlier version (decision 0247). The
// migration cannot be undone, so this check comes before the first write. It only spares the operator: a node that it
// cannot reach looks stopped, and safety rests on `peers/level-admission.ts`.

import { asNodeId, type NodeId } from '#foundation/base/brand.ts'
import { type FeatureLevelRange, SUPPORTED_FEATURE_LEVELS } from '#foundation/base/format-level.ts'
import type { Env } from '#foundation/env/env.ts'
import { NetError, OTHER_KEY } from '#foundation/env/network.ts'
import { isOlderBuild, newBootId } from '#log/peers/level-admission.ts'
import { readMemberFile } from '#log/peers/membership/member-file.ts'
import { HandshakeError } from '#log/peers/transport/client-lane.ts'
import { identifyPeer } from '#log/peers/transport/identify-peer.ts'
import type { PeerAddress } from '#log/peers/transport/transport.ts'
import { readIdentity } from '#log/storage/directory/identity.ts'
import { type ChronikOptions, OptionsError } from '../options.ts'
import { findSelfInInitialPeers, initialPeerAddresses } from './cluster-options.ts'

const MANUAL = 'docs/operations/upgrade.md'
const UNCHANGED = 'The data directory is unchanged.'

/** `what` is the data directory or the cluster that is at `level`. */
export function runningOldClusterProblem(
  what: string,
  found: { readonly level: number; readonly olderPeers: readonly NodeId[]; readonly knownLevels: FeatureLevelRange },
): string {
  const { level, olderPeers, knownLevels } = found
  return (
    `${what} is at feature level ${level}, and an earlier version still runs on node ${olderPeers.join(', ')}. ` +
    `This version runs from level ${knownLevels.min} on. Stop all nodes, then start them with this version, which ` +
    'migrates the cluster. Or run version 0.8.0 on all nodes, run "chronik cluster upgrade", and then upgrade node by ' +
    `node (${MANUAL}).`
  )
}

/** Only reads the directory. Fails with OptionsError, StoreError or DiskError. */
export async function checkOldClusterIsStopped(options: ChronikOptions, env: Env, dataDir: string): Promise<void> {
  const { cluster, levels: knownLevels = SUPPORTED_FEATURE_LEVELS } = options
  const identity = await readIdentity(env.disk, dataDir, knownLevels)
  if (identity === undefined || identity.level >= knownLevels.min) return
  const file = await readMemberFile(env.disk, dataDir)
  const founder = cluster && findSelfInInitialPeers(options.nodeId, cluster)
  const nodeId = asNodeId(file?.nodeId ?? founder?.nodeId ?? options.nodeId ?? 1)
  const caller = {
    env,
    self: { nodeId, directoryId: identity.directoryId, bootId: newBootId(env.random, knownLevels) },
    secret: cluster?.secret === undefined ? undefined : new TextEncoder().encode(cluster.secret),
    clusterId: file?.list.clusterId,
  }
  const runsOlderBuild = async (peer: PeerAddress): Promise<boolean> => {
    try {
      return isOlderBuild(await identifyPeer(caller, peer), knownLevels)
    } catch (error) {
      if (!(error instanceof NetError)) throw error
      if (!hasOtherSecret(error)) return false
      throw new OptionsError(
        `${dataDir} must be migrated, but node ${peer.nodeId} runs with another cluster secret, so its version is ` +
          `unknown. Stop that node, or give both the same secret (${MANUAL}). ${UNCHANGED}`,
      )
    }
  }
  const addresses = [...(file?.list.members ?? []), ...(cluster === undefined ? [] : initialPeerAddresses(cluster))]
  const peers = addresses.filter((peer) => peer.nodeId !== nodeId)
  const areOlder = await Promise.all(peers.map(runsOlderBuild))
  const olderPeers = [...new Set(peers.filter((_, i) => areOlder[i]).map((peer) => peer.nodeId))]
  if (olderPeers.length === 0) return
  const problem = runningOldClusterProblem(dataDir, { level: identity.level, olderPeers, knownLevels })
  throw new OptionsError(`${problem} ${UNCHANGED}`)
}

const hasOtherSecret = (error: NetError): boolean =>
  error instanceof HandshakeError
    ? error.fault === 'secret-mismatch' || error.fault === 'secret-one-sided'
    : error.code === OTHER_KEY
