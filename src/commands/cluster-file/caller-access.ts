// `chronik apply` makes a cluster match the files that declare its topics and ACLs. This file predicts what the
// command's caller may do after the ACL changes, so that the caller is not locked out by accident. Kafka tells a client
// neither its principal nor its address, and hides the authorizer's settings. So this keeps every possibility that
// explains the caller's present operations on the cluster, and reports a loss if any of them has one. A caller with
// more operations than the ACLs explain is a superuser.

import { isPasswordLogin } from '#clients/client/login.ts'
import { parseSuperusers } from '#foundation/base/config/security/superusers.ts'
import {
  ACL_WILDCARD,
  type AclBinding,
  aclOperationName,
  aclResourceTypeName,
} from '#foundation/security/acls/acl-binding.ts'
import { normalizeAclHost } from '#foundation/security/acls/acl-host.ts'
import type { AclIndex } from '#foundation/security/acls/acl-index.ts'
import {
  ACL_OPERATIONS_BY_RESOURCE,
  AclOperation,
  AclResource,
  CLUSTER_RESOURCE_NAME,
  SUBJECT_RESOURCE_PREFIX,
} from '#foundation/security/acls/acl-operations.ts'
import { EVERY_USER } from '#foundation/security/acls/acl-overlap.ts'
import { AclDecision } from '#foundation/security/acls/operation-sets.ts'
import { brokerSetting, type PlanContext } from './plan-context.ts'

export interface CallerPermission {
  readonly operation: number
  readonly resourceType: number
  readonly name: string
}

interface PossibleCaller {
  readonly principals: readonly string[]
  readonly host: string
  /** The value of `allow.everyone.if.no.acl.found`. */
  readonly allowsUnruled: boolean
}

/** A principal and an address that no ACL names. */
const OTHER = { principal: 'User:', host: '255.255.255.255' }
const CLUSTER_OPERATIONS = ACL_OPERATIONS_BY_RESOURCE[AclResource.cluster]

export const onCluster = (operation: number): CallerPermission => ({
  operation,
  resourceType: AclResource.cluster,
  name: CLUSTER_RESOURCE_NAME,
})

export function callerPermissionText({ operation, resourceType, name }: CallerPermission): string {
  const resource = resourceType === AclResource.cluster ? 'the cluster' : `${aclResourceTypeName(resourceType)} ${name}`
  return `${aclOperationName(operation)} on ${resource}`
}

/**
 * The values that `allow.everyone.if.no.acl.found` may have. Kafka lists it without its value, and only if it is set.
 */
export function possibleAllowEveryone({ brokers }: PlanContext): readonly boolean[] {
  const values = brokers.map((broker) => broker.get('allow.everyone.if.no.acl.found')?.value)
  if (values.length === 0 || values.includes(null)) return [false, true]
  return [...new Set(values.map((value) => value?.trim().toLowerCase() === 'true'))]
}

/** The caller's principals as the cluster reports them, or else as its credentials suggest. */
export function presumedPrincipals({ requester, cluster }: PlanContext): readonly string[] | undefined {
  if (requester.principals !== undefined) return requester.principals
  const { login, tls } = cluster.connectionOptions
  if (login === undefined) return tls?.identity === undefined ? ['User:ANONYMOUS'] : undefined
  return !isPasswordLogin(login) || login.isToken === true ? undefined : [`User:${login.user}`]
}

/** On Kafka, a superuser looks like any other caller whom the ACLs allow everything on the cluster. */
export function mayBeHiddenSuperuser({
  requester: { principals, clusterOperations = CLUSTER_OPERATIONS },
}: PlanContext): boolean {
  return principals === undefined && clusterOperations.length === CLUSTER_OPERATIONS.length
}

export class CallerAccess {
  /** Empty for a superuser. */
  readonly #callers: readonly PossibleCaller[]
  readonly #before: AclIndex
  /** What applying these files may need. */
  readonly #needed: readonly CallerPermission[]

