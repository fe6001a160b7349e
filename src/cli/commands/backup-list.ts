// `chronik backup list`: lists the backups in a store.

import { Command } from 'commander'
import { type BaseFacts, factsOfBases } from '../../backup/bases.ts'
import { bytesText } from '../terminal/amounts.ts'
import { secondsText } from '../backup/backup-copy.ts'
import { type GivenStore, withOpenStore, withStore } from '../backup/backup-store.ts'
import { textTable } from '../terminal/text-table.ts'
import type { BackupWorld } from '../backup/backup-options.ts'

interface Given extends GivenStore {
  readonly json?: boolean
}

export function list(world: () => BackupWorld): Command {
  return withStore(new Command('list'))
    .description('Lists the copies of all backups in a store, with the time range that each can restore.')
    .option('--json', 'print one JSON object per line')
    .action(async (_: unknown, own: Command) => {
      // The parent command `backup` has some of the same options and consumes them at any position.
      const given = own.optsWithGlobals<Given>()
      const here = world()
      await withOpenStore(here, given, async (store) => {
        const all = await factsOfBases(store)
        if (given.json === true) {
          await here.output.write(all.map((facts) => `${JSON.stringify(facts)}\n`).join(''))
        } else if (all.length === 0) here.say('there are no backups')
        else await here.output.write(textTable(HEAD, all.map(rowOf)))
      })
    })
}

const HEAD = ['name', 'from', 'to', 'size', 'cluster', 'copy']

function rowOf(facts: BaseFacts): readonly string[] {
  const { name, fromMs, toMs, bytes, clusterId, copy, isDamaged } = facts
  const from = isDamaged ? 'damaged' : fromMs === null ? 'not complete' : secondsText(fromMs)
  return [name, from, toMs === null ? '' : secondsText(toMs), bytesText(bytes), clusterId ?? '', copy]
}
