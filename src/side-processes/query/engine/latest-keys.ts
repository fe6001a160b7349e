// Decides how `latest(topic)` compares keys. A key's bytes include its schema or that schema's id, so equal keys differ
// in their bytes once the schema has changed.

import { InvalidRecordError } from '#foundation/schemas/records/codec.ts'
import { givesKeyFields } from '../columns/key-fields.ts'
import type { SchemaPayload } from '../columns/record-schemas.ts'
import { Shape } from '../columns/shape.ts'
import { typeText } from '../columns/types.ts'
import { NO_FIELDS, type ValueFormat } from '../columns/value-format.ts'

/** An Avro record or Protobuf message, or a whole JSON Schema. */
interface KeyType {
  readonly format: ValueFormat
  readonly name: string | undefined
  /** The names and types, without the widths of numbers. Empty if the key has no fields. */
  readonly fields: string
}

export class LatestKeys {
  /**
   * `bytes` holds while the schemas are unrelated: they share neither a name nor their fields. `fields` holds if all
   * share both. Otherwise nothing says which keys are equal.
   */
  comparison: 'bytes' | 'fields' | 'unknown' = 'bytes'
  readonly #types: KeyType[] = []

  add(key: SchemaPayload | undefined): void {
    const type = key && this.#newTypeOf(key)
    if (type === undefined) return
    const { format, name, fields } = type
    const isRelated = (other: KeyType): boolean =>
      other.format !== format && (other.name === name || other.fields === fields)
    this.#types.push(type)
    if (this.comparison === 'bytes' && !this.#types.some(isRelated)) return
    const isOneType = fields !== '' && this.#types.every((other) => other.name === name && other.fields === fields)
    this.comparison = isOneType ? 'fields' : 'unknown'
  }

  #newTypeOf({ format, payload }: SchemaPayload): KeyType | undefined {
    if (!givesKeyFields(format)) return undefined
    try {
      const name = format.nameOf(payload)
      if (this.#types.some((type) => type.format === format && type.name === name)) return undefined
      format.reader(NO_FIELDS, () => {})(payload, 0)
      const shape = new Shape()
      format.describe(shape, new Set(name === undefined ? [] : [name]))
      const fields = shape.columns().map((field) => `${field.source} ${typeText(field.type)}`)
      return { format, name, fields: fields.join().replaceAll(/ (INTEGER|BIGINT|DECIMAL\(.*?\))/g, ' NUMBER') }
    } catch (error) {
      // A binary key can look like a schema id.
      if (error instanceof InvalidRecordError) return undefined
      throw error
    }
  }
}
