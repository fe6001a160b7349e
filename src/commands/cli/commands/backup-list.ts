// `chronik backup list`: lists the backups in a store. A copy (in code, a base) is a full backup plus the increments
// that were appended to it.

import { Command } from 'commander'
import { type BackupBaseInfo, describeBackupBases } from '#side-processes/backup/bases.ts'
import { bytesText } from '#commands/cli-common/terminal/amounts.ts'
import { formatTimeToSecond } from '../backup/backup-copy.ts'
import { type BackupStoreOptions, withBackupStore, addStoreOptions } from '../backup/backup-store.ts'
import { textTable } from '#commands/cli-common/terminal/text-table.ts'
import type { BackupCliContext } from '../backup/backup-options.ts'

interface Flags extends BackupStoreOptions {
  readonly json?: boolean
}

export function backupListCommand(getContext: () => BackupCliContext): Command {
  return addStoreOptions(new Command('list'))
    .description('Lists the copies of all backups in a store, with the time range that each can restore.')
    .option('--json', 'print one JSON object per line')
    .action(async (_: unknown, own: Command) => {
      // Commander assigns options shared with the parent command `backup` to the parent, so read the options of both.
      const options = own.optsWithGlobals<Flags>()
      const context = getContext()
      await withBackupStore(context, options, async (store) => {
        const all = await describeBackupBases(store)
        if (options.json === true) {
          await context.output.write(all.map((facts) => `${JSON.stringify(facts)}\n`).join(''))
        } else if (all.length === 0) context.say('there are no backups')
        else await context.output.write(textTable(HEAD, all.map(rowOf)))
      })
    })
}

const HEAD = ['name', 'records up to', 'earliest --at', 'latest --at', 'size', 'cluster', 'copy']

/** Rounds up, because `--at` leaves out every chunk that was written after the time that it is given. */
const restorableTime = (ms: number): string => formatTimeToSecond(Math.ceil(ms / 1000) * 1000)

function rowOf(facts: BackupBaseInfo): readonly string[] {
  const { name, fromMs, toMs, upToMs, recordsUpToMs, bytes, clusterId, copy, isDamaged } = facts
  const reach =
    recordsUpToMs === null
      ? 'not complete'
      : `${formatTimeToSecond(recordsUpToMs)}${upToMs === null ? ' (partial)' : ''}`
  const range = [fromMs, toMs].map((ms) => (ms === null ? '' : restorableTime(ms)))
  return [name, isDamaged ? 'damaged' : reach, ...range, bytesText(bytes), clusterId ?? '', copy]
}
