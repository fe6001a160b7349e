// Reads the records that a share group has finished from their partition, for their dead letters and outcomes.

import { ErrorCode, errorMessage } from '#foundation/protocol/error-codes.ts'
import * as header from '#foundation/records/batch-header.ts'
import { BadBatchError, type LogRecord, recordsWithoutHeaders, selectedRecordsOf } from '#foundation/records/read.ts'
import type { LogReadResult } from '#log/storage/store.ts'
import type { ShareSourceReplica } from './ports.ts'
import type { OffsetSpan } from './state/share-state.ts'

/** Bounds the headers that one read decodes. A record with more is left out. */
const RECORD_HEADERS_MAX = 1000

/** The caller must release the result. Returns an error message if the records can't be read now. */
export async function readSourceFrom(
  source: ShareSourceReplica,
  from: number,
  bytes: number,
): Promise<LogReadResult | string> {
  const local = await source.read(from, bytes, false)
  const { errorCode, records } = (await local.readRemote?.()) ?? local
  if (errorCode === ErrorCode.NONE && records !== undefined && records.next > from) return records
  return `The record at offset ${from} could not be read: ${errorMessage(errorCode || ErrorCode.OFFSET_NOT_AVAILABLE)}`
}

/** The records within the ascending spans, except those that were compacted away or can't be decoded. */
export function* sourceRecordsWithin(
  { chunks }: LogReadResult,
  spans: readonly OffsetSpan[],
  withHeaders: boolean,
): Generator<LogRecord, void, void> {
  let next = 0
  /** Whether any span overlaps these offsets. Calls must come in ascending offset order. */
  const isWanted = (firstOffset: number, lastOffset: number): boolean => {
    while (next < spans.length && spans[next]!.lastOffset < firstOffset) next++
    return next < spans.length && spans[next]!.firstOffset <= lastOffset
  }
  const selects = (offset: number, headerCount: number): boolean =>
    isWanted(offset, offset) && headerCount <= RECORD_HEADERS_MAX
  for (const chunk of chunks) {
    for (const at of header.batchPositionsIn(chunk)) {
      if (!isWanted(header.baseOffsetAt(chunk, at), header.lastOffsetAt(chunk, at))) continue
      try {
        for (const record of withHeaders ? selectedRecordsOf(chunk, at, selects) : recordsWithoutHeaders(chunk, at))
          if (isWanted(record.offset, record.offset)) yield { headers: [], ...record }
      } catch (error) {
        // Skip a malformed batch. Its CRC was verified on read, so it was stored that way and a retry would not help.
        if (!(error instanceof BadBatchError)) throw error
      }
    }
  }
}
