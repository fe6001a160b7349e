// Without `--name` and `--at`, a restore takes the default backup as it was last. This file finds the cases in which
// the operator may mean something else: a later backup, or a deleted topic whose name a client has used again.

import { listBackupBases } from '#side-processes/backup/bases.ts'
import { listFolders } from '#side-processes/backup/lists.ts'
import { backupsFolder, baseStartMsOf } from '#side-processes/backup/names.ts'
import type { PointInTimeBackupView } from '#side-processes/backup/open-backup.ts'
import { backupRecordSizes } from '#side-processes/restore/topic-rounds.ts'
import { formatLocalTime } from '#foundation/env/node/dates.ts'
import type { ObjectStore } from '#foundation/objects/object-store.ts'
import { companionTopicsIn } from '#kafka/controller/metadata/companions-of-image.ts'
import { bytesText } from '#commands/cli-common/terminal/amounts.ts'

/**
 * Returns the other backups that began a copy after `endMs` and by `atMs`, newest first. The backup of a cluster that
 * replaces another does so, and one that merely shares the store rarely does. Throws ObjectStoreError.
 */
export async function listLaterBackups(
  store: Pick<ObjectStore, 'list'>,
  {
    name,
    endMs,
    atMs = Infinity,
  }: { readonly name: string; readonly endMs: number; readonly atMs?: number | undefined },
): Promise<string[]> {
  const later: { readonly name: string; readonly startMs: number }[] = []
  for (const folder of await listFolders(store, backupsFolder)) {
    const other = folder.slice(backupsFolder.length, -1)
    if (other === name) continue
    const starts = (await listBackupBases(store, other)).map((base) => baseStartMsOf(base) ?? -1)
    const startMs = starts.findLast((ms) => ms > endMs && ms <= atMs)
    if (startMs !== undefined) later.push({ name: other, startMs })
  }
  return later.toSorted((a, b) => b.startMs - a.startMs).map((backup) => backup.name)
}

/** One of the topics that have had a name. */
interface Namesake {
  /** The latest time from which the copy can restore it. */
  readonly lastMs: number
  /** Includes its companions, because a queue may have only delayed jobs. */
  readonly bytes: number
}

/** Refuses each name that also belonged to a deleted topic with records. Throws ObjectStoreError. */
export async function reusedNameRefusals(backup: PointInTimeBackupView, names: readonly string[]): Promise<string[]> {
  const { topics, topicsById } = await backup.metadata()
  const { byTopic } = await backupRecordSizes(backup)
  // The search reads every version of the metadata, which most copies don't need.
  if ([...byTopic.keys(), ...(await backup.deletedTopics())].every((id) => topicsById.has(id))) return []
  const found = await findNamesakes(
    backup,
    names.filter((name) => topics.has(name)),
  )
  return [...found].flatMap(([name, namesakes]) =>
    namesakes.slice(1).some(({ bytes }) => bytes > 0) ? choiceLines(name, namesakes) : [],
  )
}

/** For each topic that the backup lacks, suggests an `--at` time at which it still existed. Throws ObjectStoreError. */
export async function deletedTopicHints(backup: PointInTimeBackupView, names: readonly string[]): Promise<string[]> {
  const { topics } = await backup.metadata()
  const found = await findNamesakes(
    backup,
    names.filter((name) => !topics.has(name)),
  )
  return [...found].flatMap(([name, namesakes]) => {
    if (namesakes.length > 1) return choiceLines(name, namesakes)
    return namesakes[0] === undefined
      ? `if topic ${name} was deleted, set --at to a time before the deletion ("chronik backup list" shows the time range of each copy)`
      : `topic ${name} was deleted: --at "${formatLocalTime(namesakes[0].lastMs)}" restores it as it was last backed up`
  })
}

const choiceLines = (name: string, namesakes: readonly Namesake[]): string[] => [
  `topic ${name} was deleted and created again, so the backup has ${namesakes.length} topics of that name. Choose one (newest first):`,
  ...namesakes.map(({ lastMs, bytes }) => `  --at "${formatLocalTime(lastMs)}" has ${bytesText(bytes)} of records`),
]

/** Lists each name's topics in the copy's recent metadata, newest first. */
async function findNamesakes(
  backup: PointInTimeBackupView,
  names: readonly string[],
): Promise<ReadonlyMap<string, readonly Namesake[]>> {
  const found = new Map(names.map((name) => [name, [] as Namesake[]]))
  if (names.length === 0) return found
  const { byTopic } = await backupRecordSizes(backup)
  const seen = new Set<string>()
  for await (const { state, lastMs } of backup.recentMetadata()) {
    for (const [name, namesakes] of found) {
      const id = state.topics.get(name)?.id
      if (id === undefined || seen.has(id)) continue
      seen.add(id)
      const companions = companionTopicsIn(state).companionsOf(name)
      const ids = new Set([id, ...companions.flatMap(({ topic }) => state.topics.get(topic)?.id ?? [])])
      namesakes.push({ lastMs, bytes: [...ids].reduce((sum, topicId) => sum + (byTopic.get(topicId) ?? 0), 0) })
    }
  }
  return found
}
