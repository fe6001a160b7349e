// The operations that ACLs allow and deny for one principal and host, as bit sets in which bit n represents the
// operation with code n.

import { type AclBinding, ACL_OPERATION_ALL, Permission } from './acl-binding.ts'
import { AclOperation } from './acl-operations.ts'

export interface AclOperationSets {
  readonly allowed: number
  readonly denied: number
}

export const NO_OPERATIONS: AclOperationSets = { allowed: 0, denied: 0 }

/** The result of evaluating ACLs for an operation. Results of several ACLs are combined with bitwise OR. */
export const AclDecision = { none: 0, allowed: 1, denied: 2 } as const
export type AclDecision = (typeof AclDecision)[keyof typeof AclDecision]

const OPERATIONS_END = 16

const setOf = (...operations: readonly number[]): number =>
  operations.reduce((set, operation) => set | (1 << operation), 0)

const { read, write, alter, describe, describeConfigs, alterConfigs } = AclOperation

/**
 * Maps an operation to the other operations that imply it: an Allow ACL for Read also allows Describe, for example.
 * Deny ACLs imply nothing.
 */
const IMPLIED_BY: Readonly<Record<number, number>> = {
  [describe]: setOf(read, write, AclOperation.delete, alter),
  [describeConfigs]: setOf(alterConfigs),
}

/**
 * Maps each operation to the bit set of operations for which an Allow ACL permits it: itself, All, and those in
 * `IMPLIED_BY`.
 */
const ALLOWED_BY: readonly number[] = Array.from(
  { length: OPERATIONS_END },
  (_, operation) => setOf(operation, ACL_OPERATION_ALL) | (IMPLIED_BY[operation] ?? 0),
)

export function aclDecisionOf(
  { allowed, denied }: AclOperationSets,
  operation: number,
  { implied }: { readonly implied: boolean } = IMPLIED,
): number {
  const itself = (1 << operation) | (1 << ACL_OPERATION_ALL)
  const enough = implied ? ALLOWED_BY[operation]! : itself
  return ((denied & itself) === 0 ? 0 : AclDecision.denied) | ((allowed & enough) === 0 ? 0 : AclDecision.allowed)
}
const IMPLIED = { implied: true }

const sideOf = (permission: number): keyof AclOperationSets => (permission === Permission.allow ? 'allowed' : 'denied')

export function operationSetsContain(
  operations: AclOperationSets,
  { operation, permission }: Pick<AclBinding, 'operation' | 'permission'>,
): boolean {
  return (operations[sideOf(permission)] & (1 << operation)) !== 0
}

/** Returns the sets with one ACL added (`isThere`) or removed, or undefined if they become empty. */
export function withAclAddedOrRemoved(
  operations: AclOperationSets,
  { operation, permission }: Pick<AclBinding, 'operation' | 'permission'>,
  isThere: boolean,
): AclOperationSets | undefined {
  const side = sideOf(permission)
  const bit = 1 << operation
  const set = isThere ? operations[side] | bit : operations[side] & ~bit
  const changed = { ...operations, [side]: set }
  return (changed.allowed | changed.denied) === 0 ? undefined : changed
}

export function aclOperationsWithPermission(operations: AclOperationSets, permission: number): number[] {
  const set = operations[sideOf(permission)]
  return Array.from({ length: OPERATIONS_END }, (_, operation) => operation).filter(
    (operation) => (set & (1 << operation)) !== 0,
  )
}
