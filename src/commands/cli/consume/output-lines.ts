// Collects what `chronik consume` prints for many records in one buffer, because a write for each would be slow.

import { JsonWriter } from '#foundation/base/text/json-writer.ts'

export type RecordPrinter<R> = (output: OutputLines, record: R) => void

export class OutputLines extends JsonWriter {
  /** Where the output of the last record begins. */
  lastRecordAt = 0

  print<R>(printer: RecordPrinter<R>, record: R): this {
    this.lastRecordAt = this.length
    printer(this, record)
    return this
  }
}
