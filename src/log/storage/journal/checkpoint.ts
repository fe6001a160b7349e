// The checkpoint: the node's state as of one LSN, and where the journal continues from there. It is replaced atomically
// (temporary file, fsync, rename, directory fsync), so an intact one always exists. Tails that are only in the journal
// are recorded by their location there.
//
// Format: "CHCP", version u16, 0 u16, body bytes u32, CRC-32C of the body u32, body.

import { assert } from '#foundation/base/assert.ts'
import { crc32c } from '#foundation/base/crc32c.ts'
import { asLogId, asOffset } from '#foundation/base/brand.ts'
import { pushTightly } from '#foundation/base/collections/push-tightly.ts'
import { EpochTable } from '#foundation/base/epoch-table.ts'
import type { Disk } from '#foundation/env/disk.ts'
import { ByteReader, ByteWriter, FormatError, NewerFormatError } from '../byte-io.ts'
import { readFileIfExists, writeFileAtomically } from '../files.ts'
import type { JournalGeneration } from './journal-frame.ts'
import {
  decodeConfig,
  readLogDescriptor,
  encodeConfig,
  writeLogDescriptor,
  EMPTY_LOG_DESCRIPTOR,
} from './journal-record.ts'
import { JournaledLogState } from './log-state.ts'
import { JournaledNodeState } from './node-state.ts'
import { recoveredTailAppend, type TailAppend } from '../cache/tail-append.ts'
import { decodeEpochs, decodeHardState, encodeEpochs, encodeHardState } from './raft-fields.ts'

export const CHECKPOINT_FILE = 'checkpoint'
/** Version 2 adds log descriptors, the `suspect` flag, the highest removed tombstone, and segment revisions. */
const PLAIN_VERSION = 2
/**
 * Version 3 (feature level 6) adds `released`, the offset below which data is only in tiered storage. It is written
 * only if a log's local start offset can't be derived otherwise.
 */
const RELEASED_VERSION = 3
/**
 * Version 4 (feature level 12) adds the voters of epoch starts, the hard state's `floor`, and tombstones of removed
 * replicas. It is written only if one of them is present.
 */
const VERSION = 4
const MAGIC = 0x43484350
export const CHECKPOINT_HEADER_BYTES = 16
const LOG_BYTES_ESTIMATE = 512
/** The encoded size of one tail append. A segment's entry is slightly smaller. */
const PIECE_BYTES = 52

/** Where the journal continues after the checkpoint. */
export interface JournalCursor {
  readonly generation: JournalGeneration
  /** LSN of the next frame. */
  readonly nextLsn: number
  /** The CRC of the previous frame; 0 at the start of a generation. */
  readonly previousCrc: number
  /** The next frame is at `position` in the file with this sequence number, or at the start of the following file. */
  readonly sequence: number
  readonly position: number
}

export interface Checkpoint {
  readonly cursor: JournalCursor
  readonly state: JournaledNodeState
}

/** The lowest version that can hold a set of logs, and their estimated size. */
export class CheckpointLayout {
  #version = PLAIN_VERSION
  #bytes = LOG_BYTES_ESTIMATE

  get version(): number {
    return this.#version
  }

  /**
   * Lets the buffer be allocated once. A checkpoint can be megabytes, and growing the buffer would create a lot of
   * garbage.
   */
  get bytes(): number {
    return this.#bytes
  }

  add(log: JournaledLogState): void {
    this.require(log)
    this.#bytes += LOG_BYTES_ESTIMATE + (log.tail.length + log.segments.length) * PIECE_BYTES
  }

  /**
   * Raises the version to what the log needs. A log `beginsInside` if its local start lies within a segment or append.
   */
  require(log: JournaledLogState): void {
    if (log.voters !== undefined || log.hardState.floor !== undefined) this.#version = VERSION
    else if (log.beginsInside) this.#version = Math.max(this.#version, RELEASED_VERSION)
  }

  requireTombstones(): void {
    this.#version = VERSION
  }
}

