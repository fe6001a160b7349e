// Formats the results of the `chronik link` commands as text or JSON. A *notice* is one warning or problem, which may
// name a topic or partition.

import {
  LINK_PROBLEM_KIND_TITLES,
  type LinkProblem,
  type LinkProblemSummary,
} from '#foundation/base/features/link-report.ts'
import type { LinkStatus } from '#foundation/base/features/link-status.ts'
import { escapeControlCharacters } from '#foundation/base/text/visible-text.ts'
import { plural, timeLeftText } from '#commands/cli-common/terminal/amounts.ts'
import type { LinkCommandOptions, LinkCliContext } from './options.ts'

export interface LinkNotice {
  readonly topic: string | null
  readonly partition?: number | null
  readonly message: string
}

const NAMES_SHOWN_MAX = 20
const LINES_SHOWN_MAX = 50

/** Prints the value with --json, and otherwise the paragraphs that are not empty. */
export function printLinkResult(
  context: LinkCliContext,
  { json }: LinkCommandOptions,
  value: object,
  paragraphs: readonly string[],
): Promise<void> {
  const text = paragraphs
    .map((paragraph) => paragraph.trimEnd())
    .filter((paragraph) => paragraph !== '')
    .join('\n\n')
  return context.output.write(`${json === true ? JSON.stringify(value) : text}\n`)
}

export function formatNameList(names: readonly string[]): string {
  const more = names.length - NAMES_SHOWN_MAX
  return names.slice(0, NAMES_SHOWN_MAX).join(', ') + (more > 0 ? ` and ${more} more` : '')
}

/** Formats remarks as a titled paragraph with one line per distinct message. Returns '' if there are no remarks. */
export function formatLinkNotices(title: string, remarks: readonly LinkNotice[]): string {
  const lines = Array.from(
    Map.groupBy(remarks, ({ message }) => message),
    ([message, same]) => {
      const names = same.flatMap(({ topic, partition = null }) =>
        topic === null ? [] : partition === null ? topic : `${topic}-${partition}`,
      )
      return `  ${escapeControlCharacters(names.length === 0 ? message : `${formatNameList(names)}: ${message}`)}`
    },
  )
  const more = lines.splice(LINES_SHOWN_MAX).length
  if (more > 0) lines.push(`  and ${more} more, which --json lists`)
  return lines.length === 0 ? '' : [`${title}:`, ...lines].join('\n')
}

export const linkNoticeWithoutTopic = (message: string): LinkNotice => ({ topic: null, message })

function problemText({ kind, message, names, count }: LinkProblemSummary): string {
  const more = count > names.length ? ` and ${count - names.length} more` : ''
  const items = count === 0 ? '' : ` (${names.join(kind === 'acl' || kind === 'quota' ? '; ' : ', ')}${more})`
  return `${LINK_PROBLEM_KIND_TITLES[kind] ?? kind}${items}: ${message}`
}

export const linkNoticesWithSeverity = (
  problems: readonly LinkProblemSummary[],
  severity: 'error' | 'warning',
): LinkNotice[] =>
  problems
    .filter((problem) => (problem.severity === 'error') === (severity === 'error'))
    .map((problem) => linkNoticeWithoutTopic(problemText(problem)))

/** Groups problems by kind, severity and message. Each group lists all affected names, without truncation. */
export function groupLinkProblems(problems: readonly LinkProblem[]): LinkProblemSummary[] {
  const groups = Map.groupBy(problems, ({ kind, severity, message }) => `${kind} ${severity} ${message}`)
  return Array.from(groups.values(), (same) => {
    const { kind, severity, message } = same[0]!
    const names = same.flatMap(({ name }) => name ?? [])
    return { kind, severity, message, names, count: names.length }
  })
}

export const topicProblemNotices = (topics: readonly LinkStatus[]): LinkNotice[] =>
  topics.flatMap(({ topic, problems }) => problems.map((problem) => ({ topic, ...problem })))

export const sumOf = <T>(items: readonly T[], amountOf: (item: T) => number | null): number =>
  items.reduce((sum, item) => sum + (amountOf(item) ?? 0), 0)

export const lagText = (seconds: number): string => (seconds < 10 ? `${seconds.toFixed(1)} s` : timeLeftText(seconds))

export const formatTopicPartitionCounts = (topics: readonly { readonly partitions: number }[]): string =>
  `${plural(topics.length, 'topic')} with ${plural(
    sumOf(topics, ({ partitions }) => partitions),
    'partition',
  )}`

export const unknownLinkStatusWarning = (sourceClusterId: string): string =>
  `it is not known whether the topics, group offsets and metadata of cluster ${sourceClusterId} are complete: ` +
  'its link has not reported yet'
