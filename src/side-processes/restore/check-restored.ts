// Compares restored topics with the backup, record by record, for `chronik backup drill` (a trial restore). Nothing may
// write to the topics or compact them meanwhile.
//
// The backup's pieces first get the changes that a restore makes. Superseded records are dropped, and commits after the
// cut become aborts.

import { offsetInRestoredLog } from '#side-processes/backup/held-back-offsets.ts'
import { type PointInTimeBackupView, readRange } from '#side-processes/backup/open-backup.ts'
import { crc32c } from '#foundation/base/crc32c.ts'
import { fetchAllGroupOffsets } from '#clients/client/admin/all-offsets.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { fetchPositionKey } from '#clients/client/consumer/fetch-session.ts'
import { fetchFromLeader } from '#clients/client/consumer/leader-fetch.ts'
import type { ObjectStore } from '#foundation/objects/object-store.ts'
import { completeBatchSizeAt, isControlAt, nextOffsetAt } from '#foundation/records/batch-header.ts'
import { BadBatchError, recordsOf } from '#foundation/records/read.ts'
import type { TopicToRestore } from './chosen-topics.ts'
import { CutAborter } from './cut-aborter.ts'
import { readBackedUpGroupOffsets } from './group-offsets.ts'
import type { SpacePlan } from './space-plan.ts'
import type { PartitionSummary } from '#side-processes/backup/partition-history.ts'

export interface RestoreCheckOptions {
  readonly cluster: Cluster
  readonly store: Pick<ObjectStore, 'get'>
  readonly backup: Pick<PointInTimeBackupView, 'partitions' | 'restoredPieces' | 'committedOffsets' | 'cut'>
  /** The records that the restore left out on purpose. */
  readonly compactions?: SpacePlan['compactions']
  /** Called often, so that the caller can interrupt the check. */
  readonly throwIfEnded: () => void
}

export interface RestoreCheck {
  readonly records: number
  readonly problems: readonly string[]
}

/** A checksum of the records and markers of one partition. It leaves out the producer ids, which a restore changes. */
class LogDigest {
  readonly ranges: PartitionSummary
  records = 0
  crc = 0
  problem: string | undefined

  constructor(ranges: PartitionSummary) {
    this.ranges = ranges
  }

  /** Adds the records from `from` to `to`. Returns the offset after the last complete batch. */
  add(bytes: Uint8Array, from: number, to: number): number {
    let next = from
    for (let at = 0, size; (size = completeBatchSizeAt(bytes, at)) !== undefined; at += size) {
      next = nextOffsetAt(bytes, at)
      try {
        for (const { offset, timestampMs, key, value, headers } of recordsOf(bytes, at)) {
          if (offset < Math.max(from, this.ranges.logStart) || offset >= to) continue
          if (!isControlAt(bytes, at)) this.records += 1
          const parts = [key, value, ...headers.flatMap((header) => [Buffer.from(header.key), header.value])]
          const shape = Buffer.from([offset, timestampMs, ...parts.map((part) => part?.length)].join())
          for (const part of [shape, ...parts]) if (part !== null) this.crc = crc32c(part, this.crc)
        }
      } catch (error) {
        if (!(error instanceof BadBatchError)) throw error
        this.problem ??= `the batch before offset ${next} can't be decoded: ${error.message}`
      }
    }
    return next
  }
}

/** Throws ObjectStoreError, KafkaError, RequestError. */
export async function checkRestored(
  options: RestoreCheckOptions,
  topics: readonly TopicToRestore[],
): Promise<RestoreCheck> {
  const { cluster, backup, throwIfEnded } = options
  const names = new Map(topics.map(({ formerId, name }) => [formerId, name]))
  const partitions = await backup.partitions(new Set(names.keys()))
  const problems: string[] = []
  let records = 0
  for (const wanted of await digestBackup(options, [...partitions.values()])) {
    const { topicId, partition, logStart, next } = wanted.ranges
    const topic = names.get(topicId)!
    const found = new LogDigest(wanted.ranges)
    for (let offset = logStart; offset < next;) {
      throwIfEnded()
      const { bytes } = await fetchFromLeader(cluster, { topic, partition, offset }, { isolation: 'read_uncommitted' })
      const reached = found.add(bytes, offset, next)
      if (reached <= offset) break
      offset = reached
    }
    records += found.records
    const difference = `its ${found.records} records differ from the backup's ${wanted.records}`
    const problem = found.problem ?? wanted.problem ?? (found.crc === wanted.crc ? undefined : difference)
    if (problem !== undefined) problems.push(`partition ${topic}-${partition}: ${problem}`)
  }
  return { records, problems: [...problems, ...(await offsetProblems(options, topics, partitions))] }
}

/** Reads each object once, because a backup has a piece of every busy partition every few seconds. */
async function digestBackup(
  { store, backup, compactions, throwIfEnded }: RestoreCheckOptions,
  partitions: readonly PartitionSummary[],
): Promise<LogDigest[]> {
  const { cut } = backup
  const logs = partitions.map((partition) => ({
    ...partition,
    digest: new LogDigest(partition),
    aborter: cut && new CutAborter(cut.cut),
    kept: compactions?.get(partition.topicId)?.partitions.get(partition.partition)?.kept,
    end: 0,
  }))
  for await (const pieces of backup.restoredPieces(logs)) {
    throwIfEnded()
    const [first, last] = [pieces[0]!.piece, pieces.at(-1)!.piece]
    const content = await readRange(store, first.object, { from: first.at, to: last.at + last.bytes })
    for (const { of: log, piece } of pieces) {
      const batches = content.subarray(piece.at - first.at, piece.at - first.at + piece.bytes)
      const settled = log.aborter?.rewrite(batches, piece.to) ?? batches
      // After a gap, the first batch may begin before its piece, and is restored whole.
      log.digest.add(log.kept?.filter(piece, settled).bytes ?? settled, log.end, piece.to)
      log.end = piece.to
    }
  }
  return logs.map(({ digest }) => digest)
}

async function offsetProblems(
  { cluster, backup }: RestoreCheckOptions,
  topics: readonly TopicToRestore[],
  ranges: ReadonlyMap<string, PartitionSummary>,
): Promise<string[]> {
  const ids = new Map(topics.map(({ name, formerId }) => [name, formerId]))
  const groups = new Map((await fetchAllGroupOffsets(cluster)).map((offsets) => [offsets.group, offsets.topics]))
  const problems: string[] = []
  for await (const { group, topic, partitions } of readBackedUpGroupOffsets(backup, topics)) {
    const restored = new Map(
      groups
        .get(group)
        ?.find(({ name }) => name === topic)
        ?.partitions.map((partition) => [partition.partition, partition.offset]),
    )
    for (const backedUp of partitions) {
      const { partition } = backedUp
      const log = ranges.get(fetchPositionKey({ topicId: ids.get(topic)!, partition }))
      const wanted = offsetInRestoredLog(backedUp, log && { ...log, end: log.next })
      const found = restored.get(partition)
      if (found !== wanted)
        problems.push(
          `group ${group}: its offset in ${topic}-${partition} is ${found ?? 'missing'} instead of ${wanted}`,
        )
    }
  }
  return problems
}
