// Maps each delayed schedule to the deduplication window that it has opened, so that cancelling the schedule can end
// the window (decision 0167). Few schedules have one, so the fixed-size rows of the schedule index have no field for
// it.

import { DEDUPLICATION_KEY_BYTES } from './deduplication.ts'

export interface OwnedDeduplication {
  readonly key: Uint8Array
  /** The deduplication window's end, which also tells it apart from a later window of the same id. */
  readonly untilMs: number
}

export class DeduplicationOwners {
  /** By the schedule's offset: the deduplication window's key in latin1, followed by its end. */
  readonly #windows = new Map<number, string>()
  /** An entry takes about as much memory as a row of an index, and counts as one. */
  readonly #node: { rows: number }

  constructor(node: { rows: number }) {
    this.#node = node
  }

  get size(): number {
    return this.#windows.size
  }

  get(offset: number): OwnedDeduplication | undefined {
    const text = this.#windows.get(offset)
    if (text === undefined) return undefined
    return {
      key: Buffer.from(text.slice(0, DEDUPLICATION_KEY_BYTES), 'latin1'),
      untilMs: Number(text.slice(DEDUPLICATION_KEY_BYTES)),
    }
  }

  set(offset: number, { key, untilMs }: OwnedDeduplication): void {
    if (key.length !== DEDUPLICATION_KEY_BYTES) return
    if (!this.#windows.has(offset)) this.#node.rows++
    this.#windows.set(offset, Buffer.concat([key, Buffer.from(String(untilMs))]).toString('latin1'))
  }

  delete(offset: number): void {
    if (this.#windows.delete(offset)) this.#node.rows--
  }

  deleteFrom(from: number): void {
    for (const offset of this.#windows.keys()) if (offset >= from) this.delete(offset)
  }
}
