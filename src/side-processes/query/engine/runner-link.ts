// The calls from the engine to the runner. They block, because DuckDB's table functions are synchronous. Records arrive
// in runs: committed batches of one partition each.

import type { ParentPipe } from '#foundation/env/confined-process.ts'
import { crc32c } from '#foundation/base/crc32c.ts'
import { nearestName } from '#foundation/base/text/nearest.ts'
import * as header from '#foundation/records/batch-header.ts'
import { STORED_UNCOMPRESSED_BYTES_MAX } from '#foundation/records/codecs.ts'
import { BadBatchError, RecordReader } from '#foundation/records/read.ts'
import type { SchemaLookUps } from '../columns/record-schemas.ts'
import { CurrentRecord } from '../columns/current-record.ts'
import type { TopicScan } from '../columns/topic-scan.ts'
import type { BatchRun, EngineCall, EngineCalls, EngineCounts, FromEngine, ToEngine } from '../engine-messages.ts'
import { QueryError } from '../result.ts'
import { quoteIdentifier } from '../sql-text.ts'

const UNDECODABLE_EXAMPLES_MAX = 5
const ERROR_CHARACTERS_MAX = 1_000

const SMALL_FETCH_BYTES = 64 * 1024

const noCounts = (): EngineCounts => ({ scannedRecords: 0, undecodableRecords: 0, binaryRecords: 0, undecodable: [] })

export class RunnerLink {
  readonly pipe: ParentPipe<FromEngine, ToEngine>
  counts: EngineCounts = noCounts()

  constructor(pipe: ParentPipe<FromEngine, ToEngine>) {
    this.pipe = pipe
  }

  /** Throws QueryError if one of the topics does not exist. */
  openTopics(names: readonly string[]): void {
    const unknown = this.call({ kind: 'topics', names }).body
    if (unknown === null) return
    const nearest = nearestName(unknown.name, unknown.readable)
    const advice = nearest === undefined ? 'SHOW TABLES lists the topics.' : `Did you mean ${quoteIdentifier(nearest)}?`
    throw new QueryError('unknown-topic', `There is no topic ${quoteIdentifier(unknown.name)}. ${advice}`)
  }

  schemaLookUps(topic: string): SchemaLookUps {
    return {
      schemaById: (id, subject) => this.call({ kind: 'schema', topic, id, subject }).body,
      unframed: this.call({ kind: 'unframed', topic }).body,
    }
  }

  restart(): void {
    this.call({ kind: 'restart' })
    this.counts = noCounts()
  }

  /** Counts a scanned record. `error` says why it is undecodable. */
  count(record: CurrentRecord, hasBinary: boolean, error: string | undefined): void {
    const { counts } = this
    counts.scannedRecords++
    if (hasBinary) counts.binaryRecords++
    if (error === undefined || ++counts.undecodableRecords > UNDECODABLE_EXAMPLES_MAX) return
    counts.undecodable.push({ ...record.position(), error: error.slice(0, ERROR_CHARACTERS_MAX) })
  }

  /** If the call fails, the runner ends this process instead of replying. */
  call<Call extends EngineCall>(
    call: Call,
    space?: Uint8Array,
  ): { body: EngineCalls[Call['kind']]['reply']; bytes: Uint8Array } {
    this.pipe.send(call)
    const { body, bytes } = this.pipe.receive(space)
    return { body: body as EngineCalls[Call['kind']]['reply'], bytes }
  }
}

/**
 * The records of one scan, a fetch at a time. With `sample`, only the few records from which the topic's columns are
 * inferred.
 */
export class RecordFeed {
  /** The partition of the last record. */
  partition = -1
  readonly #link: RunnerLink
  readonly #topic: string
  readonly #sample: boolean
  #scan: number | undefined
  #isComplete = false
  /** Receives each fetch, once the records of the one before are used up. */
  #space: Uint8Array | undefined
  /** The size of the last fetch. */
  #fetchedBytes = 0
  #batches: Iterator<RecordReader, void> | undefined
  #reader: RecordReader | undefined
  #record: CurrentRecord | undefined
  /** The current batch's base offset, the offsets of its run, and how many more records that may yield. */
  #baseOffset = 0
  #from = 0
  #to = 0
  #recordsLeft = 0

  constructor(link: RunnerLink, topic: string, { sample }: { readonly sample: boolean }) {
    this.#link = link
    this.#topic = topic
    this.#sample = sample
  }

  /**
   * Returns the next record for the scan's chunk, or undefined once that is complete. It waits for a fetch only while
   * the chunk has no rows, so that the rows of a slow scan are not held back. The last chunk is empty.
   */
  nextFor(scan: TopicScan): CurrentRecord | undefined {
    while (!scan.isFull) {
      const record = this.#next()
      if (record !== undefined || scan.rowCount > 0 || !this.#fetch()) return record
    }
    return undefined
  }

  /** Returns undefined when the fetched records are used up. The record is valid until the next call. */
  #next(): CurrentRecord | undefined {
    try {
      do {
        const reader = this.#reader
        if (reader === undefined) continue
        while (reader.next()) {
          const { offset } = reader
          if (offset >= this.#from && offset < this.#to && this.#recordsLeft-- > 0) return this.#record
        }
      } while ((this.#reader = this.#batches?.next().value ?? undefined) !== undefined)
      return undefined
    } catch (error) {
      if (!(error instanceof BadBatchError)) throw error
      const where = `offset ${this.#baseOffset} of partition ${this.partition} of ${this.#topic}`
      throw new QueryError('query-failed', `The batch at ${where} is unreadable: ${error.message}`)
    }
  }

  /** Waits for more records. Returns false at the end of the scan. */
  #fetch(): boolean {
    if (this.#isComplete) return false
    const link = this.#link
    this.#scan ??= link.call({ kind: 'open', topic: this.#topic, sample: this.#sample }).body
    // A small topic needs no space, and the fetches of a large one are of similar size.
    if (this.#fetchedBytes > (this.#space?.length ?? SMALL_FETCH_BYTES))
      this.#space = Buffer.allocUnsafeSlow(Math.ceil(1.25 * this.#fetchedBytes))
    const { body: runs, bytes } = link.call({ kind: 'next', scan: this.#scan, counts: link.counts }, this.#space)
    this.#fetchedBytes = bytes.length
    if (runs.length === 0) this.#space = undefined
    this.#batches = this.#batchesOf(runs, bytes)
    this.#isComplete = runs.length === 0
    return !this.#isComplete
  }

  *[Symbol.iterator](): Generator<CurrentRecord, void, void> {
    do {
      for (let record = this.#next(); record !== undefined; record = this.#next()) yield record
    } while (this.#fetch())
  }

  *#batchesOf(runs: readonly BatchRun[], bytes: Uint8Array): Generator<RecordReader, void, void> {
    let at = 0
    for (const { partition, from, to, bytes: length, recordsMax = Infinity } of runs) {
      this.partition = partition
      this.#from = from
      this.#to = to
      this.#recordsLeft = recordsMax
      for (const end = at + length; at < end; at += header.batchBytesAt(bytes, at)) {
        this.#baseOffset = header.baseOffsetAt(bytes, at)
        const covered = bytes.subarray(at + header.ATTRIBUTES_FIELD_POS, at + header.batchBytesAt(bytes, at))
        if (crc32c(covered) !== header.crcAt(bytes, at)) throw new BadBatchError('its CRC is wrong')
        const reader = new RecordReader(bytes, at, STORED_UNCOMPRESSED_BYTES_MAX)
        this.#record = new CurrentRecord(this.#topic, partition, reader)
        yield reader
      }
    }
  }
}
