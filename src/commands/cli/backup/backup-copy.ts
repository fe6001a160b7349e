// Selects the backup copy that `restore`, `backup verify` and `backup drill` read, and suggests alternatives if that copy
// is damaged.

import type { Command } from 'commander'
import { backupBaseIdOf, earliestRestoreMs, listBackupBases } from '#side-processes/backup/bases.ts'
import { MissingChunkError } from '#side-processes/backup/chain.ts'
import { backupFolderOf } from '#side-processes/backup/names.ts'
import { isDamagedBackupError } from '#side-processes/backup/object-footer.ts'
import { PointInTimeBackupView } from '#side-processes/backup/open-backup.ts'
import { Failure } from '#foundation/base/failure.ts'
import { formatLocalTime } from '#foundation/env/node/dates.ts'
import type { SelfTestingObjectStore } from '#foundation/objects/self-testing-store.ts'
import type { ObjectStore } from '#foundation/objects/object-store.ts'
import { listLaterBackups } from './ambiguous-choice.ts'
import type { NamedBackupOptions, BackupCliContext } from './backup-options.ts'
import { parseTimeOptionMs } from '#commands/cli-common/connect/cluster-access.ts'
import { plural } from '#commands/cli-common/terminal/amounts.ts'
import { suggestedBackupList } from '#commands/cli-common/terminal/suggestion.ts'

export interface BackupCopyOptions extends NamedBackupOptions {
  readonly at?: string
  readonly copy?: string
  /** False if `name` is the default. */
  readonly hasName: boolean
}

/** Commander assigns the options that a subcommand shares with `backup` to that parent, so this reads both. */
export function backupCopyOptionsOf<Options extends BackupCopyOptions>(command: Command): Options {
  const hasName = [command, command.parent].some((owner) => owner?.getOptionValueSource('name') === 'cli')
  return { ...command.optsWithGlobals<Options>(), hasName }
}

/** The copy is damaged; the message says how. */
export class DamagedCopy extends Error {
  override readonly name = 'DamagedCopy'
}

export function addBackupCopyOptions(command: Command): Command {
  return command
    .option('--at <time>', 'use the backup as it was at this time (default: its latest state)')
    .option('--copy <id>', 'use this copy from "chronik backup list" (default: the newest complete one)')
}

export const formatTimeToSecond = (ms: number): string => formatLocalTime(Math.floor(ms / 1000) * 1000)

export function reachText({ recordsUpToMs, staleness }: PointInTimeBackupView): string {
  const stale = staleness.partitions.length
  return `all records up to ${formatTimeToSecond(recordsUpToMs)}${stale === 0 ? '' : `, except in ${plural(stale, 'stale partition')}`}`
}

/**
 * Opens the selected backup copy and runs `action` on it. If the copy is damaged, throws a Failure that suggests an
 * older one.
 */
export async function withBackupCopy(
  context: BackupCliContext,
  { store, options }: { readonly store: SelfTestingObjectStore; readonly options: BackupCopyOptions },
  action: (backup: PointInTimeBackupView) => Promise<void>,
): Promise<void> {
  const { name, copy } = options
  const atMs = options.at === undefined ? undefined : parseTimeOptionMs(options.at, '--at', context)
  for (const warning of await store.checkReading(backupFolderOf(name))) context.say(`warning: ${warning}`)
  let backup: PointInTimeBackupView | undefined
  try {
    backup = await PointInTimeBackupView.open(store, { backup: name, atMs, copy })
    if (backup === undefined) {
      const which = copy === undefined ? '' : ` with the copy ${copy}`
      const then = atMs === undefined ? '' : ` as of ${formatLocalTime(atMs)}`
      const earliestMs = atMs === undefined ? undefined : await earliestRestoreMs(store, name, copy)
      const earliest = earliestMs === undefined ? '' : `: the earliest time is --at "${formatLocalTime(earliestMs)}"`
      throw new Failure(
        `there is no complete backup ${name}${which}${then}${earliest} (see ${suggestedBackupList(options)})`,
      )
    }
    // The backup's own time counts too, because the machine that wrote it may have a clock that is ahead.
    if (atMs !== undefined && atMs > Math.max(context.env.clock.nowMs(), backup.atMs)) {
      context.say(`warning: --at ${formatLocalTime(atMs)} is in the future; check its date and time zone`)
    }
    const later = copy === undefined ? await listLaterBackups(store, { name, endMs: backup.recordsUpToMs, atMs }) : []
    if (later.length > 0) {
      const newer = `the store has newer backups than ${name}: ${later.join(', ')} (see ${suggestedBackupList(options)})`
      if (!options.hasName) throw new Failure(`${newer}\nchoose one with --name ${later[0]}, or --name ${name}`)
      context.say(`warning: ${newer}`)
    }
    await action(backup)
  } catch (error) {
    if (!isDamagedBackupError(error) && !(error instanceof DamagedCopy)) throw error
    const older = await olderCopy(store, { name, atMs, before: backup?.copy ?? copy })
    const advice = [
      older === undefined
        ? 'There is no older complete copy.'
        : `An older copy has ${reachText(older)}: run the command again with --copy ${older.copy}`,
    ]
    if (error instanceof MissingChunkError) advice.push(...(await adviceBefore(error, store, options)))
    else if (older === undefined) {
      advice.push('Restoring single topics (--topic) or an earlier time (--at) may avoid the damage.')
    }
    throw new Failure([error.message, ...advice].join('\n'), { cause: error })
  }
}

/** Suggests the `--at` time, if any, that opens the backup as it was before the missing chunk was written. */
async function adviceBefore(
  { writtenMs }: MissingChunkError,
  store: ObjectStore,
  { name, copy }: BackupCopyOptions,
): Promise<readonly string[]> {
  if (writtenMs === undefined) return []
  const atMs = writtenMs - 1
  try {
    const before = await PointInTimeBackupView.open(store, { backup: name, atMs, copy })
    if (before === undefined) return []
    return [`With --at "${formatLocalTime(atMs)}", the backup has ${reachText(before)}.`]
  } catch (error) {
    if (!isDamagedBackupError(error)) throw error
    return []
  }
}

/** Returns the newest complete copy older than `before` whose index is readable. */
async function olderCopy(
  store: ObjectStore,
  which: { readonly name: string; readonly atMs: number | undefined; readonly before: string | undefined },
): Promise<PointInTimeBackupView | undefined> {
  const { name: backup, atMs, before } = which
  for (const copy of (await listBackupBases(store, backup)).map(backupBaseIdOf).toReversed()) {
    if (before !== undefined && copy >= before) continue
    try {
      const opened = await PointInTimeBackupView.open(store, { backup, atMs, copy })
      if (opened !== undefined) return opened
    } catch (error) {
      if (!isDamagedBackupError(error)) throw error
    }
  }
  return undefined
}
