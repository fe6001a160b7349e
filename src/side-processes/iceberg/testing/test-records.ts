// Builds the runs and the registry with which tests call a converter.

import type { SchemaSource } from '#side-processes/query/query.ts'
import { BASE_OFFSET_FIELD_POS, putInt64 } from '#foundation/records/batch-header.ts'
import { type BatchOptions, buildBatch, type RecordToAppend } from '#foundation/records/build.ts'
import type { SchemaType, SchemaWithReferences } from '#foundation/schemas/schema.ts'
import { BASE_SCHEMA } from '../convert/base-schema.ts'
import type { ConvertRequest } from '../convert/converter.ts'
import type { IcebergField, IcebergType } from '../table/schema.ts'

export type TestRecord = string | Uint8Array | Partial<RecordToAppend>

export function testBatch(records: readonly TestRecord[], baseOffset = 0, options: BatchOptions = {}): Uint8Array {
  const complete = records.map((record): RecordToAppend => {
    const isValue = typeof record === 'string' || record instanceof Uint8Array
    return { key: null, value: null, timestampMs: 0, ...(isValue ? { value: Buffer.from(record) } : record) }
  })
  const batch = buildBatch(complete, options)
  putInt64(batch, BASE_OFFSET_FIELD_POS, baseOffset)
  return batch
}

/** Each schema is a version of the topic's subject. The first has the id 1. */
export class TestRegistry implements SchemaSource {
  readonly #schemas: SchemaWithReferences[] = []

  byId: SchemaSource['byId'] = (schemaId) =>
    Promise.resolve(('id' in schemaId ? this.#schemas[schemaId.id - 1] : undefined) ?? 'no such schema')

  versions: SchemaSource['versions'] = () => Promise.resolve(this.#schemas)

  add(type: SchemaType, schema: unknown): number {
    return this.#schemas.push({
      type,
      text: typeof schema === 'string' ? schema : JSON.stringify(schema),
      references: [],
    })
  }

  request(batches: Uint8Array, overrides: Partial<ConvertRequest> = {}): ConvertRequest {
    const runs = [{ partition: 0, from: 0, batches }]
    return { topic: 't', mode: 'schema', schema: BASE_SCHEMA, runs, registry: this, filesMax: 100, ...overrides }
  }
}

/** Returns such text as `id long` and `tags list<string>`. */
export function fieldTexts(fields: readonly IcebergField[]): string[] {
  const text = (type: IcebergType): string => {
    if (typeof type === 'string') return type
    if (type.type === 'struct') return `struct<${fieldTexts(type.fields).join(', ')}>`
    return type.type === 'list' ? `list<${text(type.element)}>` : `map<${text(type.value)}>`
  }
  return fields.map(({ name, type }) => `${name} ${text(type)}`)
}
