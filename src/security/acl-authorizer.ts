// Decides by the cluster's access rules, as Apache Kafka's StandardAuthorizer does: superusers may do everything; else whatever a rule
// denies is denied, and of the rest what a rule allows is allowed.

import type { AccessRules, RuledAsker } from './acl-index.ts'
import type { Asker, Authorizer } from './authorizer.ts'
import { Ruling } from './operation-sets.ts'
import { isNodePrincipal, principalText } from './principal.ts'
import type { AclOperation, AclResource } from './rights.ts'
import { ruleHost } from './rule-host.ts'

export interface RuleAuthorizerOptions {
  /** In force now; undefined: they are not known yet, and only superusers are let in. */
  readonly rules: () => AccessRules | undefined
  /** As `principalText` writes them. */
  readonly superusers: ReadonlySet<string>
  /** Whether everybody may do everything with a resource that no rule is for. */
  readonly allowsUnruled: boolean
  readonly onRefused: (refusal: AccessRefusal) => void
}

export interface AccessRefusal {
  readonly asker: Asker
  readonly operation: AclOperation
  readonly resource: AclResource
  /** Null: any of them. */
  readonly name: string | null
}

/** In place of a resource of the type that no rule names. */
const ANY_NAME = 'hardcode'

export class RuleAuthorizer implements Authorizer {
  readonly quiet: Authorizer
  readonly #options: RuleAuthorizerOptions

  constructor(options: RuleAuthorizerOptions) {
    this.#options = options
    this.quiet = {
      allows: (asker, operation, resource, name) =>
        this.#decides(asker, (rules, ruled) => this.#allowed(rules, ruled, operation, resource, name)),
      allowsAny: (asker, operation, resource) =>
        this.#decides(
          asker,
          (rules, ruled) =>
            this.#allowed(rules, ruled, operation, resource, ANY_NAME) || rules.allowsAny(ruled, operation, resource),
        ),
    }
  }

  allows(asker: Asker, operation: AclOperation, resource: AclResource, name: string): boolean {
    if (this.quiet.allows(asker, operation, resource, name)) return true
    this.#options.onRefused({ asker, operation, resource, name })
    return false
  }

  allowsAny(asker: Asker, operation: AclOperation, resource: AclResource): boolean {
    if (this.quiet.allowsAny(asker, operation, resource)) return true
    this.#options.onRefused({ asker, operation, resource, name: null })
    return false
  }

  #decides(asker: Asker, byRules: (rules: AccessRules, ruled: RuledAsker) => boolean): boolean {
    const { rules, superusers } = this.#options
    if (isNodePrincipal(asker.principal)) return true
    const principal = principalText(asker.principal)
    if (superusers.has(principal)) return true
    const known = rules()
    return known !== undefined && byRules(known, { principal, host: ruleHost(asker.clientHost) })
  }

  #allowed(
    rules: AccessRules,
    ruled: RuledAsker,
    operation: AclOperation,
    resource: AclResource,
    name: string,
  ): boolean {
    const ruling = rules.decide(ruled, operation, resource, name)
    if (ruling !== Ruling.none) return ruling === Ruling.allowed
    return this.#options.allowsUnruled && !rules.isRuled(resource, name)
  }
}
