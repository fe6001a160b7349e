// A page of packed producer entries, ascending by producer id. A short-lived producer takes about 11 bytes here, and
// 400 as an object. Snapshots store pages as they are, so this is a stored format.
//
//   entry: uint8 length of the rest · id · uint8 flags · last seen ms · [epoch] · [earlier records] ·
//          batches × (first sequence · base offset · last offset delta · leader epoch · [last sequence · log append time or -1]) ·
//          [marker offset · coordinator epoch]
//
// The flags say which optional fields exist. Ids, last-seen times and offsets are differences from the page's base.
// Every untyped field is a little-endian varint whose first byte has the sign in bit 6; zigzag would overflow a double
// for ids near 2^53.
//
// `earlier records` counts the producer's contiguous records before the listed batches.

import { asLeaderEpoch, asOffset } from '#foundation/base/brand.ts'
import { incrementSequence } from '#foundation/records/batch-header.ts'
import { kindOf, type ProducedBatch, type ProducerEntry, type ProducerKind } from './producer-entry.ts'

const Flag = { batchCount: 0x07, epoch: 0x08, earlier: 0x10, longBatches: 0x20, marker: 0x40, unknownSequence: 0x80 }

/** The numbers that describe a page. The bounds stay as they are when an entry is taken out. */
export const PAGE_FIELDS = [
  'baseId',
  'baseMs',
  'baseOffset',
  'count',
  'firstId',
  'lastId',
  'oldestMs',
  'newestMs',
  'lastOffset',
] as const

export type EntryPage = Record<(typeof PAGE_FIELDS)[number], number> & {
  bytes: Uint8Array
  /** The used part of `bytes`. */
  length: number
  /**
   * For each kind of producer, a lower bound of the last-seen times, which lets a search for idle entries skip the
   * page. Snapshots omit it, and `oldestMs` is used while it is absent.
   */
  oldestMsOf?: Record<ProducerKind, number>
}

class Cursor {
  readonly bytes: Uint8Array
  at = 0

  constructor(bytes: Uint8Array) {
    this.bytes = bytes
  }

  write(value: number): void {
    const magnitude = Math.abs(value)
    let byte = (magnitude % 64) | (value < 0 ? 0x40 : 0)
    for (let rest = Math.floor(magnitude / 64); rest > 0; rest = Math.floor(rest / 128)) {
      this.bytes[this.at++] = byte | 0x80
      byte = rest % 128
    }
    this.bytes[this.at++] = byte
  }

  read(): number {
    const first = this.bytes[this.at++]!
    let magnitude = first & 0x3f
    for (let byte = first, scale = 64; byte >= 0x80; scale *= 128) {
      byte = this.bytes[this.at++]!
      magnitude += (byte & 0x7f) * scale
    }
    return (first & 0x40) === 0 ? magnitude : -magnitude
  }
}

/** The longest entry has 244 bytes. */
const scratch = new Cursor(new Uint8Array(256))

/** Builds a page without spare capacity. `entries` must not be empty. */
export function pageOf(entries: readonly ProducerEntry[]): EntryPage {
  const { producerId, lastSeenMs, batches } = entries[0]!
  const baseMs = Math.ceil(lastSeenMs)
  const page: EntryPage = {
    baseId: producerId,
    baseMs,
    baseOffset: batches[0]?.baseOffset ?? 0,
    count: 0,
    firstId: producerId,
    lastId: producerId,
    oldestMs: baseMs,
    newestMs: baseMs,
    lastOffset: -1,
    bytes: new Uint8Array(entries.length * 16),
    length: 0,
    oldestMsOf: { transactional: Infinity, oneBatch: Infinity, idempotent: Infinity },
  }
  for (const entry of entries) insertEntry(page, entry)
  page.bytes = page.bytes.slice(0, page.length)
  return page
}

/** The page must not have an entry of this producer. The last-seen time is rounded up to a millisecond. */
export function insertEntry(page: EntryPage, entry: ProducerEntry): void {
  const at = entry.producerId > page.lastId ? page.length : seek(page, entry.producerId).at
  const lastSeenMs = Math.ceil(entry.lastSeenMs)
  const size = encode(page, entry, lastSeenMs)
  if (page.length + size > page.bytes.length) {
    const grown = new Uint8Array(page.length + 4 * size + (page.length >> 3))
    grown.set(page.bytes)
    page.bytes = grown
  }
  const { bytes } = page
  if (at < page.length) bytes.copyWithin(at + size, at, page.length)
  for (let i = 0; i < size; i++) bytes[at + i] = scratch.bytes[i]!
  page.length += size
  page.count++
  page.firstId = Math.min(page.firstId, entry.producerId)
  page.lastId = Math.max(page.lastId, entry.producerId)
  page.oldestMs = Math.min(page.oldestMs, lastSeenMs)
  const kind = kindOf(entry)
  if (page.oldestMsOf !== undefined && kind !== undefined) {
    page.oldestMsOf[kind] = Math.min(page.oldestMsOf[kind], lastSeenMs)
  }
  page.newestMs = Math.max(page.newestMs, lastSeenMs)
  page.lastOffset = Math.max(page.lastOffset, entry.batches.at(-1)?.lastOffset ?? -1)
}

