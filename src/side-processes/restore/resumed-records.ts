// Checks, before a restore resumes, that the records which an earlier run wrote are those of this backup. With another
// `--at` or `--copy` they may not be. If the old cluster deleted records in between, the first batch differs. If it
// lost and replaced records, the last one does. So only those two are looked up in the backup's pieces and compared.

import { type PointInTimeBackupView, readRangeWithCrc } from '#side-processes/backup/open-backup.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { fetchFromLeader } from '#clients/client/consumer/leader-fetch.ts'
import { findOffsets } from '#clients/client/partition-offsets.ts'
import * as header from '#foundation/records/batch-header.ts'
import { isCompactedAt } from '#foundation/records/filter.ts'
import type { BackupRecordReaderOptions } from './backup-record-reader.ts'
import type { TopicToRestore } from './chosen-topics.ts'
import { forEachPipelined } from './pipelined.ts'
import { isPerItemRestoreError, type RestoreFailure, TopicNotRestored } from './restore-failures.ts'
import type { SpacePlan } from './space-plan.ts'
import type { KeptRecords } from './compaction/kept-records.ts'
import type { PartitionSummary, StoredRecordRange } from '#side-processes/backup/partition-history.ts'
import { PieceIndex } from '#side-processes/backup/piece-index.ts'

/** Each comparison holds a record range in memory. */
const COMPARED_AT_ONCE = 8

interface ComparisonOptions extends Pick<BackupRecordReaderOptions, 'store' | 'persist'> {
  readonly cluster: Cluster
  readonly backup: Pick<PointInTimeBackupView, 'partitions' | 'sectionCount' | 'section'>
  readonly compactions: SpacePlan['compactions']
  /** Throws if the restore was interrupted. */
  throwIfEnded(): void
}

/**
 * Returns the partly restored topics that this backup can't continue. Changes nothing. Throws ObjectStoreError,
 * RequestError.
 */
export async function findUnresumableTopics(
  options: ComparisonOptions,
  begun: readonly TopicToRestore[],
): Promise<readonly RestoreFailure[]> {
  if (begun.length === 0) return []
  const stored = await options.backup.partitions(new Set(begun.map(({ formerId }) => formerId)))
  const byTopic = Map.groupBy(stored.values(), ({ topicId }) => topicId)
  const errors = new Map<string, Error>()
  const attempt = async (topic: string, action: () => Promise<void>): Promise<void> => {
    options.throwIfEnded()
    try {
      if (!errors.has(topic)) await action()
    } catch (error) {
      if (!isPerItemRestoreError(error)) throw error
      errors.set(topic, error)
    }
  }
  // The offsets are looked up with higher concurrency, because each topic without a leader takes a whole timeout.
  const logs: RestoredLog[][] = []
  await forEachPipelined(begun, ({ name, formerId }) =>
    attempt(name, async () => void logs.push(await describeLogs(options.cluster, name, byTopic.get(formerId) ?? []))),
  )
  const index = new PieceIndex(options.backup)
  const compare = (log: RestoredLog): Promise<void> =>
    attempt(log.topic, async () => {
      if (await isPrefixOfBackup(options, index, log)) return
      throw new TopicNotRestored(
        `an earlier run restored other records into partition ${log.stored.partition} than the backup has at this time: ` +
          'resume with the --at and --copy of that run, or delete the topic and run the restore again',
      )
    })
  await forEachPipelined(logs.flat(), compare, COMPARED_AT_ONCE)
  return Array.from(errors, ([topic, error]) => ({ what: `topic ${topic}`, error }))
}

/** A partition's offsets in the cluster, and its records in the backup. */
interface RestoredLog {
  readonly topic: string
  readonly start: number
  readonly end: number
  readonly stored: PartitionSummary
}

async function describeLogs(
  cluster: Cluster,
  topic: string,
  partitions: readonly PartitionSummary[],
): Promise<RestoredLog[]> {
  if (partitions.length === 0) return []
  const placesAt = (at: 'beginning' | 'end') => partitions.map(({ partition }) => ({ topic, partition, at }))
  const starts = await findOffsets(cluster, placesAt('beginning'))
  const ends = await findOffsets(cluster, placesAt('end'))
  return partitions.map((stored, i) => ({ topic, start: starts[i]!.offset, end: ends[i]!.offset, stored }))
}

async function isPrefixOfBackup(
  options: ComparisonOptions,
  index: PieceIndex,
  { topic, start, end, stored }: RestoredLog,
): Promise<boolean> {
  const { cluster } = options
  const { partition, logStart, next } = stored
  if (end <= logStart) return true
  if (end > next || start > logStart) return false
  // Set if the restore leaves out superseded records of a compacted topic.
  const kept = options.compactions.get(stored.topicId)?.partitions.get(partition)?.kept
  const from = Math.max(logStart, kept?.firstOffset ?? 0)
  for (const which of ['first', 'last'] as const) {
    const restored = index.pieces(stored, { start: from, end, isNewestFirst: which === 'last' })
    const expected = await findBatch(options, restored, { from, to: end, which }, kept)
    if (expected === undefined) break
    const offset = Math.max(logStart, header.baseOffsetAt(expected, 0))
    const { bytes } = await fetchFromLeader(
      cluster,
      { topic, partition, offset },
      { isolation: 'read_uncommitted', partitionBytesMax: 1 },
    )
    if (!hasRecordsOf(bytes, expected)) return false
  }
  return true
}

/**
 * Returns the backup's first or last batch of records in an offset range. Transaction markers all look alike, and do
 * not count.
 */
async function findBatch(
  { store, persist }: ComparisonOptions,
  pieces: AsyncIterable<StoredRecordRange>,
  { from, to, which }: { readonly from: number; readonly to: number; readonly which: 'first' | 'last' },
  kept: KeptRecords | undefined,
): Promise<Uint8Array | undefined> {
  for await (const piece of pieces) {
    // `persist` retries the read while the object store is unavailable.
    const stored = await persist(() => readRangeWithCrc(store, piece))
    const bytes = kept?.filter(piece, stored).bytes ?? stored
    const found = [...header.batchPositionsIn(bytes)]
      .filter((at) => header.nextOffsetAt(bytes, at) > from && header.baseOffsetAt(bytes, at) < Math.min(to, piece.to))
      .filter((at) => header.recordCountAt(bytes, at) > 0 && !header.isControlAt(bytes, at))
      .at(which === 'first' ? 0 : -1)
    if (found !== undefined) return bytes.subarray(found)
  }
  return undefined
}

/** Compares the first batches of both buffers, except for the header fields that a restore changes. */
function hasRecordsOf(actual: Uint8Array, expected: Uint8Array): boolean {
  if (header.completeBatchSizeAt(actual, 0) === undefined) return false
  const isEqual = (field: (bytes: Uint8Array, at: number) => number): boolean => field(actual, 0) === field(expected, 0)
  if (!isEqual(header.baseOffsetAt) || !isEqual(header.nextOffsetAt)) return false
  // A copy that was made since the earlier run may have the batch in compacted form.
  if (isCompactedAt(expected, 0)) return header.recordCountAt(actual, 0) >= header.recordCountAt(expected, 0)
  const recordsIn = (bytes: Uint8Array): Uint8Array =>
    bytes.subarray(header.BATCH_HEADER_BYTES, header.batchBytesAt(bytes, 0))
  return isEqual(header.baseTimestampAt) && Buffer.compare(recordsIn(actual), recordsIn(expected)) === 0
}
