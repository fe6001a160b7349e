// The rules for ACLs whose host is a subnet (decision 0089). Earlier versions stored such ACLs, but matched no client
// with them. An Allow from that time must not begin to grant access by itself, so its host gets a prefix with which it
// still matches no client.

import { ACL_NAME_LENGTH_MAX, type AclBinding, Permission } from './acl-binding.ts'
import { parseSubnet } from './subnet.ts'

export const INACTIVE_HOST_PREFIX = 'inactive-'

/** As in Kafka, any host with a slash is meant as a subnet. It may be invalid. */
export const isSubnetAcl = ({ host }: AclBinding): boolean =>
  host.includes('/') && !host.startsWith(INACTIVE_HOST_PREFIX)

export const isSubnetAllow = (acl: AclBinding): boolean => acl.permission === Permission.allow && isSubnetAcl(acl)

/** Returns an error message if the ACL's host is meant as a subnet, but is none. */
export function subnetProblem(acl: AclBinding): string | undefined {
  if (!isSubnetAcl(acl) || parseSubnet(acl.host) !== undefined) return undefined
  return `the host "${acl.host}" is not a subnet such as 10.0.0.0/8 or 2001:db8::/32`
}

/**
 * Whether a copy of the ACL must be inactive, given whether the cluster that it comes from is known to enforce subnets.
 */
export const isCopiedAsInactive = (acl: AclBinding, sourceEnforcesSubnets: boolean): boolean =>
  (isSubnetAllow(acl) && !sourceEnforcesSubnets) || subnetProblem(acl) !== undefined

/** Returns an ACL that matches no client. It still keeps its resource closed under `allow.everyone.if.no.acl.found`. */
export const inactiveAclOf = (acl: AclBinding): AclBinding => ({
  ...acl,
  host: (INACTIVE_HOST_PREFIX + acl.host).slice(0, ACL_NAME_LENGTH_MAX).toWellFormed(),
})
