// Plans a cluster link's placeholder ACLs (decision 0053). With allow.everyone.if.no.acl.found, a resource is open
// until any ACL matches it, whatever that ACL's principal. So failing to copy one of the source's ACLs, even an Allow,
// can open a resource in the destination. A placeholder allows nobody, and so keeps the resource closed.

import { describeConfig } from '#clients/client/admin/configs.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import {
  ACL_WILDCARD,
  type AclBinding,
  aclBindingProblem,
  aclLengthProblem,
  PatternType,
  Permission,
} from '#foundation/security/acls/acl-binding.ts'
import { AclOperation } from '#foundation/security/acls/acl-operations.ts'
import { isExpectedLinkError } from '../link-types.ts'
import { aclConcernsTopics, aclContains, aclCovers, isAclOnOneTopic, isAclOnTopics } from './acl-patterns.ts'
import type { LinkMetadataSyncOptions, LinkScope } from './scope.ts'

/** No client has this type of principal. */
const NOBODY = {
  principal: 'Link:nobody',
  host: ACL_WILDCARD,
  operation: AclOperation.describe,
  permission: Permission.allow,
}

export const isPlaceholderAcl = ({ principal }: AclBinding): boolean => principal === NOBODY.principal

interface AclsAfterSync {
  /**
   * The source's ACLs that the destination lacks, including those of other links' topics, because links share their
   * placeholders.
   */
  readonly absent: readonly AclBinding[]
  /** The destination's ACLs that stay, without `placeholders`. */
  readonly remaining: readonly AclBinding[]
  readonly placeholders: readonly AclBinding[]
}

/**
 * Returns the placeholders to add and to remove. Neither changes the access to a promoted topic, whose clients have
 * already moved to the destination. `linked` lists this source's topics that are still copied, even if the link's
 * current selection (`includesTopic`) omits them.
 */
export function planPlaceholderAcls(
  { absent, remaining, placeholders }: AclsAfterSync,
  { includesTopic, topicSelection }: LinkScope,
  { promoted, linked = [], hasOtherLinks = false }: LinkMetadataSyncOptions,
): Record<'needed' | 'obsolete', AclBinding[]> {
  const isIn = (acls: readonly AclBinding[], acl: AclBinding): boolean => acls.some((other) => aclContains(other, acl))
  // Keep all placeholders while another link runs. ACLs have no compare-and-set, and that link may be relying on a
  // placeholder while it removes the resource's last other ACL.
  const kept = placeholders.filter(
    (acl) => hasOtherLinks || (!isIn(remaining, acl) && (isIn(absent, acl) || aclConcernsTopics(acl, promoted))),
  )
  // A dead-letter topic without ACLs is closed only by those of its queue, which may not be selected.
  const guardsCopy = (topic: string): boolean =>
    includesTopic(topic) || linked.includes(topic) || topicSelection?.isInheritedFrom(topic) === true
  const patterns = absent.flatMap((acl): AclBinding[] => {
    if (isAclOnOneTopic(acl) && !guardsCopy(acl.resourceName)) return []
    if (!aclConcernsTopics(acl, promoted)) return [acl]
    return linked
      .filter((topic) => isAclOnTopics(acl) && aclCovers(acl, topic))
      .map((resourceName) => ({ ...acl, resourceName, patternType: PatternType.literal }))
  })
  const needed: AclBinding[] = []
  for (const pattern of patterns) {
    const acl = { ...pattern, ...NOBODY }
    const isValid = (aclBindingProblem(acl) ?? aclLengthProblem(acl)) === undefined
    if (isValid && ![needed, kept, remaining].some((acls) => isIn(acls, acl))) needed.push(acl)
  }
  return { needed, obsolete: placeholders.filter((acl) => !kept.includes(acl)) }
}

/** False only if every running node is known to deny access to a resource without ACLs. */
export async function mayAllowEveryone(cluster: Cluster): Promise<boolean> {
  try {
    for (const { id } of (await cluster.refresh([])).nodes) {
      const entries = await describeConfig(cluster, { type: 'broker', name: String(id) })
      if (entries.find(({ name }) => name === 'allow.everyone.if.no.acl.found')?.value !== 'false') return true
    }
    return false
  } catch (error) {
    if (isExpectedLinkError(error)) return true
    throw error
  }
}
