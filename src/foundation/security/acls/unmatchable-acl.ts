// Detects ACLs that no request can ever match. The Kafka protocol accepts such ACLs, as Kafka does. The command line
// and the HTTP API reject them, because a Deny ACL that matches nothing gives a false sense of security.

import { type AclBinding, PatternType, Permission, ACL_WILDCARD } from './acl-binding.ts'
import {
  ANONYMOUS,
  principalText,
  HTTP_TOKEN_PRINCIPAL,
  USER_GROUP_PREFIX,
  webhookPrincipal,
} from '../identity/principal.ts'
import { AclResource, SUBJECT_RESOURCE_PREFIX } from './acl-operations.ts'
import { normalizeAclHost } from './acl-host.ts'
import { parseSubnet } from './subnet.ts'
import { INACTIVE_HOST_PREFIX } from './subnet-acls.ts'

// Single addresses are compared as text, so these patterns accept only the canonical form in which the node formats
// client addresses.
const OCTET = '(?:25[0-5]|2[0-4]\\d|1\\d\\d|[1-9]?\\d)'
const GROUP = '(?:0|[1-9a-f][0-9a-f]{0,3})'
const ADDRESS = new RegExp(`^(?:${OCTET}(?:\\.${OCTET}){3}|${GROUP}(?::${GROUP}){7}(?:%.+)?)$`)

const WEBHOOK_PREFIX = principalText(webhookPrincipal(''))
const PRINCIPAL_PREFIXES = [`${ANONYMOUS.type}:`, USER_GROUP_PREFIX, `${HTTP_TOKEN_PRINCIPAL.type}:`, WEBHOOK_PREFIX]

/** Why the ACL can never match a request; undefined if it can. */
export function unmatchableAclProblem(acl: AclBinding): string | undefined {
  const { principal, host, resourceType, resourceName: name, patternType } = acl
  if (host !== ACL_WILDCARD && !ADDRESS.test(normalizeAclHost(host)) && parseSubnet(host) === undefined) {
    return `the host "${host}" would match no client: ${hostAdvice(host)}`
  }
  if (principal === USER_GROUP_PREFIX + ACL_WILDCARD) {
    return `the principal "${principal}" is not a wildcard: name one group, or write User:* for every user`
  }
  if (principal.startsWith(WEBHOOK_PREFIX)) {
    if (!/^[\w.-]+$/.test(principal.slice(WEBHOOK_PREFIX.length))) {
      return `the principal "${principal}" would match no client: name one topic, or write User:* for every caller`
    }
    if (acl.permission !== Permission.deny) {
      return `an Allow has no effect on "${principal}", whose secret lets it write to its topic from any host, unless a Deny applies`
    }
  }
  if (!PRINCIPAL_PREFIXES.some((prefix) => principal.startsWith(prefix))) {
    return `the principal "${principal}" would match no client: write User:name, Group:name or ${principalText(HTTP_TOKEN_PRINCIPAL)}`
  }
  const isEveryTopic = name === ACL_WILDCARD && patternType === PatternType.literal
  // Schema registry subjects have topic ACLs, under a prefix that no topic name can have.
  const isSubject = name.startsWith(SUBJECT_RESOURCE_PREFIX) && !name.endsWith(ACL_WILDCARD)
  if (resourceType === AclResource.topic && !isEveryTopic && !isSubject && /[^\w.-]/.test(name)) {
    return (
      `the name "${name}" would match no topic: give one topic, a prefix without *, ` + 'or * alone and not as a prefix'
    )
  }
  return undefined
}

function hostAdvice(host: string): string {
  // An upgrade adds this prefix to an old ACL that never matched, and would otherwise begin to grant access.
  if (host.startsWith(INACTIVE_HOST_PREFIX))
    return `to activate the ACL, give its host without "${INACTIVE_HOST_PREFIX}"`
  if (!host.includes('/')) {
    return 'give one IP address (lower case, no leading zeros), a subnet such as 10.0.0.0/8, or *; host names are not supported'
  }
  if (/^::ffff:/i.test(host)) return 'write an IPv4 subnet in IPv4 notation, such as 10.0.0.0/8'
  return 'a subnet is an address and a prefix length of at most 32 (IPv4) or 128 (IPv6), such as 10.0.0.0/8 or 2001:db8::/32'
}
