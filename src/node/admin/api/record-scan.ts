// Scans partitions of a topic from given offsets until enough records match, the ranges are exhausted, or the request's
// byte or time budget is used up. The result includes the positions from which the next request continues. A batch may
// hold far more records than a page, so each partition is decoded only as far as the merge needs it.

import type { Isolation } from '#clients/client/consumer/consumer-options.ts'
import type { LogHistory } from '#clients/client/reader/log-history.ts'
import { type LogRead, LogReader } from '#clients/client/reader/log-reader.ts'
import { RequestError } from '#clients/client/client-error.ts'
import { Heap } from '#foundation/base/collections/heap.ts'
import { sleepFor } from '#foundation/env/retry.ts'
import { STEP_BYTES, Turns } from '#foundation/env/turns.ts'
import { BATCH_RECORDS_AND_HEADERS_MAX, maxTimestampAt, nextOffsetAt } from '#foundation/records/batch-header.ts'
import { contentBytes } from '#foundation/records/content-bytes.ts'
import { countDataRecords } from '#foundation/records/count-records.ts'
import type { LogRecord } from '#foundation/records/read.ts'
import type { ApiContext } from './context.ts'
import { RECORDS_RESPONSE_BYTES_MAX, SCAN_BYTES_MAX, SCAN_MS_MAX } from './operations/records.ts'
import type { UnreadBatches, UnreadByPartition } from './page-cache.ts'
import type { FilterableRecord } from './record-filter.ts'
import { RecordRef } from './record-ref.ts'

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
  /** By partition, the log in which the range was determined. */
  readonly logs: ReadonlyMap<number, ScannedLog>
  /** What the previous page has left, from the start of each range on. */
  readonly unread?: UnreadByPartition | undefined
  readonly isolation: Isolation
  readonly limit: number
  /** If true, returns the last matching records instead of the first. */
  readonly newest: boolean
  /**
   * Decodes as many records as time allows, at least one, before `matches` tests them. If undefined, `matches` gets the
   * raw records.
   */
  readonly decode?: ((records: readonly LogRecord[], untilMs: number) => Promise<readonly ScannedRecord[]>) | undefined
  /** Undefined if every record matches. */
  readonly matches: ((record: ScannedRecord) => boolean) | undefined
  /** Called with the size of each fetched chunk. Returning false (quota exhausted) ends the scan after that chunk. */
  readonly onRead: (bytes: number, records: number) => boolean
}

export interface ScannedLog {
  readonly leaderEpoch: number
  readonly history: LogHistory
}

export interface ScanRange {
  readonly partition: number
  readonly from: number
  /** Exclusive. */
  readonly to: number
}

export interface ScanResult {
  /** Merged by timestamp. Records of the same partition stay in offset order. */
  readonly records: readonly RecordRef[]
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
  /** What was fetched from `next` on. */
  readonly unread: UnreadByPartition
}

const FETCH_BYTES_MAX = 512 * 1024
const PARTITION_BYTES_MAX = 128 * 1024
/** Small enough that one fetch does not block a leader for long. */
const PARTITIONS_PER_FETCH = 100
const PAUSE_MS = 100
/** The records of a partition that are tested in one go. More with schemas, because each call of a codec is costly. */
const TESTED_AT_ONCE = { raw: 32, decoded: 1000 }
/** The cost of passing a record without a test. */
const UNTESTED_STEPS = 1 / 32

interface Progress {
  readonly partition: number
  readonly to: number
  /** The next offset to read. */
  position: number
  unread: UnreadBatches | undefined
  /** The highest timestamp so far. Sorting by it keeps a partition's records in offset order. */
  latestMs: number
  matched: number
  /**
   * Matches not yet moved to the result, oldest first. Unused in a scan for the newest records, which share one list.
   */
  readonly found: RecordRef[]
}

interface LedProgress {
  readonly progress: Progress
  readonly leaderEpoch: number
}

