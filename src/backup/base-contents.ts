// Reads the contents of one base (a full backup copy) and checks whether a newer base makes it redundant. That is so only if
// everything the newer base lacks was deleted on purpose (by retention, compaction or an operator) and not lost.

import type { TopicImage } from '../controller/metadata/metadata-image.ts'
import type { ObjectStore } from '../objects/object-store.ts'
import { fetchPositionKey } from '../client/consumer/fetch-session.ts'
import { baseOffsetAt, batchPositionsIn, crcAt, leaderEpochAt, nextOffsetAt } from '../records/batch-header.ts'
import { isFillerAt } from '../records/filler.ts'
import { isCompactedAt } from '../records/filter.ts'
import type {
  PartitionEndBeforeLoss,
  PointInTimeBackupView,
  PartitionRecordRanges,
  StoredRecordRange,
} from './open-backup.ts'
import { readRangeWithCrc } from './open-backup.ts'

type StoreReader = Pick<ObjectStore, 'get'>

const NAMES_SHOWN = 10

interface BatchFingerprint {
  readonly baseOffset: number
  readonly crc: number
  /** Compaction preserves the leader epoch of every offset, even in a filler. */
  readonly leaderEpoch: number
  readonly isFiller: boolean
  /** True if compaction has changed the batch. */
  readonly isRewritten: boolean
}

interface PartitionEnd extends Pick<PartitionEndBeforeLoss, 'next' | 'last'> {
  /** True if the backup saw the cluster lose these records. Removing the records that replaced them says nothing about them. */
  readonly isLost: boolean
}

export class BackupBaseContents {
  readonly backup: PointInTimeBackupView
  readonly #store: StoreReader
  /** By topic id. */
  readonly #topics: ReadonlyMap<string, TopicImage>
  /** By `fetchPositionKey`. */
  readonly #partitions: ReadonlyMap<string, PartitionRecordRanges>

  private constructor(
    store: StoreReader,
    backup: PointInTimeBackupView,
    topics: ReadonlyMap<string, TopicImage>,
    partitions: ReadonlyMap<string, PartitionRecordRanges>,
  ) {
    this.#store = store
    this.backup = backup
    this.#topics = topics
    this.#partitions = partitions
  }

  /** Throws ObjectStoreError. */
  static async read(store: StoreReader, backup: PointInTimeBackupView): Promise<BackupBaseContents> {
    const { topicsById } = await backup.metadata()
    return new BackupBaseContents(store, backup, topicsById, await backup.pieces('all'))
  }

