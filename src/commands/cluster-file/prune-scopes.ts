// Parses the values of `chronik apply --prune`. Each is a scope: a kind of resource, with an optional name or prefix.
// Within the scopes, the command deletes what its files do not declare.

import { usageError } from '#foundation/base/failure.ts'
import type { AclBinding } from '#foundation/security/acls/acl-binding.ts'
import { ACL_RESOURCE_KEYS, aclResourceOf } from './acl-entries.ts'
import { PRUNED_SECTIONS, type ClusterSpec } from './spec.ts'

export const PRUNE_KINDS = [...PRUNED_SECTIONS, 'topic-configs'] as const
type PruneKind = (typeof PRUNE_KINDS)[number]

const matches = (pattern: string, name: string): boolean =>
  pattern.endsWith('*') ? name.startsWith(pattern.slice(0, -1)) : name === pattern

export class PruneScopes {
  readonly #patterns = new Map<PruneKind, string[]>()

  /** Each scope is KIND, KIND:NAME or KIND:PREFIX*. Kinds without a name may be separated by commas. */
  constructor(scopes: readonly string[]) {
    for (const scope of scopes.flatMap((scope) => (scope.includes(':') ? scope : scope.split(',')))) {
      const [, kindText, pattern = '*'] = /^([^:]*)(?::(.*))?$/s.exec(scope)!
      const kind = PRUNE_KINDS.find((known) => known === kindText)
      const refuse = (advice: string) => usageError(`--prune ${scope}: ${advice}`)
      if (kind === undefined) throw refuse(`the scope must begin with one of ${PRUNE_KINDS.join(', ')}`)
      if (
        pattern === '' ||
        PRUNE_KINDS.some((known) => pattern.includes(`,${known}`)) ||
        (kind.startsWith('topic') && pattern.includes(',')) ||
        pattern.slice(0, -1).includes('*')
      ) {
        throw refuse('give one name, or one prefix followed by *; repeat --prune for more')
      }
      const isAclScope =
        /^(\*$|[A-Z]\w*:.)/.test(pattern) || ACL_RESOURCE_KEYS.some((key) => pattern.startsWith(`${key}:`))
      if (kind === 'acls' && !isAclScope)
        throw refuse('name principals or resources, as in acls:User:app-* or acls:topic:app.*')
      if (kind === 'acls' && /^\w+:\*$/.test(pattern)) {
        throw refuse('this could mean the wildcard ACLs or all; give a longer prefix, or just acls')
      }
      this.#patterns.set(kind, [...(this.#patterns.get(kind) ?? []), pattern])
    }
  }

  has(kind: PruneKind): boolean {
    return this.#patterns.has(kind)
  }

  covers(kind: PruneKind, name: string): boolean {
    // Names such as _schemas belong to other programs, so only a scope that spells out the underscore covers them.
    const isHidden = (pattern: string): boolean => kind === 'topics' && name.startsWith('_') && pattern === '*'
    return this.#patterns.get(kind)?.some((pattern) => matches(pattern, name) && !isHidden(pattern)) === true
  }

  /** Whether a scope has exactly this name, and not just a prefix of it. */
  names(kind: PruneKind, name: string): boolean {
    return this.#patterns.get(kind)?.includes(name) === true
  }

  coversAcl(acl: AclBinding): boolean {
    return this.has('acls') && (this.covers('acls', acl.principal) || this.covers('acls', aclResourceOf(acl).join(':')))
  }

  /** A missing section is more likely a forgotten file than the wish to delete everything. */
  problemsWith({ sections }: ClusterSpec): string[] {
    return PRUNED_SECTIONS.filter((kind) => this.has(kind) && !sections.has(kind)).map((kind) => {
      const empty = kind === 'acls' || kind === 'quotas' ? '[]' : '{}'
      return `--prune ${kind}: no file has ${kind}; to delete all in that scope, write "${kind}: ${empty}"`
    })
  }
}
