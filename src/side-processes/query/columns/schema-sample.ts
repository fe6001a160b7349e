// Collects the schemas of the keys or values that a query samples before it runs. It adds their fields to a shape. For
// open decimals, it also measures the sampled values.

import { InvalidRecordError } from '#foundation/schemas/records/codec.ts'
import { OpenDecimalSample } from './open-decimals.ts'
import type { Shape } from './shape.ts'
import type { ValueFormat } from './value-format.ts'

export class SchemaSample {
  /** The full names of the Protobuf messages that were seen. */
  readonly messages = new Set<string>()
  readonly #formats = new Set<ValueFormat>()
  readonly #decimals = new OpenDecimalSample()

  add(format: ValueFormat, payload: Uint8Array): void {
    this.#formats.add(format)
    try {
      const message = format.messageOf?.(payload)
      if (message !== undefined) this.messages.add(message)
      this.#decimals.add(format, payload, message)
    } catch (error) {
      // The scan reports the record as undecodable.
      if (!(error instanceof InvalidRecordError)) throw error
    }
  }

  /** It may be called again after further records. */
  describe(root: Shape): void {
    for (const format of this.#formats) format.describe(root, this.messages)
    this.#decimals.applyTo(root)
  }
}
