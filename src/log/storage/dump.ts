// Renders segments, indexes, journal files, checkpoints and snapshots as text, for troubleshooting. These are pure
// functions of the bytes. They open and repair nothing, and report damage as an ordinary line.

import { crc32c } from '#foundation/base/crc32c.ts'
import type { EpochStart } from '#foundation/base/epoch-table.ts'
import {
  ATTRIBUTES_FIELD_POS,
  attributesAt,
  baseOffsetAt,
  baseSequenceAt,
  BATCH_HEADER_BYTES,
  batchBytesAt,
  bigInt64At,
  crcAt,
  exactProducerIdAt,
  int32At,
  int64At,
  lastOffsetAt,
  leaderEpochAt,
  MAGIC_V2,
  magicAt,
  MAX_TIMESTAMP_FIELD_POS,
  producerEpochAt,
  recordCountAt,
  isControlAt,
  isTransactionalAt,
} from '#foundation/records/batch-header.ts'
import { markerAt } from '#foundation/records/markers.ts'
import { decodeCheckpoint } from './journal/checkpoint.ts'
import { decodeSlotHeader, FRAME_MAGIC, SLOT_HEADER_BYTES } from './journal/journal-frame.ts'
import { readFrameAt, type ReplayedRecord } from './journal/journal-reader.ts'
import type { JournaledLogState } from './journal/log-state.ts'
import { OFFSET_ENTRY_BYTES, TIME_ENTRY_BYTES } from './indexes/segment-index.ts'
import type { StoredHardState } from './store.ts'
import { TXNINDEX_ENTRY_BYTES, txnIndexEntryAt } from './indexes/txnindex-format.ts'

/** One line per batch of a `.log` file, and a last line for any bytes that don't form a batch. */
export function* dumpSegment(bytes: Uint8Array): Generator<string> {
  let at = 0
  while (at + BATCH_HEADER_BYTES <= bytes.length) {
    const size = batchBytesAt(bytes, at)
    if (magicAt(bytes, at) !== MAGIC_V2 || size < BATCH_HEADER_BYTES || at + size > bytes.length) break
    const valid = crc32c(bytes.subarray(at + ATTRIBUTES_FIELD_POS, at + size)) === crcAt(bytes, at)
    yield [
      `position ${at}`,
      `offsets ${baseOffsetAt(bytes, at)}..${lastOffsetAt(bytes, at)}`,
      `epoch ${leaderEpochAt(bytes, at)}`,
      `records ${recordCountAt(bytes, at)}`,
      `bytes ${size}`,
      `max timestamp ${bigInt64At(bytes, at + MAX_TIMESTAMP_FIELD_POS)}`,
      `producer ${exactProducerIdAt(bytes, at)}/${producerEpochAt(bytes, at)}`,
      `sequence ${baseSequenceAt(bytes, at)}`,
      `attributes 0x${attributesAt(bytes, at).toString(16)}`,
      `crc ${hex(crcAt(bytes, at))} ${valid ? 'ok' : 'WRONG'}`,
      ...transactionPart(bytes, at),
    ].join('  ')
    at += size
  }
  if (at < bytes.length) yield `position ${at}  ${bytes.length - at} bytes that are no whole batch`
}

function transactionPart(bytes: Uint8Array, at: number): string[] {
  const marker = markerAt(bytes, at)
  if (marker !== undefined) {
    const outcome = marker.committed ? 'COMMIT' : 'ABORT'
    return [`${outcome} marker`, `coordinator epoch ${marker.coordinatorEpoch}`]
  }
  if (isControlAt(bytes, at)) return ['control']
  return isTransactionalAt(bytes, at) ? ['transactional'] : []
}

/** One line per aborted transaction of a `.txnindex` file. */
export function* dumpAbortedIndex(bytes: Uint8Array): Generator<string> {
  for (let at = 0; at + TXNINDEX_ENTRY_BYTES <= bytes.length; at += TXNINDEX_ENTRY_BYTES) {
    const { producerId, firstOffset, lastOffset, lastStableOffset } = txnIndexEntryAt(bytes, at)
    yield `aborted  producer ${producerId}  offsets ${firstOffset}..${lastOffset}  last stable offset ${lastStableOffset}`
  }
  const rest = bytes.length % TXNINDEX_ENTRY_BYTES
  if (rest > 0) yield `position ${bytes.length - rest}  ${rest} bytes that are no whole entry`
}

/** One line per entry of an `.index` file; `baseOffset` is that of the segment. */
export function* dumpOffsetIndex(bytes: Uint8Array, baseOffset: number): Generator<string> {
  for (let at = 0; at + OFFSET_ENTRY_BYTES <= bytes.length; at += OFFSET_ENTRY_BYTES) {
    yield `offset ${baseOffset + int32At(bytes, at)}  position ${int32At(bytes, at + 4)}`
  }
}

/** One line per entry of a `.timeindex` file. */
export function* dumpTimeIndex(bytes: Uint8Array, baseOffset: number): Generator<string> {
  for (let at = 0; at + TIME_ENTRY_BYTES <= bytes.length; at += TIME_ENTRY_BYTES) {
    yield `timestamp ${int64At(bytes, at)}  offset ${baseOffset + int32At(bytes, at + 8)}`
  }
}

/**
 * Dumps the header, then every intact frame in the file with its records. Frames from an earlier use of the file are
 * marked stale.
 */
