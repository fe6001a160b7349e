// Searches a queue's topic for the newest record with a job id. It asks each partition's index of ids, and
// where that can't tell, reads the partition backwards from its end. A program can use an id again, so the search
// also reports where it may have missed a newer record. Throws KafkaError, RequestError.

import { jobPlaceOfId } from '#foundation/base/features/job-ids.ts'
import { describeJobIds } from '#clients/client/admin/job-ids.ts'
import { describeTopics } from '#clients/client/admin/topics.ts'
import { KafkaError } from '#clients/client/client-error.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { readStoredBatches } from '#clients/client/consumer/stored-batches.ts'
import { findOffsets, type TopicPartition } from '#clients/client/partition-offsets.ts'
import { isTransactionalAt } from '#foundation/records/batch-header.ts'
import { dataRecordsIn, type LogRecord } from '#foundation/records/read.ts'
import { hasOwnId, jobIdOfRecord } from './job-record.ts'

export interface StoredJob extends LogRecord {
  readonly partition: number
  /** It is transactional and above the last stable offset, so a reader can't tell whether it is committed. */
  readonly isUndecided: boolean
}

/** `to` is exclusive. */
export type StoredJobRange = TopicPartition & { readonly from: number; readonly to: number }

/** The search goes back in growing steps, because most calls are about a recent job. */
const STEP = { first: 64, growth: 4 }

export class JobSearch {
  /** The newest record so far with the id as its own. Records of different partitions are compared by their timestamps. */
  newest: StoredJob | undefined
  readonly #cluster: Cluster
  readonly #id: string
  readonly #ranges: readonly StoredJobRange[]
  /** The unread offsets of each partition in which the id has not been found. */
  readonly #unread: Map<number, StoredJobRange>
  readonly #onRecord: (() => void) | undefined

  /** `onRecord` may throw, to end the search. */
  constructor(cluster: Cluster, id: string, ranges: readonly StoredJobRange[], onRecord?: () => void) {
    this.#onRecord = onRecord
    this.#cluster = cluster
    this.#id = id
    this.#ranges = ranges
    this.#unread = new Map(ranges.map((range) => [range.partition, range]))
  }

