// Checks whether the ACLs would let the caller commit a group's offsets, without committing any (KIP-430).

import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { describeGroups } from '#foundation/protocol/messages/describe-groups.ts'
import { metadata } from '#foundation/protocol/messages/metadata.ts'
import { AUTHORIZED_OPERATIONS_OMITTED } from '#foundation/security/acls/authorized-operations.ts'
import { AclOperation } from '#foundation/security/acls/acl-operations.ts'
import { KafkaError, throwIfError } from '../client-error.ts'
import type { Cluster } from '../cluster.ts'
import { Coordinator } from '../coordinator.ts'

/**
 * The highest DescribeGroups version used, because later versions omit authorized operations for missing and
 * non-classic groups.
 */
const DESCRIBE_VERSION_MAX = 5
const OPERATIONS_SINCE = { describeGroups: 3, metadata: 8 } as const
const NEEDS_READ = 'the ACL operation Read is required'

export const lacksRead = (operations: number): boolean =>
  operations !== AUTHORIZED_OPERATIONS_OMITTED && (operations & (1 << AclOperation.read)) === 0

/**
 * Throws the KafkaError that the commit would get, or RequestError. The check passes if the broker is too old to report
 * ACLs.
 */
export function checkMayCommit(cluster: Cluster, groupId: string, topics: readonly string[]): Promise<void> {
  const limits = { timeoutMs: cluster.requestTimeoutMs }
  return new Coordinator(cluster, groupId).call(limits, async (connection) => {
    const { groups } = await connection.request(
      describeGroups,
      (version) => ({ groups: [groupId], includeAuthorizedOperations: version >= OPERATIONS_SINCE.describeGroups }),
      { versionMax: DESCRIBE_VERSION_MAX },
    )
    for (const { errorCode, authorizedOperations } of groups) {
      const context = `commit of group ${groupId}`
      if (errorCode !== ErrorCode.GROUP_ID_NOT_FOUND) throwIfError(errorCode, context)
      if (lacksRead(authorizedOperations)) {
        throw new KafkaError(ErrorCode.GROUP_AUTHORIZATION_FAILED, context, NEEDS_READ)
      }
    }
    if ((connection.versionOf(metadata) ?? 0) < OPERATIONS_SINCE.metadata) return
    const described = await connection.request(metadata, () => ({
      topics: topics.map((name) => ({ name })),
      allowAutoTopicCreation: false,
      includeTopicAuthorizedOperations: true,
    }))
    const denied = described.topics.filter((topic) => lacksRead(topic.topicAuthorizedOperations))
    if (denied.length === 0) return
    const context = `commit of group ${groupId} in ${denied.map(({ name }) => name).join(', ')}`
    throw new KafkaError(ErrorCode.TOPIC_AUTHORIZATION_FAILED, context, NEEDS_READ)
  })
}
