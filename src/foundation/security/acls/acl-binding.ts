// An ACL binding: allows or denies a principal an operation on a resource pattern from a host. The numeric codes are
// those of Kafka's ResourceType, PatternType, AclOperation and AclPermissionType.

import { principalProblem } from '#foundation/base/config/security/superusers.ts'
import { AclOperation, AclResource, CLUSTER_RESOURCE_NAME } from './acl-operations.ts'

/** Kafka's ANY code, which matches every value in an ACL filter. */
export const ACL_FILTER_ANY = 1

export const PatternType = {
  /** In a filter, matches every literal, wildcard or prefixed pattern that applies to the resource name. */
  match: 2,
  literal: 3,
  prefixed: 4,
} as const

export const Permission = { deny: 2, allow: 3 } as const

/** Kafka's ALL operation code, which covers every operation. */
export const ACL_OPERATION_ALL = 2

/** As a literal resource name, matches every resource of the type. As a host, matches every address. */
export const ACL_WILDCARD = '*'

/** Operations missing from `AclOperation`. Their ACLs are stored, but no request checks them. */
const OTHER_OPERATIONS = { twoPhaseCommit: 15 } as const

export const ACL_RESOURCES: Readonly<Record<string, number>> = AclResource
export const ACL_OPERATIONS: Readonly<Record<string, number>> = {
  all: ACL_OPERATION_ALL,
  ...AclOperation,
  ...OTHER_OPERATIONS,
}

const nameIn = (names: Readonly<Record<string, number>>, code: number): string =>
  Object.entries(names).find(([, value]) => value === code)?.[0] ?? String(code)

export const aclOperationName = (operation: number): string => nameIn(ACL_OPERATIONS, operation)
export const aclResourceTypeName = (resourceType: number): string => nameIn(ACL_RESOURCES, resourceType)

export interface AclBinding {
  readonly resourceType: number
  readonly resourceName: string
  /** `PatternType.literal` or `PatternType.prefixed`. */
  readonly patternType: number
  /** In the format of `principalText`. `User:*` matches every principal. */
  readonly principal: string
  readonly host: string
  readonly operation: number
  readonly permission: number
}

/** A filter over ACL bindings. A field that is null or `ACL_FILTER_ANY` matches every value. */
export type AclBindingFilter = {
  readonly [Name in keyof AclBinding]: AclBinding[Name] extends string ? AclBinding[Name] | null : AclBinding[Name]
}

const has = (names: Readonly<Record<string, number>>, code: number): boolean => Object.values(names).includes(code)

/** Formats an ACL for display: `User:alice allow read topic orders…`. */
export function formatAclBinding(rule: AclBinding): string {
  const { principal, host, resourceName: name, patternType } = rule
  return [
    host === ACL_WILDCARD ? principal : `${principal} at ${host}`,
    rule.permission === Permission.allow ? 'allow' : 'deny',
    aclOperationName(rule.operation),
    aclResourceTypeName(rule.resourceType),
    patternType === PatternType.prefixed ? `${name}…` : name,
  ].join(' ')
}

/** Returns an error message if the ACL is invalid. */
export function aclBindingProblem(rule: AclBinding): string | undefined {
  const { resourceType, resourceName, patternType, principal, operation, permission } = rule
  if (!has(ACL_RESOURCES, resourceType)) return 'an ACL must have one specific resource type'
  if (patternType !== PatternType.literal && patternType !== PatternType.prefixed) {
    return 'the pattern type of an ACL must be literal or prefixed'
  }
  if (!has(ACL_OPERATIONS, operation)) return 'an ACL must have one specific operation, or All'
  if (!has(Permission, permission)) return 'the permission type of an ACL must be Allow or Deny'
  if (resourceName === '') return 'an ACL must have a resource name'
  if (resourceType === AclResource.cluster && resourceName !== CLUSTER_RESOURCE_NAME) {
    return `the name of the cluster resource must be ${CLUSTER_RESOURCE_NAME}`
  }
  return principalProblem(principal)
}

export const ACL_NAME_LENGTH_MAX = 1000

export function aclLengthProblem({ resourceName, principal, host }: AclBinding): string | undefined {
  const isTooLong = [resourceName, principal, host].some(({ length }) => length > ACL_NAME_LENGTH_MAX)
  return isTooLong
    ? `The resource name, principal and host of an ACL may have at most ${ACL_NAME_LENGTH_MAX} characters each`
    : undefined
}

/** Returns an error message if the filter is invalid. */
export function aclFilterProblem(filter: AclBindingFilter): string | undefined {
  const { resourceType, patternType, operation, permission } = filter
  const isKnown =
    (resourceType === ACL_FILTER_ANY || has(ACL_RESOURCES, resourceType)) &&
    (patternType === ACL_FILTER_ANY || has(PatternType, patternType)) &&
    (operation === ACL_FILTER_ANY || has(ACL_OPERATIONS, operation)) &&
    (permission === ACL_FILTER_ANY || has(Permission, permission))
  return isKnown ? undefined : 'the filter has an unknown resource type, pattern type, operation or permission type'
}

export function aclFilterMatchesPattern(
  filter: Pick<AclBindingFilter, 'resourceName' | 'patternType'>,
  patternType: number,
  patternName: string,
): boolean {
  const { resourceName: name, patternType: wanted } = filter
  if (wanted !== ACL_FILTER_ANY && wanted !== PatternType.match && wanted !== patternType) return false
  if (name === null) return true
  if (wanted !== PatternType.match) return name === patternName
  return patternType === PatternType.prefixed
    ? name.startsWith(patternName)
    : name === patternName || patternName === ACL_WILDCARD
}
