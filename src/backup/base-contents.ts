// Reads the contents of one base (a full backup copy) and checks whether a newer base makes it redundant. That is so only if
// everything the newer base lacks was deleted on purpose (by retention, compaction or an operator) and not lost.

import { RESTORE_LEDGER_TOPIC } from '../base/link-status.ts'
import type { TopicImage } from '../controller/metadata/metadata-image.ts'
import type { ObjectStore } from '../objects/object-store.ts'
import { fetchPositionKey } from '../client/consumer/fetch-session.ts'
import type { PointInTimeBackupView, PartitionRecordRanges, StoredRecordRange } from './open-backup.ts'
import { isExplainedByCompaction, isSameBatch, PartitionCopy } from './partition-copy.ts'
import { type BootHistory, type BootIds, keptRunning, readBootHistory } from './restarts.ts'

type StoreReader = Pick<ObjectStore, 'get'>

const NAMES_SHOWN = 10

/** Why a newer base does not replace an old one. */
export interface Objection {
  readonly reason: string
  /** True if nothing shows a loss, but neither is one ruled out. */
  readonly isDoubt?: boolean
}

/** A place up to which the newer base must have the same log. */
interface PartitionEnd {
  readonly next: number
  readonly last: StoredRecordRange | undefined
  /** `lost`: the backup saw the cluster lose these records. `possible`: the replicas restarted afterwards. */
  readonly rollback: 'lost' | 'possible' | 'impossible'
}

type Comparison = 'continued' | 'lost' | 'unknown'

export class BackupBaseContents {
  readonly backup: PointInTimeBackupView
  readonly #store: StoreReader
  /** By topic id. */
  readonly #topics: ReadonlyMap<string, TopicImage>
  /** By `fetchPositionKey`. */
  readonly #partitions: ReadonlyMap<string, PartitionRecordRanges>
  readonly #boots: BootHistory

  private constructor(
    store: StoreReader,
    backup: PointInTimeBackupView,
    topics: ReadonlyMap<string, TopicImage>,
    partitions: ReadonlyMap<string, PartitionRecordRanges>,
    boots: BootHistory,
  ) {
    this.#store = store
    this.backup = backup
    this.#topics = topics
    this.#partitions = partitions
    this.#boots = boots
  }

  /** Throws ObjectStoreError. */
  static async read(store: StoreReader, backup: PointInTimeBackupView): Promise<BackupBaseContents> {
    const { topicsById } = await backup.metadata()
    const partitions = await backup.pieces('all', { withTrimmed: true })
    return new BackupBaseContents(store, backup, topicsById, partitions, await readBootHistory(backup))
  }

