// Replays the journal frame by frame, from a checkpoint's cursor to the last intact frame. A bad frame followed by any
// later frame is corruption, because a frame is written only after the previous one was fsynced (law R4 in
// docs/laws.md).
//
// Slots are reused, so a frame counts only if it has the expected generation and the next LSN.

import { crc32c } from '#foundation/base/crc32c.ts'
import { ByteReader, FormatError } from '../byte-io.ts'
import type { JournalCursor } from './checkpoint.ts'
import { BufferedFileReader, type SizedFile } from '../segments/file-window.ts'
import {
  decodeJournalFrameHeader,
  JOURNAL_FRAME_HEADER_BYTES,
  FRAME_MAGIC,
  frameBytes,
  frameCrc,
  type JournalFrameHeader,
  sameGeneration,
  SLOT_HEADER_BYTES,
  type SlotHeader,
} from './journal-frame.ts'
import { decodeJournalRecord, type JournalRecord } from './journal-record.ts'
import type { JournalLocation } from '../cache/tail-append.ts'

export interface ReadableJournalFile extends SizedFile {
  readonly name: string
  /** Undefined if the header is unreadable. Files that were never used are not passed in at all. */
  readonly head: SlotHeader | undefined
}

export interface ReplayedRecord {
  readonly record: JournalRecord
  /** The location of the blob, for `append` and `copy` records. */
  readonly place: JournalLocation | undefined
}

export interface ReplayedFrame {
  readonly lsn: number
  readonly crc: number
  readonly sequence: number
  readonly position: number
  /** Where the next frame would be. */
  readonly nextPosition: number
  readonly records: readonly ReplayedRecord[]
}

/**
 * Decodes the frame at `at` and verifies its blobs. Returns undefined if it is not intact. `origin` is the file
 * position of `bytes`.
 */
export function readFrameAt(
  bytes: Uint8Array,
  at: number,
  sequence: number,
  origin = 0,
): { readonly head: JournalFrameHeader; readonly frame: ReplayedFrame } | undefined {
  const head = verifiedFrameHeader(bytes, at)
  if (head === undefined) return undefined
  const metaAt = at + JOURNAL_FRAME_HEADER_BYTES
  const input = new ByteReader(bytes.subarray(metaAt, metaAt + head.metaBytes))
  const records: ReplayedRecord[] = []
  let position = metaAt + head.metaBytes
  const dataEnd = position + head.dataBytes
  for (let i = 0; i < head.records; i++) {
    const record = decodeJournalRecord(input)
    if (record.type !== 'append' && record.type !== 'copy') {
      records.push({ record, place: undefined })
      continue
    }
    if (position + record.bytes > dataEnd) return undefined
    if (crc32c(bytes.subarray(position, position + record.bytes)) !== record.crc) return undefined
    const place = { sequence, position: origin + position, bytes: record.bytes, crc: record.crc }
    records.push({ record, place })
    position += record.bytes
  }
  const nextPosition = origin + at + frameBytes(head.metaBytes, head.dataBytes)
  return { head, frame: { lsn: head.lsn, crc: head.crc, sequence, position: origin + at, nextPosition, records } }
}

/** Calls `onFrame` for every intact frame from the cursor on. Throws FormatError if the journal is corrupt. */
export async function replayJournal(
  slots: readonly ReadableJournalFile[],
  cursor: JournalCursor,
  onFrame: (frame: ReplayedFrame) => void,
  windowBytes: number,
): Promise<{ readonly nextLsn: number; readonly last: ReplayedFrame | undefined }> {
  const bySequence = new Map<number, ReadableJournalFile>()
  for (const slot of slots) {
    if (slot.head === undefined) continue
    if (!sameGeneration(slot.head.generation, cursor.generation)) continue
    bySequence.set(slot.head.sequence, slot)
  }
  let { sequence, position, nextLsn, previousCrc } = cursor
  let last: ReplayedFrame | undefined
  const window = new BufferedFileReader(windowBytes)
  for (;;) {
    const slot = bySequence.get(sequence)
    const bytes = slot && (await frameBytesAt(window, slot, position))
    const found = nextFrame(bytes, position, sequence, { cursor, nextLsn, previousCrc })
    if (found !== undefined) {
      onFrame(found)
      last = found
      position = found.nextPosition
      nextLsn = found.lsn + 1
      previousCrc = found.crc
      continue
    }
    if (slot !== undefined) await checkNothingAfter(window, slot, position, { cursor, nextLsn })
    if (!bySequence.has(sequence + 1)) break
    sequence++
    position = SLOT_HEADER_BYTES
  }
  for (const [later, slot] of bySequence) {
    if (later <= sequence) continue
    await checkNothingAfter(window, slot, SLOT_HEADER_BYTES, { cursor, nextLsn })
  }
  for (const slot of slots) {
    if (slot.head !== undefined) continue
    // An intact frame after a bad file header means corruption. It can't be a torn write, because the header and the
    // first frame share a sector.
    await checkNothingAfter(window, slot, SLOT_HEADER_BYTES, { cursor, nextLsn: nextLsn - 1 })
  }
  return { nextLsn, last }
}

