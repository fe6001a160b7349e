// Finds the topics that have no ACL, and are therefore closed in a cluster link's source but open in its destination.
// That happens if the clusters differ in `allow.everyone.if.no.acl.found`, which a link can't copy.

import type { LinkProblem } from '#foundation/base/features/link-report.ts'
import { describeOneBroker } from '#clients/client/admin/configs.ts'
import { listTopics } from '#clients/client/admin/topics.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import type { AclBinding } from '#foundation/security/acls/acl-binding.ts'
import { aclCovers, isAclOnTopics } from './acl-patterns.ts'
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
