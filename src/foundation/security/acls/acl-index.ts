// An immutable index of a cluster's ACLs, keyed by resource type, principal, pattern and host, with the allowed and
// denied operations at the leaves. An authorization check visits only a few entries, however many ACLs there are. A
// change returns a new index that shares structure with the old one.

import { PersistentMap } from '#foundation/base/collections/persistent-map.ts'
import {
  type AclBinding,
  type AclBindingFilter,
  ACL_FILTER_ANY,
  ACL_OPERATION_ALL,
  PatternType,
  Permission,
  aclFilterMatchesPattern,
  ACL_WILDCARD,
} from './acl-binding.ts'
import { normalizeAclHost } from './acl-host.ts'
import { AclResource, SUBJECT_RESOURCE_PREFIX } from './acl-operations.ts'
import {
  withAclAddedOrRemoved,
  operationSetsContain,
  NO_OPERATIONS,
  type AclOperationSets,
  aclOperationsWithPermission,
  aclDecisionOf,
  AclDecision,
} from './operation-sets.ts'
import { PrefixTable } from './prefix-table.ts'
import { USER_GROUP_PREFIX } from '../identity/principal.ts'
import { type IpAddress, parseIpAddress, parseSubnet, type Subnet, subnetContains } from './subnet.ts'
import { groupKeyOf } from '../identity/group-key.ts'
import { isUserGroupAcl } from './user-group-acls.ts'

interface Patterns<V> {
  readonly literal: PersistentMap<V>
  readonly prefixed: PrefixTable<V>
}

/** The allowed and denied operations of one principal and pattern. */
interface HostRules {
  readonly byHost: ReadonlyMap<string, AclOperationSets>
  /** The entries of `byHost` whose host is a subnet. */
  readonly subnets: readonly { readonly host: string; readonly subnet: Subnet; readonly operations: AclOperationSets }[]
}

interface TypeRules {
  readonly principals: PersistentMap<Patterns<HostRules>>
  /** The number of principals that have ACLs for each pattern. */
  readonly ruled: Patterns<number>
}

const NO_PATTERNS = { literal: PersistentMap.empty<never>(), prefixed: PrefixTable.empty<never>() }
const NO_TYPE: TypeRules = { principals: PersistentMap.empty(), ruled: NO_PATTERNS }
const NO_HOSTS: HostRules = { byHost: new Map(), subnets: [] }
const EVERYBODY = 'User:*'

/** The requester's principal and host, in the format that ACLs use. */
export interface AclPrincipalAndHost {
  readonly principal: string
  /** The principals of the requester's groups, such as `Group:finance`. */
  readonly groups?: readonly string[] | undefined
  readonly host: string
  /** Parses `host`, if an ACL names a subnet. A caller that makes many decisions passes a cache. */
  readonly addressOf?: (host: string) => IpAddress | undefined
}

interface NamePair {
  readonly name: string
  readonly other: string
}

export class AclIndex {
  readonly #types: ReadonlyMap<number, TypeRules>
  #subjectSamples: readonly string[] | undefined
  readonly size: number
  #groupsWithDeny: ReadonlySet<string> | undefined
  #groupsWithDenyByKey: ReadonlyMap<string, readonly string[]> | undefined
  #aclsByPattern: ReadonlyMap<string, AclBinding> | undefined

  private constructor(types: ReadonlyMap<number, TypeRules>, size: number) {
    this.#types = types
    this.size = size
  }

  static readonly EMPTY = new AclIndex(new Map(), 0)

  has(rule: AclBinding): boolean {
    const own = this.#types.get(rule.resourceType)?.principals.get(rule.principal)
    if (own === undefined) return false
    const operations = sideOf(own, rule.patternType).get(rule.resourceName)?.byHost.get(rule.host)
    return operations !== undefined && operationSetsContain(operations, rule)
  }

  with(rule: AclBinding): AclIndex {
    return this.has(rule) ? this : this.#changed(rule, true)
  }

  without(rule: AclBinding): AclIndex {
    return this.has(rule) ? this.#changed(rule, false) : this
  }

  /** Evaluates the ACLs for an operation on a resource. Deny takes precedence over Allow. */
  decide(requester: AclPrincipalAndHost, operation: number, resourceType: number, name: string): AclDecision {
    return this.#decideFor(principalsOf(requester), requester, operation, resourceType, name)
  }

  /**
   * The first group whose ACL causes the result of `decide`. Undefined if the result is the same without the groups.
   */
  decidingGroup(
    requester: AclPrincipalAndHost,
    operation: number,
    resourceType: number,
    name: string,
  ): string | undefined {
    const decide = (...who: string[]): AclDecision => this.#decideFor(who, requester, operation, resourceType, name)
    const decision = this.decide(requester, operation, resourceType, name)
    if (decision === decide(requester.principal, EVERYBODY)) return undefined
    return requester.groups?.find((group) => decide(group) === decision)
  }

