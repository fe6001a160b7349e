// The report of what a cluster link failed to copy, stored in the destination cluster's metadata (decision 0057).

import { isLinked, type TopicLink } from './topic-link.ts'

/** These strings are persisted and must not change. */
export const LINK_PROBLEM_KINDS = ['topic', 'config', 'group', 'acl', 'quota', 'schema', 'transaction'] as const
export type LinkProblemKind = (typeof LINK_PROBLEM_KINDS)[number]

/**
 * An `error` means that the copy is missing or stale, and a `warning` that it differs from the source by design. These
 * strings are persisted.
 */
export const LINK_PROBLEM_SEVERITIES = ['error', 'warning'] as const
export type LinkProblemSeverity = (typeof LINK_PROBLEM_SEVERITIES)[number]

export interface LinkProblem {
  readonly kind: LinkProblemKind
  readonly severity: LinkProblemSeverity
  /**
   * The name of the topic (also for a config), partition, group, ACL, quota or subject. Null for all items of the kind.
   */
  readonly name: string | null
  readonly message: string
}

/** A group of problems that differ only in the item's name. A later version may store other kinds and severities. */
export interface LinkProblemSummary {
  readonly kind: string
  readonly severity: string
  readonly message: string
  /** The names of the affected items, as many as fit in the report. */
  readonly names: readonly string[]
  /**
   * The number of affected items, including those missing from `names`. 0 if the problem affects all items of its kind.
   */
  readonly count: number
}

export interface LinkReport {
  readonly sourceClusterId: string
  /**
   * Identifies the set of topics that the link copies. A new report replaces the stored one with the same source
   * cluster and selection.
   */
  readonly selection: string
  /** The time of the report, on the controller's clock. */
  readonly reportedAtMs: number
  /** The next report is due within this time. 0 if the link process has exited. */
  readonly leaseMs: number
  readonly problems: readonly LinkProblemSummary[]
}

export interface LinkProblemWithSource extends LinkProblemSummary {
  readonly sourceClusterId: string
}

export const LINK_REPORTS_MAX = 32
/** The maximum total length of all strings in one report. The limits below keep a report within it. */
export const LINK_REPORT_LENGTH_MAX = 200_000
/** These limits apply to each combination of kind and severity. */
const MESSAGES_MAX = 10
const NAMES_LENGTH_MAX = 10_000
const TEXT_LENGTH_MAX = 500
const OTHER_REASONS = "other reasons, which the link's log gives"

export const LINK_PROBLEM_KIND_TITLES: Readonly<Record<string, string>> = {
  topic: 'topics',
  config: 'topic configs',
  group: 'groups',
  acl: 'ACLs',
  quota: 'quotas',
  schema: 'schemas',
  transaction: 'transactions',
} satisfies Record<LinkProblemKind, string>

export const linkReportKey = (report: Pick<LinkReport, 'sourceClusterId' | 'selection'>): string =>
  JSON.stringify([report.sourceClusterId, report.selection])

export const isLinkReportLive = ({ reportedAtMs, leaseMs }: LinkReport, nowMs: number): boolean =>
  nowMs < reportedAtMs + leaseMs

export const truncateWithEllipsis = (text: string, lengthMax: number): string =>
  text.length <= lengthMax ? text : `${text.slice(0, lengthMax - 1).toWellFormed()}…`

/**
 * Groups problems for a report, errors first. Size limits apply per kind of problem, and problems that are not listed
 * are still counted.
 */
export function summarizeLinkProblems(problems: readonly LinkProblem[]): LinkProblemSummary[] {
  return LINK_PROBLEM_SEVERITIES.flatMap((severity) =>
    LINK_PROBLEM_KINDS.flatMap((kind) => {
      const own = problems.filter((problem) => problem.kind === kind && problem.severity === severity)
      const general = own.filter(({ name }) => name === null)
      const groups = [general, own.filter(({ name }) => name !== null)].flatMap((some) => [
        ...Map.groupBy(some, ({ message }) => truncateWithEllipsis(message, TEXT_LENGTH_MAX)),
      ])
      const others = groups.splice(MESSAGES_MAX).flatMap(([, same]) => same)
      if (others.length > 0) groups.push([OTHER_REASONS, others])
      return groups.map(([message, same]) => {
        const all = [...new Set(same.flatMap(({ name }) => name ?? []))].toSorted()
        const names = leading(all, NAMES_LENGTH_MAX / groups.length)
        return { kind, severity, message, names, count: all.length }
      })
    }),
  )
}

function leading(names: readonly string[], lengthMax: number): string[] {
  const kept: string[] = []
  let length = 0
  for (const name of names) {
    const text = truncateWithEllipsis(name, TEXT_LENGTH_MAX)
    length += text.length + 1
    if (length > lengthMax) break
    kept.push(text)
  }
  return kept
}

export const linkReportTextLength = (problems: readonly LinkProblemSummary[]): number =>
  problems
    .flatMap(({ kind, severity, message, names }) => [kind, severity, message, ...names])
    .reduce((sum, { length }) => sum + length + 1, 0)

/**
 * Returns the problems in the reports of running links. An expired report is included if its source cluster still has
 * linked topics.
 */
export function currentLinkProblems(
  reports: Iterable<LinkReport>,
  links: Iterable<Pick<TopicLink, 'phase' | 'sourceClusterId'>>,
  nowMs: number,
): LinkProblemWithSource[] {
  const sources = new Set<string>()
  for (const link of links) if (isLinked(link)) sources.add(link.sourceClusterId)
  return distinctLinkProblems(
    [...reports].filter((report) => sources.has(report.sourceClusterId) || isLinkReportLive(report, nowMs)),
  )
}

/**
 * Lists the problems in the reports, errors first. A problem that two links of one source both report is listed once.
 */
export function distinctLinkProblems(reports: readonly LinkReport[]): LinkProblemWithSource[] {
  const all = reports.flatMap(({ sourceClusterId, problems }) =>
    problems.map((problem) => ({ sourceClusterId, ...problem })),
  )
  const distinct = new Map(all.map((problem) => [JSON.stringify(problem), problem]))
  const rank = ({ severity }: LinkProblemWithSource): number => Number(severity !== 'error')
  return [...distinct.values()].toSorted((a, b) => rank(a) - rank(b))
}

export function linkSourcesWithoutReport(
  links: readonly Pick<TopicLink, 'sourceClusterId'>[],
  reports: readonly LinkReport[],
): string[] {
  const sources = new Set(links.map(({ sourceClusterId }) => sourceClusterId))
  for (const { sourceClusterId } of reports) sources.delete(sourceClusterId)
  return [...sources]
}
