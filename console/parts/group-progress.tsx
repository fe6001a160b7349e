// A group's status and lag in time, and the partitions that need attention, each with the way to its remedy.

import {
  explainVerdict,
  firstSuspectOffset,
  type GroupVerdict,
  hasSkippedByAccident,
  isAlarm,
  lagTimeText,
  needsAttention,
  needsExplanation,
  type ProgressStatus,
  secondsText,
  severityOf,
} from '#foundation/base/features/group-progress.ts'
import type { GroupDetail, GroupOffset } from '../api/types.ts'
import { href } from '../live/route.ts'
import { pluralize, UNKNOWN } from '../words/format.ts'
import { escapeInvisibleCharacters } from '../words/visible.ts'
import { Panel } from './page.tsx'
import type { Column } from './sorting.tsx'

export const MOODS: Readonly<Record<ProgressStatus, string>> = {
  ok: 'good',
  unknown: '',
  behind: 'warn',
  stopped: 'warn',
  stuck: 'bad',
  missed: 'bad',
}
const PROBLEMS_MAX = 5
/** No single message is at fault, so skipping one would not help. */
const BLAMELESS_CAUSES: ReadonlySet<string> = new Set([
  'not-ready',
  'quota',
  'offline',
  'failing',
  'periodic',
  'no-consumer',
  'reset',
])

export function ProgressMark({ verdict }: { readonly verdict: GroupVerdict }) {
  const { status, cause, skipped, retentionRisk } = verdict
  return (
    <span title={escapeInvisibleCharacters(explainVerdict(verdict))}>
      <span class={`mark ${MOODS[status]}`}>{status}</span> {cause !== null && <span class="badge">{cause.kind}</span>}{' '}
      {skipped !== null && <span class={`badge ${skipped.by === 'reset' ? '' : 'behind'}`}>skipped records</span>}{' '}
      {retentionRisk !== null && (
        <span class="badge behind">retention in ≥ {secondsText(retentionRisk.secondsLeft)}</span>
      )}
    </span>
  )
}

/** The status, unless only retention or skipped records are the problem. */
export function ProblemMark({ verdict }: { readonly verdict: GroupVerdict }) {
  const { status, retentionRisk } = verdict
  if (!isAlarm(status) && hasSkippedByAccident(verdict)) return <span class="mark bad">skipped</span>
  if (!isAlarm(status) && retentionRisk !== null) return <span class="mark warn">at risk</span>
  return <span class={`mark ${MOODS[status]}`}>{status}</span>
}

export const lagTimeColumn: Column<GroupVerdict> = {
  title: 'Lag in time',
  value: (row) => row.lagSeconds,
  show: (row) => lagTimeText(row) ?? UNKNOWN,
  number: true,
  minor: true,
}

export const progressColumns: readonly Column<GroupVerdict>[] = [
  lagTimeColumn,
  { title: 'Status', value: (row) => severityOf(row.status), show: (row) => <ProgressMark verdict={row} /> },
]

interface ProblemProps {
  readonly group: GroupDetail
  readonly onSkip: (row: GroupOffset) => void
}

export function ProgressProblems({ group, onSkip }: ProblemProps) {
  const rows = group.offsets
    .filter(needsExplanation)
    .toSorted((a, b) => severityOf(b.status) - severityOf(a.status) || (b.lagSeconds ?? 0) - (a.lagSeconds ?? 0))
  return (
    <>
      <Explanations title="Needs attention" rows={rows.filter(needsAttention)} group={group} onSkip={onSkip} />
      <Explanations title="Notes" rows={rows.filter((row) => !needsAttention(row))} group={group} onSkip={onSkip} />
    </>
  )
}

function Explanations(props: ProblemProps & { readonly title: string; readonly rows: readonly GroupOffset[] }) {
  const { title, rows, group, onSkip } = props
  if (rows.length === 0) return null
  return (
    <div class="attention">
      <Panel title={title}>
        {rows.slice(0, PROBLEMS_MAX).map((row) => (
          <p key={`${row.topic}/${row.partition}`}>
            <ProblemMark verdict={row} /> in{' '}
            <strong>
              {row.topic}-{row.partition}
            </strong>
            : {escapeInvisibleCharacters(explainVerdict(row))}.{' '}
            {row.lastAdvancedMs !== null &&
              `It last advanced ${secondsText(Math.max(0, Date.now() - row.lastAdvancedMs) / 1000)} ago. `}
            {isStuckAtUnknownOffset(group, row) ? (
              <UnknownOffsetRemedy row={row} onSkip={onSkip} />
            ) : (
              <Remedy group={group} row={row} onSkip={onSkip} />
            )}
          </p>
        ))}
        {rows.length > PROBLEMS_MAX && (
          <p>The offsets below show {pluralize(rows.length - PROBLEMS_MAX, 'more partition')}.</p>
        )}
      </Panel>
    </div>
  )
}

const isStuckAtUnknownOffset = ({ type }: GroupDetail, row: GroupOffset): boolean =>
  type !== 'share' &&
  row.status === 'stuck' &&
  row.committed === null &&
  row.oldestUnreadOffset === null &&
  row.cause?.kind !== 'transaction' &&
  row.cause?.kind !== 'not-ready'

function UnknownOffsetRemedy({ row, onSkip }: Pick<ProblemProps, 'onSkip'> & { readonly row: GroupOffset }) {
  const query = { partition: String(row.partition), from: 'oldest' }
  return (
    <>
      Without a commit, the offset that blocks it is not known.{' '}
      <a href={href(['messages', row.topic], query)}>Show the first messages</a>{' '}
      <button type="button" onClick={() => onSkip(row)}>
        Skip to an offset…
      </button>
    </>
  )
}

function Remedy({ group, row, onSkip }: ProblemProps & { readonly row: GroupOffset }) {
  const { topic, partition, status, cause, oldestUnreadOffset: next } = row
  if (cause?.kind === 'transaction') return <a href={href(['transactions'])}>Show the open transactions</a>
  const mayBeBlocked = status === 'stuck' || status === 'stopped' || cause?.kind === 'no-first-commit'
  if (next === null || !mayBeBlocked || BLAMELESS_CAUSES.has(cause?.kind ?? '')) return null
  const from = (at: number): string =>
    href(['messages', topic], { partition: String(partition), from: 'offset', at: String(at) })
  // Resetting a share group would deliver its finished records again, and it gives up on a failing record by itself.
  if (group.type === 'share') return <a href={from(next)}>Show the message at offset {next}</a>
  const first = firstSuspectOffset({ ...row, oldestUnreadOffset: next })
  return (
    <>
      If a message blocks it, only the consumer's log says which. It can be the one at offset {next}, a later one, or
      one of another partition.{' '}
      {first < next && `With auto-commit, librdkafka may already have committed it: then it is offset ${first}. `}
      <a href={from(first)}>Show these messages</a>{' '}
      <button type="button" onClick={() => onSkip(row)}>
        Skip to an offset…
      </button>
    </>
  )
}
