// The entries of a `GROUP_BATCH` frame: appends and acknowledgements of any groups whose positions all lie in the
// sender's term. An entry decodes to the very message that a `GROUP` frame would carry, so the Raft core does not know
// how a message travelled. Big-endian:
//
//   u8 type | u8 length, group id | i32 term | u32 round | i64 log start | i64 first offset | i64 second offset
//   type 1, append:           the offsets of `prev` and of the commit, then u32 length and the record batches
//   type 2, acknowledgement:  the offsets of `durable` and of `accepted`
//
// Rare messages don't fit this layout, such as probes and the acknowledgements of a suspect replica. `accepted` is the
// position up to which the follower's log matches the leader's, fsynced or not. `begunBelow` is 0 unless this leader
// has reset that log after compacting tombstones away.

import { asLeaderEpoch, asOffset, type Offset } from '#foundation/base/brand.ts'
import type { FrameEntrySlot } from '#log/peers/transport/frame-builder.ts'
import { ProtocolError } from '#foundation/protocol/errors.ts'
import { NO_EPOCH_STARTS } from '#log/raft/log-view.ts'
import type { AppendAck, AppendRequest } from '#log/raft/messages.ts'
import { int32At, int64At, putInt32, putInt64 } from '#foundation/records/batch-header.ts'
import type { AppendPlan } from '../leader/append-frame.ts'
import { parseWireBatches, NO_PAYLOAD, type WireBatch } from '../group/group-codec.ts'

const APPEND = 1
const ACK = 2

const KEY_AT = 2
// Field offsets, relative to the end of the group id.
const ROUND_AT = 4
const LOG_START_AT = 8
const FIRST_AT = 16
const SECOND_AT = 24
const FIELDS_BYTES = 32
const LENGTH_BYTES = 4

export type AppendFields = Pick<AppendRequest<never>, 'term' | 'commit' | 'logStart' | 'round'>

export const isBatchableAppend = (plan: AppendPlan, { term, commit }: AppendFields): boolean =>
  !plan.probe && plan.prev.epoch === term && commit.epoch === term

export const isBatchableAck = ({ term, durable, suspect, begunBelow }: AppendAck): boolean =>
  durable.epoch === term && !suspect && begunBelow === 0

/** The encoded size of an acknowledgement. `key` is the group id in UTF-8. */
export const ackEntrySize = (key: Uint8Array): number => KEY_AT + key.length + FIELDS_BYTES

export const appendEntrySize = (key: Uint8Array, batchBytes: number): number =>
  ackEntrySize(key) + LENGTH_BYTES + batchBytes

export function putAck(space: FrameEntrySlot, key: Uint8Array, ack: AppendAck): void {
  const at = putHead(space, ACK, key, ack)
  putInt64(space.bytes, at + FIRST_AT, ack.durable.offset)
  putInt64(space.bytes, at + SECOND_AT, ack.accepted.offset)
}

/** Consecutive complete record batches that start at the offset `from`. */
export interface ContiguousBatches {
  readonly from: Offset
  readonly chunks: readonly Uint8Array[]
  readonly bytes: number
}

export function putAppend(space: FrameEntrySlot, key: Uint8Array, fields: AppendFields, run: ContiguousBatches): void {
  const { bytes } = space
  let at = putHead(space, APPEND, key, fields)
  putInt64(bytes, at + FIRST_AT, run.from)
  putInt64(bytes, at + SECOND_AT, fields.commit.offset)
  putInt32(bytes, at + FIELDS_BYTES, run.bytes)
  at += FIELDS_BYTES + LENGTH_BYTES
  for (const chunk of run.chunks) {
    bytes.set(chunk, at)
    at += chunk.length
  }
}

/** Writes the fields common to both entry types, and returns the position after the group id. */
function putHead(
  { bytes, at }: FrameEntrySlot,
  type: number,
  key: Uint8Array,
  { term, round, logStart }: AppendFields | AppendAck,
): number {
  bytes[at] = type
  bytes[at + 1] = key.length
  bytes.set(key, at + KEY_AT)
  const keyEnd = at + KEY_AT + key.length
  putInt32(bytes, keyEnd, term)
  putInt32(bytes, keyEnd + ROUND_AT, round)
  putInt64(bytes, keyEnd + LOG_START_AT, logStart)
  return keyEnd
}

export interface FrameEntry {
  /** The position of the group id in the frame. */
  readonly keyAt: number
  readonly keyEnd: number
  /** Where the next entry begins. */
  readonly end: number
  readonly message: AppendRequest<WireBatch> | AppendAck
  /** An append's record batches, not copied. */
  readonly bytes: Uint8Array
}

/** Decodes the entry that begins at `at`. Throws ProtocolError. */
export function readEntry(frame: Uint8Array, at: number): FrameEntry {
  const type = frame[at]
  const keyAt = at + KEY_AT
  const keyEnd = keyAt + (frame[at + 1] ?? 0)
  const fieldsEnd = keyEnd + FIELDS_BYTES
  if (keyEnd === keyAt || fieldsEnd > frame.length) fail('is incomplete', at)
  const term = asLeaderEpoch(int32At(frame, keyEnd))
  if (term < 0) fail(`has the term ${term}`, at)
  const round = int32At(frame, keyEnd + ROUND_AT) >>> 0
  const logStart = offsetAt(frame, keyEnd + LOG_START_AT)
  const first = { epoch: term, offset: offsetAt(frame, keyEnd + FIRST_AT) }
  const second = { epoch: term, offset: offsetAt(frame, keyEnd + SECOND_AT) }
  if (type === ACK) {
    const message: AppendAck = {
      kind: 'ack',
      term,
      durable: first,
      accepted: second,
      logStart,
      round,
      suspect: false,
      begunBelow: asOffset(0),
    }
    return { keyAt, keyEnd, end: fieldsEnd, message, bytes: NO_PAYLOAD }
  }
  if (type !== APPEND) fail(`has the unknown type ${type}`, at)
  const length = int32At(frame, fieldsEnd) >>> 0
  const end = fieldsEnd + LENGTH_BYTES + length
  if (end > frame.length) fail('is incomplete', at)
  const bytes = length === 0 ? NO_PAYLOAD : frame.subarray(end - length, end)
  const message: AppendRequest<WireBatch> = {
    kind: 'append',
    term,
    prev: first,
    commit: second,
    logStart,
    probe: false,
    round,
    starts: NO_EPOCH_STARTS,
    batches: parseWireBatches(bytes),
  }
  return { keyAt, keyEnd, end, message, bytes }
}

function offsetAt(frame: Uint8Array, at: number): Offset {
  const value = int64At(frame, at)
  if (value < 0 || !Number.isSafeInteger(value)) fail(`has the offset ${value}`, at)
  return asOffset(value)
}

function fail(problem: string, at: number): never {
  throw new ProtocolError(`an entry of a batched frame ${problem} (byte ${at})`)
}
