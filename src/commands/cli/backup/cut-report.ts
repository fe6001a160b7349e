// Describes the cut of a backup, for `restore`, `backup verify` and `backup drill`, and defines their --transactions
// option. A restore aborts all transactions after the cut, because the backup may hold only part of them.

import type { Command } from 'commander'
import type { BackupCut } from '#side-processes/backup/cuts/find-cut.ts'
import type { PointInTimeBackupView } from '#side-processes/backup/open-backup.ts'
import { usageError } from '#foundation/base/failure.ts'
import { formatLocalTime } from '#foundation/env/node/dates.ts'
import { TRANSACTION_MODES, type TransactionMode } from '#side-processes/restore/chosen-topics.ts'
import type { CutChoice } from '#side-processes/restore/cut-choice.ts'
import { namesOf } from '#side-processes/restore/plan-warnings.ts'
import { formatTimeToSecond } from './backup-copy.ts'

/** `isPartial` means that some partitions could not be read, and may lack records of the cut's transactions. */
export type CutSummary = Pick<BackupCut, 'id' | 'atMs' | 'ageMs' | 'isPartial'>

export function addTransactionsOption(command: Command): Command {
  return command.option(
    '--transactions <cut|latest>',
    '"cut" aborts the transactions after the last consistent cut, so each is whole or absent; "latest" keeps every commit marker, ' +
      'so the last ones may be torn (default: cut, if it is recent and complete)',
  )
}

export function parseTransactionsOption(text: string | undefined): TransactionMode | undefined {
  const mode = TRANSACTION_MODES.find((mode) => mode === text)
  if (text !== undefined && mode === undefined) throw usageError(`--transactions: "${text}" is neither cut nor latest`)
  return mode
}

export const summarizeCut = (cut: BackupCut | undefined): CutSummary | null =>
  cut === undefined ? null : { id: cut.id, atMs: cut.atMs, ageMs: cut.ageMs, isPartial: cut.isPartial }

export function cutLines(cut: CutSummary | null | undefined): string[] {
  if (cut === null || cut === undefined) return []
  const age = `${(cut.ageMs / 1000).toFixed(1)} s before the end of the backup`
  return [`cut        ${formatTimeToSecond(cut.atMs)}, ${age}: transactions that committed later are aborted`]
}

/**
 * Warns that topics which another command restores may end at another cut, and gives the options that select this one.
 * `copy` is the id of the full backup, with its increments, that is being restored.
 */
export function otherTopicsLines(
  { otherTopics = [] }: CutChoice,
  { copy, atMs }: Pick<PointInTimeBackupView, 'copy' | 'atMs'>,
): string[] {
  if (otherTopics.length === 0) return []
  return [
    `transactions also used ${namesOf(otherTopics)}, which this command does not restore: an application that uses both sets of topics ` +
      `skips or repeats input unless all of them are restored with --copy ${copy} --at "${formatLocalTime(atMs)}"`,
  ]
}
