// Builds the cluster options of `chronik start`: reads the cluster secret and validates the result. Nodes authenticate
// each other with that secret. `lostDirectory` names lost data directories that this node's empty one replaces.

import { type ClusterOptions, clusterOptionsProblem, clusterWarnings } from '#node/server/members/cluster-options.ts'
import { usageError } from '#foundation/base/failure.ts'
import type { ClusterOptionsWithSecretPath } from './start.ts'
import { CLUSTER_SECRET_KIND, readSecret, type SecretFileContext } from '#commands/cli-common/secret.ts'

/** Throws `Failure` for invalid options, and prints warnings for questionable ones. */
export async function loadClusterOptionsWithSecret(
  nodeId: number | undefined,
  { secretFile, lostDirectory, ...addresses }: ClusterOptionsWithSecretPath & Pick<ClusterOptions, 'secret'>,
  context: SecretFileContext,
  authenticatesClients: boolean,
): Promise<ClusterOptions> {
  const secret = secretFile === undefined ? {} : { secret: await readSecret(secretFile, CLUSTER_SECRET_KIND, context) }
  const lost = lostDirectory === undefined ? {} : { lostDirectory }
  const cluster = { ...addresses, ...secret, ...lost }
  const problem = clusterOptionsProblem(nodeId, cluster)
  if (problem !== undefined) throw usageError(problem)
  for (const warning of clusterWarnings(cluster)) context.say(`warning: ${warning}`)
  // Any local process could otherwise join as a node. One of this user can read the data directory anyway.
  return authenticatesClients && cluster.secret === undefined ? { ...cluster, admitsOnlyOwnUser: true } : cluster
}
