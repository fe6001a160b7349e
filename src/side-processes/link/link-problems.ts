// Collects what a cluster link could not copy from its source, for `chronik link status` and the metrics. Each kind of
// metadata, such as ACLs or group offsets, is copied in periodic rounds. A kind is reported as stale if its last round
// failed or is too old.

import { messageOfError } from '#foundation/base/error-text.ts'
import {
  LINK_PROBLEM_KIND_TITLES,
  type LinkProblem,
  type LinkProblemKind,
} from '#foundation/base/features/link-report.ts'
import type { Clock, Logger } from '#foundation/env/env.ts'
import { isoTimeOf } from '#foundation/objects/iso-time.ts'

/** Longer than the longest pause between two rounds. */
const STALE_MS = 90_000

/** The log field for a problem's name, where it is not the kind. */
const LOG_FIELDS: Partial<Record<LinkProblemKind, string>> = { config: 'topic', transaction: 'partition' }

/** What has rounds of its own, but is reported under another kind, because the kinds are stored. */
const KINDS_OF_SUBPARTS = {
  selection: 'topic',
  'queue-configs': 'config',
  'group-configs': 'group',
  revocations: 'acl',
} as const satisfies Record<string, LinkProblemKind>

export type LinkPart = LinkProblemKind | keyof typeof KINDS_OF_SUBPARTS

const isSubpart = (part: LinkPart): part is keyof typeof KINDS_OF_SUBPARTS => Object.hasOwn(KINDS_OF_SUBPARTS, part)
const kindOf = (part: LinkPart): LinkProblemKind => (isSubpart(part) ? KINDS_OF_SUBPARTS[part] : part)

/** `promote` looks for this message in the stored reports, so it must not change. */
export const skippedMessage = (option: string): string => `not copied (${option})`

interface Part {
  problems: readonly LinkProblem[]
  /** Why the last round ended early. */
  failure: string | undefined
  /** When the source was read for the last completed round. Everything except `problems` was copied as of then. */
  copied: { readonly monotonicMs: number; readonly text: string } | undefined
}

export class LinkProblems {
  readonly #clock: Clock
  readonly #log: Logger
  /** The warnings about each command-line option. */
  readonly #ofOptions = new Map<string, readonly LinkProblem[]>()
  readonly #parts = new Map<LinkPart, Part>()
  /** Since when topic discovery has been failing. It runs most often, so it is the first to notice a lost source. */
  #outage: { readonly sinceMs: number; readonly reason: string } | undefined

  constructor(clock: Clock, log: Logger) {
    this.#clock = clock
    this.#log = log
  }

  /** Declares that the link copies this kind of metadata, so it is reported as missing until a round completes. */
  expect(kind: LinkProblemKind): void {
    this.#partOf(kind)
  }

  /**
   * Records a round that read the source at `asOfMs` (monotonic, or -Infinity if it has not read everything yet). Logs
   * new problems.
   */
  copied(kind: LinkPart, problems: readonly LinkProblem[], asOfMs: number): void {
    const part = this.#partOf(kind)
    const known = new Set(part.problems.map((problem) => JSON.stringify(problem)))
    for (const problem of problems) {
      if (known.has(JSON.stringify(problem))) continue
      const item = problem.name === null ? {} : { [LOG_FIELDS[problem.kind] ?? problem.kind]: problem.name }
      this.#log.warn(`${LINK_PROBLEM_KIND_TITLES[problem.kind]}: ${problem.message}`, item)
    }
    part.problems = problems
    part.failure = undefined
    if (kind === 'topic') this.#outage = undefined
    if (asOfMs === -Infinity) return
    const atMs = this.#clock.nowMs() - (this.#clock.monotonicMs() - asOfMs)
    part.copied = { monotonicMs: asOfMs, text: isoTimeOf(Math.floor(atMs / 1000) * 1000) }
  }

  /** Records that the operator excluded this kind of metadata with the command-line `option`. */
  skipped(kind: LinkPart, option: string): void {
    this.warnOfOption(option, kindOf(kind), [skippedMessage(option)])
  }

  /** Replaces the warnings about the command-line `option`. */
  warnOfOption(option: string, kind: LinkProblemKind, messages: readonly string[]): void {
    this.#ofOptions.set(
      option,
      messages.map((message) => ({ kind, severity: 'warning', name: null, message })),
    )
  }

  failed(kind: LinkPart, error: unknown): void {
    const reason = messageOfError(error)
    this.#partOf(kind).failure = reason
    if (kind === 'topic') this.#outage ??= { sinceMs: this.#clock.monotonicMs(), reason }
  }

  isFailing(kind: LinkPart): boolean {
    const part = this.#parts.get(kind)
    return part?.failure !== undefined || (part?.problems ?? []).some(({ severity }) => severity === 'error')
  }

  get all(): LinkProblem[] {
    const found = [...this.#parts].flatMap(([kind, part]) => {
      const reason = this.#whyStale(part)
      if (reason === undefined) return part.problems
      const message = isSubpart(kind) ? `${kind}: ${reason}` : reason
      return [{ kind: kindOf(kind), severity: 'error', name: null, message } as const, ...part.problems]
    })
    return [...found, ...[...this.#ofOptions.values()].flat()]
  }

  #whyStale({ failure, copied }: Part): string | undefined {
    if (copied === undefined)
      return `not copied since the link process started: ${failure ?? 'the first round is under way'}`
    const outage = this.#outage
    const predatesOutage = outage !== undefined && copied.monotonicMs <= outage.sinceMs
    const reason = failure ?? (predatesOutage ? outage.reason : undefined)
    if (reason === undefined && this.#clock.monotonicMs() - copied.monotonicMs < STALE_MS) return undefined
    return `stale since ${copied.text}: ${reason ?? 'a round is under way'}`
  }

  #partOf(kind: LinkPart): Part {
    return this.#parts.getOrInsertComputed(kind, () => ({ problems: [], failure: undefined, copied: undefined }))
  }
}
