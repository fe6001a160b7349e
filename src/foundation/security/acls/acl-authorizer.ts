// Authorizes requests by the cluster's ACLs, like Kafka's StandardAuthorizer. Superusers may do everything. For other
// principals, a Deny ACL takes precedence over an Allow ACL, whether it names the user or one of the user's groups.
//
// Unlike in Kafka, a denial can extend further, depending on the cluster's reach. With `direct`, it does not. Otherwise
// it covers topics that hold copies of the denied topic's records. With `strict`, a group's Deny also applies to hidden
// groups: those that the credential omits, but that the user is or may be in.

import type { AclReach } from '#foundation/base/features/acl-reach.ts'
import type { CompanionTopics } from '#foundation/base/features/companion-topics.ts'
import { isLinkStagingTopic } from '#foundation/base/features/link-status.ts'
import type { AclIndex, AclPrincipalAndHost } from './acl-index.ts'
import type { Requester, Authorizer } from './authorizer.ts'
import { deniedSourceOf, type TopicAccess } from './copied-topics.ts'
import { type DenialCause, denialText } from './denial-text.ts'
import { hiddenGroupDenial, type SeenGroups } from '../identity/hidden-groups.ts'
import { AclDecision } from './operation-sets.ts'
import { isNodePrincipal, isWebhookPrincipal, principalText, USER_GROUP_PREFIX } from '../identity/principal.ts'
import { AclOperation, AclResource, CLUSTER_RESOURCE_NAME } from './acl-operations.ts'
import { normalizeAclHost } from './acl-host.ts'
import { type IpAddress, parseIpAddress } from './subnet.ts'

export interface AclAuthorizerOptions {
  /** Returns the current ACLs, or undefined if they are not loaded yet, in which case only superusers are allowed. */
  readonly rules: () => AclIndex | undefined
  /**
   * Returns the reach of the ACLs: what they deny beyond the resources and principals that they name. By default it is
   * strict.
   */
  readonly reach?: () => AclReach | undefined
  /**
   * Returns the companion topics, which hold another topic's data, such as its dead letters. A denial on that topic
   * also covers them. By default there are none.
   */
  readonly companions?: () => CompanionTopics | undefined
  /** Returns the groups in which the user was last seen. By default there are none. */
  readonly seenGroupsOf?: (user: string) => SeenGroups | undefined
  /** The superusers, in the format of `principalText`. */
  readonly superusers: ReadonlySet<string>
  /** `allow.everyone.if.no.acl.found`: whether everyone may access a resource that has no ACL. */
  readonly allowsUnruled: boolean
  readonly onRefused: (refusal: AuthorizationDenial) => void
}

export interface AuthorizationDenial {
  readonly requester: Requester
  readonly operation: AclOperation
  readonly resource: AclResource
  /** The resource name, or null if the check was for any resource of the type. */
  readonly name: string | null
  /** The `Group:` principal whose Deny ACL caused the denial, if any. */
  readonly group?: string | undefined
  /** Set if the topic has copies of this other resource, whose ACLs caused the denial. */
  readonly source?: string | undefined
  /** Set if the credential does not name `group`: why its Deny applies nevertheless. */
  readonly reason?: string | undefined
  /** True if nothing shows that the user is in `group`. */
  readonly isAssumed?: boolean | undefined
  /** Undefined if the request only lacks an Allow. */
  readonly cause?: DenialCause | undefined
}

/** Those of a user's groups that can affect a decision, as principals. */
interface RelevantGroups {
  readonly superuser: string | undefined
  /** Undefined if no ACL names any of them. */
  readonly inAcls: readonly string[] | undefined
}

interface Verdict {
  readonly isAllowed: boolean
  /** The `Group:` principal that decided, if any. */
  readonly group: string | undefined
  readonly source?: string
  readonly reason?: string
  readonly isAssumed?: boolean
  /** Finds the ACL behind a denial. Most denials only filter a list, and need none. */
  readonly findCause?: () => DenialCause | undefined
}

const ALLOWED: Verdict = { isAllowed: true, group: undefined }
const DENIED: Verdict = { isAllowed: false, group: undefined }

/** IdempotentWrite only obtains a producer id. */
const READ_ONLY_OPERATIONS: ReadonlySet<AclOperation> = new Set([
  AclOperation.describe,
  AclOperation.describeConfigs,
  AclOperation.read,
  AclOperation.idempotentWrite,
])

/** A dummy resource name, which `allowsAny` uses to evaluate wildcard ACLs and `allow.everyone.if.no.acl.found`. */
const ANY_NAME = 'hardcode'

/** A request may name thousands of resources. */
const EXPLAINED_DENIALS_MAX = 100

