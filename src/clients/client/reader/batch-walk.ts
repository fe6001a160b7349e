// Walks over the batches that a fetch has returned for one partition, and tells which of them hold committed records.

import { crc32c } from '#foundation/base/crc32c.ts'
import { AbortedBatchFilter, type AbortedTransactionStart } from '#foundation/records/aborted-batch-filter.ts'
import * as header from '#foundation/records/batch-header.ts'
import { BadBatchError } from '#foundation/records/read.ts'

export interface RawBatches {
  /** The last batch may be truncated. */
  readonly bytes: Uint8Array
  /** Absent or empty under `read_uncommitted`, where every record counts as committed. */
  readonly aborted?: readonly AbortedTransactionStart[] | undefined
}

/** It reads only headers and markers, and allocates nothing for a batch. */
export class BatchWalk {
  /** The position and the size of the current batch. */
  at = 0
  length = 0
  kind: 'committed' | 'aborted' | 'control' = 'committed'
  /** The offset after the current batch. */
  nextOffset: number
  readonly #bytes: Uint8Array
  readonly #filter: AbortedBatchFilter
  /** Where the reader stands before the current batch. Errors name it, because a damaged batch may misstate its own offset. */
  #offset: number

  /** `offset` is the one that was fetched. */
  constructor({ bytes, aborted = [] }: RawBatches, offset: number) {
    this.#bytes = bytes
    this.#filter = new AbortedBatchFilter(aborted)
    this.#offset = this.nextOffset = offset
  }

  /** Moves to the next whole batch, if there is one. Throws BadBatchError. */
  next(): boolean {
    const bytes = this.#bytes
    const at = this.at + this.length
    this.#offset = Math.max(this.#offset, this.nextOffset)
    if (at + header.MAGIC_FIELD_POS < bytes.length && header.magicAt(bytes, at) !== header.MAGIC_V2) {
      throw new BadBatchError(`the records at offset ${this.#offset} have a format from before Kafka 0.11`)
    }
    const length = header.completeBatchSizeAt(bytes, at)
    if (length === undefined) return false
    this.at = at
    this.length = length
    this.nextOffset = header.nextOffsetAt(bytes, at)
    const isAborted = this.#filter.isAborted(bytes, at)
    this.kind = isAborted ? 'aborted' : header.isControlAt(bytes, at) ? 'control' : 'committed'
    return true
  }

  /**
   * Checks the CRC of the current batch, and returns a view of it. Call it also for a batch that is passed over, or damage
   * to a header would make records vanish. Throws BadBatchError.
   */
  checkedBatch(): Uint8Array {
    const batch = this.#bytes.subarray(this.at, this.at + this.length)
    if (crc32c(batch.subarray(header.ATTRIBUTES_FIELD_POS)) === header.crcAt(batch, 0)) return batch
    throw new BadBatchError(`a batch at or after offset ${this.#offset} has a wrong CRC`)
  }
}

export interface CommittedBatches {
  /** Views of the response, with valid CRCs. The first may begin before the offset that was fetched. */
  readonly batches: Uint8Array[]
  /** The offset after the last batch of any kind, and at least the one that was fetched. Undefined if there is no batch. */
  readonly next: number | undefined
}

/** Throws BadBatchError. */
export function committedBatchesOf(fetched: RawBatches, offset: number): CommittedBatches {
  const batches: Uint8Array[] = []
  let next: number | undefined
  for (const walk = new BatchWalk(fetched, offset); walk.next(); next = Math.max(walk.nextOffset, offset)) {
    const batch = walk.checkedBatch()
    if (walk.kind === 'committed') batches.push(batch)
  }
  return { batches, next }
}
