// The plan of `chronik apply`: the changes that would make a cluster match its YAML files, and how they are printed.

import { usageError } from '#foundation/base/failure.ts'
import type { BulkRefusals } from '#clients/client/admin/bulk-changes.ts'
import type { ErrorName } from '#foundation/protocol/error-codes.ts'

/**
 * A `lockout` takes away the caller's own access. `open-access` removes a resource's last ACL, which opens it to
 * everybody, or adds an ACL that probably leaves more access than it should.
 */
export const APPLY_CONSENTS = [
  'topic-deletion',
  'shorter-retention',
  'moved-keys',
  'fewer-replicas',
  'lockout',
  'open-access',
  'deny-removal',
  'superuser-deletion',
  'subject-in-use',
] as const
export type ApplyConsent = (typeof APPLY_CONSENTS)[number]

export interface PlannedChange {
  readonly action: 'create' | 'update' | 'delete'
  readonly kind: 'cluster' | 'registry' | 'topic' | 'user' | 'acl' | 'quota' | 'group' | 'subject'
  readonly name: string
  readonly details: readonly string[]
}

/** Carries out some changes, and returns the reasons of those that the cluster refused. It may also throw a refusal. */
export type ApplyStep = () => Promise<readonly string[] | void>

export class ClusterPlan {
  readonly changes: PlannedChange[] = []
  readonly consents: { readonly consent: ApplyConsent; readonly reason: string }[] = []
  /** What was skipped or could not be compared, and what is valid but probably a mistake. */
  readonly warnings = new Set<string>()
  /** Why the plan can't be carried out. */
  readonly problems: string[] = []
  /** Why the cluster would stop the plan halfway. Unlike a problem, this leaves a check its usual result. */
  readonly deadEnds: string[] = []
  /** The topics that no file declares, and that may delete more because a default changes. */
  readonly shortenedUndeclared: string[] = []
  /** Whether the plan changes a default that was set dynamically. */
  replacesDynamicDefault = false
  /** Whether the files declare cluster-wide defaults that the caller may not read. */
  hasUnreadableDefaults = false
  /** Whether a topic has a skipped default of an export as an override, as if an earlier run had created it. */
  hasCopiedTopics = false

  add(
    action: PlannedChange['action'],
    kind: PlannedChange['kind'],
    name: string,
    details: readonly string[] = [],
  ): void {
    this.changes.push({ action, kind, name, details })
  }

  needs(consent: ApplyConsent, reason: string): void {
    this.consents.push({ consent, reason })
  }

  get neededConsents(): ApplyConsent[] {
    return APPLY_CONSENTS.filter((kind) => this.consents.some(({ consent }) => consent === kind))
  }

  text(): string {
    if (this.changes.length === 0) return 'No changes.\n'
    const counts = Object.keys(SIGNS).map(
      (kind) => `${this.changes.filter(({ action }) => action === kind).length} to ${kind}`,
    )
    const lines = [
      ...this.changes.flatMap((change) => [plannedChangeTitle(change), ...change.details.map((line) => `    ${line}`)]),
      '',
      ...this.consents.map(({ consent, reason }) => `! ${reason} (needs --allow ${consent})`),
      `Plan: ${counts.join(', ')}.`,
    ]
    // A line break in a name must not pass for another change.
    return lines.map((line) => `${line.replaceAll('\n', '\\n')}\n`).join('')
  }

  json(): string {
    return `${JSON.stringify({ changes: this.changes, consents: this.consents, warnings: [...this.warnings] })}\n`
  }
}

const SIGNS = { create: '+', update: '~', delete: '-' } as const

export const plannedChangeTitle = ({ action, kind, name }: PlannedChange): string => `${SIGNS[action]} ${kind} ${name}`

/** Parses lists that are separated by commas. `place` is their option or variable. */
export function parseApplyConsents(lists: readonly string[], place: string): ApplyConsent[] {
  const words = lists.flatMap((list) => list.split(',')).map((word) => word.trim())
  return words.filter(Boolean).map((word) => {
    const consent = APPLY_CONSENTS.find((consent) => consent === word)
    if (consent === undefined) throw usageError(`${place}: "${word}" is not one of ${APPLY_CONSENTS.join(', ')}`)
    return consent
  })
}

/**
 * `doneIf` are the errors of a change that an earlier attempt or another run has made. The final comparison checks that
 * it has.
 */
export function refusalMessages(refusals: BulkRefusals, ...doneIf: ErrorName[]): string[] {
  return [...refusals.values()].filter(({ error }) => !doneIf.includes(error)).map(({ message }) => message)
}
