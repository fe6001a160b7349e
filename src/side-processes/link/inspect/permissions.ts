// Probes whether the destination cluster would authorize a cluster link's writes. The requests name a topic id that no
// topic has, so they change nothing.

import { callController } from '#clients/client/admin/topics.ts'
import { throwIfError } from '#clients/client/client-error.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { commitLinkedOffsets, LinkAction } from '#foundation/protocol/messages/link.ts'
import { ZERO_UUID } from '#foundation/protocol/schema.ts'
import { alterLinks } from '../link-state.ts'
import { mapConcurrently } from './map-concurrently.ts'

const GROUPS_AT_ONCE = 100

/**
 * Returns the topics on which the user lacks the Write ACL. Throws LinkError without Alter on the cluster, and the
 * client's errors.
 */
export async function findTopicsLackingWriteAcl(destination: Cluster, names: readonly string[]): Promise<string[]> {
  const refusals = await alterLinks(
    destination,
    names.map((name) => ({ action: LinkAction.claim, name })),
  )
  return names.filter((name) => refusals.get(name)?.code === ErrorCode.TOPIC_AUTHORIZATION_FAILED)
}

/** Returns the groups on which the user lacks the Read ACL. Throws the client's errors. */
export async function findGroupsLackingReadAcl(destination: Cluster, groupIds: readonly string[]): Promise<string[]> {
  const offsets = [{ topicId: ZERO_UUID, partition: 0, generation: 0, offset: 0, metadata: null }]
  const isDenied = (groupId: string): Promise<boolean> =>
    callController(destination, true, async (connection) => {
      const { results } = await connection.request(commitLinkedOffsets, () => ({
        groupId,
        isShareGroup: false,
        offsets,
      }))
      const { errorCode } = results[0]!
      if (errorCode === ErrorCode.GROUP_AUTHORIZATION_FAILED) return true
      if (errorCode !== ErrorCode.FENCED_STATE_EPOCH) throwIfError(errorCode, `group ${groupId}`)
      return false
    })
  const denied = await mapConcurrently(groupIds, isDenied, GROUPS_AT_ONCE)
  return groupIds.filter((_, i) => denied[i])
}
