// Decides by the cluster's access rules, as Apache Kafka's StandardAuthorizer does: superusers may do everything; else whatever a rule
// denies is denied, and of the rest what a rule allows is allowed.

import type { AclIndex, AclSubject } from './acl-index.ts'
import type { Requester, Authorizer } from './authorizer.ts'
import { Ruling } from './operation-sets.ts'
import { isNodePrincipal, principalText } from './principal.ts'
import type { AclOperation, AclResource } from './rights.ts'
import { ruleHost } from './rule-host.ts'

export interface AclAuthorizerOptions {
  /** In force now; undefined: they are not known yet, and only superusers are let in. */
  readonly rules: () => AclIndex | undefined
  /** As `principalText` writes them. */
  readonly superusers: ReadonlySet<string>
  /** Whether everybody may do everything with a resource that no rule is for. */
  readonly allowsUnruled: boolean
  readonly onRefused: (refusal: AccessRefusal) => void
}

export interface AccessRefusal {
  readonly requester: Requester
  readonly operation: AclOperation
  readonly resource: AclResource
  /** Null: any of them. */
  readonly name: string | null
}

/** In place of a resource of the type that no rule names. */
const ANY_NAME = 'hardcode'

export class AclAuthorizer implements Authorizer {
  readonly quiet: Authorizer
  readonly #options: AclAuthorizerOptions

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

  #decides(requester: Requester, byRules: (rules: AclIndex, ruled: AclSubject) => boolean): boolean {
    const { rules, superusers } = this.#options
    if (isNodePrincipal(requester.principal)) return true
    const principal = principalText(requester.principal)
    if (superusers.has(principal)) return true
    const known = rules()
    return known !== undefined && byRules(known, { principal, host: ruleHost(requester.clientHost) })
  }

  #allowed(rules: AclIndex, ruled: AclSubject, operation: AclOperation, resource: AclResource, name: string): boolean {
    const ruling = rules.decide(ruled, operation, resource, name)
    if (ruling !== Ruling.none) return ruling === Ruling.allowed
    return this.#options.allowsUnruled && !rules.isRuled(resource, name)
  }
}
