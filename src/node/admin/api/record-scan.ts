// Scans partitions of a topic from given offsets until enough records match, the ranges are exhausted, or the request's
// byte or time budget is used up. The result includes the positions from which the next request continues. A batch may
// hold far more records than a page, so each partition is decoded only as far as the merge needs it.

import { AbortedBatchFilter } from '#foundation/records/aborted-batch-filter.ts'
import type { Isolation } from '#clients/client/consumer/consumer-options.ts'
import { clientPartitionKey } from '#clients/client/partition-offsets.ts'
import { fetchBatches, type FetchedBatches } from '#clients/client/consumer/fetch-request.ts'
import { dataBatchesOf } from '#clients/client/consumer/fetched-batch.ts'
import { RequestError } from '#clients/client/client-error.ts'
import { Heap } from '#foundation/base/collections/heap.ts'
import { sleepFor } from '#foundation/env/retry.ts'
import { STEP_BYTES, Turns } from '#foundation/env/turns.ts'
import {
  BATCH_RECORDS_AND_HEADERS_MAX,
  codecIdAt,
  maxTimestampAt,
  nextOffsetAt,
} from '#foundation/records/batch-header.ts'
import { type Codec, codecOf } from '#foundation/records/codecs.ts'
import { contentBytes } from '#foundation/records/content-bytes.ts'
import { type LogRecord, RecordReader } from '#foundation/records/read.ts'
import type { ApiContext } from './context.ts'
import { RECORDS_RESPONSE_BYTES_MAX, SCAN_BYTES_MAX, SCAN_MS_MAX } from './operations/records.ts'
import type { FilterableRecord } from './record-filter.ts'
import { countDataRecords } from '#foundation/records/count-records.ts'

export interface MatchedRecord extends LogRecord {
  readonly partition: number
  readonly compression: Codec
}

export function matchedRecordOf(record: LogRecord, partition: number, compression: Codec): MatchedRecord {
  const { offset, timestampMs, exactTimestamp, key, value, headers } = record
  // Spreading `record` would take several times as long.
  const matched = { partition, offset, timestampMs, key, value, headers, compression }
  return exactTimestamp === undefined ? matched : { ...matched, exactTimestamp }
}

export type ScannedRecord = LogRecord & FilterableRecord

/** What one HTTP request may scan, in one scan or several. */
export interface ScanBudget {
  bytesLeft: number
  readonly untilMs: number
}

export function newScanBudget({ kafka }: ApiContext): ScanBudget {
  return { bytesLeft: SCAN_BYTES_MAX, untilMs: kafka.cluster.env.clock.monotonicMs() + SCAN_MS_MAX }
}

export interface ScanRequest {
  readonly budget: ScanBudget
  readonly topic: string
  /** Keeps the scan out of a topic that replaces this one meanwhile. */
  readonly topicId: string | undefined
  readonly partitions: readonly ScanRange[]
  readonly isolation: Isolation
  readonly limit: number
  /** If true, returns the last matching records instead of the first. */
  readonly newest: boolean
  /**
   * Decodes as many records as time allows, at least one, before `matches` tests them. If undefined, `matches` gets the
   * raw records.
   */
  readonly decode?: ((records: readonly LogRecord[], untilMs: number) => Promise<readonly ScannedRecord[]>) | undefined
  readonly matches: (record: ScannedRecord) => boolean
  /** Called with the size of each fetched chunk. Returning false (quota exhausted) ends the scan after that chunk. */
  readonly onRead: (bytes: number, records: number) => boolean
}

export interface ScanRange {
  readonly partition: number
  readonly from: number
  /** Exclusive. */
  readonly to: number
}

export interface ScanResult {
  /** Merged by timestamp. Records of the same partition stay in offset order. */
  readonly records: readonly MatchedRecord[]
  /** In a scan for the newest records: for each one, the highest timestamp in its range up to it. */
  readonly sortedByMs: readonly number[]
  /** By partition, the timestamp at which its range begins. Absent if nothing was read. */
  readonly firstMs: ReadonlyMap<number, number>
  /** By partition, how many records passed the filter, including those that are not returned. */
  readonly matched: ReadonlyMap<number, number>
  readonly next: ReadonlyMap<number, number>
  /** True if all ranges have been consumed. */
  readonly done: boolean
  readonly scanned: number
}

