// Authorizes requests by the cluster's ACLs, like Kafka's StandardAuthorizer. Superusers may do everything. For other principals, a
// Deny ACL takes precedence over an Allow ACL.

import { isLinkStagingTopic } from '../base/link-status.ts'
import type { AclIndex, AclPrincipalAndHost } from './acl-index.ts'
import type { Requester, Authorizer } from './authorizer.ts'
import { AclDecision } from './operation-sets.ts'
import { isNodePrincipal, principalText } from './principal.ts'
import { AclOperation, AclResource, CLUSTER_RESOURCE_NAME } from './acl-operations.ts'
import { normalizeAclHost } from './acl-host.ts'
import { type IpAddress, parseIpAddress } from './subnet.ts'

export interface AclAuthorizerOptions {
  /** Returns the current ACLs, or undefined if they are not loaded yet, in which case only superusers are allowed. */
  readonly rules: () => AclIndex | undefined
  /** Whether an Allow ACL for a subnet counts, which depends on the feature level. By default it does not. */
  readonly allowsSubnets?: () => boolean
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
}

/** A dummy resource name, which `allowsAny` uses to evaluate wildcard ACLs and `allow.everyone.if.no.acl.found`. */
const ANY_NAME = 'hardcode'

export class AclAuthorizer implements Authorizer {
  readonly quiet: Authorizer
  readonly #options: AclAuthorizerOptions
  /** The last parsed host, because one request may need thousands of decisions. */
  #parsed: { readonly host: string; readonly address: IpAddress | undefined } | undefined

  constructor(options: AclAuthorizerOptions) {
    this.#options = options
    this.quiet = {
      allows: (requester, operation, resource, name) =>
        this.#decides(requester, (rules, ruled) => this.#allowed(rules, ruled, operation, resource, name)),
      allowsAny: (requester, operation, resource) =>
        this.#decides(
          requester,
          (rules, ruled) =>
            this.#allowed(rules, ruled, operation, resource, ANY_NAME) || rules.allowsAny(ruled, operation, resource),
        ),
    }
  }

  allows(requester: Requester, operation: AclOperation, resource: AclResource, name: string): boolean {
    if (this.quiet.allows(requester, operation, resource, name)) return true
    this.#options.onRefused({ requester, operation, resource, name })
    return false
  }

  allowsAny(requester: Requester, operation: AclOperation, resource: AclResource): boolean {
    if (this.quiet.allowsAny(requester, operation, resource)) return true
    this.#options.onRefused({ requester, operation, resource, name: null })
    return false
  }

  readonly #addressOf = (host: string): IpAddress | undefined => {
    if (this.#parsed?.host !== host) this.#parsed = { host, address: parseIpAddress(host) }
    return this.#parsed.address
  }

  #decides(requester: Requester, byRules: (rules: AclIndex, ruled: AclPrincipalAndHost) => boolean): boolean {
    const { rules, superusers, allowsSubnets } = this.#options
    if (isNodePrincipal(requester.principal)) return true
    const principal = principalText(requester.principal)
    if (superusers.has(principal)) return true
    const known = rules()
    const host = normalizeAclHost(requester.clientHost)
    return (
      known !== undefined &&
      byRules(known, { principal, host, allowsSubnets: allowsSubnets?.() === true, addressOf: this.#addressOf })
    )
  }

  #allowed(
    rules: AclIndex,
    ruled: AclPrincipalAndHost,
    operation: AclOperation,
    resource: AclResource,
    name: string,
  ): boolean {
    // A staging topic holds other topics' records, and a failover writes them back. So only those who may run a link have access.
    if (resource === AclResource.topic && isLinkStagingTopic(name))
      return this.#allowed(rules, ruled, AclOperation.alter, AclResource.cluster, CLUSTER_RESOURCE_NAME)
    const ruling = rules.decide(ruled, operation, resource, name)
    if (ruling !== AclDecision.none) return ruling === AclDecision.allowed
    return this.#options.allowsUnruled && !rules.hasAclsFor(resource, name)
  }
}