  /**
   * Returns why `newer` does not replace this base, or undefined if it does. `deletedTopics` holds the ids of topics that the cluster
   * reported as deleted. Throws ObjectStoreError.
   */
  async whyNotReplacedBy(newer: BackupBaseContents, deletedTopics: ReadonlySet<string>): Promise<string | undefined> {
    const { clusterId, hasSecrets } = this.backup
    if (newer.backup.clusterId !== clusterId) return `it is a copy of another cluster, ${clusterId}`
    const other = `the newer copy ${newer.backup.copy}`
    if (hasSecrets && !newer.backup.hasSecrets) {
      return `it has users' credentials, and ${other} was made without --key-file`
    }
    const filled = [...this.#partitions.values()].filter(
      ({ pieces, beforeLosses }) => pieces.length > 0 || beforeLosses.length > 0,
    )
    if (filled.length === 0) return undefined
    const surviving = filled.filter(({ topicId }) => newer.#topics.has(topicId))
    if (surviving.length === 0) return `${other} has none of its topics that contain records`
    // A topic missing from the newer copy may have been lost in a rollback, so count it as lost unless its deletion was reported.
    const absent = new Set(filled.map(({ topicId }) => topicId).filter((id) => !newer.#topics.has(id)))
    const lost = [...absent].filter((id) => !deletedTopics.has(id))
    if (lost.length > 0) {
      return `this copy has records of ${await this.#topicsText(lost)}, which ${other} lacks and the cluster did not report as deleted`
    }
    for (const own of surviving) {
      const { name } = newer.#topics.get(own.topicId)!
      const ends = [
        ...own.beforeLosses.map(({ next, last }) => ({ next, last, isLost: true })),
        { next: own.next, last: own.pieces.at(-1), isLost: false },
      ]
      for (const end of ends) {
        if (await this.#isContinued(own, end, newer)) continue
        return `this copy has records of ${name}-${own.partition} below offset ${end.next} that the cluster lost before ${other} was made`
      }
    }
    const hasRecords = [...newer.#partitions.values()].some(({ pieces }) => pieces.length > 0)
    return hasRecords ? undefined : `${other} contains no records`
  }

  async #topicsText(topicIds: readonly string[]): Promise<string> {
    const names: string[] = []
    for (const id of topicIds.slice(0, NAMES_SHOWN)) {
      names.push(this.#topics.get(id)?.name ?? (await this.backup.nameOfTopic(id)) ?? id)
    }
    const more = topicIds.length - names.length
    return `topic${topicIds.length > 1 ? 's' : ''} ${names.join(', ')}${more > 0 ? ` and ${more} more` : ''}`
  }

  /** Whether `newer` holds the same log as this copy up to offset `next`, which means that no records were lost in between. */
  async #isContinued(
    own: PartitionRecordRanges,
    { next, last, isLost }: PartitionEnd,
    newer: BackupBaseContents,
  ): Promise<boolean> {
    const later = newer.#partitions.get(fetchPositionKey(own))
    if (later === undefined || later.next < next) return false
    if (last === undefined) return true
    if (later.logStart >= last.to) return !isLost || newer.#hasExpired(own, last)
    const offset = last.to - 1
    const holding = later.pieces.find(({ from, to }) => from <= offset && offset < to)
    const before = await this.#batchAt(last, offset)
    const after = holding === undefined ? undefined : await this.#batchAt(holding, offset)
    if (before === undefined || after === undefined) return !isLost
    if (before.baseOffset === after.baseOffset && before.crc === after.crc && !before.isFiller) return true
    if (isLost || before.leaderEpoch !== after.leaderEpoch) return false
    // Compaction may have removed the batch, so a filler is not data loss.
    if (before.isFiller || after.isFiller) return true
    if (before.baseOffset !== after.baseOffset) return false
    // Replicas compact independently, so either copy may have the rewritten batch.
    return (before.isRewritten || after.isRewritten) && (this.#mayCompact(own) || newer.#mayCompact(own))
  }

  #mayCompact(partition: PartitionRecordRanges): boolean {
    return this.#configOf(partition, 'cleanup.policy')?.includes('compact') === true
  }

  /** Whether the range's records were older than the topic's `retention.ms` when this copy was last written. */
  #hasExpired(partition: PartitionRecordRanges, { maxTimestampMs }: StoredRecordRange): boolean {
    if (this.#configOf(partition, 'cleanup.policy')?.includes('delete') !== true) return false
    const retentionMs = Number(this.#configOf(partition, 'retention.ms') ?? -1)
    return retentionMs >= 0 && maxTimestampMs >= 0 && maxTimestampMs + retentionMs < this.backup.atMs
  }

  #configOf({ topicId }: PartitionRecordRanges, name: 'cleanup.policy' | 'retention.ms'): string | undefined {
    return this.#topics.get(topicId)?.configs.get(name) ?? this.backup.topicDefaults?.get(name)
  }

  async #batchAt(piece: StoredRecordRange, offset: number): Promise<BatchFingerprint | undefined> {
    const bytes = await readRangeWithCrc(this.#store, piece)
    for (const at of batchPositionsIn(bytes)) {
      if (nextOffsetAt(bytes, at) <= offset) continue
      return {
        baseOffset: baseOffsetAt(bytes, at),
        crc: crcAt(bytes, at),
        leaderEpoch: leaderEpochAt(bytes, at),
        isFiller: isFillerAt(bytes, at),
        isRewritten: isCompactedAt(bytes, at),
      }
    }
    return undefined
  }
}