export function* dumpJournalFile(bytes: Uint8Array): Generator<string> {
  const head = decodeSlotHeader(bytes)
  if (head === undefined) {
    yield 'no head: a file that was not used yet, or a torn head'
    return
  }
  const { generation, sequence, firstLsn, capacity } = head
  yield [
    `generation ${generation.number}  salt ${hex(generation.salt)}`,
    `sequence ${sequence}  first LSN ${firstLsn}  capacity ${capacity}`,
  ].join('  ')
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength)
  const magic = Buffer.alloc(4)
  magic.writeUInt32BE(FRAME_MAGIC)
  let at = SLOT_HEADER_BYTES
  let expected: number | undefined = firstLsn
  while (at >= 0 && at < bytes.length) {
    const found = readFrameAt(bytes, at, sequence)
    if (found === undefined) {
      const next = buffer.indexOf(magic, at + 1)
      if (next >= 0) yield `position ${at}  ${next - at} bytes that are no whole frame`
      expected = undefined
      at = next
      continue
    }
    const { head: frame } = found
    const same = frame.generation.number === generation.number && frame.generation.salt === generation.salt
    const stale: boolean = !same || (expected !== undefined && frame.lsn !== expected)
    const size = `records ${frame.records}  data bytes ${frame.dataBytes}`
    yield `position ${at}  LSN ${frame.lsn}  ${size}${stale ? '  STALE' : ''}`
    for (const record of found.frame.records) yield `  ${recordLine(record)}`
    expected = stale ? undefined : frame.lsn + 1
    at = found.frame.nextPosition
  }
}

/** Dumps the node's state at the checkpoint, log by log. Throws FormatError if `decodeCheckpoint` does. */
export function* dumpCheckpoint(bytes: Uint8Array): Generator<string> {
  const { cursor, state } = decodeCheckpoint(bytes)
  const { generation, nextLsn, sequence, position } = cursor
  const next = `next LSN ${nextLsn}  in file ${sequence} from ${position}`
  yield `generation ${generation.number}  ${next}  next incarnation ${state.nextIncarnation}`
  for (const log of state.logs.values()) yield* dumpLog(log)
  for (const [id, tombstone] of state.tombstones) yield `tombstone ${id}  ${hardStateText(tombstone)}`
}

function* dumpLog(log: JournaledLogState): Generator<string> {
  yield [
    `log ${log.id}  folder ${log.directory}  ${hardStateText(log.hardState)}`,
    `descriptor of ${log.descriptor.length} bytes  offsets ${log.logStart}..${log.endOffset}`,
    ...(log.localStart > log.logStart ? [`here from ${log.localStart}`] : []),
  ].join('  ')
  yield `  epochs ${epochsText(log.epochs.entries)}`
  for (const segment of log.segments) {
    const { baseOffset, endOffset, bytes, maxTimestampMs, revision } = segment
    const written = revision === 0 ? '' : `  revision ${revision}`
    yield `  segment ${baseOffset}..${endOffset}  ${bytes} bytes  max timestamp ${maxTimestampMs}${written}`
  }
  for (const piece of log.tail) {
    const where = `file ${piece.sequence} at ${piece.position}`
    yield `  in the journal ${piece.base}..${piece.end}  ${piece.bytes} bytes, ${where}`
  }
}

/**
 * `copy` repeats an append so that an older journal file can be reused. `extent` says that bytes are durable in a
 * segment. `release` deletes local data that is in tiered storage. `tombstone` keeps a removed replica's term and vote.
 */
function recordLine({ record, place }: ReplayedRecord): string {
  const log = `log ${record.incarnation}`
  switch (record.type) {
    case 'create':
      return `create ${log}  ${record.id} in ${record.directory}`
    case 'drop':
      return `drop ${log}`
    case 'hard-state':
      return `hard state ${log}  ${hardStateText(record.hardState)}`
    case 'tombstone':
      return `tombstone ${log}  ${hardStateText(record.hardState)}`
    case 'epoch-start':
      return `epoch start ${log}  epoch ${record.epoch} at ${record.start}${votersText(record)}`
    case 'append':
    case 'copy':
      return [
        `${record.type} ${log}  offsets ${record.base}..${record.end}`,
        `bytes ${record.bytes}  at ${place?.position}`,
      ].join('  ')
    case 'extent':
      return [
        `extent ${log}  offsets ${record.base}..${record.end}  epoch ${record.epoch}`,
        `segment ${record.segment} at ${record.position}  bytes ${record.bytes}`,
        `crc ${hex(record.crc)}`,
      ].join('  ')
    case 'truncate':
      return `truncate ${log}  to epoch ${record.epoch}, offset ${record.offset}`
    case 'replace':
      return [
        `replace ${log}  offsets ${record.base}..${record.end}  revision ${record.revision}`,
        `bytes ${record.bytes}  crc ${hex(record.crc)}`,
        `tombstones removed below ${record.tombstonesRemovedBelow}`,
      ].join('  ')
    case 'install':
      return [
        `install ${log}  empty from ${record.begin ?? record.logStart}, epochs ${epochsText(record.epochs)}`,
        ...(record.begin === undefined ? [] : [`log start ${record.logStart}`]),
      ].join('  ')
    case 'log-start':
      return `log start ${log}  at ${record.offset}`
    case 'release':
      return `release ${log}  up to ${record.offset}`
  }
}

/** A `suspect` replica may have lost data. `floor` is the lowest log end for which the replica votes. */
function hardStateText({ term, votedFor, suspect, floor }: StoredHardState): string {
  const floorText = floor === undefined ? '' : `  floor ${floor.epoch}@${floor.offset}`
  return `term ${term}  vote ${votedFor ?? 'none'}${floorText}${suspect ? '  SUSPECT' : ''}`
}

const votersText = ({ voters }: EpochStart): string => (voters === undefined ? '' : ` (voters ${voters.toString()})`)

const epochsText = (epochs: readonly EpochStart[]): string =>
  epochs.map((entry) => `${entry.epoch}@${entry.start}${votersText(entry)}`).join(' ')

const hex = (value: number): string => `0x${value.toString(16).padStart(8, '0')}`
