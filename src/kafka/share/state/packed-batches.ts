// An immutable list of state batches that stays small and cheap to change with hundreds of thousands of waiting retries
// (decision 0133). It is cut into chunks, and a change decodes only the chunks that it touches.
//
// A retry waits until its back-off ends, at `retryAtMs`.

import { assert } from '#foundation/base/assert.ts'
import { ProtocolError } from '#foundation/protocol/errors.ts'
import { type BatchChunk, CHUNK_BATCHES, chunkOf, decodeChunk, encodeChunk } from './batch-chunk.ts'
import { checkStoredBatches, mergeStateBatches, type OffsetSpan, spanSize, type StateBatch } from './share-state.ts'

const CHUNK_OVERHEAD_BYTES = 160
const LENGTH_BYTES = 4

export class PackedBatches {
  static readonly EMPTY = new PackedBatches([])

  readonly length: number = 0
  /** The memory that it takes, which exceeds the size of `toBytes`. */
  readonly bytes: number = 0
  /** These four count offsets. An offset is done if it is acknowledged or archived. */
  readonly doneCount: number = 0
  readonly archivingCount: number = 0
  readonly publishingCount: number = 0
  readonly availableCount: number = 0
  /** The earliest end of a back-off; Infinity if there is none. */
  readonly retryAtMsMin: number = Infinity
  readonly #chunks: readonly BatchChunk[]

  private constructor(chunks: readonly BatchChunk[]) {
    this.#chunks = chunks
    let next = 0
    for (const chunk of chunks) {
      assert(chunk.firstOffset >= next, 'chunks of state batches overlap')
      next = chunk.lastOffset + 1
      this.length += chunk.length
      this.bytes += chunk.data.length + CHUNK_OVERHEAD_BYTES
      this.doneCount += chunk.doneCount
      this.archivingCount += chunk.archivingCount
      this.publishingCount += chunk.publishingCount
      this.availableCount += chunk.availableCount
      this.retryAtMsMin = Math.min(this.retryAtMsMin, chunk.retryAtMsMin)
    }
  }

  /** The batches must be ascending and disjoint. */
  static of(batches: readonly StateBatch[]): PackedBatches {
    return PackedBatches.EMPTY.merge(batches)
  }

  /** Throws ProtocolError. */
  static fromBytes(bytes: Uint8Array): PackedBatches {
    const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
    const chunks: BatchChunk[] = []
    for (let at = LENGTH_BYTES; at < buffer.length + LENGTH_BYTES;) {
      const end = at < buffer.length ? at + buffer.readUInt32BE(at - LENGTH_BYTES) : at
      if (end === at || end > buffer.length) throw new ProtocolError('a chunk of state batches is cut off')
      const data = buffer.toString('latin1', at, end)
      const batches = decodeChunk(data)
      checkStoredBatches(batches, (chunks.at(-1)?.lastOffset ?? -1) + 1)
      chunks.push(chunkOf(data, batches))
      at = end + LENGTH_BYTES
    }
    return PackedBatches.#ofChunks(chunks)
  }

