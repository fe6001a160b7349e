// The records of the workload, the schemas that they name, and what is known about each record's fate.

import type { SchemaWithReferences } from '#foundation/schemas/schema.ts'

const avro = (...fields: (readonly [name: string, type: string])[]): SchemaWithReferences => ({
  type: 'AVRO',
  text: JSON.stringify({ type: 'record', name: 'Order', fields: fields.map(([name, type]) => ({ name, type })) }),
  references: [],
})

/** By id. Each later schema adds a column, widens one, or changes a type. */
export const SCHEMAS: ReadonlyMap<number, SchemaWithReferences> = new Map([
  [1, avro(['tag', 'string'])],
  [2, avro(['tag', 'string'], ['count', 'int'])],
  [3, avro(['tag', 'string'], ['count', 'long'])],
  [4, avro(['tag', 'string'], ['count', 'string'])],
])
export const UNKNOWN_SCHEMA_ID = 99

/** `tag` has at most 63 characters. The byte after it is the number 0, or the empty string. */
export const avroValue = (schemaId: number, tag: string): Uint8Array =>
  Buffer.from([0, 0, 0, 0, schemaId, tag.length * 2, ...Buffer.from(tag), ...(schemaId === 1 ? [] : [0])])

export const isUndecodable = (value: Uint8Array | null): boolean => value?.[0] === 0 && value[4] === UNKNOWN_SCHEMA_ID

export const textOf = (value: Uint8Array | null): string => Buffer.from(value ?? []).toString('latin1')

export class RecordHistory {
  /** The values that may be committed. Those of transactions that are going to be aborted never get here. */
  readonly permitted = new Set<string>()
  /** The values that are known to be committed, by topic, partition and offset. */
  readonly #committed = new Map<string, Map<number, string>>()

  committedIn(topic: string, partition: number): Map<number, string> {
    return this.#committed.getOrInsertComputed(`${topic}-${partition}`, () => new Map<number, string>())
  }
}
