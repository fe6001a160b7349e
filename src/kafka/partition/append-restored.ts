// Appends the batches that `chronik restore` has read from a backup. They keep their original offsets, and only their
// producer ids change (decision 0029). Only a topic with `chronik.restoring` accepts such batches, and it accepts no
// others, so the log end offset determines which batch comes next.

import { isRestoring } from '#foundation/base/config/topic/topic-configs.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import * as header from '#foundation/records/batch-header.ts'
import { copiedBatchesProblem } from '#foundation/records/copied-batches.ts'
import { remapRestoredProducerIds } from '#foundation/records/restored-producer-ids.ts'
import { rejectionErrorCode } from './errors.ts'
import type { ProduceResult, ProduceTarget } from './produce.ts'

export type CopiedBatchTarget = Pick<ProduceTarget, 'log' | 'traffic'>

export interface RestoredRecords {
  /** Complete batches with contiguous offsets. The callee modifies them in place. */
  readonly records: Uint8Array | null
  /** The base offset of the first batch. */
  readonly at: number
}

/**
 * If the log already extends past `at`, succeeds without appending and returns the log end. If it ends before `at`,
 * fails with OFFSET_OUT_OF_RANGE.
 */
export function appendRestoredBatches(target: ProduceTarget, { records, at }: RestoredRecords): ProduceResult {
  const { log, config } = target
  // A leader that is handing over its leadership accepts no appends.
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
  // Shift the producer ids into a range that no live producer uses, even if the sender has not.
  remapRestoredProducerIds(batches)
  return appendCopiedBatches(target, batches)
}

/** Appends batches copied from a backup or a linked cluster. The caller must have validated them. */
export function appendCopiedBatches(target: CopiedBatchTarget, batches: Uint8Array): ProduceResult {
  const result = target.log.append(batches)
  if (result.kind === 'rejected') return refused(rejectionErrorCode(result.reason))
  target.traffic.producedBytes += batches.length
  for (const start of header.batchPositionsIn(batches)) {
    target.traffic.producedRecords += header.recordCountAt(batches, start)
  }
  return { ...ACCEPTED, baseOffset: result.baseOffset, end: result.end }
}

const ACCEPTED = { kind: 'accepted', logAppendTimeMs: -1, voters: undefined } as const

function refused(error: ErrorCode, message: string | null = null): ProduceResult {
  return { kind: 'refused', error, message, recordErrors: [] }
}
