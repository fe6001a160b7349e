// The journal's on-disk layout. A slot starts with a header that gives its generation and sequence number. Frames
// follow, one per group commit, 8-byte aligned. A frame is atomic: its CRC covers the generation, salt, LSN, the
// previous frame's CRC and every record, and the records carry the CRCs of the data blobs (law R4 in docs/laws.md).
// Replay therefore never accepts a stale frame of a recycled slot, or a frame after a torn one.
//
// Slot header, 64 bytes: "CHRJ", version u16, 0 u16, generation u32, salt u32, sequence i64, capacity i64, first LSN
// i64, zero padding, CRC-32C u32 (of the preceding 60 bytes).
//
// Frame header, 48 bytes: "CHRF", meta bytes u32, data bytes u32, record count u32, generation u32, salt u32, LSN i64,
// previous frame's CRC u32, 0 u32, 0 u32, CRC-32C u32 (of the preceding 44 bytes, then the meta section). The meta
// section (records) and the data section (blobs) follow, padded to 8 bytes.

import { crc32c } from '#foundation/base/crc32c.ts'
import { ByteReader, ByteWriter, FormatError, NewerFormatError } from '../byte-io.ts'

/**
 * Version 2 adds the group's initial voters to the record that creates a log, a `suspect` flag (the replica may have
 * lost data) to Raft's hard state, and records for InstallSnapshot.
 */
const JOURNAL_VERSION = 2
export const SLOT_HEADER_BYTES = 64
export const JOURNAL_FRAME_HEADER_BYTES = 48
const SLOT_MAGIC = 0x4348524a
export const FRAME_MAGIC = 0x43485246

/**
 * Identifies one run of the store: an increasing number, plus a random salt in case a run crashed before its number was
 * persisted.
 */
export interface JournalGeneration {
  readonly number: number
  readonly salt: number
}

export const sameGeneration = (generation: JournalGeneration, other: JournalGeneration): boolean =>
  generation.number === other.number && generation.salt === other.salt

export interface SlotHeader {
  readonly generation: JournalGeneration
  /** The file's sequence number in the journal. It increases by one per file, across generations. */
  readonly sequence: number
  readonly capacity: number
  readonly firstLsn: number
}

export interface JournalFrameHeader {
  readonly metaBytes: number
  readonly dataBytes: number
  readonly records: number
  readonly generation: JournalGeneration
  readonly lsn: number
  readonly previousCrc: number
  readonly crc: number
}

export function encodeSlotHeader(head: SlotHeader): Uint8Array {
  const out = new ByteWriter(SLOT_HEADER_BYTES)
  out.u32(SLOT_MAGIC)
  out.u16(JOURNAL_VERSION)
  out.u16(0)
  out.u32(head.generation.number)
  out.u32(head.generation.salt)
  out.i64(head.sequence)
  out.i64(head.capacity)
  out.i64(head.firstLsn)
  out.bytes(new Uint8Array(SLOT_HEADER_BYTES - 4 - out.length))
  out.u32(crc32c(out.view()))
  return out.view()
}

/**
 * Returns undefined if there is no intact header (an unused slot or a torn write). Throws FormatError for a newer
 * version.
 */
export function decodeSlotHeader(bytes: Uint8Array): SlotHeader | undefined {
  if (bytes.length < SLOT_HEADER_BYTES) return undefined
  const input = new ByteReader(bytes)
  if (input.u32() !== SLOT_MAGIC) return undefined
  const crc = new ByteReader(bytes, SLOT_HEADER_BYTES - 4).u32()
  if (crc !== crc32c(bytes.subarray(0, SLOT_HEADER_BYTES - 4))) return undefined
  const version = input.u16()
  if (version > JOURNAL_VERSION) {
    throw new NewerFormatError(`journal version ${version} is newer than ${JOURNAL_VERSION}, the newest known here`)
  }
  input.u16()
  return {
    generation: { number: input.u32(), salt: input.u32() },
    sequence: input.i64(),
    capacity: input.i64(),
    firstLsn: input.i64(),
  }
}

export const frameBytes = (metaBytes: number, dataBytes: number): number =>
  Math.ceil((JOURNAL_FRAME_HEADER_BYTES + metaBytes + dataBytes) / 8) * 8

/** Encodes the header of a frame whose encoded records are `meta`. */
export function encodeJournalFrameHeader(
  head: Omit<JournalFrameHeader, 'crc' | 'metaBytes'>,
  meta: Uint8Array,
): { readonly bytes: Uint8Array; readonly crc: number } {
  const out = new ByteWriter(JOURNAL_FRAME_HEADER_BYTES)
  out.u32(FRAME_MAGIC)
  out.u32(meta.length)
  out.u32(head.dataBytes)
  out.u32(head.records)
  out.u32(head.generation.number)
  out.u32(head.generation.salt)
  out.i64(head.lsn)
  out.u32(head.previousCrc)
  out.u32(0)
  out.u32(0)
  const crc = crc32c(meta, crc32c(out.view()))
  out.u32(crc)
  return { bytes: out.view(), crc }
}

/**
 * Returns undefined if the bytes can't be a frame header. Does not check the CRC, because `frameCrc` needs the meta
 * section.
 */
export function decodeJournalFrameHeader(bytes: Uint8Array, at: number): JournalFrameHeader | undefined {
  if (at + JOURNAL_FRAME_HEADER_BYTES > bytes.length) return undefined
  const input = new ByteReader(bytes, at)
  if (input.u32() !== FRAME_MAGIC) return undefined
  const metaBytes = input.u32()
  const dataBytes = input.u32()
  const records = input.u32()
  const generation = { number: input.u32(), salt: input.u32() }
  const lsn = safeLsn(input)
  if (lsn === undefined) return undefined
  const previousCrc = input.u32()
  input.u32()
  input.u32()
  return { metaBytes, dataBytes, records, generation, lsn, previousCrc, crc: input.u32() }
}

/** The CRC that the frame at `at` should carry. */
export function frameCrc(bytes: Uint8Array, at: number, head: JournalFrameHeader): number {
  const meta = at + JOURNAL_FRAME_HEADER_BYTES
  const covered = bytes.subarray(at, meta - 4)
  return crc32c(bytes.subarray(meta, meta + head.metaBytes), crc32c(covered))
}

function safeLsn(input: ByteReader): number | undefined {
  try {
    return input.i64()
  } catch (error) {
    if (error instanceof FormatError) return undefined
    throw error
  }
}