/** Encodes a checkpoint log by log. The constructor takes everything else from the state. */
export class CheckpointEncoder {
  readonly version: number
  readonly #body: ByteWriter
  readonly #tombstones: JournaledNodeState['tombstones']
  #logsLeft: number

  constructor({ cursor, state }: Checkpoint, layout: CheckpointLayout) {
    if (state.tombstones.size > 0) layout.requireTombstones()
    const body = new ByteWriter(layout.bytes)
    this.version = layout.version
    this.#body = body
    this.#tombstones = new Map(state.tombstones)
    this.#logsLeft = state.logs.size
    // Reserve space for the header, which is filled in last.
    body.bytes(new Uint8Array(CHECKPOINT_HEADER_BYTES))
    body.u32(cursor.generation.number)
    body.u32(cursor.generation.salt)
    body.i64(cursor.nextLsn)
    body.u32(cursor.previousCrc)
    body.i64(cursor.sequence)
    body.i64(cursor.position)
    body.i64(state.nextIncarnation)
    body.u32(state.logs.size)
  }

  add(log: JournaledLogState): void {
    this.#logsLeft--
    encodeLog(this.#body, log, this.version)
  }

  finish(): Uint8Array {
    assert(this.#logsLeft === 0, 'a checkpoint holds each log once')
    const body = this.#body
    if (this.version >= 4) body.u32(this.#tombstones.size)
    for (const [id, tombstone] of this.#tombstones) {
      body.string(id)
      encodeHardState(body, tombstone)
    }
    const bytes = body.view()
    const head = new ByteWriter(CHECKPOINT_HEADER_BYTES)
    head.u32(MAGIC)
    head.u16(this.version)
    head.u16(0)
    head.u32(bytes.length - CHECKPOINT_HEADER_BYTES)
    head.u32(crc32c(bytes.subarray(CHECKPOINT_HEADER_BYTES)))
    bytes.set(head.view())
    return bytes
  }
}

/** Encodes the state in one go, in the lowest version that can hold it. */
export function encodeCheckpoint(checkpoint: Checkpoint): Uint8Array {
  const { logs } = checkpoint.state
  const layout = new CheckpointLayout()
  for (const log of logs.values()) layout.add(log)
  const encoder = new CheckpointEncoder(checkpoint, layout)
  for (const log of logs.values()) encoder.add(log)
  return encoder.finish()
}

/**
 * Returns what the header of a checkpoint that this build wrote says of its body, or undefined if the header is
 * damaged.
 */
export function checkpointBodyOf(header: Uint8Array): { readonly bytes: number; readonly crc: number } | undefined {
  if (header.length < CHECKPOINT_HEADER_BYTES) return undefined
  const head = new ByteReader(header)
  const [magic, version] = [head.u32(), head.u16()]
  if (magic !== MAGIC || version < PLAIN_VERSION || version > VERSION) return undefined
  head.u16()
  return { bytes: head.u32(), crc: head.u32() }
}

/** Throws FormatError on damage and on a newer version. */
export function decodeCheckpoint(bytes: Uint8Array): Checkpoint {
  const head = new ByteReader(bytes)
  if (head.u32() !== MAGIC) throw new FormatError('not a checkpoint')
  const version = head.u16()
  if (version > VERSION) {
    throw new NewerFormatError(`checkpoint version ${version} is newer than ${VERSION}, the newest known here`)
  }
  head.u16()
  const bodyBytes = head.u32()
  const crc = head.u32()
  const bodyView = head.bytes(bodyBytes)
  if (crc32c(bodyView) !== crc) throw new FormatError('checkpoint fails its CRC')
  const body = new ByteReader(bodyView)
  const cursor = {
    generation: { number: body.u32(), salt: body.u32() },
    nextLsn: body.i64(),
    previousCrc: body.u32(),
    sequence: body.i64(),
    position: body.i64(),
  }
  const state = new JournaledNodeState()
  state.nextIncarnation = body.i64()
  for (let n = body.u32(); n > 0; n--) {
    const log = decodeLog(body, version)
    state.logs.set(log.incarnation, log)
  }
  for (let n = version >= 4 ? body.u32() : 0; n > 0; n--) {
    state.tombstones.set(asLogId(body.string()), decodeHardState(body, true))
  }
  return { cursor, state }
}

function encodeLog(out: ByteWriter, log: JournaledLogState, version: number): void {
  out.i64(log.incarnation)
  out.string(log.id)
  out.string(log.directory)
  encodeConfig(out, log.config)
  writeLogDescriptor(out, log.descriptor)
  encodeHardState(out, log.hardState)
  out.i64(log.logStart)
  out.i64(log.endOffset)
  out.i64(log.tombstonesRemovedBelow)
  if (version >= 3) out.i64(log.released)
  encodeEpochs(out, log.epochs.entries, version >= 4)
  out.u32(log.segments.length)
  for (const segment of log.segments) {
    out.i64(segment.baseOffset)
    out.i64(segment.endOffset)
    out.i64(segment.bytes)
    out.i64(segment.maxTimestampMs)
    out.i64(segment.firstTimestampMs)
    out.i64(segment.revision)
    out.u8(segment.indexed ? 1 : 0)
  }
  out.u32(log.tail.length)
  for (const piece of log.tail) encodePiece(out, piece)
}

function encodePiece(out: ByteWriter, piece: TailAppend): void {
  assert(piece.blobBytes > 0, 'a journaled piece has its place')
  out.i64(piece.base)
  out.i64(piece.end)
  out.u32(piece.bytes)
  out.i64(piece.maxTimestampMs)
  out.i64(piece.sequence)
  out.i64(piece.position)
  out.u32(piece.blobBytes)
  out.u32(piece.blobCrc)
}

function decodeLog(input: ByteReader, version: number): JournaledLogState {
  const old = version < 2
  const log = new JournaledLogState({
    incarnation: input.i64(),
    id: asLogId(input.string()),
    directory: input.string(),
    config: decodeConfig(input),
    descriptor: old ? EMPTY_LOG_DESCRIPTOR : readLogDescriptor(input),
  })
  log.hardState = decodeHardState(input, !old)
  log.logStart = asOffset(input.i64())
  log.endOffset = asOffset(input.i64())
  if (!old) log.tombstonesRemovedBelow = asOffset(input.i64())
  if (version >= 3) log.released = asOffset(input.i64())
  log.epochs = new EpochTable(decodeEpochs(input, version >= 4))
  for (let n = input.u32(); n > 0; n--) {
    log.segments = pushTightly(log.segments, {
      baseOffset: asOffset(input.i64()),
      endOffset: asOffset(input.i64()),
      bytes: input.i64(),
      maxTimestampMs: input.i64(),
      firstTimestampMs: input.i64(),
      revision: old ? 0 : input.i64(),
      indexed: input.u8() === 1,
    })
  }
  for (let n = input.u32(); n > 0; n--) {
    const piece = decodePiece(input)
    log.tail = pushTightly(log.tail, piece)
    log.tailBytes += piece.bytes
  }
  return log
}

function decodePiece(input: ByteReader): TailAppend {
  return recoveredTailAppend(
    { base: asOffset(input.i64()), end: asOffset(input.i64()), bytes: input.u32(), maxTimestampMs: input.i64() },
    { sequence: input.i64(), position: input.i64(), bytes: input.u32(), crc: input.u32() },
  )
}

/** Returns undefined if there is no checkpoint. Throws FormatError if it is corrupt. */
export async function readCheckpoint(disk: Disk, directory: string): Promise<Checkpoint | undefined> {
  const bytes = await readFileIfExists(disk, `${directory}/${CHECKPOINT_FILE}`)
  return bytes === undefined ? undefined : decodeCheckpoint(bytes)
}

/**
 * Writes the checkpoint atomically and durably. `beforeRename` runs just before the new file replaces the old one, so
 * that the caller can first make the checkpointed state durable.
 */
export async function writeCheckpoint(
  disk: Disk,
  directory: string,
  bytes: Uint8Array,
  beforeRename: () => Promise<void>,
): Promise<void> {
  await writeFileAtomically(disk, directory, CHECKPOINT_FILE, bytes, beforeRename)
}
