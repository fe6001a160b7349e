// Refuses to restore topics of which the backup knows that it lacks something. No restore can mend that, but another
// copy or a surviving disk may have more, so the operator must accept it.

import type { PointInTimeBackupView } from '#side-processes/backup/open-backup.ts'
import { listStaleItems, type StaleItem } from '#side-processes/backup/stale-items.ts'
import { topicsLackingTombstones } from '#side-processes/backup/topic-cleanup.ts'
import type { MetadataState } from '#kafka/controller/metadata/metadata-state.ts'
import type { RestoreTopicSelection, TopicToRestore } from './chosen-topics.ts'
import { readBackedUpGroupOffsets } from './group-offsets.ts'
import { namesOf } from './plan-warnings.ts'

interface Facts {
  readonly backup: PointInTimeBackupView
  readonly metadata: MetadataState
  /** The topics that the restore will write. */
  readonly topics: readonly TopicToRestore[]
}

/** The stale parts of the backup that concern these topics or their groups. Throws ObjectStoreError. */
export async function staleItemsAmong({ backup, topics }: Omit<Facts, 'metadata'>): Promise<StaleItem[]> {
  const stale = await listStaleItems(backup)
  if (stale.length === 0 || topics.length === 0) return []
  const names = { topic: new Set(topics.map(({ formerName }) => formerName)), group: new Set<string>() }
  for await (const { group } of readBackedUpGroupOffsets(backup, topics)) names.group.add(group)
  return stale.filter((item) => !('name' in item) || names[item.kind].has(item.name))
}

/** Throws ObjectStoreError. */
export async function staleRefusals(choice: RestoreTopicSelection, facts: Facts): Promise<string[]> {
  if (choice.allowsStale === true) return []
  const stale = await (choice.topics === undefined ? listStaleItems(facts.backup) : staleItemsAmong(facts))
  if (stale.length === 0 || facts.topics.length === 0) return []
  const names = new Set(stale.map((item) => ('name' in item ? `${item.kind} ${item.name}` : "the groups' offsets")))
  return [
    `the backup is stale or incomplete for ${namesOf([...names])}: ` +
      '--allow-stale restores what it has, and with --dry-run prints how old that is',
  ]
}

/** Throws ObjectStoreError. */
export async function tombstoneRefusals(
  { skipsTombstoneCheck }: RestoreTopicSelection,
  { backup, metadata, topics }: Facts,
): Promise<string[]> {
  if (skipsTombstoneCheck === true) return []
  const stored = await backup.partitions(new Set(topics.map(({ formerId }) => formerId)))
  const names = topicsLackingTombstones(backup, metadata, stored.values())
  if (names.length === 0) return []
  return [
    `deleted keys of ${namesOf(names)} may return, because compaction overtook the backup: ` +
      'choose another --copy or an earlier --at, or accept that with --skip-tombstone-check',
  ]
}
