// The encoding of one chunk of `PackedBatches`, which is also stored and sent. Each batch is a sequence of unsigned
// varints:
//
//   offsets since the previous batch, or since 0 | size - 1 | delivery count × 32 + flags + state
//   with HAS_RETRY: retryAtMs | ownWaitMs
//   with HAS_ERROR: length | UTF-8 bytes
//
// A chunk holds up to 128 state batches. `retryAtMs` is when a retry's back-off ends. `ownWaitMs` is its length if the
// record or its consumer chose it, and otherwise 0.

import { assert } from '#foundation/base/assert.ts'
import { ProtocolError } from '#foundation/protocol/errors.ts'
import {
  DeliveryState,
  isDeliveryDone,
  isPublishing,
  type OffsetSpan,
  spanSize,
  type StateBatch,
} from './share-state.ts'

export interface BatchChunk extends OffsetSpan {
  /** One byte in each character. A short string takes far less memory than a typed array. */
  readonly data: string
  readonly length: number
  readonly doneCount: number
  readonly archivingCount: number
  readonly publishingCount: number
  readonly availableCount: number
  readonly retryAtMsMin: number
}

export const CHUNK_BATCHES = { min: 32, max: 128 }
const STATE_MASK = 7
const HAS_RETRY = 8
const HAS_ERROR = 16
const COUNT_UNIT = 32
/** Six varints of a safe integer. */
const NUMBERS_BYTES_MAX = 48

/** `data` is the encoding of `batches`, of which there is at least one. */
export function chunkOf(data: string, batches: readonly StateBatch[]): BatchChunk {
  let [doneCount, archivingCount, publishingCount, availableCount, retryAtMsMin] = [0, 0, 0, 0, Infinity]
  for (const batch of batches) {
    if (isDeliveryDone(batch.deliveryState)) doneCount += spanSize(batch)
    else if (batch.deliveryState === DeliveryState.ARCHIVING) archivingCount += spanSize(batch)
    else if (isPublishing(batch.deliveryState)) publishingCount += spanSize(batch)
    else availableCount += spanSize(batch)
    if (batch.retryAtMs > 0) retryAtMsMin = Math.min(retryAtMsMin, batch.retryAtMs)
  }
  const [{ firstOffset }, { lastOffset }, { length }] = [batches[0]!, batches.at(-1)!, batches]
  return {
    data,
    firstOffset,
    lastOffset,
    length,
    doneCount,
    archivingCount,
    publishingCount,
    availableCount,
    retryAtMsMin,
  }
}

export function encodeChunk(batches: readonly StateBatch[]): string {
  const bytesMax = batches.reduce((sum, { error }) => sum + NUMBERS_BYTES_MAX + 3 * error.length, 0)
  const bytes = Buffer.allocUnsafe(bytesMax)
  let [at, next] = [0, 0]
  for (const { firstOffset, lastOffset, deliveryState, deliveryCount, retryAtMs, ownWaitMs, error } of batches) {
    const flags = (retryAtMs > 0 ? HAS_RETRY : 0) + (error === '' ? 0 : HAS_ERROR)
    at = put(bytes, at, firstOffset - next)
    at = put(bytes, at, lastOffset - firstOffset)
    at = put(bytes, at, deliveryCount * COUNT_UNIT + flags + deliveryState)
    if (retryAtMs > 0) at = put(bytes, put(bytes, at, retryAtMs), ownWaitMs)
    if (error !== '') {
      at = put(bytes, at, Buffer.byteLength(error))
      at += bytes.write(error, at)
    }
    next = lastOffset + 1
  }
  return bytes.toString('latin1', 0, at)
}

function put(bytes: Uint8Array, from: number, value: number): number {
  assert(Number.isSafeInteger(value) && value >= 0, 'state batches overlap, or have a number that cannot be stored')
  let [at, rest] = [from, value]
  while (rest >= 0x80) {
    const higher = Math.floor(rest / 0x80)
    bytes[at++] = 0x80 + (rest - higher * 0x80)
    rest = higher
  }
  bytes[at] = rest
  return at + 1
}

/** Throws ProtocolError. */
export function decodeChunk(data: string): StateBatch[] {
  let at = 0
  const number = (): number => {
    for (let value = 0, unit = 1; at < data.length; unit *= 0x80) {
      const byte = data.charCodeAt(at++)
      value += (byte & 0x7f) * unit
      if (!Number.isSafeInteger(value)) break
      if (byte < 0x80) return value
    }
    throw new ProtocolError('a packed state batch has a malformed number')
  }
  const text = (length: number): string => {
    if (at + length > data.length) throw new ProtocolError('the error of a packed state batch is cut off')
    return Buffer.from(data.slice(at, (at += length)), 'latin1').toString()
  }
  const batches: StateBatch[] = []
  for (let next = 0; at < data.length;) {
    if (batches.length === CHUNK_BATCHES.max) throw new ProtocolError('a chunk has too many state batches')
    const firstOffset = next + number()
    const lastOffset = firstOffset + number()
    const word = number()
    batches.push({
      firstOffset,
      lastOffset,
      deliveryState: word & STATE_MASK,
      deliveryCount: Math.floor(word / COUNT_UNIT),
      retryAtMs: word & HAS_RETRY ? number() : 0,
      ownWaitMs: word & HAS_RETRY ? number() : 0,
      error: word & HAS_ERROR ? text(number()) : '',
    })
    next = lastOffset + 1
  }
  return batches
}
