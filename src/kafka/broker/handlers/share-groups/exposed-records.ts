// Logs who has configured dead letters for a topic without the Read ACL on it. Kafka and earlier versions allow that,
// so it is not refused, and the protocol has no way to warn the client (decision 0197). The broker copies a share
// group's failed records to its dead-letter topic (KIP-1191), so they are exposed to whoever may read that topic.

import { deadLetterListOf } from '#foundation/base/config/topic/queue-configs.ts'
import { directsDeadLetters, EXPOSURE_WARNING } from '#foundation/base/features/dead-letter-hazards.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import { ALLOWS_ALL, withoutDenialLogging } from '#foundation/security/acls/authorizer.ts'
import { principalText } from '#foundation/security/identity/principal.ts'
import type { RequestContext } from '../../handler.ts'
import type { Services } from '../../services.ts'

/** Call it after the changes of the group's configs have taken effect. */
export async function warnOfExposedRecords(
  { authorizer, controller, env, share }: Services,
  context: RequestContext,
  groupId: string,
  changes: ReadonlyMap<string, string | null>,
): Promise<void> {
  if (authorizer === ALLOWS_ALL || !directsDeadLetters(changes)) return
  const fields = { group: groupId, principal: principalText(context.principal) }
  const { errorCode, states } = await share.state.list(groupId)
  if (errorCode !== ErrorCode.NONE) {
    env.log.info("a group's topics could not be listed to check the ACLs of the user who set its dead letters", fields)
  }
  const read = states
    .filter(({ topicId }) => share.deadLetterTopicOf({ groupId, topicId }) !== '')
    .flatMap(({ topicId }) => controller.image.topicsById.get(topicId)?.name ?? [])
  const listed = [...deadLetterListOf(changes)].flatMap(([source, target]) => (target === '' ? [] : [source]))
  const topic = [...new Set([...read, ...listed])].find(
    (name) => !withoutDenialLogging(authorizer).allows(context, AclOperation.read, AclResource.topic, name),
  )
  if (topic !== undefined) env.log.warn(EXPOSURE_WARNING, { ...fields, topic })
}