export function findEntry(page: EntryPage, producerId: number): ProducerEntry | undefined {
  const { at, isFound } = seek(page, producerId)
  return isFound ? decode(page, at) : undefined
}

export function takeEntry(page: EntryPage, producerId: number): ProducerEntry | undefined {
  const { at, isFound } = seek(page, producerId)
  if (!isFound) return undefined
  const entry = decode(page, at)
  const size = 1 + page.bytes[at]!
  page.bytes.copyWithin(at, at + size, page.length)
  page.length -= size
  page.count--
  return entry
}

export function entriesOf(page: EntryPage): ProducerEntry[] {
  const entries: ProducerEntry[] = []
  for (let at = 0; at < page.length; at += 1 + page.bytes[at]!) entries.push(decode(page, at))
  return entries
}

/** Finds the first entry whose id is at least `producerId`, or else the end. */
function seek({ bytes, length, baseId }: EntryPage, producerId: number): { at: number; isFound: boolean } {
  const cursor = new Cursor(bytes)
  for (let at = 0; at < length; at += 1 + bytes[at]!) {
    cursor.at = at + 1
    const id = baseId + cursor.read()
    if (id >= producerId) return { at, isFound: id === producerId }
  }
  return { at: length, isFound: false }
}

function needsLongForm(batch: ProducedBatch): boolean {
  const derived = incrementSequence(batch.firstSequence, batch.lastOffset - batch.baseOffset)
  return batch.logAppendTimeMs !== undefined || batch.lastSequence !== derived
}

/** Writes the entry to `scratch`, and returns its size. */
function encode(page: EntryPage, entry: ProducerEntry, lastSeenMs: number): number {
  const { producerEpoch, earlierRecords, batches, marker } = entry
  const isLong = batches.some(needsLongForm)
  scratch.at = 1
  scratch.write(entry.producerId - page.baseId)
  scratch.bytes[scratch.at++] =
    batches.length |
    (producerEpoch === 0 ? 0 : Flag.epoch) |
    (earlierRecords === 0 ? 0 : Flag.earlier) |
    (isLong ? Flag.longBatches : 0) |
    (marker === undefined ? 0 : Flag.marker) |
    (marker?.isSequenceUnknown === true ? Flag.unknownSequence : 0)
  scratch.write(lastSeenMs - page.baseMs)
  if (producerEpoch !== 0) scratch.write(producerEpoch)
  if (earlierRecords !== 0) scratch.write(earlierRecords)
  for (const batch of batches) {
    scratch.write(batch.firstSequence)
    scratch.write(batch.baseOffset - page.baseOffset)
    scratch.write(batch.lastOffset - batch.baseOffset)
    scratch.write(batch.leaderEpoch)
    if (!isLong) continue
    scratch.write(batch.lastSequence)
    scratch.write(batch.logAppendTimeMs ?? -1)
  }
  if (marker !== undefined) {
    scratch.write(marker.offset - page.baseOffset)
    scratch.write(marker.coordinatorEpoch)
  }
  scratch.bytes[0] = scratch.at - 1
  return scratch.at
}

function decode(page: EntryPage, at: number): ProducerEntry {
  const input = new Cursor(page.bytes)
  input.at = at + 1
  const producerId = page.baseId + input.read()
  const flags = page.bytes[input.at++]!
  const lastSeenMs = page.baseMs + input.read()
  const producerEpoch = (flags & Flag.epoch) === 0 ? 0 : input.read()
  const earlierRecords = (flags & Flag.earlier) === 0 ? 0 : input.read()
  const batches: ProducedBatch[] = []
  for (let left = flags & Flag.batchCount; left > 0; left--) {
    batches.push(decodeBatch(page, input, (flags & Flag.longBatches) !== 0))
  }
  const entry: ProducerEntry = { producerId, producerEpoch, batches, lastSeenMs, earlierRecords }
  if ((flags & Flag.marker) !== 0) {
    const offset = asOffset(page.baseOffset + input.read())
    entry.marker = { offset, coordinatorEpoch: input.read(), isSequenceUnknown: (flags & Flag.unknownSequence) !== 0 }
  }
  return entry
}

function decodeBatch(page: EntryPage, input: Cursor, isLong: boolean): ProducedBatch {
  const firstSequence = input.read()
  const baseOffset = asOffset(page.baseOffset + input.read())
  const delta = input.read()
  const leaderEpoch = asLeaderEpoch(input.read())
  const lastSequence = isLong ? input.read() : incrementSequence(firstSequence, delta)
  const batch = { firstSequence, lastSequence, baseOffset, lastOffset: asOffset(baseOffset + delta), leaderEpoch }
  const logAppendTimeMs = isLong ? input.read() : -1
  return logAppendTimeMs < 0 ? batch : { ...batch, logAppendTimeMs }
}
