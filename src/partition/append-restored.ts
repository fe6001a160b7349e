// Appends the batches of a restore at their original offsets, unchanged except for their producer ids (decision 0029). Only a topic with
// `chronik.restoring` accepts them, and it accepts nothing else, so the log end offset determines what comes next.

import { isRestoring } from '../base/config/topic-configs.ts'
import { crc32c } from '../base/crc32c.ts'
import { ErrorCode } from '../protocol/error-codes.ts'
import * as header from '../records/batch-header.ts'
import { hasTransactionalBatch, isOfTransactionAt, markerAt } from '../records/markers.ts'
import { retireProducerIds } from '../records/retired-producer-ids.ts'
import { rejectionErrorCode } from './errors.ts'
import type { ProduceResult, ProduceTarget } from './produce.ts'
import { LEVEL_REQUIRED } from './transactions/participant.ts'

export interface RestoredRecords {
  /** Taken over. Whole batches that follow one another without a gap. */
  readonly records: Uint8Array | null
  /** Where they begin. */
  readonly at: number
}

/** Where the log goes further they are there already, and `end` is its end. OFFSET_OUT_OF_RANGE: it does not go so far. */
export function appendRestored(
  target: ProduceTarget,
  { records, at }: RestoredRecords,
): ProduceResult {
  const { log, config, transactions } = target
  if (log.role.kind !== 'leader' || log.handsOver) return refused(ErrorCode.NOT_LEADER_OR_FOLLOWER)
  if (!isRestoring(config)) {
    return refused(ErrorCode.INVALID_REQUEST, 'the topic is not being restored')
  }
  const end = log.logEnd
  if (end.offset > at) {
    return { ...ACCEPTED, baseOffset: undefined, end }
  }
  if (end.offset < at) {
    return refused(ErrorCode.OFFSET_OUT_OF_RANGE, `the log ends at offset ${end.offset}`)
  }
  const problem = copiedBatchesProblem(records ?? new Uint8Array(0), at)
  if (problem !== undefined) return refused(ErrorCode.CORRUPT_MESSAGE, problem)
  const batches = records!
  if (!transactions.isEnabled && hasTransactionalBatch(batches)) {
    return refused(ErrorCode.UNSUPPORTED_FOR_MESSAGE_FORMAT, LEVEL_REQUIRED)
  }
  // `chronik restore` does this too, for nodes of version 0.2.0. The command of that version does not.
  retireProducerIds(batches)
  return appendCopied(target, batches)
}

/** Appends batches of another log, which the caller has checked. */
export function appendCopied(
  target: Pick<ProduceTarget, 'log' | 'traffic'>,
  batches: Uint8Array,
): ProduceResult {
  const result = target.log.append(batches)
  if (result.kind === 'rejected') return refused(rejectionErrorCode(result.reason))
  target.traffic.producedBytes += batches.length
  for (const start of header.batchesIn(batches)) {
    target.traffic.producedRecords += header.recordCountAt(batches, start)
  }
  return { ...ACCEPTED, baseOffset: result.baseOffset, end: result.end }
}

const ACCEPTED = { kind: 'accepted', logAppendTimeMs: -1, voters: undefined } as const

/** Undefined: the batches are intact, and contiguous from this offset on. */
export function copiedBatchesProblem(bytes: Uint8Array, from: number): string | undefined {
  let next = from
  let at = 0
  while (at < bytes.length) {
    const length = header.wholeBatchBytesAt(bytes, at)
    if (length === undefined || header.magicAt(bytes, at) !== header.MAGIC_V2) {
      return `there is no whole batch for offset ${next}`
    }
    if (header.baseOffsetAt(bytes, at) !== next || header.lastOffsetDeltaAt(bytes, at) < 0) {
      return `a batch does not begin at offset ${next}, where the one before it ends`
    }
    const crc = crc32c(bytes.subarray(at + header.ATTRIBUTES_AT, at + length))
    if (crc !== header.crcAt(bytes, at)) return `the batch at offset ${next} has a wrong CRC`
    if (isOfTransactionAt(bytes, at) && !isWellFormedTransactional(bytes, at)) {
      return `the batch at offset ${next} is neither a transaction's records nor its marker`
    }
    next = header.nextOffsetAt(bytes, at)
    at += length
  }
  return at === 0 ? 'there is no batch' : undefined
}

function isWellFormedTransactional(bytes: Uint8Array, at: number): boolean {
  const producerId = header.producerIdAt(bytes, at)
  if (!Number.isSafeInteger(producerId) || producerId < 0) return false
  if (!header.isControlAt(bytes, at)) return true
  const count = header.recordCountAt(bytes, at)
  const isMarker = count === 1 && markerAt(bytes, at) !== undefined
  return header.isTransactionalAt(bytes, at) && (count === 0 || isMarker)
}

function refused(error: ErrorCode, message: string | null = null): ProduceResult {
  return { kind: 'refused', error, message, recordErrors: [] }
}
