// Parses the command-line options that describe ACLs: the resources, and the operations that are allowed or denied.

import {
  type AclBinding,
  PatternType,
  Permission,
  ACL_OPERATIONS,
  ACL_WILDCARD,
} from '#foundation/security/acls/acl-binding.ts'
import { AclResource, CLUSTER_RESOURCE_NAME } from '#foundation/security/acls/acl-operations.ts'
import { parseSubnet } from '#foundation/security/acls/subnet.ts'
import { unmatchableAclProblem } from '#foundation/security/acls/unmatchable-acl.ts'
import { usageError } from '#foundation/base/failure.ts'

export interface AclResourceOptions {
  readonly topic?: readonly string[]
  readonly group?: readonly string[]
  readonly transactionalId?: readonly string[]
  readonly cluster?: boolean
  readonly prefix?: boolean
}

export interface AclPermissionOptions {
  readonly allow?: readonly string[]
  readonly deny?: readonly string[]
}

export const principalOf = (user: string): string => `User:${user}`

type Pattern = Pick<AclBinding, 'resourceType' | 'resourceName' | 'patternType'>

/** Like `resourcePatternsOf`, but refuses resources of different types, which have different operations. */
export function resourcePatternsOfOneType(options: AclResourceOptions): readonly Pattern[] {
  const patterns = resourcePatternsOf(options)
  if (new Set(patterns.map(({ resourceType }) => resourceType)).size > 1) {
    throw usageError('give only one type of resource: --topic, --group, --transactional-id or --cluster')
  }
  return patterns
}

export function resourcePatternsOf(options: AclResourceOptions): readonly Pattern[] {
  const named = [
    { resourceType: AclResource.topic, names: options.topic },
    { resourceType: AclResource.group, names: options.group },
    { resourceType: AclResource.transactionalId, names: options.transactionalId },
    { resourceType: AclResource.cluster, names: options.cluster === true ? [CLUSTER_RESOURCE_NAME] : [] },
  ].flatMap(({ resourceType, names }) => [...new Set(names)].map((name) => ({ resourceType, name })))
  if (options.prefix === true && (named.length === 0 || options.cluster === true)) {
    throw usageError('--prefix needs --topic, --group or --transactional-id, and cannot be used with --cluster')
  }
  const patternType = options.prefix === true ? PatternType.prefixed : PatternType.literal
  return named.map(({ resourceType, name }) => ({ resourceType, resourceName: name, patternType }))
}

export function permissionsOf({ allow, deny }: AclPermissionOptions): Pick<AclBinding, 'operation' | 'permission'>[] {
  const all = (lists: readonly string[] | undefined, permission: number, place: string) =>
    (lists ?? [])
      .flatMap((list) => list.split(','))
      .map((word) => ({ permission, operation: operationOf(word.trim(), place) }))
  return [...all(allow, Permission.allow, '--allow'), ...all(deny, Permission.deny, '--deny')]
}

/** Throws for an ACL that can match nothing, and warns of names and hosts that are valid but probably mistakes. */
export function checkNewAcls(acls: readonly AclBinding[], say: (text: string) => void): void {
  const warnings = new Set<string>()
  for (const acl of acls) {
    const unmatchable = unmatchableAclProblem(acl)
    if (unmatchable !== undefined) throw usageError(unmatchable)
    const { principal, host, resourceName: name, patternType } = acl
    if (parseSubnet(host)?.hasHostBits === true) {
      warnings.add(`${host} matches its whole subnet; for one address, leave out the prefix length`)
    }
    if (principal.startsWith(principalOf('User:'))) {
      warnings.add(`the principal is ${principal}; give a user name without User:`)
    }
    if (principal.startsWith(principalOf('Webhook:'))) {
      warnings.add(`the principal is ${principal}; for the sender of a topic's webhooks, give --webhook and the topic`)
    }
    if (/^(User|Group):Group:/.test(principal)) {
      warnings.add(`the principal is ${principal}; give a group's name with --user-group, and without Group:`)
    }
    if (name.includes(ACL_WILDCARD) && (name !== ACL_WILDCARD || patternType === PatternType.prefixed)) {
      warnings.add(`* in ${name} is not a wildcard; use --prefix with a name without *`)
    }
  }
  for (const warning of warnings) say(`warning: ${warning}`)
}

/** Accepts any common spelling: `describeConfigs`, `describe-configs`, `DESCRIBE_CONFIGS`. */
export function operationOf(word: string, place: string): number {
  const plain = (name: string): string => name.replaceAll(/[-_]/g, '').toLowerCase()
  const found = Object.entries(ACL_OPERATIONS).find(([name]) => plain(name) === plain(word))
  if (found !== undefined) return found[1]
  const known = Object.keys(ACL_OPERATIONS).join(', ')
  throw usageError(`${place}: unknown operation "${word}"; valid operations are ${known}`)
}
