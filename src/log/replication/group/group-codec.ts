// The wire format of one group's Raft messages, which is Chronik's own and big-endian. An append's record batches come
// last, and are neither copied nor parsed when they are sent.
//
//   u8 kind, u16 + bytes: group id, i32 term, then the fields of the kind
//
// Decoding is strict: malformed input throws ProtocolError, which closes the connection.
//
// Beyond standard Raft: `deferred` asks the leader to retry later, and `clear` tells a suspect replica at which
// position it has recovered. `round` and `candidacy` are numbers that a reply echoes, so that stale replies are
// recognized. An `install` restarts a follower's log at `begin`, unless that log holds the position `keep`. An
// acknowledgement's `begunBelow` identifies the last such restart.

import { asLeaderEpoch, asOffset, type LogId, type Offset } from '#foundation/base/brand.ts'
import type { Position } from '#foundation/base/position.ts'
import { FrameKind } from '#log/peers/frame-kinds.ts'
import { ProtocolError } from '#foundation/protocol/errors.ts'
import type { Reader } from '#foundation/protocol/reader.ts'
import { Writer } from '#foundation/protocol/writer.ts'
import type { BatchOffsetRange, Message, SnapshotPart } from '#log/raft/messages.ts'
import { summarizeBatch, completeBatchSizeAt, type BatchSummary } from '#foundation/records/batch-header.ts'
import { hasVoterConfiguration, readEpochStarts, writeEpochStarts } from '../epoch-starts-codec.ts'
import { readGroupId } from './group-id.ts'

/** One batch inside the bytes of a message. */
export interface WireBatch extends BatchOffsetRange {
  /** The message's buffer, in which the batch begins at `at`. */
  readonly within: Uint8Array
  readonly at: number
  readonly summary: BatchSummary
}

export interface GroupMessage {
  readonly group: LogId
  readonly message: Message<WireBatch>
  /** For an append, the buffer that holds its batches. For an install, its snapshot chunk. */
  readonly bytes: Uint8Array
}

/**
 * The wire numbers of the message kinds. Never change or reuse one. 10 is retired; it was an install without a
 * snapshot.
 */
const KINDS = {
  'pre-vote': 1,
  'pre-vote-reply': 2,
  vote: 3,
  'vote-grant': 4,
  'vote-refusal': 5,
  append: 6,
  ack: 7,
  mismatch: 8,
  deferred: 9,
  install: 14,
  clear: 11,
  'timeout-now': 12,
  'higher-term': 13,
} as const satisfies { readonly [K in Message['kind']]: number }

/** An install whose local log begins above the log start offset, because earlier records are in tiered storage. */
const INSTALL_ABOVE = 15
/** An append and an install whose epoch starts carry voter configurations. That install always encodes `begin`. */
const APPEND_WITH_VOTERS = 16
const INSTALL_WITH_VOTERS = 17

const KIND_OF: ReadonlyMap<number, Message['kind']> = new Map<number, Message['kind']>([
  ...Object.entries(KINDS).map(([kind, id]) => [id, kind as Message['kind']] as const),
  [INSTALL_ABOVE, 'install'],
  [APPEND_WITH_VOTERS, 'append'],
  [INSTALL_WITH_VOTERS, 'install'],
])

function numberOf(message: Message): number {
  if (message.kind === 'append' && hasVoterConfiguration(message.starts)) return APPEND_WITH_VOTERS
  if (message.kind !== 'install') return KINDS[message.kind]
  if (hasVoterConfiguration(message.epochs)) return INSTALL_WITH_VOTERS
  return message.begin > message.logStart ? INSTALL_ABOVE : KINDS.install
}

/** The largest snapshot that can be sent, because a follower reassembles it in memory. */
export const SNAPSHOT_BYTES_MAX = 128 * 1024 * 1024

/** Encodes a frame that holds one message. */
export function encodeGroupFrame(group: LogId, message: Message, bytes?: readonly Uint8Array[]): Uint8Array[] {
  const writer = new Writer(160)
  writer.int8(FrameKind.GROUP)
  encodeGroupMessage(writer, group, message, bytes)
  return writer.finish()
}

