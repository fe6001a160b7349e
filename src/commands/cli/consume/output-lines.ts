// Collects what `chronik consume` prints for many records in one buffer, because a write for each would be slow.

const FIRST_CAPACITY_BYTES = 4096
/** The most bytes that UTF-8 needs for one UTF-16 code unit. */
const UTF8_BYTES_MAX = 3

export type RecordPrinter<R> = (output: OutputLines, record: R) => void

export class OutputLines {
  #buffer = Buffer.allocUnsafe(FIRST_CAPACITY_BYTES)
  #end = 0
  #lastRecordAt = 0

  get bytes(): Uint8Array {
    return this.#buffer.subarray(0, this.#end)
  }

  get length(): number {
    return this.#end
  }

  /** Where the output of the last record begins. */
  get lastRecordAt(): number {
    return this.#lastRecordAt
  }

  print<R>(printer: RecordPrinter<R>, record: R): this {
    this.#lastRecordAt = this.#end
    printer(this, record)
    return this
  }

  add(part: Uint8Array | string | null): void {
    if (part === null) return
    const isText = typeof part === 'string'
    this.#reserve(isText ? part.length * UTF8_BYTES_MAX : part.length)
    if (isText) this.#end += this.#buffer.write(part, this.#end)
    else {
      this.#buffer.set(part, this.#end)
      this.#end += part.length
    }
  }

  #reserve(bytes: number): void {
    if (this.#end + bytes <= this.#buffer.length) return
    const grown = Buffer.allocUnsafe(Math.max(this.#end + bytes, 4 * this.#buffer.length))
    grown.set(this.bytes)
    this.#buffer = grown
  }
}
