// Checks, before anything is changed, for problems that would stop a restore halfway even though each topic validates.

import { listAllObjects } from '#side-processes/backup/lists.ts'
import type { PointInTimeBackupView } from '#side-processes/backup/open-backup.ts'
import { describeOneBroker } from '#clients/client/admin/configs.ts'
import { callController } from '#clients/client/admin/topics.ts'
import { throwIfError } from '#clients/client/client-error.ts'
import type { Cluster, ClusterInfo } from '#clients/client/cluster.ts'
import { SCHEMAS_TOPIC } from '#foundation/base/topic-names.ts'
import { type ObjectStore, ObjectStoreError } from '#foundation/objects/object-store.ts'
import { describeCluster } from '#foundation/protocol/messages/describe-cluster.ts'
import { AclOperation } from '#foundation/security/acls/acl-operations.ts'
import type { TopicToRestore } from './chosen-topics.ts'
import type { RestoreFailure } from './restore-failures.ts'

/** Throws KafkaError, RequestError. */
export function authorizationProblems(cluster: Cluster): Promise<readonly string[]> {
  return callController(cluster, true, async (connection) => {
    const response = await connection.request(describeCluster, () => ({ includeClusterAuthorizedOperations: true }))
    throwIfError(response.errorCode, 'describing the cluster', response.errorMessage)
    if ((response.clusterAuthorizedOperations & (1 << AclOperation.alter)) !== 0) return []
    return ['a restore needs the Alter ACL on the cluster: run it as one of the super.users']
  })
}

/**
 * Checks the cluster's topic and partition limits. `restoredConfigs` are the cluster-wide configs that the restore sets
 * first. Throws KafkaError, RequestError.
 */
export async function findClusterLimitProblems(
  cluster: Cluster,
  there: ClusterInfo,
  wanted: readonly TopicToRestore[],
  restoredConfigs: ReadonlyMap<string, string> | undefined,
): Promise<readonly string[]> {
  if (wanted.length === 0 || there.nodes.length === 0) return []
  const configs = await describeOneBroker(cluster)
  const sizes = [
    ...there.topics.filter(({ internal }) => !internal).map((topic) => topic.partitions.length),
    ...wanted.filter(({ name }) => name !== SCHEMAS_TOPIC).map((topic) => topic.partitions),
  ]
  const totals = { topics: sizes.length, partitions: sizes.reduce((sum, size) => sum + size, 0) }
  return Object.entries(totals).flatMap(([what, total]) => {
    const name = `chronik.${what}.max`
    const own = configs.find((config) => config.name === name)
    const isDynamic = own?.source === 'default of all nodes' || own?.source === 'node'
    const max = Number((isDynamic ? undefined : restoredConfigs?.get(name)) ?? own?.value ?? Infinity)
    return total > max
      ? [`the cluster would have ${total} ${what}, but ${name} is ${max}: raise it, or choose topics with --topic`]
      : []
  })
}

/**
 * Returns the topics that have records in a missing or truncated object of the backup. A topic's `formerId` is its id
 * in the backed-up cluster. Throws ObjectStoreError.
 */
export async function findTopicsWithMissingObjects(
  store: Pick<ObjectStore, 'list'>,
  backup: Pick<PointInTimeBackupView, 'partitions' | 'restoredPieces' | 'chunkFolder'>,
  topics: readonly TopicToRestore[],
): Promise<readonly RestoreFailure[]> {
  const partitions = await backup.partitions(new Set(topics.map(({ formerId }) => formerId)))
  const problems = new Map<string, string>()
  // Merge two streams that are both sorted by object name: the store's listing, and the pieces in the backup's index.
  const listing = listAllObjects(store, backup.chunkFolder)
  let listed = await listing.next()
  for await (const pieces of backup.restoredPieces(partitions.values())) {
    const { object } = pieces[0]!.piece
    while (listed.done !== true && listed.value.name < object) listed = await listing.next()
    const size = listed.done !== true && listed.value.name === object ? listed.value.bytes : undefined
    for (const { of, piece } of pieces) {
      if ((size ?? 0) >= piece.at + piece.bytes || problems.has(of.topicId)) continue
      problems.set(of.topicId, `${object} ${size === undefined ? 'is missing' : 'is truncated'}`)
    }
  }
  return topics.flatMap(({ name, formerId }) => {
    const problem = problems.get(formerId)
    return problem === undefined ? [] : [{ what: `topic ${name}`, error: new ObjectStoreError('corrupt', problem) }]
  })
}
