// Extends a denial on a topic or subject (the source) to the topics that hold copies of its data. These are a topic's
// companions, such as its dead-letter topic, and for a subject the schema registry's topic.
//
// A user who may not read the source must not reach the copy through an ACL that matches both, such as one on `*`. An
// Allow that matches only the copy is an explicit grant, and stays valid (decision 0157).

import type { CompanionTopics } from '#foundation/base/features/companion-topics.ts'
import { SCHEMAS_TOPIC } from '#foundation/base/topic-names.ts'
import type { AclIndex, AclPrincipalAndHost } from './acl-index.ts'
import { AclOperation, AclResource } from './acl-operations.ts'
import { AclDecision } from './operation-sets.ts'

export interface TopicAccess {
  readonly rules: AclIndex
  /** `allow.everyone.if.no.acl.found`. */
  readonly allowsUnruled: boolean
  readonly who: AclPrincipalAndHost & {
    /**
     * Set if the user is only assumed to be in one of the groups. An Allow for the user's own name then overrides that
     * group's Deny (`hidden-groups.ts`).
     */
    readonly hasAssumedGroup?: boolean
  }
}

const { topic: TOPIC } = AclResource

/**
 * For an operation that the topic's own ACLs allow: returns the source whose ACLs deny it nevertheless, if there is
 * one.
 */
export function deniedSourceOf(
  access: TopicAccess,
  companions: CompanionTopics | undefined,
  operation: AclOperation,
  name: string,
): string | undefined {
  const { rules, who } = access
  const denies = (other: string): boolean =>
    // A worker that may read its queue, but not write to it, keeps whatever it may do with the dead letters.
    isDenied(access, AclOperation.read, other) &&
    isDenied(access, operation, other) &&
    !rules.allowsApartFrom(who, operation, TOPIC, { name, other })
  // Subjects have topic ACLs. `subjectSamples` has one subject for each ACL pattern that can match subjects.
  if (name === SCHEMAS_TOPIC) return operation === AclOperation.read ? rules.subjectSamples.find(denies) : undefined
  return companions?.sourcesOf(name).find(denies)
}

function isDenied({ rules, allowsUnruled, who }: TopicAccess, operation: AclOperation, name: string): boolean {
  if (who.hasAssumedGroup === true && rules.allowsByName(who, operation, TOPIC, name)) return false
  const decision = rules.decide(who, operation, TOPIC, name)
  // Under `allow.everyone.if.no.acl.found`, a topic's first ACL closes it to everybody else. Count that as a denial, or
  // its copies would stay open.
  return decision === AclDecision.none
    ? allowsUnruled && rules.hasAclsFor(TOPIC, name)
    : decision === AclDecision.denied
}
