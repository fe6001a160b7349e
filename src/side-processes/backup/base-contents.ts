// Decides whether a newer base makes an old one redundant, so that `--keep` may delete it. That is so only if
// everything the newer base lacks was deleted on purpose, by retention, compaction or an operator. After a rollback,
// the old base may hold the only copy of some records. Boot ids show when a rollback was possible.

import { RESTORE_STATE_TOPIC } from '#foundation/base/features/link-status.ts'
import type { MetadataImage, TopicImage } from '#kafka/controller/metadata/metadata-image.ts'
import type { ObjectStore } from '#foundation/objects/object-store.ts'
import { fetchPositionKey } from '#clients/client/consumer/fetch-session.ts'
import type { PointInTimeBackupView } from './open-backup.ts'
import { isExplainedByCompaction, isSameBatch, PartitionCopy } from './partition-copy.ts'
import { type BootHistory, type BootIds, keptRunning, readBootHistory } from './restarts.ts'
import { BaseSummary } from './base-summary.ts'
import { isBefore, type PartitionSummary, type BackedUpLog, type StoredRecordRange } from './partition-history.ts'
import { PieceIndex } from './piece-index.ts'
import { defaultsOfBackedUpTopic } from '#side-processes/cluster-reader/topic-defaults.ts'

type StoreReader = Pick<ObjectStore, 'get'>

const NAMES_SHOWN = 10

/** Why a newer base does not replace an old one. */
export interface Objection {
  readonly reason: string
  /** True if nothing shows a loss, but neither is one ruled out. */
  readonly isDoubt?: boolean
}

/** An end offset of the old base's log. The newer base must have the same log up to there. */
interface PartitionEnd extends BackedUpLog {
  /** `lost`: the backup saw the cluster lose these records. `possible`: the replicas restarted afterwards. */
  readonly rollback: 'lost' | 'possible' | 'impossible'
}

type Comparison = 'continued' | 'lost' | 'unknown'

export class BackupBaseContents {
  readonly backup: PointInTimeBackupView
  readonly #store: StoreReader
  /** By topic id. */
  readonly #topics: ReadonlyMap<string, TopicImage>
  readonly #brokerConfigs: MetadataImage['brokerConfigs']
  /** By `fetchPositionKey`. */
  readonly #partitions: ReadonlyMap<string, PartitionSummary>
  readonly #boots: BootHistory
  #restoredBytes: ReadonlyMap<PartitionSummary, number> | undefined

  private constructor(
    store: StoreReader,
    backup: PointInTimeBackupView,
    { topicsById, brokerConfigs }: Pick<MetadataImage, 'topicsById' | 'brokerConfigs'>,
    partitions: ReadonlyMap<string, PartitionSummary>,
    boots: BootHistory,
  ) {
    this.#store = store
    this.backup = backup
    this.#topics = topicsById
    this.#brokerConfigs = brokerConfigs
    this.#partitions = partitions
    this.#boots = boots
  }

  /** Throws ObjectStoreError. */
  static async read(store: StoreReader, backup: PointInTimeBackupView): Promise<BackupBaseContents> {
    const metadata = await backup.metadata()
    const partitions = await backup.partitions('all')
    return new BackupBaseContents(store, backup, metadata, partitions, await readBootHistory(backup))
  }