export class AclAuthorizer implements Authorizer {
  /** Makes the same decisions, but logs no denials. */
  readonly quiet: Authorizer
  readonly #options: AclAuthorizerOptions
  /** The last parsed host, because one request may need thousands of decisions. */
  #parsed: { readonly host: string; readonly address: IpAddress | undefined } | undefined
  /** Valid for `rules`. A user may have hundreds of groups, of which ACLs name a few. */
  #groupCache: { readonly rules: AclIndex | undefined; readonly of: WeakMap<object, RelevantGroups> } | undefined

  constructor(options: AclAuthorizerOptions) {
    this.#options = options
    this.quiet = {
      allows: (requester, operation, resource, name) => this.#decide(requester, operation, resource, name, false),
      allowsAny: (requester, operation, resource) => this.#decide(requester, operation, resource, null, false),
    }
  }

  allows(requester: Requester, operation: AclOperation, resource: AclResource, name: string): boolean {
    return this.#decide(requester, operation, resource, name, true)
  }

  allowsAny(requester: Requester, operation: AclOperation, resource: AclResource): boolean {
    return this.#decide(requester, operation, resource, null, true)
  }

  /** Whether the topic's own ACLs allow reading it, but those of a topic whose records it has copies of do not. */
  isDeniedAsCopy(requester: Requester, topic: string): boolean {
    const reads = ({ quiet }: AclAuthorizer): boolean =>
      quiet.allows(requester, AclOperation.read, AclResource.topic, topic)
    return !reads(this) && reads(new AclAuthorizer({ ...this.#options, companions: () => undefined }))
  }

  hasDeny(requester: Requester, operation: AclOperation, resource: AclResource, name: string): boolean {
    return this.#verdict(requester, operation, resource, name).findCause?.()?.isClosing === false
  }

  readonly #addressOf = (host: string): IpAddress | undefined => {
    if (this.#parsed?.host !== host) this.#parsed = { host, address: parseIpAddress(host) }
    return this.#parsed.address
  }

  #decide(
    requester: Requester,
    operation: AclOperation,
    resource: AclResource,
    name: string | null,
    logsDenial: boolean,
  ): boolean {
    const { isAllowed, group, source, reason, isAssumed, findCause } = this.#verdict(
      requester,
      operation,
      resource,
      name,
    )
    if (isAllowed && group !== undefined) noteAllowingGroup(requester, operation, group)
    if (!isAllowed && logsDenial) {
      if (reason !== undefined) requester.denialReason = reason
      const denial = { requester, operation, resource, name, group, source, reason, isAssumed, cause: findCause?.() }
      this.#explain(denial)
      this.#options.onRefused(denial)
    }
    return isAllowed
  }

  #explain({ requester, resource, name, source, isAssumed, cause }: AuthorizationDenial): void {
    const denials = (requester.denials ??= [])
    if (name === null || denials.length >= EXPLAINED_DENIALS_MAX) return
    if (denials.some((earlier) => earlier.resource === resource && earlier.name === name)) return
    const mayDescribe = (type: AclResource, described: string): boolean =>
      this.quiet.allows(requester, AclOperation.describe, type, described)
    const text = cause && denialText(cause, { name, source, isAssumed }, mayDescribe)
    denials.push({
      resource,
      name,
      text,
      isHiddenTopic: resource === AclResource.topic && !mayDescribe(resource, name),
    })
  }