interface Expected {
  readonly cursor: JournalCursor
  readonly nextLsn: number
}

/** Reads the frame at `position`, using the length in its header. Returns undefined if there is no header. */
async function frameBytesAt(
  window: BufferedFileReader,
  slot: ReadableJournalFile,
  position: number,
): Promise<Uint8Array | undefined> {
  const head = decodeJournalFrameHeader(await window.at(slot, position, JOURNAL_FRAME_HEADER_BYTES), 0)
  return head && (await window.at(slot, position, frameBytes(head.metaBytes, head.dataBytes)))
}

function nextFrame(
  bytes: Uint8Array | undefined,
  position: number,
  sequence: number,
  expected: Expected & { readonly previousCrc: number },
): ReplayedFrame | undefined {
  if (bytes === undefined) return undefined
  const found = readFrameAt(bytes, 0, sequence, position)
  if (found === undefined || found.head.lsn !== expected.nextLsn) return undefined
  if (!sameGeneration(found.head.generation, expected.cursor.generation)) return undefined
  if (found.head.previousCrc !== expected.previousCrc) {
    throw new FormatError(`journal frame ${found.head.lsn} does not follow its predecessor`)
  }
  return found.frame
}

/**
 * Throws if the slot has a frame of this generation above the expected LSN, which proves that the missing frame was
 * once durable.
 */
async function checkNothingAfter(
  window: BufferedFileReader,
  slot: ReadableJournalFile,
  from: number,
  expected: Expected,
): Promise<void> {
  for (let position = from; ;) {
    const bytes = await window.at(slot, position, JOURNAL_FRAME_HEADER_BYTES)
    if (bytes.length < JOURNAL_FRAME_HEADER_BYTES) return
    const at = [...magicsIn(bytes)].find((each) => isLater(decodeJournalFrameHeader(bytes, each), expected))
    if (at === undefined) {
      // Overlap the read windows, because a header may straddle their boundary.
      position += bytes.length - JOURNAL_FRAME_HEADER_BYTES + 1
      continue
    }
    const frame = await frameBytesAt(window, slot, position + at)
    const head = frame && verifiedFrameHeader(frame, 0)
    if (head !== undefined) {
      throw new FormatError(
        `journal file ${slot.name} is damaged: frame ${head.lsn} follows a missing or corrupt frame`,
      )
    }
    position += at + 1
  }
}

function isLater(head: JournalFrameHeader | undefined, { cursor, nextLsn }: Expected): boolean {
  if (head === undefined || head.lsn <= nextLsn) return false
  return sameGeneration(head.generation, cursor.generation)
}

/** Yields all intact frames in a file, including those that replay can't reach. */
export function* intactJournalFrames(bytes: Uint8Array): Generator<ReplayedFrame> {
  for (const at of magicsIn(bytes)) {
    const found = readFrameAt(bytes, at, 0)
    if (found !== undefined) yield found.frame
  }
}

function* magicsIn(bytes: Uint8Array): Generator<number> {
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength)
  const magic = Buffer.alloc(4)
  magic.writeUInt32BE(FRAME_MAGIC)
  for (let at = buffer.indexOf(magic); at >= 0; at = buffer.indexOf(magic, at + 1)) yield at
}

/** Returns the header at `at` if it and the meta section pass their CRC. */
function verifiedFrameHeader(bytes: Uint8Array, at: number): JournalFrameHeader | undefined {
  const head = decodeJournalFrameHeader(bytes, at)
  if (head === undefined) return undefined
  if (at + frameBytes(head.metaBytes, head.dataBytes) > bytes.length) return undefined
  return frameCrc(bytes, at, head) === head.crc ? head : undefined
}