  /**
   * Returns why `newer` does not replace this base, or undefined if it does. `deletedTopics` holds the ids of topics
   * that the cluster reported as deleted. Throws ObjectStoreError.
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
    const filled = [...this.#partitions.values()].filter(
      (partition) => hasRecords(partition) || partition.beforeLosses.length > 0,
    )
    if (filled.length === 0) return undefined
    const surviving = filled.filter(({ topicId }) => newer.#topics.has(topicId))
    if (surviving.length === 0) return { reason: `${other} has none of its topics that contain records` }
    // A topic missing from the newer copy may have been lost in a rollback, so count it as lost unless its deletion was
    // reported.
    const absent = new Set(filled.map(({ topicId }) => topicId).filter((id) => !newer.#topics.has(id)))
    const lost = [...absent].filter((id) => !deletedTopics.has(id))
    if (lost.length > 0) {
      const topics = await this.#topicsText(lost)
      return {
        reason: `this copy has records of ${topics}, which ${other} lacks and the cluster did not report as deleted`,
      }
    }
    let doubt: Objection | undefined
    const indexes = { old: new PieceIndex(this.backup), newer: new PieceIndex(newer.backup) }
    // Skip the topic in which restores keep their own state. Versions up to 0.3.0 back it up, but it is never restored.
    const compared = surviving.filter(({ topicId }) => newer.#topics.get(topicId)!.name !== RESTORE_STATE_TOPIC)
    for await (const [own, end] of this.#endsOf(compared, newer)) {
      const comparison = await this.#compare(own, end, newer, indexes)
      if (comparison === 'continued') continue
      const { name } = newer.#topics.get(own.topicId)!
      const records = `this copy has records of ${name}-${own.partition} below offset ${end.next}`
      if (comparison === 'lost') return { reason: `${records} that the cluster lost before ${other} was made` }
      const reason = `${records} that ${other} lacks; the cluster may have deleted them, or lost them in a rollback when it restarted`
      doubt ??= { reason, isDoubt: true }
    }
    return [...newer.#partitions.values()].some(hasRecords) ? doubt : { reason: `${other} contains no records` }
  }

  async #topicsText(topicIds: readonly string[]): Promise<string> {
    const names: string[] = []
    for (const id of topicIds.slice(0, NAMES_SHOWN)) {
      names.push(this.#topics.get(id)?.name ?? (await this.backup.nameOfTopic(id)) ?? id)
    }
    const more = topicIds.length - names.length
    return `topic${topicIds.length > 1 ? 's' : ''} ${names.join(', ')}${more > 0 ? ` and ${more} more` : ''}`
  }

  /**
   * Each partition's end, and each earlier place after which the cluster lost records or may have been rolled back
   * unnoticed.
   */
  async *#endsOf(
    partitions: readonly PartitionSummary[],
    newer: BackupBaseContents,
  ): AsyncGenerator<[PartitionSummary, PartitionEnd]> {
    for (const own of partitions) for (const log of own.beforeLosses) yield [own, { ...log, rollback: 'lost' }]
    yield* this.#endsBeforeRestarts(partitions, newer)
    const between = { before: this.#boots.last, after: newer.#boots.first }
    for (const own of partitions) {
      const rollback = this.#mayHaveRolledBack(own, newer, between) ? 'possible' : 'impossible'
      yield [own, { ...own, last: hasRecords(own) ? own.last : undefined, rollback }]
    }
  }

  /**
   * Yields each partition's log as it was before its replicas restarted. This replays the index, because a recopy may
   * since have replaced the records that a rollback lost.
   */
  async *#endsBeforeRestarts(
    partitions: readonly PartitionSummary[],
    newer: BackupBaseContents,
  ): AsyncGenerator<[PartitionSummary, PartitionEnd]> {
    const changes = this.#boots.changes.flatMap((change) => change.objects.map((object) => ({ object, change })))
    const left = Map.groupBy(changes, ({ object }) => object)
    const replayed = new BaseSummary()
    const compared = new WeakSet<StoredRecordRange>()
    for await (const chunk of this.backup.chunks()) {
      if (left.size === 0) return
      for (const { change } of left.get(chunk.object) ?? []) {
        for (const own of partitions.filter((partition) => this.#mayHaveRolledBack(partition, newer, change))) {
          const log = replayed.histories.get(own.topicId, own.partition)?.log
          if (log?.last === undefined || log.last.to <= own.logStart || compared.has(log.last)) continue
          compared.add(log.last)
          yield [own, { ...log, next: log.last.to, rollback: 'possible' }]
        }
      }
      left.delete(chunk.object)
      replayed.add(chunk)
    }
  }

  #mayHaveRolledBack(
    { topicId, partition }: BackedUpLog,
    newer: BackupBaseContents,
    { before, after }: Record<'before' | 'after', BootIds>,
  ): boolean {
    // The partition may have moved, and a rollback may have happened before or after the move.
    const replicaSets = [this, newer].flatMap((base) => {
      const replicas = base.#topics.get(topicId)?.partitions[partition]?.replicas
      return replicas === undefined ? [] : [replicas]
    })
    return replicaSets.length === 0 || replicaSets.some((replicas) => !keptRunning(replicas, before, after))
  }

  /**
   * Whether `newer` holds the same log as this copy up to offset `next`, which means that no records were lost in
   * between.
   */
  async #compare(
    own: PartitionSummary,
    end: PartitionEnd,
    newer: BackupBaseContents,
    indexes: Record<'old' | 'newer', PieceIndex>,
  ): Promise<Comparison> {
    const { next, last, rollback } = end
    const later = newer.#partitions.get(fetchPositionKey(own))
    if (later === undefined || later.next < next) return 'lost'
    if (last === undefined) return 'continued'
    if (later.logStart >= last.to && newer.#hasExpired(own, last)) return 'continued'
    const old = new PartitionCopy(this.#store, indexes.old, end)
    const fresh = new PartitionCopy(this.#store, indexes.newer, later)
    const after = await fresh.batchAt(last.to - 1)
    const before = after && (await old.batchAt(last.to - 1, last))
    if (before !== undefined && after !== undefined && isSameBatch(before, after)) return 'continued'
    if (rollback === 'lost') return 'lost'
    const mayCompact = this.#mayCompact(own) || newer.#mayCompact(own)
    // A fetch leaves out its leading empty batches, so the next batch may be all that `newer` has. Its epoch may be
    // higher.
    if (mayCompact && after !== undefined && after.baseOffset >= last.to) {
      if (before !== undefined && after.leaderEpoch < before.leaderEpoch) return 'lost'
    } else if (before !== undefined && after !== undefined) {
      // Replicas compact independently, so either copy may have the rewritten batch.
      const isRewritten = before.baseOffset === after.baseOffset && (before.isRewritten || after.isRewritten)
      const mayBeCompacted = before.isFiller || after.isFiller || (isRewritten && mayCompact)
      if (before.leaderEpoch !== after.leaderEpoch || !mayBeCompacted) return 'lost'
    }
    if (rollback === 'impossible') return 'continued'
    // The leader epoch proves nothing here: a node that restarts from a snapshot begins the same epoch again.
    if (later.logStart >= last.to) return (await newer.#isOverSize(later)) ? 'continued' : 'unknown'
    const range = { start: Math.max(own.logStart, later.logStart), end: last.to }
    // A tombstone that has expired is only in the pieces that a recopy replaced.
    const successors = [own, ...own.beforeRecopies.filter((log) => log.last !== undefined && !isBefore(log.last, last))]
    return mayCompact && (await isExplainedByCompaction(old, fresh, successors, range)) ? 'continued' : 'unknown'
  }

  #mayCompact(partition: PartitionSummary): boolean {
    return this.#configOf(partition, 'cleanup.policy')?.includes('compact') === true
  }

  /** Whether the range's records were older than the topic's `retention.ms` when this copy was last written. */
  #hasExpired(partition: PartitionSummary, { maxTimestampMs }: StoredRecordRange): boolean {
    if (this.#configOf(partition, 'cleanup.policy')?.includes('delete') !== true) return false
    const retentionMs = Number(this.#configOf(partition, 'retention.ms') ?? -1)
    return retentionMs >= 0 && maxTimestampMs >= 0 && maxTimestampMs + retentionMs < this.backup.atMs
  }

  /** Whether `retention.bytes` leaves no room for records below the partition's log start offset. */
  async #isOverSize(partition: PartitionSummary): Promise<boolean> {
    if (this.#configOf(partition, 'cleanup.policy')?.includes('delete') !== true) return false
    const retentionBytes = Number(this.#configOf(partition, 'retention.bytes') ?? -1)
    if (retentionBytes < 0) return false
    this.#restoredBytes ??= await this.backup.restoredBytes(this.#partitions.values())
    return (this.#restoredBytes.get(partition) ?? 0) >= retentionBytes
  }

  #configOf({ topicId }: PartitionSummary, name: 'cleanup.policy' | `retention.${'ms' | 'bytes'}`): string | undefined {
    const [topic, ofNodes] = [this.#topics.get(topicId), this.backup.topicDefaults]
    const defaults = ofNodes && defaultsOfBackedUpTopic({ brokerConfigs: this.#brokerConfigs }, topic, ofNodes)
    return topic?.configs.get(name) ?? defaults?.get(name)
  }
}

const hasRecords = ({ last, logStart }: PartitionSummary): boolean => last !== undefined && last.to > logStart