  constructor(context: PlanContext, before: AclIndex, added: readonly AclBinding[]) {
    this.#before = before
    this.#callers = possibleCallers(context, before, [...before, ...added])
    const { topics, groups, schemas } = context.spec
    const { read, write, create, alter, describe, describeConfigs, alterConfigs } = AclOperation
    const each = (resourceType: number, names: Iterable<string>, operations: readonly number[]) =>
      [...names].flatMap((name) => operations.map((operation) => ({ operation, resourceType, name })))
    const subjects = [...schemas.keys()].map((name) => SUBJECT_RESOURCE_PREFIX + name)
    this.#needed = [
      ...[alter, describe, alterConfigs, describeConfigs, create].map(onCluster),
      ...each(AclResource.topic, topics.keys(), [describe, describeConfigs, alterConfigs, alter, create]),
      ...each(AclResource.group, groups.keys(), [describeConfigs, alterConfigs]),
      ...each(AclResource.topic, subjects, [read, write, describeConfigs, alterConfigs]),
    ]
  }

  isNamedBy({ principal }: AclBinding): boolean {
    return this.#callers.some(({ principals }) => principal === EVERY_USER || principals.includes(principal))
  }

  /** What the caller has now, and may not have under `acls`. */
  lostUnder(acls: AclIndex, among = this.#needed): CallerPermission[] {
    return among.filter((access) =>
      this.#callers.some((caller) => !allows(acls, caller, access) && allows(this.#before, caller, access)),
    )
  }
}

function allows(acls: AclIndex, caller: PossibleCaller, { operation, resourceType, name }: CallerPermission): boolean {
  const isTopicCreation = operation === AclOperation.create && resourceType === AclResource.topic
  if (isTopicCreation && allows(acls, caller, onCluster(operation))) return true
  const { principals, host, allowsUnruled } = caller
  const decisions = principals.map((principal) => acls.decide({ principal, host }, operation, resourceType, name))
  if (decisions.includes(AclDecision.denied)) return false
  return decisions.includes(AclDecision.allowed) || (allowsUnruled && !acls.hasAclsFor(resourceType, name))
}

function possibleCallers(context: PlanContext, before: AclIndex, acls: readonly AclBinding[]): PossibleCaller[] {
  const { host: knownHost, clusterOperations: observed } = context.requester
  const presumed = presumedPrincipals(context)
  const superusers = parseSuperusers(brokerSetting(context, 'super.users') ?? '')
  // A `Node:` principal is one of the cluster's own nodes. `claimsSuperuser` is the user's assertion that the caller is
  // a superuser.
  if (presumed?.some((principal) => superusers.includes(principal) || principal.startsWith('Node:')) === true) return []
  if (context.claimsSuperuser === true && mayBeHiddenSuperuser(context)) return []
  const explains = (caller: PossibleCaller): boolean =>
    observed === undefined ||
    CLUSTER_OPERATIONS.every(
      (operation) => allows(before, caller, onCluster(operation)) === observed.includes(operation),
    )
  const variantsOf = (principals: readonly string[]): PossibleCaller[] => {
    const own = acls.filter(
      ({ principal, host }) => host !== ACL_WILDCARD && [EVERY_USER, ...principals].includes(principal),
    )
    const hosts = knownHost === undefined ? [OTHER.host, ...own.map(({ host }) => host.split('/')[0]!)] : [knownHost]
    return [...new Set(hosts.map(normalizeAclHost))].flatMap((host) =>
      possibleAllowEveryone(context).map((allowsUnruled) => ({ principals, host, allowsUnruled })),
    )
  }
  const mayBeSuperuser = observed?.length === CLUSTER_OPERATIONS.length
  const likely = presumed === undefined ? [] : variantsOf(presumed).filter(explains)
  if (likely.length > 0 || (presumed !== undefined && mayBeSuperuser)) return likely
  const administrators = acls.filter(({ resourceType }) => resourceType === AclResource.cluster)
  const principals = new Set([OTHER.principal, ...administrators.map(({ principal }) => principal)])
  const all = [...principals].flatMap((principal) => variantsOf([principal]))
  return mayBeSuperuser || all.some(explains) ? all.filter(explains) : all
}