  /** A Deny ACL that makes `decide` deny the operation. */
  findDeny(
    requester: AclPrincipalAndHost,
    operation: number,
    resourceType: number,
    name: string,
  ): AclBinding | undefined {
    for (const principal of principalsOf(requester)) {
      const patterns = this.#types.get(resourceType)?.principals.get(principal) ?? NO_PATTERNS
      for (const { value: hosts, ...pattern } of matchingPatterns<HostRules>(patterns, name)) {
        for (const host of [ACL_WILDCARD, requester.host, ...hosts.subnets.map((subnet) => subnet.host)]) {
          const deny = [operation, ACL_OPERATION_ALL]
            .map((denied) => ({
              ...pattern,
              resourceType,
              principal,
              host,
              operation: denied,
              permission: Permission.deny,
            }))
            .find((acl) => operationSetsContain(hosts.byHost.get(host) ?? NO_OPERATIONS, acl))
          if (deny && rulingAt(changedHostRules(NO_HOSTS, deny, true), requester, operation) !== AclDecision.none)
            return deny
        }
      }
    }
    return undefined
  }

  /** One of the resource's ACLs, for any principal. The first call reads all ACLs. */
  findAclFor(resourceType: number, name: string): AclBinding | undefined {
    const [pattern] = matchingPatterns((this.#types.get(resourceType) ?? NO_TYPE).ruled, name)
    if (pattern === undefined) return undefined
    this.#aclsByPattern ??= new Map(Array.from(this, (acl) => [patternKeyOf(acl), acl]))
    return this.#aclsByPattern.get(patternKeyOf({ ...pattern, resourceType }))
  }

  /** Whether the ACLs of the requester's own name allow the operation, without those of `User:*` and of its groups. */
  allowsByName(requester: AclPrincipalAndHost, operation: number, resourceType: number, name: string): boolean {
    return this.#decideFor([requester.principal], requester, operation, resourceType, name) === AclDecision.allowed
  }

  /** The names of those of the groups that have a Deny ACL. `keys` are from `groupKeyOf`. */
  groupsWithDenyAmong(keys: readonly string[]): string[] {
    const byKey = (this.#groupsWithDenyByKey ??= Map.groupBy(this.groupsWithDeny, groupKeyOf))
    return byKey.size === 0 ? [] : keys.filter((key) => byKey.has(key)).flatMap((key) => byKey.get(key)!)
  }

  /** The names of the user groups that have a Deny ACL. The first call reads all ACLs. */
  get groupsWithDeny(): ReadonlySet<string> {
    return (this.#groupsWithDeny ??= new Set(
      [...this.matching({ ...MATCH_ALL_ACL_FILTER, permission: Permission.deny })]
        .filter(isUserGroupAcl)
        .map(({ principal }) => principal.slice(USER_GROUP_PREFIX.length)),
    ))
  }

  namesPrincipal(principal: string): boolean {
    return [...this.#types.values()].some(({ principals }) => principals.get(principal) !== undefined)
  }

  #decideFor(
    matching: readonly string[],
    requester: AclPrincipalAndHost,
    operation: number,
    resourceType: number,
    name: string,
  ): AclDecision {
    const principals = this.#types.get(resourceType)?.principals
    if (principals === undefined) return AclDecision.none
    let found: number = AclDecision.none
    const look = (hosts: HostRules): void => {
      found |= rulingAt(hosts, requester, operation)
    }
    for (const who of matching) {
      const patterns = principals.get(who)
      if (patterns !== undefined) forEachMatchingPattern(patterns, name, look)
    }
    return strongest(found)
  }

  /**
   * Whether an Allow ACL permits the operation on `name` with a pattern that does not match `other`. It ignores Deny
   * ACLs.
   */
  allowsApartFrom(requester: AclPrincipalAndHost, operation: number, resourceType: number, names: NamePair): boolean {
    const { name, other } = names
    const principals = this.#types.get(resourceType)?.principals
    let found: number = AclDecision.none
    for (const who of principalsOf(requester)) {
      const { literal, prefixed } = principals?.get(who) ?? NO_PATTERNS
      found |= rulingAt(literal.get(name) ?? NO_HOSTS, requester, operation)
      prefixed.forEachPrefixOf(name, (hosts, prefix) => {
        if (!other.startsWith(prefix)) found |= rulingAt(hosts, requester, operation)
      })
    }
    return (found & AclDecision.allowed) !== 0
  }

  /**
   * For each pattern that can match subjects, a subject's resource name that no narrower pattern matches. It is
   * computed once. Schema registry subjects have topic ACLs, under a reserved name prefix.
   */
  get subjectSamples(): readonly string[] {
    const { literal, prefixed } = this.#types.get(AclResource.topic)?.ruled ?? NO_PATTERNS
    const within = (table: Iterable<readonly [string, number]>): string[] =>
      Array.from(table, ([name]) => name).filter((name) => name.startsWith(SUBJECT_RESOURCE_PREFIX))
    this.#subjectSamples ??= [
      ...within(literal),
      ...[SUBJECT_RESOURCE_PREFIX, ...within(prefixed)].map((name) => `${name}\0`),
    ]
    return this.#subjectSamples
  }

  hasAclsFor(resourceType: number, name: string): boolean {
    const type = this.#types.get(resourceType)
    let isRuled = false
    if (type !== undefined) forEachMatchingPattern(type.ruled, name, () => (isRuled = true))
    return isRuled
  }

  /**
   * Whether the requester may perform the operation on at least one resource of the type. As in Kafka, implied
   * operations are ignored, and an Allow ACL does not count if a Deny ACL covers its whole pattern.
   */
  allowsAny(requester: AclPrincipalAndHost, operation: number, resourceType: number): boolean {
    const principals = this.#types.get(resourceType)?.principals
    if (principals === undefined) return false
    const matching = principalsOf(requester).flatMap((who) => principals.get(who) ?? [])
    const say = (hosts: HostRules | undefined): number =>
      hosts === undefined ? AclDecision.none : rulingAt(hosts, requester, operation, { implied: false })
    const all = strongest(
      matching.reduce<number>((found, { literal }) => found | say(literal.get(ACL_WILDCARD)), AclDecision.none),
    )
    if (all !== AclDecision.none) return all === AclDecision.allowed
    /** Whether no Deny ACL covers the whole pattern. */
    const isOpen = (name: string, isLiteral: boolean): boolean => {
      let found: number = AclDecision.none
      for (const { literal, prefixed } of matching) {
        if (isLiteral) found |= say(literal.get(name))
        prefixed.forEachPrefixOf(name, (hosts) => (found |= say(hosts)))
      }
      return (found & AclDecision.denied) === 0
    }
    for (const { literal, prefixed } of matching) {
      for (const patterns of [literal, prefixed]) {
        for (const [name, hosts] of patterns) {
          const isAllowed = (say(hosts) & AclDecision.allowed) !== 0
          if (isAllowed && isOpen(name, patterns === literal)) return true
        }
      }
    }
    return false
  }

  *matching(filter: AclBindingFilter): Iterable<AclBinding> {
    for (const [resourceType, { principals }] of this.#types) {
      if (filter.resourceType !== ACL_FILTER_ANY && filter.resourceType !== resourceType) continue
      for (const [principal, patterns] of principals) {
        if (filter.principal !== null && filter.principal !== principal) continue
        for (const patternType of [PatternType.literal, PatternType.prefixed]) {
          for (const [resourceName, hosts] of sideOf(patterns, patternType)) {
            if (!aclFilterMatchesPattern(filter, patternType, resourceName)) continue
            const pattern = { resourceType, patternType, resourceName, principal }
            for (const entry of entriesOf(hosts, filter)) yield { ...pattern, ...entry }
          }
        }
      }
    }
  }

  [Symbol.iterator](): Iterator<AclBinding> {
    return this.matching(MATCH_ALL_ACL_FILTER)[Symbol.iterator]()
  }

  #changed(rule: AclBinding, isThere: boolean): AclIndex {
    const { resourceType, patternType, resourceName, principal } = rule
    const type = this.#types.get(resourceType) ?? NO_TYPE
    const patterns = type.principals.get(principal) ?? NO_PATTERNS
    const before = sideOf(patterns, patternType).get(resourceName) ?? NO_HOSTS
    const hosts = changedHostRules(before, rule, isThere)
    const own = changed(patterns, patternType, resourceName, hosts.byHost.size === 0 ? undefined : hosts)
    const isEmpty = own.literal.size + own.prefixed.size === 0
    const principals = isEmpty ? type.principals.without(principal) : type.principals.with(principal, own)
    const more = Math.sign(hosts.byHost.size) - Math.sign(before.byHost.size)
    const others = (sideOf(type.ruled, patternType).get(resourceName) ?? 0) + more
    const ruled = more === 0 ? type.ruled : changed(type.ruled, patternType, resourceName, others || undefined)
    const types = new Map(this.#types).set(resourceType, { principals, ruled })
    return new AclIndex(types, this.size + (isThere ? 1 : -1))
  }
}

export const MATCH_ALL_ACL_FILTER: AclBindingFilter = {
  resourceType: ACL_FILTER_ANY,
  resourceName: null,
  patternType: ACL_FILTER_ANY,
  principal: null,
  host: null,
  operation: ACL_FILTER_ANY,
  permission: ACL_FILTER_ANY,
}

const principalsOf = ({ principal, groups }: AclPrincipalAndHost): readonly string[] =>
  groups === undefined ? [principal, EVERYBODY] : [principal, EVERYBODY, ...groups]

const sideOf = <V>({ literal, prefixed }: Patterns<V>, patternType: number): PersistentMap<V> | PrefixTable<V> =>
  patternType === PatternType.literal ? literal : prefixed

/** Returns a copy with the pattern set to `value`, or removed if `value` is undefined. */
function changed<V>(patterns: Patterns<V>, patternType: number, name: string, value: V | undefined): Patterns<V> {
  const { literal, prefixed } = patterns
  if (patternType === PatternType.literal) {
    return { literal: value === undefined ? literal.without(name) : literal.with(name, value), prefixed }
  }
  return { literal, prefixed: value === undefined ? prefixed.without(name) : prefixed.with(name, value) }
}

function changedHostRules(before: HostRules, rule: AclBinding, isThere: boolean): HostRules {
  const { host } = rule
  const byHost = new Map(before.byHost)
  const operations = withAclAddedOrRemoved(byHost.get(host) ?? NO_OPERATIONS, rule, isThere)
  if (operations === undefined) byHost.delete(host)
  else byHost.set(host, operations)
  const subnet = parseSubnet(host)
  if (subnet === undefined) return { byHost, subnets: before.subnets }
  const subnets = before.subnets.filter((other) => other.host !== host)
  return { byHost, subnets: operations === undefined ? subnets : [...subnets, { host, subnet, operations }] }
}

function forEachMatchingPattern<V>(
  { literal, prefixed }: Patterns<V>,
  name: string,
  callback: (value: V) => void,
): void {
  const own = literal.get(name)
  if (own !== undefined) callback(own)
  const all = literal.get(ACL_WILDCARD)
  if (all !== undefined) callback(all)
  prefixed.forEachPrefixOf(name, callback)
}

type Pattern = Pick<AclBinding, 'patternType' | 'resourceName'>

const patternKeyOf = ({
  resourceType,
  patternType,
  resourceName,
}: Pattern & Pick<AclBinding, 'resourceType'>): string => `${resourceType} ${patternType} ${resourceName}`

/** Like `forEachMatchingPattern`, but it names the patterns, and is too slow for every decision. */
function matchingPatterns<V>({ literal, prefixed }: Patterns<V>, name: string): (Pattern & { readonly value: V })[] {
  const found: (Pattern & { readonly value: V })[] = []
  for (const resourceName of [name, ACL_WILDCARD]) {
    const value = literal.get(resourceName)
    if (value !== undefined) found.push({ patternType: PatternType.literal, resourceName, value })
  }
  prefixed.forEachPrefixOf(name, (value, resourceName) =>
    found.push({ patternType: PatternType.prefixed, resourceName, value }),
  )
  return found
}

function* entriesOf(
  hosts: HostRules,
  filter: AclBindingFilter,
): Iterable<Pick<AclBinding, 'host' | 'operation' | 'permission'>> {
  for (const [host, operations] of hosts.byHost) {
    if (filter.host !== null && filter.host !== host && filter.host !== normalizeAclHost(host)) continue
    for (const permission of [Permission.deny, Permission.allow]) {
      if (filter.permission !== ACL_FILTER_ANY && filter.permission !== permission) continue
      for (const operation of aclOperationsWithPermission(operations, permission)) {
        if (filter.operation !== ACL_FILTER_ANY && filter.operation !== operation) continue
        yield { host, operation, permission }
      }
    }
  }
}

function rulingAt(
  { byHost, subnets }: HostRules,
  { host, addressOf = parseIpAddress }: AclPrincipalAndHost,
  operation: number,
  options?: { readonly implied: boolean },
): number {
  const onHost = byHost.get(host)
  const anywhere = byHost.get(ACL_WILDCARD)
  let found =
    (onHost === undefined ? AclDecision.none : aclDecisionOf(onHost, operation, options)) |
    (anywhere === undefined ? AclDecision.none : aclDecisionOf(anywhere, operation, options))
  if (subnets.length === 0) return found
  const address = addressOf(host)
  // A client whose address is unknown may be in any subnet, so every Deny applies to it, and no Allow.
  const counted = address === undefined ? AclDecision.denied : AclDecision.allowed | AclDecision.denied
  for (const { subnet, operations } of subnets) {
    if (address === undefined || subnetContains(subnet, address)) {
      found |= aclDecisionOf(operations, operation, options) & counted
    }
  }
  return found
}

function strongest(found: number): AclDecision {
  if ((found & AclDecision.denied) !== 0) return AclDecision.denied
  return (found & AclDecision.allowed) === 0 ? AclDecision.none : AclDecision.allowed
}