/**
 * Writes one message. `bytes` holds an append's batches (`message.batches` is ignored), or an install's snapshot chunk.
 */
export function encodeGroupMessage(
  writer: Writer,
  group: LogId,
  message: Message,
  bytes: readonly Uint8Array[] = [],
): void {
  const id = numberOf(message)
  writer.int8(id)
  writer.string(group, false)
  writer.int32(message.term)
  switch (message.kind) {
    case 'pre-vote':
      putPosition(writer, message.end)
      break
    case 'vote':
      putPosition(writer, message.end)
      writer.uint32(message.candidacy)
      break
    case 'pre-vote-reply':
      writer.int32(message.forTerm)
      writer.int8(message.granted ? 1 : 0)
      break
    case 'vote-grant':
      writer.int64(message.logStart)
      writer.uint32(message.candidacy)
      break
    case 'append':
      putPosition(writer, message.prev)
      putPosition(writer, message.commit)
      writer.int64(message.logStart)
      writer.int8(message.probe ? 1 : 0)
      writer.uint32(message.round)
      writeEpochStarts(writer, message.starts, id === APPEND_WITH_VOTERS)
      for (const chunk of bytes) writer.reference(chunk)
      break
    case 'ack':
      putPosition(writer, message.durable)
      putPosition(writer, message.accepted)
      writer.int64(message.logStart)
      writer.uint32(message.round)
      writer.int8(message.suspect ? 1 : 0)
      writer.int64(message.begunBelow)
      break
    case 'mismatch':
      putPosition(writer, message.prev)
      putPosition(writer, message.end)
      writer.int64(message.logStart)
      writeEpochStarts(writer, message.epochs, false)
      break
    case 'install':
      writer.int64(message.logStart)
      if (id !== KINDS.install) writer.int64(message.begin)
      putPosition(writer, message.keep)
      writer.int64(message.tombstonesRemovedBelow)
      writeEpochStarts(writer, message.epochs, id === INSTALL_WITH_VOTERS)
      putSnapshotPart(writer, message.snapshot)
      for (const chunk of bytes) writer.reference(chunk)
      break
    case 'clear':
      putPosition(writer, message.at)
      writer.uint32(message.round)
      break
    case 'vote-refusal':
    case 'deferred':
    case 'timeout-now':
    case 'higher-term':
      break
  }
}

/**
 * Decodes one message, or throws ProtocolError. Batch sizes need no check, because the transport has already limited
 * the frame size.
 */
export function decodeGroupMessage(reader: Reader): GroupMessage {
  const id = reader.uint8()
  const kind = KIND_OF.get(id)
  if (kind === undefined) return reader.fail(`message of kind ${id}`)
  const group = readGroupId(reader)
  const term = asLeaderEpoch(reader.int32())
  let bytes: Uint8Array = NO_PAYLOAD
  let message: Message<WireBatch>
  switch (kind) {
    case 'pre-vote':
      message = { kind, term, end: position(reader) }
      break
    case 'vote':
      message = { kind, term, end: position(reader), candidacy: reader.uint32() }
      break
    case 'pre-vote-reply':
      message = { kind, term, forTerm: asLeaderEpoch(reader.int32()), granted: flag(reader) }
      break
    case 'vote-grant':
      message = { kind, term, logStart: offset(reader), candidacy: reader.uint32() }
      break
    case 'append': {
      const prev = position(reader)
      const commit = position(reader)
      const logStart = offset(reader)
      const probe = flag(reader)
      const round = reader.uint32()
      const starts = readEpochStarts(reader, id === APPEND_WITH_VOTERS)
      bytes = reader.rest()
      const batches = parseWireBatches(bytes)
      message = { kind, term, prev, commit, logStart, probe, round, starts, batches }
      break
    }
    case 'ack':
      message = {
        kind,
        term,
        durable: position(reader),
        accepted: position(reader),
        logStart: offset(reader),
        round: reader.uint32(),
        suspect: flag(reader),
        begunBelow: offset(reader),
      }
      break
    case 'mismatch':
      message = {
        kind,
        term,
        prev: position(reader),
        end: position(reader),
        logStart: offset(reader),
        epochs: readEpochStarts(reader, false),
      }
      break
    case 'install': {
      const logStart = offset(reader)
      const begin = id === KINDS.install ? logStart : offset(reader)
      if (begin < logStart + (id === INSTALL_ABOVE ? 1 : 0)) reader.fail(`a log from ${begin}`)
      message = {
        kind,
        term,
        logStart,
        begin,
        keep: position(reader),
        tombstonesRemovedBelow: offset(reader),
        epochs: readEpochStarts(reader, id === INSTALL_WITH_VOTERS),
        snapshot: snapshotPartOf(reader),
      }
      if (message.snapshot !== undefined) bytes = pieceOf(reader, message.snapshot)
      break
    }
    case 'clear':
      message = { kind, term, at: position(reader), round: reader.uint32() }
      break
    case 'vote-refusal':
    case 'deferred':
    case 'timeout-now':
    case 'higher-term':
      message = { kind, term }
      break
  }
  if (reader.remaining > 0) reader.fail(`${reader.remaining} bytes too many`)
  return { group, message, bytes }
}