  /** Reads the records that the indexes point to. */
  async lookUp(): Promise<void> {
    // An occurrence is indexed under its scheduler's id.
    if (!this.#id.startsWith('repeat:'))
      await Promise.all(Array.from(this.#unread.values(), (range) => this.#readIndexed(range)))
  }

  async #readIndexed(range: StoredJobRange): Promise<void> {
    const { topic, partition, from } = range
    const { offset } = (await describeJobIds(this.#cluster, { topic, partition, jobId: this.#id })) ?? {}
    if (offset === undefined) return
    const found = offset < from ? undefined : await this.#lastIn({ ...range, from: offset, to: offset + 1 })
    this.#onRead({ ...range, to: Math.max(from, offset) }, found)
  }

  /** `unread` is what is left of the partition. */
  #onRead(unread: StoredJobRange, found: StoredJob | undefined): void {
    if (found === undefined) this.#unread.set(unread.partition, unread)
    else this.#unread.delete(unread.partition)
    if (found !== undefined && found.timestampMs >= (this.newest?.timestampMs ?? -Infinity)) this.newest = found
  }

  /** The job whose id this is because of its partition and offset. */
  async readPosition(): Promise<StoredJob | undefined> {
    const { partition = -1, offset = -1 } = jobPlaceOfId(this.#id) ?? {}
    const range = this.#ranges.find((stored) => stored.partition === partition)
    if (range === undefined || offset < range.from || offset >= range.to) return undefined
    const [job] = await Array.fromAsync(storedJobsIn(this.#cluster, { ...range, from: offset, to: offset + 1 }))
    return job !== undefined && jobIdOfRecord(job) === this.#id && !hasOwnId(job) ? job : undefined
  }

  /** Continues in each partition until it finds the id, or has read the offset that `floorOf` returns. */
  async readBackTo(floorOf: (partition: number) => number): Promise<void> {
    for (const [partition, range] of this.#unread) {
      const floor = Math.max(range.from, floorOf(partition))
      let found: StoredJob | undefined
      for (let [to, step] = [range.to, STEP.first]; to > floor && found === undefined; to -= step, step *= STEP.growth)
        found = await this.#lastIn({ ...range, from: Math.max(floor, to - step), to })
      this.#onRead({ ...range, to: Math.min(range.to, floor) }, found)
    }
  }

  /** Reads the remaining records that are newer than `newest`. Returns the partitions that may have deleted some. */
  async readNewerRecords(): Promise<number[]> {
    const [other] = this.#unread.values()
    if (this.newest === undefined || other === undefined) return []
    const at = { timestampMs: this.newest.timestampMs }
    const wanted = Array.from(this.#unread.values(), (range) => ({ ...range, at }))
    const found = (await findOffsets(this.#cluster, wanted)).filter(({ offset }) => offset >= 0)
    const firstNewer = new Map(found.map(({ partition, offset }) => [partition, offset]))
    await this.readBackTo((partition) => firstNewer.get(partition) ?? Infinity)
    // A partition that still begins with an older record has deleted only older ones.
    return (await storedRangesOf(this.#cluster, other.topic))
      .filter(({ partition, from, to }) => from > 0 && from >= (firstNewer.get(partition) ?? to))
      .map(({ partition }) => partition)
      .filter((partition) => this.#unread.has(partition))
  }

  async #lastIn(range: StoredJobRange): Promise<StoredJob | undefined> {
    let last: StoredJob | undefined
    for await (const record of storedJobsIn(this.#cluster, range)) {
      this.#onRecord?.()
      if (jobIdOfRecord(record) === this.#id && hasOwnId(record)) last = record
    }
    return last
  }
}

/** Records of different partitions are compared by their timestamps. */
export const isNewerJob = (job: StoredJob, other: StoredJob | undefined): boolean =>
  other === undefined ||
  (job.partition === other.partition ? job.offset > other.offset : job.timestampMs > other.timestampMs)

/** For each partition, from its log start offset to its high watermark. */
export async function storedRangesOf(cluster: Cluster, topic: string): Promise<StoredJobRange[]> {
  const { partitions } = (await describeTopics(cluster, [topic]))[0]!
  const offsetsAt = (at: 'beginning' | 'end') =>
    findOffsets(
      cluster,
      partitions.map(({ partition }) => ({ topic, partition, at })),
    )
  const [starts, ends] = await Promise.all([offsetsAt('beginning'), offsetsAt('end')])
  return partitions.map(({ partition }, i) => ({ topic, partition, from: starts[i]!.offset, to: ends[i]!.offset }))
}

/** Leaves out the records that are known to be aborted, and those that retention deletes meanwhile. */
export async function* storedJobsIn(
  cluster: Cluster,
  { from, to, ...place }: StoredJobRange,
): AsyncGenerator<StoredJob> {
  let next = from
  // The second pass reads what an open transaction hides from the first.
  for (const isolation of ['read_committed', 'read_uncommitted'] as const) {
    while (next < to) {
      try {
        for await (const batch of readStoredBatches(cluster, { ...place, isolation }, next)) {
          const isUndecided = isolation === 'read_uncommitted' && isTransactionalAt(batch.bytes, 0)
          for (const record of batch.isAborted ? [] : dataRecordsIn(batch.bytes))
            if (record.offset >= next && record.offset < to) yield { ...record, ...place, isUndecided }
          if ((next = batch.next) >= to) break
        }
        break
      } catch (error) {
        if (!(error instanceof KafkaError) || error.error !== 'OFFSET_OUT_OF_RANGE') throw error
        const [start] = await findOffsets(cluster, [{ ...place, at: 'beginning' }])
        if (start!.offset <= next) throw error
        next = start!.offset
      }
    }
  }
}
