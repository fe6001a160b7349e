// Collects what `chronik consume` prints for many records in one buffer, because a write for each would be slow.

import { JsonWriter } from '#foundation/base/text/json-writer.ts'

export type RecordPrinter<R> = (output: OutputLines, record: R) => void

export class OutputLines extends JsonWriter {
  /** Where the output of the last record begins. */
  lastRecordAt = 0
  #opening = { topic: '', partition: -1, bytes: Buffer.alloc(0) }

  print<R>(printer: RecordPrinter<R>, record: R): this {
    this.lastRecordAt = this.length
    printer(this, record)
    return this
  }

  /** A record's JSON up to its offset, which the records of a batch share. */
  jsonOpeningOf(topic: string, partition: number): Uint8Array {
    if (this.#opening.topic !== topic || this.#opening.partition !== partition) {
      const bytes = Buffer.from(`{"topic":${JSON.stringify(topic)},"partition":${partition},"offset":`)
      this.#opening = { topic, partition, bytes }
    }
    return this.#opening.bytes
  }
}
