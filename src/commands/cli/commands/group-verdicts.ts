// How `chronik group describe` and `chronik group list` print the status of groups and their lag in time.

import {
  explainVerdict,
  type GroupVerdict,
  lagTimeText,
  needsExplanation,
  type PartitionProgress,
  secondsText,
  severityOf,
} from '#foundation/base/features/group-progress.ts'
import { textTable } from '#commands/cli-common/terminal/text-table.ts'

const ROWS_MAX = 20

/** The lines of a group's total lag and status. `verdict` is undefined if the coordinator reports none. */
export function verdictLines(lag: number | null, verdict: GroupVerdict | undefined): string {
  const waited =
    lag !== 0 && verdict !== undefined && verdict.lagSeconds !== null
      ? `  (the oldest unread record has waited ${lagTimeText(verdict)})`
      : ''
  const status = verdict?.status ?? "unknown  (the group's coordinator does not report it)"
  return `total lag ${lag ?? 'unknown'}${waited}\nstatus    ${status}\n`
}

/** A table of the partitions that need an explanation, worst first, or nothing if there are none. */
export function verdictTable(partitions: readonly PartitionProgress[], nowMs: number): string[] {
  const explained = partitions
    // The description of a streams group that is not ready already begins with the exact reason.
    .filter((row) => needsExplanation(row.cause?.kind === 'not-ready' ? { ...row, cause: null } : row))
    .toSorted((a, b) => severityOf(b.status) - severityOf(a.status) || (b.lagSeconds ?? 0) - (a.lagSeconds ?? 0))
  if (explained.length === 0) return []
  const rows = explained
    .slice(0, ROWS_MAX)
    .map((row) => [
      row.status,
      `${row.topic}-${row.partition}`,
      lagTimeText(row) ?? '-',
      row.lastAdvancedMs === null ? '-' : `${secondsText(Math.max(0, nowMs - row.lastAdvancedMs) / 1000)} ago`,
      explainVerdict(row),
    ])
  const rest = explained.length > ROWS_MAX ? `and ${explained.length - ROWS_MAX} more (--json lists all)\n` : ''
  return [textTable(['status', 'in', 'waited', 'advanced', 'why'], rows) + rest]
}