interface Placed {
  readonly record: RecordRef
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
  readonly #needsFetch = new Set<Progress>()
  /** Partitions with buffered matches, ordered by the timestamp of their first match. */
  readonly #heads = new Heap<Progress>((a, b) => headMs(a) < headMs(b))
  #newest: Placed[] = []
  readonly #records: RecordRef[] = []
  #responseBytes = 0
  readonly #sortedByMs: number[] = []
  readonly #firstMs = new Map<number, number>()
  readonly #budget: ScanBudget
  #scanned = 0
  #headersFound = 0

  constructor(context: ApiContext, request: ScanRequest) {
    this.#context = context
    this.#request = request
    this.#budget = request.budget
    this.#turns = new Turns(context.timers)
    this.#partitions = request.partitions.map(({ partition, from, to }) => {
      const kept = request.unread?.get(partition)
      const unread = kept?.leaderEpoch === request.logs.get(partition)!.leaderEpoch ? kept : undefined
      return { partition, to, position: from, unread, latestMs: -Infinity, matched: 0, found: [] }
    })
  }

  async run(): Promise<ScanResult> {
    for (const progress of this.#partitions) {
      if (progress.unread !== undefined) await this.#read(progress)
      this.#requeue(progress)
    }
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
      matched: new Map(this.#partitions.map(({ partition, matched }) => [partition, matched])),
      next: new Map(
        this.#partitions.map(({ partition, found, position }) => [partition, found[0]?.offset ?? position]),
      ),
      done: this.#partitions.every(({ found, position, to }) => found.length === 0 && position >= to),
      scanned: this.#scanned,
      unread: unreadOf(this.#partitions),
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
    const bytes = record.contentBytes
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
      this.#responseBytes += record.contentBytes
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
    const byLeader = new Map<number, LedProgress[]>()
    for (const progress of asked) {
      const [view] = admin.eachPartition(topic, progress.partition)
      const log = this.#request.logs.get(progress.partition)!
      const leaderEpoch = Math.max(log.leaderEpoch, view?.leaderEpoch ?? -1)
      // The new leader may lack records before the position. The page ends, and the next one checks its cursor.
      if (leaderEpoch > log.leaderEpoch && !log.history.covers(leaderEpoch)) this.#budget.bytesLeft = 0
      else byLeader.getOrInsertComputed(view?.leader ?? -1, () => []).push({ progress, leaderEpoch })
    }
    const results = await Promise.all([...byLeader].map(([leader, led]) => this.#fetchFrom(leader, led)))
    for (const progress of asked) this.#requeue(progress)
    if (results.includes(true) || this.#budget.bytesLeft <= 0) return
    const { timers } = kafka.cluster.env
    await sleepFor(timers, PAUSE_MS)
  }

  /** Returns whether any partition made progress. */
  async #fetchFrom(leader: number, partitions: readonly LedProgress[]): Promise<boolean> {
    const { kafka } = this.#context
    const { topic, topicId } = this.#request
    const node = kafka.addressOf(leader)
    if (node === undefined) return false
    const wanted = partitions.map(({ progress: { partition, position }, leaderEpoch }) => ({
      topic,
      topicId,
      partition,
      offset: position,
      leaderEpoch,
    }))
    const options = {
      isolation: this.#request.isolation,
      fetchWaitMs: 0,
      fetchBytesMin: 0,
      fetchBytesMax: FETCH_BYTES_MAX,
      partitionBytesMax: PARTITION_BYTES_MAX,
    }
    try {
      const reads = await new LogReader(kafka.cluster).read({ node, lane: 'main' }, wanted, options)
      let came = false
      for (const [i, { progress, leaderEpoch }] of partitions.entries()) {
        // Whatever else has happened to the log is reported by the next page, which checks its cursor.
        const read = reads[i]!
        if (read.kind !== 'batches' || !this.#accept(progress, leaderEpoch, read)) continue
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
  #accept(
    progress: Progress,
    leaderEpoch: number,
    { fetched: { bytes }, batches, next }: LogRead & { kind: 'batches' },
  ): boolean {
    this.#budget.bytesLeft -= bytes.length
    if (bytes.length > 0 && !this.#request.onRead(bytes.length, countDataRecords(bytes))) this.#budget.bytesLeft = 0
    if (next === undefined) return false
    progress.unread = { leaderEpoch, head: undefined, batches, next }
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
      if (unread.head === undefined && unread.batches.length === 0) {
        progress.position = Math.min(unread.next, to)
        return
      }
      if (this.#headersFound >= BATCH_RECORDS_AND_HEADERS_MAX || this.#isOutOfDecodingTime()) return
      const batch = unread.head?.batch.bytes ?? unread.batches.shift()!
      if (unread.head === undefined) {
        await this.#turns.take(batch.length / STEP_BYTES)
        unread.head = RecordRef.firstIn(batch, progress.partition, progress.position)
      }
      const records = this.#nextRecords(unread, to)
      this.#beginAt(progress, records[0]?.timestampMs ?? maxTimestampAt(batch, 0))
      unread.head = (await this.#filterRecords(progress, records)) ?? unread.head
      progress.position = Math.min(unread.head?.offset ?? Math.max(nextOffsetAt(batch, 0), progress.position), to)
    }
  }

  #nextRecords(unread: UnreadBatches, to: number): RecordRef[] {
    const count = TESTED_AT_ONCE[this.#request.decode === undefined ? 'raw' : 'decoded']
    const records: RecordRef[] = []
    let { head } = unread
    for (; head !== undefined && head.offset < to && records.length < count; head = head.next()) records.push(head)
    unread.head = head
    return records
  }

  #isOutOfDecodingTime(): boolean {
    if (this.#request.decode === undefined || this.#scanned === 0) return false
    return this.#context.kafka.cluster.env.clock.monotonicMs() >= this.#budget.untilMs
  }

  /** Decodes and filters the records. If decoding runs out of time, returns the first unprocessed record. */
  async #filterRecords(progress: Progress, records: readonly RecordRef[]): Promise<RecordRef | undefined> {
    const { decode, matches } = this.#request
    if (matches === undefined) {
      if (this.#turns.spend(records.length * UNTESTED_STEPS)) await this.#turns.take(0)
      for (const record of records) this.#count(progress, record, true)
      return undefined
    }
    const contents = records.map((record) => record.decode())
    for (let at = 0; at < records.length;) {
      if (this.#isOutOfDecodingTime()) return records[at]
      for (const content of (await decode?.(contents.slice(at), this.#budget.untilMs)) ?? contents) {
        if (this.#turns.spend(1 + contentBytes(content) / STEP_BYTES)) await this.#turns.take(0)
        this.#count(progress, records[at++]!, matches(content))
      }
    }
    return undefined
  }

  #count(progress: Progress, record: RecordRef, isMatch: boolean): void {
    const { newest, limit } = this.#request
    this.#scanned++
    progress.latestMs = Math.max(progress.latestMs, record.timestampMs)
    if (!isMatch) return
    progress.matched++
    // Limit the number of headers too, because empty headers use memory without counting towards the byte limits.
    this.#headersFound += record.headerCount
    if (this.#headersFound >= BATCH_RECORDS_AND_HEADERS_MAX) this.#budget.bytesLeft = 0
    if (!newest) {
      progress.found.push(record)
      return
    }
    this.#newest.push({ record, latestMs: progress.latestMs })
    if (this.#newest.length >= 2 * limit + KEPT_MORE) this.#keepNewest()
  }
}

/** Extra matches to buffer, so that a small limit does not cause constant sorting. */
const KEPT_MORE = 200

function headMs({ found }: Progress): number {
  return found[0]!.timestampMs
}

/** A partition's buffered matches are all in its open batch, so the first of them becomes the head again. */
function unreadOf(partitions: readonly Progress[]): UnreadByPartition {
  const all = new Map<number, UnreadBatches>()
  for (const { partition, unread, found } of partitions) {
    if (unread === undefined) continue
    const head = found[0] ?? unread.head
    if (head !== undefined || unread.batches.length > 0) all.set(partition, { ...unread, head })
  }
  return all
}
