// Parses the command-line options that describe ACLs: the resource, and the operations that are allowed or denied.

import { type AclBinding, PatternType, Permission, ACL_OPERATIONS, ACL_WILDCARD } from '../security/acl-binding.ts'
import { AclResource, CLUSTER_RESOURCE_NAME } from '../security/acl-operations.ts'
import { unmatchableAclProblem } from '../security/unmatchable-acl.ts'
import { usageError } from '../base/failure.ts'

export interface AclResourceOptions {
  readonly topic?: string
  readonly group?: string
  readonly transactionalId?: string
  readonly cluster?: boolean
  readonly prefix?: boolean
}

export interface AclPermissionOptions {
  readonly allow?: string
  readonly deny?: string
}

export const principalOf = (user: string): string => `User:${user}`

type Pattern = Pick<AclBinding, 'resourceType' | 'resourceName' | 'patternType'>

/** Returns undefined if the options name no resource. */
export function resourcePatternOf(given: AclResourceOptions): Pattern | undefined {
  const [one, another] = resourcePatternsOf(given)
  if (another !== undefined) throw usageError('an ACL applies to one resource; give only one')
  return one
}

/** Returns one pattern for each resource that the options name. */
export function resourcePatternsOf(given: AclResourceOptions): readonly Pattern[] {
  const named = [
    { resourceType: AclResource.topic, name: given.topic },
    { resourceType: AclResource.group, name: given.group },
    { resourceType: AclResource.transactionalId, name: given.transactionalId },
    { resourceType: AclResource.cluster, name: given.cluster === true ? CLUSTER_RESOURCE_NAME : undefined },
  ].flatMap(({ resourceType, name }) => (name === undefined ? [] : [{ resourceType, name }]))
  if (given.prefix === true && (named.length === 0 || given.cluster === true)) {
    throw usageError('--prefix needs --topic, --group or --transactional-id, and cannot be used with --cluster')
  }
  const patternType = given.prefix === true ? PatternType.prefixed : PatternType.literal
  return named.map(({ resourceType, name }) => ({ resourceType, resourceName: name, patternType }))
}

export function permissionsOf({ allow, deny }: AclPermissionOptions): Pick<AclBinding, 'operation' | 'permission'>[] {
  const all = (text: string | undefined, permission: number, place: string) =>
    (text?.split(',') ?? []).map((word) => ({ permission, operation: operationOf(word.trim(), place) }))
  return [...all(allow, Permission.allow, '--allow'), ...all(deny, Permission.deny, '--deny')]
}

/** Throws for an ACL that can match nothing, and warns of names that are valid but probably mistakes. */
export function checkNewAcls(acls: readonly AclBinding[], say: (text: string) => void): void {
  const warnings = new Set<string>()
  for (const acl of acls) {
    const unmatchable = unmatchableAclProblem(acl)
    if (unmatchable !== undefined) throw usageError(unmatchable)
    const { principal, resourceName: name, patternType } = acl
    if (principal.startsWith(principalOf('User:'))) {
      warnings.add(`the principal is ${principal}; give a user name without User:`)
    }
    if (name.includes(ACL_WILDCARD) && (name !== ACL_WILDCARD || patternType === PatternType.prefixed)) {
      warnings.add(`* in ${name} is not a wildcard; use --prefix with a name without *`)
    }
  }
  for (const warning of warnings) say(`warning: ${warning}`)
}

/** Accepts any common spelling: `describeConfigs`, `describe-configs`, `DESCRIBE_CONFIGS`. */
function operationOf(word: string, place: string): number {
  const plain = (name: string): string => name.replaceAll(/[-_]/g, '').toLowerCase()
  const found = Object.entries(ACL_OPERATIONS).find(([name]) => plain(name) === plain(word))
  if (found !== undefined) return found[1]
  const known = Object.keys(ACL_OPERATIONS).join(', ')
  throw usageError(`${place}: unknown operation "${word}"; valid operations are ${known}`)
}