  /**
   * Returns why `newer` does not replace this base, or undefined if it does. `deletedTopics` holds the ids of topics that the cluster
   * reported as deleted. Throws ObjectStoreError.
   */
  async whyNotReplacedBy(
    newer: BackupBaseContents,
    deletedTopics: ReadonlySet<string>,
  ): Promise<Objection | undefined> {
    const { clusterId, hasSecrets } = this.backup
    if (newer.backup.clusterId !== clusterId) return { reason: `it is a copy of another cluster, ${clusterId}` }
    const other = `the newer copy ${newer.backup.copy}`
    if (hasSecrets && !newer.backup.hasSecrets) {
      return { reason: `it has users' credentials, and ${other} was made without --key-file` }
    }
    const filled = [...this.#partitions.values()].filter((one) => liveOf(one).length > 0 || one.beforeLosses.length > 0)
    if (filled.length === 0) return undefined
    const surviving = filled.filter(({ topicId }) => newer.#topics.has(topicId))
    if (surviving.length === 0) return { reason: `${other} has none of its topics that contain records` }
    // A topic missing from the newer copy may have been lost in a rollback, so count it as lost unless its deletion was reported.
    const absent = new Set(filled.map(({ topicId }) => topicId).filter((id) => !newer.#topics.has(id)))
    const lost = [...absent].filter((id) => !deletedTopics.has(id))
    if (lost.length > 0) {
      const topics = await this.#topicsText(lost)
      return {
        reason: `this copy has records of ${topics}, which ${other} lacks and the cluster did not report as deleted`,
      }
    }
    let doubt: Objection | undefined
    for (const own of surviving) {
      const { name } = newer.#topics.get(own.topicId)!
      // Versions up to 0.3.0 copy this topic, which is never restored.
      if (name === RESTORE_LEDGER_TOPIC) continue
      for (const end of this.#endsOf(own, newer)) {
        const comparison = await this.#compare(own, end, newer)
        const records = `this copy has records of ${name}-${own.partition} below offset ${end.next}`
        if (comparison === 'lost') return { reason: `${records} that the cluster lost before ${other} was made` }
        if (comparison === 'continued') continue
        const reason = `${records} that ${other} lacks; the cluster may have deleted them, or lost them in a rollback when it restarted`
        doubt ??= { reason, isDoubt: true }
      }
    }
    const hasRecords = [...newer.#partitions.values()].some((one) => liveOf(one).length > 0)
    return hasRecords ? doubt : { reason: `${other} contains no records` }
  }

  async #topicsText(topicIds: readonly string[]): Promise<string> {
    const names: string[] = []
    for (const id of topicIds.slice(0, NAMES_SHOWN)) {
      names.push(this.#topics.get(id)?.name ?? (await this.backup.nameOfTopic(id)) ?? id)
    }
    const more = topicIds.length - names.length
    return `topic${topicIds.length > 1 ? 's' : ''} ${names.join(', ')}${more > 0 ? ` and ${more} more` : ''}`
  }

  /** The partition's end, and each earlier place after which the cluster lost records or may have been rolled back unnoticed. */
  #endsOf(own: PartitionRecordRanges, newer: BackupBaseContents): PartitionEnd[] {
    const { topicId, partition, next, beforeLosses } = own
    // The partition may have moved, and a rollback may have happened before or after the move.
    const replicaSets = [this, newer].flatMap((base) => {
      const replicas = base.#topics.get(topicId)?.partitions[partition]?.replicas
      return replicas === undefined ? [] : [replicas]
    })
    const mayHaveRolledBack = (before: BootIds, after: BootIds): boolean =>
      replicaSets.length === 0 || replicaSets.some((replicas) => !keptRunning(replicas, before, after))
    const pieces = liveOf(own)
    const beforeRestarts = this.#boots.changes
      .flatMap(({ objects, before, after }) => (mayHaveRolledBack(before, after) ? objects : []))
      .flatMap((object) => pieces.findLast((piece) => piece.object < object) ?? [])
    const rollback = mayHaveRolledBack(this.#boots.last, newer.#boots.first) ? 'possible' : 'impossible'
    return [
      ...beforeLosses.map((end): PartitionEnd => ({ ...end, rollback: 'lost' })),
      ...Array.from(new Set(beforeRestarts), (last): PartitionEnd => ({ next: last.to, last, rollback: 'possible' })),
      { next, last: pieces.at(-1), rollback },
    ]
  }

  /** Whether `newer` holds the same log as this copy up to offset `next`, which means that no records were lost in between. */
  async #compare(
    own: PartitionRecordRanges,
    { next, last, rollback }: PartitionEnd,
    newer: BackupBaseContents,
  ): Promise<Comparison> {
    const later = newer.#partitions.get(fetchPositionKey(own))
    if (later === undefined || later.next < next) return 'lost'
    if (last === undefined) return 'continued'
    if (later.logStart >= last.to && newer.#hasExpired(own, last)) return 'continued'
    const [old, fresh] = [new PartitionCopy(this.#store, own.pieces), new PartitionCopy(this.#store, later.pieces)]
    const after = await fresh.batchAt(last.to - 1)
    const before = after && (await old.batchAt(last.to - 1, last))
    if (before !== undefined && after !== undefined && isSameBatch(before, after)) return 'continued'
    if (rollback === 'lost') return 'lost'
    const mayCompact = this.#mayCompact(own) || newer.#mayCompact(own)
    if (before !== undefined && after !== undefined) {
      // Replicas compact independently, so either copy may have the rewritten batch.
      const isRewritten = before.baseOffset === after.baseOffset && (before.isRewritten || after.isRewritten)
      const mayBeCompacted = before.isFiller || after.isFiller || (isRewritten && mayCompact)
      if (before.leaderEpoch !== after.leaderEpoch || !mayBeCompacted) return 'lost'
    }
    if (rollback === 'impossible') return 'continued'
    // The leader epoch proves nothing here: a node that restarts from a snapshot begins the same epoch again.
    if (later.logStart >= last.to) return newer.#isOverSize(later) ? 'continued' : 'unknown'
    const range = { start: Math.max(own.logStart, later.logStart), end: last.to }
    return mayCompact && (await isExplainedByCompaction(old, fresh, range)) ? 'continued' : 'unknown'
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

  /** Whether `retention.bytes` leaves no room for records below the partition's log start offset. */
  #isOverSize(partition: PartitionRecordRanges): boolean {
    if (this.#configOf(partition, 'cleanup.policy')?.includes('delete') !== true) return false
    const retentionBytes = Number(this.#configOf(partition, 'retention.bytes') ?? -1)
    return retentionBytes >= 0 && liveOf(partition).reduce((sum, { bytes }) => sum + bytes, 0) >= retentionBytes
  }

  #configOf(
    { topicId }: PartitionRecordRanges,
    name: 'cleanup.policy' | `retention.${'ms' | 'bytes'}`,
  ): string | undefined {
    return this.#topics.get(topicId)?.configs.get(name) ?? this.backup.topicDefaults?.get(name)
  }
}

/** The pieces that a restore of the copy's latest state reads. */
const liveOf = ({ pieces, logStart }: PartitionRecordRanges): readonly StoredRecordRange[] =>
  pieces.filter(({ to }) => to > logStart)