  static #ofChunks(chunks: readonly BatchChunk[]): PackedBatches {
    return chunks.length === 0 ? PackedBatches.EMPTY : new PackedBatches(chunks)
  }

  /** Infinity if the list is empty. */
  get firstOffset(): number {
    return this.#chunks[0]?.firstOffset ?? Infinity
  }

  /** The offset after the last batch; 0 if there is none. */
  get endOffset(): number {
    return (this.#chunks.at(-1)?.lastOffset ?? -1) + 1
  }

  /** Each chunk, after its length as a uint32. */
  toBytes(): Uint8Array {
    const buffer = Buffer.alloc(this.#chunks.reduce((sum, { data }) => sum + LENGTH_BYTES + data.length, 0))
    let at = 0
    for (const { data } of this.#chunks) {
      at = buffer.writeUInt32BE(data.length, at)
      at += buffer.write(data, at, 'latin1')
    }
    return buffer
  }

  *[Symbol.iterator](): Generator<StateBatch, void, void> {
    for (const { data } of this.#chunks) yield* decodeChunk(data)
  }

  has(offset: number): boolean {
    const covers = ({ firstOffset, lastOffset }: OffsetSpan): boolean => firstOffset <= offset && offset <= lastOffset
    const chunk = this.#chunks.find(covers)
    return chunk !== undefined && decodeChunk(chunk.data).some(covers)
  }

  within({ firstOffset, lastOffset }: OffsetSpan): StateBatch[] {
    const overlaps = (span: OffsetSpan): boolean => span.firstOffset <= lastOffset && span.lastOffset >= firstOffset
    return this.#chunks.filter(overlaps).flatMap(({ data }) => decodeChunk(data).filter(overlaps))
  }

  /** The first offset in a batch from `offset` on; Infinity if there is none. */
  firstFrom(offset: number): number {
    const reaches = ({ lastOffset }: OffsetSpan): boolean => lastOffset >= offset
    const chunk = offset < this.endOffset ? this.#chunks.find(reaches) : undefined
    return chunk === undefined ? Infinity : Math.max(offset, decodeChunk(chunk.data).find(reaches)!.firstOffset)
  }

  /** Like `availableCount`, for the offsets below `endOffset`. */
  availableCountBelow(endOffset: number): number {
    if (this.endOffset <= endOffset) return this.availableCount
    let count = 0
    for (const chunk of this.#chunks) {
      if (chunk.firstOffset >= endOffset) break
      count +=
        chunk.lastOffset < endOffset ? chunk.availableCount : new PackedBatches([chunk]).below(endOffset).availableCount
    }
    return count
  }

  /** Like `mergeStateBatches`, except that two batches may stay apart at the border of a chunk. */
  merge(update: readonly StateBatch[], startOffset = 0): PackedBatches {
    if (update.length === 0 && startOffset <= this.firstOffset) return this
    const chunks: BatchChunk[] = []
    /** The batches of consecutive chunks that `update[from, to)` touches. */
    let touched: StateBatch[] = []
    let [from, to] = [0, 0]
    const mergeTouched = (): void => {
      appendChunks(chunks, mergeStateBatches(touched, update.slice(from, to), startOffset))
      touched = []
      from = to
    }
    for (let i = 0; i < this.#chunks.length; i++) {
      const chunk = this.#chunks[i]!
      if (chunk.lastOffset < startOffset) continue
      const nextOffset = this.#chunks[i + 1]?.firstOffset ?? Infinity
      const before = to
      while (to < update.length && update[to]!.firstOffset < nextOffset) to++
      const isReached = to > before || (to > from && update[to - 1]!.lastOffset >= chunk.firstOffset)
      if (isReached || chunk.firstOffset < startOffset) {
        for (const batch of decodeChunk(chunk.data)) touched.push(batch)
        continue
      }
      if (touched.length > 0) mergeTouched()
      chunks.push(chunk)
    }
    to = update.length
    mergeTouched()
    return PackedBatches.#ofChunks(chunks)
  }

  /** Replaces each batch, in order, with one within its offsets, or drops it. */
  map(change: (batch: StateBatch) => StateBatch | undefined): PackedBatches {
    const chunks: BatchChunk[] = []
    for (const { data } of this.#chunks) {
      const changed = decodeChunk(data).map(change)
      appendChunks(
        chunks,
        changed.filter((batch) => batch !== undefined),
      )
    }
    return PackedBatches.#ofChunks(chunks)
  }

  without(offset: number): PackedBatches {
    const index = this.#chunks.findIndex(({ firstOffset, lastOffset }) => firstOffset <= offset && offset <= lastOffset)
    if (index < 0) return this
    const kept = decodeChunk(this.#chunks[index]!.data).flatMap((batch) => [
      { ...batch, lastOffset: Math.min(batch.lastOffset, offset - 1) },
      { ...batch, firstOffset: Math.max(batch.firstOffset, offset + 1) },
    ])
    const chunks = this.#chunks.slice(0, index)
    appendChunks(
      chunks,
      kept.filter((batch) => spanSize(batch) > 0),
    )
    return PackedBatches.#ofChunks(chunks.concat(this.#chunks.slice(index + 1)))
  }

  below(endOffset: number): PackedBatches {
    if (this.endOffset <= endOffset) return this
    return this.map((batch) =>
      batch.firstOffset < endOffset ? { ...batch, lastOffset: Math.min(batch.lastOffset, endOffset - 1) } : undefined,
    )
  }

  /**
   * Takes up to `countMax` offsets whose back-off has ended, from the chunk that has the most overdue one. There must
   * be one.
   */
  takeDue(nowMs: number, countMax: number): { readonly due: StateBatch[]; readonly rest: PackedBatches } {
    assert(this.retryAtMsMin <= nowMs, 'no retry is due')
    const index = this.#chunks.findIndex(({ retryAtMsMin }) => retryAtMsMin === this.retryAtMsMin)
    const [due, kept] = [[] as StateBatch[], [] as StateBatch[]]
    let room = countMax
    for (const batch of decodeChunk(this.#chunks[index]!.data).sort((a, b) => a.retryAtMs - b.retryAtMs)) {
      const size = batch.retryAtMs <= nowMs ? Math.min(room, spanSize(batch)) : 0
      room -= size
      if (size > 0) due.push({ ...batch, lastOffset: batch.firstOffset + size - 1 })
      if (size < spanSize(batch)) kept.push({ ...batch, firstOffset: batch.firstOffset + size })
    }
    const chunks = this.#chunks.slice(0, index)
    appendChunks(
      chunks,
      kept.sort((a, b) => a.firstOffset - b.firstOffset),
    )
    return { due, rest: PackedBatches.#ofChunks(chunks.concat(this.#chunks.slice(index + 1))) }
  }
}

/** A few batches are merged into the previous chunk, so that small chunks don't accumulate. */
function appendChunks(chunks: BatchChunk[], added: readonly StateBatch[]): void {
  if (added.length === 0) return
  const previous = added.length < CHUNK_BATCHES.min ? chunks.pop() : undefined
  const batches = previous === undefined ? added : mergeStateBatches(decodeChunk(previous.data), added, 0)
  const size = Math.ceil(batches.length / Math.ceil(batches.length / CHUNK_BATCHES.max))
  for (let i = 0; i < batches.length; i += size) {
    const some = batches.slice(i, i + size)
    chunks.push(chunkOf(encodeChunk(some), some))
  }
}