  get #reach(): AclReach {
    return this.#options.reach?.() ?? 'strict'
  }

  #verdict(requester: Requester, operation: AclOperation, resource: AclResource, name: string | null): Verdict {
    const { superusers, seenGroupsOf } = this.#options
    if (isNodePrincipal(requester.principal)) {
      return requester.principal.isReadOnly === true && !READ_ONLY_OPERATIONS.has(operation) ? DENIED : ALLOWED
    }
    const principal = principalText(requester.principal)
    if (superusers.has(principal)) return ALLOWED
    const rules = this.#options.rules()
    const groups = requester.principal.groups && this.#relevantGroups(requester.principal.groups, rules)
    if (groups?.superuser !== undefined) return { isAllowed: true, group: groups.superuser }
    if (rules === undefined) return DENIED
    // A cluster link's staging topic holds other topics' records, and a failover writes them back. So only those who
    // may run a link have access.
    if (resource === AclResource.topic && name !== null && isLinkStagingTopic(name)) {
      return this.#verdict(requester, AclOperation.alter, AclResource.cluster, CLUSTER_RESOURCE_NAME)
    }
    const who: AclPrincipalAndHost = {
      principal,
      groups: groups?.inAcls,
      host: normalizeAclHost(requester.clientHost),
      addressOf: this.#addressOf,
    }
    if (isWebhookPrincipal(requester.principal)) {
      // The secret stands for an Allow of writes to its topic, and as always, a Deny takes precedence.
      const topic = requester.principal.name
      if (operation !== AclOperation.write || resource !== AclResource.topic || name !== topic) return DENIED
      const isDenied = rules.decide(who, operation, resource, topic) === AclDecision.denied
      return isDenied ? this.#denial(rules, who, operation, resource, topic) : ALLOWED
    }
    const verdict = this.#verdictOfAcls(rules, who, operation, resource, name)
    const { type, name: user, otherGroups, hasUnknownGroups } = requester.principal
    const seen = verdict.isAllowed && type === 'User' ? seenGroupsOf?.(user) : undefined
    if (!verdict.isAllowed || (seen ?? otherGroups ?? hasUnknownGroups) === undefined) return verdict
    if (this.#reach !== 'strict') return verdict
    const verdictWith = (hidden: string, isAssumed: boolean): Verdict => {
      const member = { ...who, groups: [...(who.groups ?? []), hidden], hasAssumedGroup: isAssumed }
      return this.#verdictOfAcls(rules, member, operation, resource, name)
    }
    const denial = hiddenGroupDenial({
      principal: requester.principal,
      seen,
      rules,
      // Access to any resource of a type gives access to none in particular.
      isAllowedByName: () => name === null || rules.allowsByName(who, operation, resource, name),
      isDeniedWith: (hidden, isAssumed) => !verdictWith(hidden, isAssumed).isAllowed,
    })
    return denial === undefined ? verdict : { ...verdictWith(denial.group, denial.isAssumed), ...denial }
  }

  #verdictOfAcls(
    rules: AclIndex,
    who: TopicAccess['who'],
    operation: AclOperation,
    resource: AclResource,
    name: string | null,
  ): Verdict {
    const { allowsUnruled } = this.#options
    const asked = name ?? ANY_NAME
    const decision = rules.decide(who, operation, resource, asked)
    const isAllowed =
      decision === AclDecision.none
        ? allowsUnruled && !rules.hasAclsFor(resource, asked)
        : decision === AclDecision.allowed
    if (!isAllowed && name === null && rules.allowsAny(who, operation, resource)) return ALLOWED
    if (isAllowed && resource === AclResource.topic && name !== null) {
      const source = deniedSourceOf({ rules, allowsUnruled, who }, this.#options.companions?.(), operation, name)
      if (source !== undefined && this.#reach !== 'direct') {
        return { ...this.#denial(rules, who, operation, resource, source), source }
      }
    }
    if (!isAllowed) return this.#denial(rules, who, operation, resource, asked)
    if (who.groups === undefined) return ALLOWED
    return { isAllowed, group: rules.decidingGroup(who, operation, resource, asked) }
  }

  #denial(
    rules: AclIndex,
    who: AclPrincipalAndHost,
    operation: AclOperation,
    resource: AclResource,
    name: string,
  ): Verdict {
    const findCause = (): DenialCause | undefined => {
      const deny = rules.findDeny(who, operation, resource, name)
      const acl = deny ?? (this.#options.allowsUnruled ? rules.findAclFor(resource, name) : undefined)
      // A closing ACL denies nothing itself, but its existence ends `allow.everyone.if.no.acl.found`.
      return acl && { acl, isClosing: deny === undefined }
    }
    return { isAllowed: false, group: who.groups && rules.decidingGroup(who, operation, resource, name), findCause }
  }

  #relevantGroups(names: readonly string[], rules: AclIndex | undefined): RelevantGroups {
    if (this.#groupCache === undefined || this.#groupCache.rules !== rules)
      this.#groupCache = { rules, of: new WeakMap() }
    const cached = this.#groupCache.of.get(names)
    if (cached !== undefined) return cached
    const groups = names.map((name) => USER_GROUP_PREFIX + name)
    const inAcls = groups.filter((group) => rules?.namesPrincipal(group))
    const superuser = groups.find((group) => this.#options.superusers.has(group))
    const relevant = { superuser, inAcls: inAcls.length === 0 ? undefined : inAcls }
    this.#groupCache.of.set(names, relevant)
    return relevant
  }
}

function noteAllowingGroup(requester: Requester, operation: AclOperation, group: string): void {
  // Many requests check these first, but no audited change rests on them.
  if (operation === AclOperation.describe || operation === AclOperation.describeConfigs) return
  const { allowedThrough = [] } = requester
  if (!allowedThrough.includes(group)) requester.allowedThrough = [...allowedThrough, group]
}
