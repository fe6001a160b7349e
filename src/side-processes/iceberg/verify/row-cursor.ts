// Steps through an Iceberg table's rows in the order of their records' Kafka partition and offset. It counts them, and
// reports duplicates instead of returning them.

import { assert } from '#foundation/base/assert.ts'
import type { RowDigest } from '../convert/converter.ts'
import type { Findings } from './findings.ts'

export class RowCursor {
  readonly #source: AsyncIterator<readonly RowDigest[]>
  readonly #findings: Findings
  #rows: readonly RowDigest[] = []
  #at = 0
  #isDone = false
  #last: RowDigest | undefined

  constructor(source: AsyncIterable<readonly RowDigest[]>, findings: Findings) {
    this.#source = source[Symbol.asyncIterator]()
    this.#findings = findings
  }

  /** Returns the next row without taking it. Undefined at the end. */
  async peek(): Promise<RowDigest | undefined> {
    while (!this.#isDone) {
      const row = this.#rows[this.#at]
      if (row === undefined) {
        const next = await this.#source.next()
        this.#isDone = next.done === true
        this.#rows = next.done === true ? [] : next.value
        this.#at = 0
        continue
      }
      const order =
        this.#last === undefined ? 1 : row.partition - this.#last.partition || row.offset - this.#last.offset
      assert(order >= 0, 'rows come in the order of partition and offset')
      if (order > 0) return row
      this.#findings.fault('duplicated', row, 'has more than one row')
      this.#take(row)
    }
    return undefined
  }

  async takeBefore(partition: number, offset: number): Promise<RowDigest | undefined> {
    const row = await this.peek()
    if (row?.partition !== partition || row.offset >= offset) return undefined
    this.#take(row)
    return row
  }

  async close(): Promise<void> {
    await this.#source.return?.()
  }

  #take(row: RowDigest): void {
    this.#findings.rows++
    this.#last = row
    this.#at++
  }
}
