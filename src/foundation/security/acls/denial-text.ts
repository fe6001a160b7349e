// Tells a requester which ACL has refused a request, without revealing what the requester may not know. An ACL on a
// source topic can also deny a topic that holds copies of its records, such as its dead-letter topic. The config
// `chronik.acl.reach` (`ACL_REACH`) controls that.

import { ACL_REACH } from '#foundation/base/features/acl-reach.ts'
import { SCHEMAS_TOPIC } from '#foundation/base/topic-names.ts'
import { ACL_WILDCARD, type AclBinding, formatAclBinding } from './acl-binding.ts'
import { AclResource, CLUSTER_RESOURCE_NAME } from './acl-operations.ts'

export interface DenialCause {
  readonly acl: AclBinding
  /** True if the ACL does not deny the request, but keeps `allow.everyone.if.no.acl.found` from allowing it. */
  readonly isClosing: boolean
}

interface DeniedRequest {
  readonly name: string
  /** Set if the ACL is on this topic or subject, of which the requested topic has copies. */
  readonly source: string | undefined
  /** True if nothing shows that the requester is in the ACL's group. */
  readonly isAssumed: boolean | undefined
}

export function denialText(
  { acl, isClosing }: DenialCause,
  { name, source, isAssumed }: DeniedRequest,
  mayDescribe: (resource: AclResource, name: string) => boolean,
): string {
  const mayListAcls = mayDescribe(AclResource.cluster, CLUSTER_RESOURCE_NAME)
  // A dead-letter topic may have any name, and must not reveal its queue. Nor may the registry's topic reveal a
  // subject.
  const knowsSource =
    source === undefined ||
    (name === SCHEMAS_TOPIC && mayListAcls) ||
    isNamedAfter(name, source) ||
    mayDescribe(AclResource.topic, source)
  const hidesPrincipal = (isClosing || isAssumed === true) && !mayListAcls
  const shown = hidesPrincipal
    ? { ...acl, principal: acl.principal.replace(/:.*/s, ':(hidden)'), host: ACL_WILDCARD }
    : acl
  const which = knowsSource ? `the ACL "${formatAclBinding(shown)}"` : "an ACL that the node's log names"
  const cause = isClosing ? `no ACL allows it, and ${which} ends allow.everyone.if.no.acl.found` : `denied by ${which}`
  return source === undefined ? cause : `${cause}; that ACL also covers the copies in this topic (${ACL_REACH})`
}

const isNamedAfter = (copy: string, source: string): boolean => `.${copy}-`.includes(`.${source}-`)