/** Throws ProtocolError. */
export function parseWireBatches(bytes: Uint8Array): readonly WireBatch[] {
  let batches: WireBatch[] | undefined
  let at = 0
  let next = -1
  while (at < bytes.length) {
    const length = completeBatchSizeAt(bytes, at)
    if (length === undefined) throw new ProtocolError(`no whole batch at byte ${at}`)
    const summary = summarizeBatch(bytes, at)
    const { baseOffset, lastOffset } = summary
    if (!Number.isSafeInteger(baseOffset) || baseOffset < next || lastOffset < baseOffset) {
      throw new ProtocolError(`batch at offset ${baseOffset} after ${next}`)
    }
    next = lastOffset + 1
    const batch = { baseOffset, nextOffset: asOffset(next), within: bytes, at, summary }
    // Allocate a one-element array for the usual single batch, because V8 reserves 17 elements on the first push to an
    // empty array.
    if (batches === undefined) batches = [batch]
    else batches.push(batch)
    at += length
  }
  return batches ?? []
}

function putSnapshotPart(writer: Writer, part: SnapshotPart | undefined): void {
  writer.int8(part === undefined ? 0 : 1)
  if (part === undefined) return
  putPosition(writer, part.at)
  writer.uint32(part.totalBytes)
  writer.uint32(part.from)
}

function snapshotPartOf(reader: Reader): SnapshotPart | undefined {
  if (!flag(reader)) return undefined
  const at = position(reader)
  const totalBytes = reader.uint32()
  const from = reader.uint32()
  if (totalBytes > SNAPSHOT_BYTES_MAX) reader.fail(`a snapshot of ${totalBytes} bytes`)
  return { at, totalBytes, from }
}

function pieceOf(reader: Reader, { from, totalBytes }: SnapshotPart): Uint8Array {
  const bytes = reader.rest()
  const to = from + bytes.length
  // Only an empty snapshot may have an empty chunk.
  if (to > totalBytes || (bytes.length === 0 && totalBytes > 0)) {
    reader.fail(`bytes ${from} … ${to} of a snapshot of ${totalBytes}`)
  }
  return bytes
}

function putPosition(writer: Writer, { epoch, offset: at }: Position): void {
  writer.int32(epoch)
  writer.int64(at)
}

function position(reader: Reader): Position {
  const epoch = reader.int32()
  if (epoch < -1) reader.fail(`epoch ${epoch}`)
  return { epoch: asLeaderEpoch(epoch), offset: offset(reader) }
}

function offset(reader: Reader): Offset {
  const value = reader.int64()
  if (value < 0) reader.fail(`offset ${value}`)
  return asOffset(value)
}

function flag(reader: Reader): boolean {
  const value = reader.uint8()
  if (value > 1) reader.fail(`flag ${value}`)
  return value === 1
}

export const NO_PAYLOAD = new Uint8Array(0)
