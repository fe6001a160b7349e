// Finds the topics that a cluster link would open in its destination. A copy without an ACL is open if the clusters
// differ in `allow.everyone.if.no.acl.found`, which a link can't copy. The destination's own topics are opened by a
// copied Allow on a prefix or on `*`.

import type { LinkProblem } from '#foundation/base/features/link-report.ts'
import { isLinkOrRestoreStateTopic, LINK_STAGING_TOPIC_PREFIX } from '#foundation/base/features/link-status.ts'
import { describeOneBroker } from '#clients/client/admin/configs.ts'
import { listTopics } from '#clients/client/admin/topics.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { type AclBinding, Permission } from '#foundation/security/acls/acl-binding.ts'
import { describeLinks } from '../link-state.ts'
import { aclCovers, isAclOnOneTopic, isAclOnTopics } from './acl-patterns.ts'
import { isPlaceholderAcl } from './acl-placeholders.ts'
import { type LinkMetadataSyncOptions, type LinkScope, withAclHint } from './scope.ts'

const OPEN =
  'it has no ACL, so it is closed in the source, and open to everyone here; ' +
  'give it an ACL, or set allow.everyone.if.no.acl.found=false here'

/** Kafka describes this config only if it is set, and then hides its value. */
export async function allowsEveryone(cluster: Cluster, which: string): Promise<boolean> {
  const entries = await withAclHint(`DescribeConfigs on ${which}`, describeOneBroker(cluster))
  return entries.some(({ name, value }) => name === 'allow.everyone.if.no.acl.found' && value !== 'false')
}

/** `acls` are those that the destination has or gets. Throws LinkError and the client's errors. */
export async function findOpenTopics(
  { source, destination, includesTopic }: LinkScope,
  { promoted }: LinkMetadataSyncOptions,
  acls: readonly AclBinding[],
): Promise<LinkProblem[]> {
  const onTopics = acls.filter(isAclOnTopics)
  if (onTopics.some((acl) => aclCovers(acl, '*'))) return []
  if (!(await allowsEveryone(destination, 'this cluster'))) return []
  if (await allowsEveryone(source, 'the source cluster')) return []
  return (await listTopics(source))
    .filter(({ name, internal }) => !internal && includesTopic(name) && !promoted.includes(name))
    .filter(({ name }) => !onTopics.some((acl) => aclCovers(acl, name)))
    .map(({ name }) => ({ kind: 'topic', severity: 'error', name, message: OPEN }))
}

/**
 * Maps each ACL of `added` that would open one of the destination's own topics to such a topic. Throws LinkError and the
 * client's errors.
 */
export async function findAllowsOnOwnTopics(
  { source, destination, sourceClusterId }: LinkScope,
  { added, present }: Readonly<Record<'added' | 'present', readonly AclBinding[]>>,
): Promise<Map<AclBinding, string>> {
  const wide = added.filter((acl) => acl.permission === Permission.allow && isAclOnTopics(acl) && !isAclOnOneTopic(acl))
  if (wide.length === 0) return new Map()
  const topics = await listTopics(destination)
  // Read the links after the topics, so that a topic that the link creates in between is not taken for an own one.
  const copies = (await describeLinks(destination)).filter((link) => link.sourceClusterId === sourceClusterId)
  const ofSource = new Set([...copies, ...(await listTopics(source))].map(({ name }) => name))
  const isOpenWithoutAcls = await allowsEveryone(destination, 'this cluster')
  const guards = present.filter((acl) => isAclOnTopics(acl) && !isPlaceholderAcl(acl))
  const closed = topics
    .flatMap(({ name, internal }) => (internal || ofSource.has(name) ? [] : name))
    .filter((name) => !isLinkOrRestoreStateTopic(name) && !name.startsWith(LINK_STAGING_TOPIC_PREFIX))
    .filter((name) => !isOpenWithoutAcls || guards.some((acl) => aclCovers(acl, name)))
  return new Map(
    wide.flatMap((acl) => {
      const topic = closed.find((name) => aclCovers(acl, name))
      return topic === undefined ? [] : [[acl, topic] as const]
    }),
  )
}