const FETCH_BYTES_MAX = 512 * 1024
const PARTITION_BYTES_MAX = 128 * 1024
/** Small enough that one fetch does not block a leader for long. */
const PARTITIONS_PER_FETCH = 100
const PAUSE_MS = 100
/** The records of a partition that are tested in one go. More with schemas, because each call of a codec is costly. */
const TESTED_AT_ONCE = { raw: 32, decoded: 1000 }

interface Progress {
  readonly partition: number
  readonly to: number
  /** The next offset to read. */
  position: number
  /** What was fetched and not read yet. `reader` is in the first batch. */
  unread: { readonly batches: Uint8Array[]; readonly next: number; reader?: RecordReader | undefined } | undefined
  /** The highest timestamp so far. Sorting by it keeps a partition's records in offset order. */
  latestMs: number
  /**
   * Matches not yet moved to the result, oldest first. Unused in a scan for the newest records, which share one list.
   */
  readonly found: MatchedRecord[]
}

interface Placed {
  readonly record: MatchedRecord
  readonly latestMs: number
}

export async function scanRecords(context: ApiContext, request: ScanRequest): Promise<ScanResult> {
  return new Scan(context, request).run()
}

class Scan {
  readonly #context: ApiContext
  readonly #request: ScanRequest
  /** Spreads the decoding over several turns of the event loop. */
  readonly #turns: Turns
  readonly #partitions: readonly Progress[]
  /** Partitions that must be fetched before the merge can continue. */
  readonly #needsFetch: Set<Progress>
  /** Partitions with buffered matches, ordered by the timestamp of their first match. */
  readonly #heads = new Heap<Progress>((a, b) => headMs(a) < headMs(b))
  #newest: Placed[] = []
  readonly #records: MatchedRecord[] = []
  #responseBytes = 0
  readonly #sortedByMs: number[] = []
  readonly #firstMs = new Map<number, number>()
  readonly #matched = new Map<number, number>()
  readonly #budget: ScanBudget
  #scanned = 0
  #headersFound = 0

