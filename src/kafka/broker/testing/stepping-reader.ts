// Test support: a consumer of one partition that follows the rule of the Erlang client brod. It takes a response that
// has no records, no error and a higher end offset for a hole that compaction has left, and steps over one offset.

import type { APIS } from '#foundation/protocol/apis.ts'
import type { ResponseOf } from '#foundation/protocol/message.ts'
import { batchPositionsIn, nextOffsetAt } from '#foundation/records/batch-header.ts'

export class SteppingReader {
  /** The offsets that the reader has stepped over. */
  readonly skipped: number[] = []
  offset: number

  constructor(offset = 0) {
    this.offset = offset
  }

  take({ responses }: ResponseOf<typeof APIS.Fetch>): void {
    const partition = responses[0]?.partitions[0]
    if (partition === undefined || partition.errorCode !== 0) return
    const records = partition.records ?? new Uint8Array(0)
    for (const at of batchPositionsIn(records)) this.offset = nextOffsetAt(records, at)
    const end = Math.min(partition.highWatermark, partition.lastStableOffset)
    if (records.length === 0 && this.offset < end) this.skipped.push(this.offset++)
  }
}
