// Checks the batches that a cluster link or a restore copies from another log, bypassing Produce validation. The
// records are accepted as the source stored them. Only the header fields that storage and transaction state rely on are
// checked (decision 0061).

import { crc32c } from '#foundation/base/crc32c.ts'
import * as header from './batch-header.ts'
import { isTransactionalOrControlAt, markerAt } from './markers.ts'
import { updateBatchCrc } from './rewrite.ts'

/**
 * The highest offset that a copied log may reach. The other half of the safe integer range is left for records produced
 * later.
 */
export const COPIED_OFFSET_MAX = 2 ** 52

/** Returns an error message unless the batches are intact, contiguous from offset `from`, and can all be copied. */
export function copiedBatchesProblem(bytes: Uint8Array, from: number): string | undefined {
  let next = from
  let at = 0
  while (at < bytes.length) {
    const length = header.completeBatchSizeAt(bytes, at)
    if (length === undefined || header.magicAt(bytes, at) !== header.MAGIC_V2) {
      return `there is no whole batch for offset ${next}`
    }
    if (header.baseOffsetAt(bytes, at) !== next) {
      return `a batch does not begin at offset ${next}, where the one before it ends`
    }
    const crc = crc32c(bytes.subarray(at + header.ATTRIBUTES_FIELD_POS, at + length))
    if (crc !== header.crcAt(bytes, at)) return `the batch at offset ${next} has a wrong CRC`
    const problem = copiedBatchHeaderProblem(bytes, at)
    if (problem !== undefined) return problem
    next = header.nextOffsetAt(bytes, at)
    at += length
  }
  return at === 0 ? 'there is no batch' : undefined
}

/** Returns an error message if the v2 batch at `at` has header values that Chronik cannot store. */
export function copiedBatchHeaderProblem(bytes: Uint8Array, at: number): string | undefined {
  const fault = headerFault(bytes, at) ?? transactionFault(bytes, at)
  if (fault === undefined) return undefined
  return `the batch at offset ${header.bigInt64At(bytes, at + header.BASE_OFFSET_FIELD_POS)} ${fault}`
}

function headerFault(bytes: Uint8Array, at: number): string | undefined {
  const delta = header.lastOffsetDeltaAt(bytes, at)
  if (delta < 0) return `has a negative last offset delta (${delta})`
  if (header.baseOffsetAt(bytes, at) < 0 || header.nextOffsetAt(bytes, at) > COPIED_OFFSET_MAX) {
    return 'lies outside the offsets that can be copied, 0 to 2^52'
  }
  const count = header.recordCountAt(bytes, at)
  if (count < 0) return `has a negative record count (${count})`
  if (count > delta + 1) return `has more records (${count}) than offsets (${delta + 1})`
  const length = header.batchBytesAt(bytes, at)
  if (length <= header.BATCH_BYTES_MAX) return undefined
  return `has ${length} bytes, and the limit is ${header.BATCH_BYTES_MAX}`
}

function transactionFault(bytes: Uint8Array, at: number): string | undefined {
  if (!isTransactionalOrControlAt(bytes, at)) return undefined
  const producerId = header.exactProducerIdAt(bytes, at)
  if (header.isControlAt(bytes, at)) {
    const count = header.recordCountAt(bytes, at)
    const isMarker = count === 0 || (count === 1 && markerAt(bytes, at) !== undefined)
    if (!isMarker || !header.isTransactionalAt(bytes, at)) {
      return "is neither a transaction's records nor its marker"
    }
  }
  if (typeof producerId === 'number' && producerId >= 0) return undefined
  return `belongs to a transaction of producer id ${producerId}, but only ids from 0 to 2^53 can be copied`
}

/**
 * Clamps each batch's maximum timestamp like `maxTimestampAt`, as it was stored in copies made below feature level 15.
 * Returns the input if nothing changes, and otherwise a copy with new CRCs.
 */
export function withClampedMaxTimestamp(batches: Uint8Array): Uint8Array {
  let result = batches
  for (const at of header.batchPositionsIn(batches)) {
    const clamped = header.maxTimestampAt(batches, at)
    if (clamped === header.int64At(batches, at + header.MAX_TIMESTAMP_FIELD_POS)) continue
    if (result === batches) result = new Uint8Array(batches)
    header.putInt64(result, at + header.MAX_TIMESTAMP_FIELD_POS, clamped)
    updateBatchCrc(result, at)
  }
  return result
}