  constructor(context: ApiContext, request: ScanRequest) {
    this.#context = context
    this.#request = request
    this.#budget = request.budget
    this.#turns = new Turns(context.timers)
    this.#partitions = request.partitions.map(({ partition, from, to }) => ({
      partition,
      to,
      position: from,
      unread: undefined,
      latestMs: -Infinity,
      found: [],
    }))
    this.#needsFetch = new Set(this.#partitions.filter(({ position, to }) => position < to))
  }

  async run(): Promise<ScanResult> {
    for (;;) {
      if (this.#needsFetch.size > 0 && this.#mayFetch()) {
        await this.#fetch()
        continue
      }
      // Once the budget is used up, this returns the fetched matches even if other partitions were not read as far.
      const progress = this.#take()
      if (progress === undefined) break
      if (progress.found.length === 0) await this.#read(progress)
      this.#requeue(progress)
    }
    if (this.#request.newest) this.#takeNewest()
    return {
      records: this.#records,
      sortedByMs: this.#sortedByMs,
      firstMs: this.#firstMs,
      matched: this.#matched,
      next: new Map(
        this.#partitions.map(({ partition, found, position }) => [partition, found[0]?.offset ?? position]),
      ),
      done: this.#partitions.every(({ found, position, to }) => found.length === 0 && position >= to),
      scanned: this.#scanned,
    }
  }

  #mayFetch(): boolean {
    const { bytesLeft, untilMs } = this.#budget
    const nowMs = this.#context.kafka.cluster.env.clock.monotonicMs()
    return this.#records.length < this.#request.limit && bytesLeft > 0 && nowMs < untilMs
  }

  /** Moves the oldest buffered match to the result, and returns its partition. Undefined if there is none or it does not fit. */
  #take(): Progress | undefined {
    const oldest = this.#heads.pop()
    const record = oldest?.found[0]
    if (oldest === undefined || record === undefined) return undefined
    const bytes = contentBytes(record)
    const full =
      this.#records.length >= this.#request.limit ||
      (this.#records.length > 0 && this.#responseBytes + bytes > RECORDS_RESPONSE_BYTES_MAX)
    if (full) return undefined
    oldest.found.shift()
    this.#records.push(record)
    this.#responseBytes += bytes
    return oldest
  }

  /** Queues the partition for merging if it has matches, or otherwise for fetching. */
  #requeue(progress: Progress): void {
    if (progress.found.length > 0) this.#heads.push(progress)
    else if (progress.position < progress.to) this.#needsFetch.add(progress)
  }

  #takeNewest(): void {
    this.#keepNewest()
    for (const { record, latestMs } of this.#newest.toReversed()) {
      this.#responseBytes += contentBytes(record)
      if (this.#records.length > 0 && this.#responseBytes > RECORDS_RESPONSE_BYTES_MAX) break
      this.#records.push(record)
      this.#sortedByMs.push(latestMs)
    }
    this.#records.reverse()
    this.#sortedByMs.reverse()
  }

  /** Keeps only the newest `limit` matches. The stable sort preserves each partition's order. */
  #keepNewest(): void {
    this.#newest = this.#newest.toSorted((a, b) => a.latestMs - b.latestMs).slice(-this.#request.limit)
  }

  /**
   * Fetches from the leaders in parallel, and pauses if none returns data. Partitions without a match go to the back of
   * the queue.
   */
  async #fetch(): Promise<void> {
    const { admin, kafka } = this.#context
    const { topic } = this.#request
    const asked: Progress[] = []
    for (const progress of this.#needsFetch) {
      this.#needsFetch.delete(progress)
      asked.push(progress)
      if (asked.length === PARTITIONS_PER_FETCH) break
    }
    const byLeader = Map.groupBy(asked, ({ partition }) => {
      const [view] = admin.eachPartition(topic, partition)
      return view?.leader ?? -1
    })
    const results = await Promise.all([...byLeader].map(([leader, led]) => this.#fetchFrom(leader, led)))
    for (const progress of asked) this.#requeue(progress)
    if (results.includes(true)) return
    const { timers } = kafka.cluster.env
    await sleepFor(timers, PAUSE_MS)
  }

  /** Returns whether any partition made progress. */
  async #fetchFrom(leader: number, partitions: readonly Progress[]): Promise<boolean> {
    const { kafka } = this.#context
    const { topic } = this.#request
    const node = kafka.addressOf(leader)
    if (node === undefined) return false
    const wanted = partitions.map(({ partition, position }) => ({
      topic,
      partition,
      offset: position,
      leaderEpoch: -1,
    }))
    const options = {
      isolation: this.#request.isolation,
      topicId: this.#request.topicId,
      fetchWaitMs: 0,
      fetchBytesMin: 0,
      fetchBytesMax: FETCH_BYTES_MAX,
      partitionBytesMax: PARTITION_BYTES_MAX,
    }
    try {
      const answers = await fetchBatches(kafka.cluster, { node, lane: 'main' }, wanted, options)
      let came = false
      for (const progress of partitions) {
        const answer = answers.get(clientPartitionKey({ topic, partition: progress.partition }))
        if (answer?.errorCode !== 0 || !this.#accept(progress, answer)) continue
        came = true
        await this.#read(progress)
      }
      return came
    } catch (error) {
      if (error instanceof RequestError) return false
      throw error
    }
  }

  /** Returns false if the response has no whole batch. */
  #accept(progress: Progress, { bytes, aborted }: FetchedBatches): boolean {
    this.#budget.bytesLeft -= bytes.length
    if (bytes.length > 0 && !this.#request.onRead(bytes.length, countDataRecords(bytes))) this.#budget.bytesLeft = 0
    const { batches, next } = dataBatchesOf(bytes, progress.position, new AbortedBatchFilter(aborted))
    if (next === undefined) return false
    progress.unread = { batches, next }
    // Markers and aborted batches have no records, but tell the time too.
    if (batches[0]?.byteOffset !== bytes.byteOffset) this.#beginAt(progress, maxTimestampAt(bytes, 0))
    return true
  }

  #beginAt(progress: Progress, timestampMs: number): void {
    if (this.#firstMs.has(progress.partition)) return
    this.#firstMs.set(progress.partition, timestampMs)
    progress.latestMs = timestampMs
  }

  /** Reads the partition's fetched batches until it has a match, or nothing is left of them or of the time. */
  async #read(progress: Progress): Promise<void> {
    const { unread, found, to } = progress
    while (unread !== undefined && found.length === 0 && progress.position < to) {
      const [batch] = unread.batches
      if (batch === undefined) {
        progress.position = Math.min(unread.next, to)
        return
      }
      if (this.#headersFound >= BATCH_RECORDS_AND_HEADERS_MAX || this.#isOutOfDecodingTime()) return
      if (unread.reader === undefined) await this.#turns.take(batch.length / STEP_BYTES)
      const reader = (unread.reader ??= new RecordReader(batch, 0, undefined, BATCH_RECORDS_AND_HEADERS_MAX))
      const records = this.#nextRecords(reader, progress)
      this.#beginAt(progress, records[0]?.timestampMs ?? maxTimestampAt(batch, 0))
      const untested = await this.#filterRecords(progress, records, codecOf(codecIdAt(batch, 0)) ?? 'none')
      if (untested !== undefined) {
        progress.position = untested.offset
        progress.unread = undefined
        return
      }
      const next = reader.offset < 0 ? Math.max(nextOffsetAt(batch, 0), progress.position) : reader.offset
      progress.position = Math.min(next, to)
      if (reader.offset >= 0) continue
      unread.batches.shift()
      unread.reader = undefined
    }
  }

  #nextRecords(reader: RecordReader, { position, to }: Progress): LogRecord[] {
    const count = TESTED_AT_ONCE[this.#request.decode === undefined ? 'raw' : 'decoded']
    const records: LogRecord[] = []
    for (let has = reader.seek(position); has && reader.offset < to && records.length < count; has = reader.next()) {
      records.push(reader.record())
    }
    return records
  }

  #isOutOfDecodingTime(): boolean {
    if (this.#request.decode === undefined || this.#scanned === 0) return false
    return this.#context.kafka.cluster.env.clock.monotonicMs() >= this.#budget.untilMs
  }

  /** Decodes and filters the records. If decoding runs out of time, returns the first unprocessed record. */
  async #filterRecords(
    progress: Progress,
    records: readonly LogRecord[],
    compression: Codec,
  ): Promise<LogRecord | undefined> {
    const { decode } = this.#request
    for (let at = 0; at < records.length;) {
      if (this.#isOutOfDecodingTime()) return records[at]
      for (const content of (await decode?.(records.slice(at), this.#budget.untilMs)) ?? records) {
        if (this.#turns.spend(1 + contentBytes(content) / STEP_BYTES)) await this.#turns.take(0)
        this.#testRecord(progress, records[at++]!, content, compression)
      }
    }
    return undefined
  }

  #testRecord(progress: Progress, record: LogRecord, content: LogRecord, compression: Codec): void {
    const { newest, limit, matches } = this.#request
    this.#scanned++
    progress.latestMs = Math.max(progress.latestMs, record.timestampMs)
    if (!matches(content)) return
    this.#matched.set(progress.partition, (this.#matched.get(progress.partition) ?? 0) + 1)
    // Limit the number of headers too, because empty headers use memory without counting towards the byte limits.
    this.#headersFound += record.headers.length
    if (this.#headersFound >= BATCH_RECORDS_AND_HEADERS_MAX) this.#budget.bytesLeft = 0
    const found = matchedRecordOf(record, progress.partition, compression)
    if (!newest) {
      progress.found.push(found)
      return
    }
    this.#newest.push({ record: found, latestMs: progress.latestMs })
    if (this.#newest.length >= 2 * limit + KEPT_MORE) this.#keepNewest()
  }
}

/** Extra matches to buffer, so that a small limit does not cause constant sorting. */
const KEPT_MORE = 200

function headMs({ found: [head] }: Progress): number {
  return head?.timestampMs ?? Infinity
}
