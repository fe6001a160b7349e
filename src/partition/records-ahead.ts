// What a reader may be answered with: an answer begins with a record that is new to it. A compacted or trimmed log has batches of which
// nothing is left but their offsets, and others that have lost their last records. Clients step over these when something follows; of
// an answer that has nothing else some make an error, others ask for the same again for ever. Kafka's cleaner removes what is empty, so
// that none of them had to learn it.

import { asOffset, type Offset } from '../base/brand.ts'
import * as header from '../records/batch-header.ts'
import { BadBatchError, recordsWithoutHeaders } from '../records/read.ts'
import type { StoredBytes } from '../storage/store.ts'
import { readAnywhere, type WholeLog } from './whole-log.ts'

/** One read of the search: what is gone takes little room. */
const SEARCH_BYTES = 256 * 1024

/** Leaves out the batches that come before the first record from `from` on. Undefined: there is none. */
export function fromFirstRecord(stored: StoredBytes, from: Offset): StoredBytes | undefined {
  const first = stored.chunks[0]
  if (first !== undefined && first.length > 0 && hasRecordFrom(first, 0, from)) return stored
  let left = 0
  for (const [i, chunk] of stored.chunks.entries()) {
    for (const at of header.batchesIn(chunk)) {
      if (!hasRecordFrom(chunk, at, from)) continue
      const chunks = [chunk.subarray(at), ...stored.chunks.slice(i + 1)]
      return { ...stored, chunks, bytes: stored.bytes - left - at }
    }
    left += chunk.length
  }
  return undefined
}

/** The offset of the first batch with a record from `from` on, or the end of what may be read where none lies below that. */
export async function findRecordAhead(records: WholeLog, from: Offset, end: () => Offset): Promise<Offset> {
  for (let next = from; next < end();) {
    const wanted = { from: next, below: end(), maxBytes: SEARCH_BYTES }
    const stored = await readAnywhere(records, wanted)
    const found = fromFirstRecord(stored, from)?.chunks[0]
    const base = found && header.baseOffsetAt(found, 0)
    next = stored.next
    stored.release?.()
    if (base !== undefined) return asOffset(Math.max(base, from))
    // The log ends here: it was cut back, or has begun anew, and its high watermark is still the old one.
    if (stored.bytes === 0) break
  }
  return end()
}

/** Only where records are missing from a batch must it be looked into. */
function hasRecordFrom(bytes: Uint8Array, at: number, from: Offset): boolean {
  const count = header.recordCountAt(bytes, at)
  const base = header.baseOffsetAt(bytes, at)
  if (count === 0) return false
  if (base >= from || header.lastOffsetAt(bytes, at) - base + 1 === count) return true
  try {
    for (const { offset } of recordsWithoutHeaders(bytes, at)) {
      if (offset >= from) return true
    }
    return false
  } catch (error) {
    if (!(error instanceof BadBatchError)) throw error
    // A copied batch that can't be decoded is served as it is, as Kafka does.
    return true
  }
}
