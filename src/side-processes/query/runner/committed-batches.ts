// Picks the committed data batches of a query's offset range from one partition's fetch response. The result is a
// piece: the batches, and a `run` that gives their partition and offsets. Only batch headers and transaction markers
// are read. The engine decompresses and decodes.

import type { FetchedBatches } from '#clients/client/consumer/fetch-request.ts'
import { BatchWalk } from '#clients/client/reader/batch-walk.ts'
import * as header from '#foundation/records/batch-header.ts'
import { BadBatchError } from '#foundation/records/read.ts'
import type { BatchRun } from '../engine-messages.ts'
import { QueryError } from '../result.ts'
import type { UnstableTail } from './unstable-tail.ts'

export interface RangeCursor {
  readonly partition: number
  /** The first offset that has not been fetched. */
  next: number
  readonly end: number
  /** How much more may be read, if the range is only sampled to infer columns. */
  readonly budget: { records: number; bytes: number } | undefined
  /** Set if the range may reach beyond the last stable offset. */
  readonly tail?: UnstableTail | undefined
  /** True for the pass that shows the batches to `tail`, and takes none. */
  readonly fillsTail?: boolean | undefined
}

export const isInTail = ({ next, tail }: RangeCursor): boolean => tail !== undefined && next >= tail.start

export interface FetchedPiece {
  readonly run: BatchRun
  /** Views of the response, with `run.bytes` bytes in all. */
  readonly batches: readonly Uint8Array[]
}

/** Advances the cursor past the response's batches. Returns undefined if the response does not advance it. */
export function takeCommittedBatches(
  topic: string,
  cursor: RangeCursor,
  fetched: FetchedBatches,
): FetchedPiece | undefined {
  try {
    return takePiece(cursor, fetched)
  } catch (error) {
    if (!(error instanceof BadBatchError)) throw error
    throw new QueryError('query-failed', `Partition ${cursor.partition} of ${topic} is unreadable: ${error.message}.`)
  }
}

function takePiece(cursor: RangeCursor, { bytes, aborted }: FetchedBatches): FetchedPiece | undefined {
  const { partition, next: from, end, budget, tail, fillsTail = false } = cursor
  // A `read_committed` fetch passes the tail's start once its first transaction has ended.
  const stopAt = tail !== undefined && from < tail.start ? Math.min(end, tail.start) : end
  const recordsMax = budget?.records
  const walk = new BatchWalk({ bytes, aborted: [...aborted, ...(tail?.uncommittedFrom(from) ?? [])] }, from)
  const spans: { from: number; to: number }[] = []
  while (cursor.next < stopAt && walk.next()) {
    const { at, length, nextOffset: after } = walk
    if (fillsTail && header.baseOffsetAt(bytes, at) < end) tail!.add(bytes, at)
    const isData = !fillsTail && walk.kind === 'committed'
    if (isData && after > from && header.baseOffsetAt(bytes, at) < stopAt) {
      const last = spans.at(-1)
      if (last?.to === at) last.to += length
      else spans.push({ from: at, to: at + length })
      if (budget !== undefined) budget.records -= Math.min(header.recordCountAt(bytes, at), after - from)
    } else {
      // The engine checks the batches that it gets.
      walk.checkedBatch()
    }
    if (budget !== undefined && isData) budget.bytes -= length
    const isSpent = budget !== undefined && (budget.records <= 0 || budget.bytes <= 0)
    cursor.next = isSpent ? end : Math.min(Math.max(cursor.next, after), stopAt)
  }
  if (cursor.next === from) return undefined
  const batches = spans.map((span) => bytes.subarray(span.from, span.to))
  const total = batches.reduce((sum, { length }) => sum + length, 0)
  return { run: { partition, from, to: cursor.next, bytes: total, recordsMax }, batches }
}
