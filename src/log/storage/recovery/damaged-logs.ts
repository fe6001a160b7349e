// Lists the logs, with their voters, that a directory held before its journal was damaged. The node uses the list to
// decide whether it may discard those logs (law R5 in docs/laws.md).

import type { EpochStart } from '#foundation/base/epoch-table.ts'
import type { Disk } from '#foundation/env/disk.ts'
import { readWholeFile } from '../files.ts'
import { intactJournalFrames } from '../journal/journal-reader.ts'
import type { JournalRecord } from '../journal/journal-record.ts'
import { JournalSlots } from '../journal/journal-slots.ts'
import type { DamagedLog } from '../store.ts'

/** Returns the `known` logs plus those created in any readable frame. Some may have been dropped since. */
export async function logsInJournal(disk: Disk, journal: string, known: readonly DamagedLog[]): Promise<DamagedLog[]> {
  const logs = [...known]
  /** For each log incarnation, the latest epoch start that includes a voter set. */
  const latest = new Map<number, EpochStart>()
  for (const { name } of await disk.list(journal)) {
    if (!JournalSlots.isSlotName(name)) continue
    for (const { records } of intactJournalFrames(await readWholeFile(disk, `${journal}/${name}`))) {
      for (const { record } of records) {
        if (record.type === 'create') {
          logs.push({ id: record.id, directory: record.directory, descriptor: record.descriptor })
        }
        const start = startWithVoters(record)
        if (start !== undefined && start.epoch > (latest.get(record.incarnation)?.epoch ?? -1)) {
          latest.set(record.incarnation, start)
        }
      }
    }
  }
  const replayed = new Map(known.map((log) => [incarnationOf(log), log.voters]))
  return logs.map((log) => {
    const voters = latest.get(incarnationOf(log))?.voters ?? replayed.get(incarnationOf(log))
    return voters === undefined ? log : { ...log, voters }
  })
}

function startWithVoters(record: JournalRecord): EpochStart | undefined {
  if (record.type === 'install') return record.epochs.findLast(({ voters }) => voters !== undefined)
  return record.type === 'epoch-start' && record.voters !== undefined ? record : undefined
}

/** Parses the incarnation number from the end of the log's folder name. */
const incarnationOf = ({ directory }: DamagedLog): number => Number(directory.slice(directory.lastIndexOf('.') + 1))
