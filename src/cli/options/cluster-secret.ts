// The cluster of the start command, with its secret read and everything checked.

import { type ClusterOptions, clusterProblem, clusterWarnings } from '../../server/cluster-options.ts'
import { usage } from '../../base/failure.ts'
import type { StartCluster } from './start.ts'
import { CLUSTER_SECRET, readSecret, type SecretWorld } from './secret.ts'

/** Fails (Failure) with what is wrong; says what is doubtful. */
export async function clusterOptions(
  nodeId: number | undefined,
  { secretFile, lostDirectory, ...addresses }: StartCluster,
  world: SecretWorld,
  isSecured: boolean,
): Promise<ClusterOptions> {
  const secret = secretFile === undefined ? {} : { secret: await readSecret(secretFile, CLUSTER_SECRET, world) }
  const lost = lostDirectory === undefined ? {} : { lostDirectory }
  const cluster = { ...addresses, ...secret, ...lost }
  const problem = clusterProblem(nodeId, cluster)
  if (problem !== undefined) throw usage(problem)
  for (const warning of clusterWarnings(cluster, isSecured)) world.say(`warning: ${warning}`)
  return cluster
}
