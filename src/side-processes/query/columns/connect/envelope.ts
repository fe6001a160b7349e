// The envelope `{"schema": …, "payload": …}` of Kafka Connect's JsonConverter. Its schema is translated to the JSON
// Schema that Confluent's converter would register for the same data, so both are read alike.

import { tryParseJson } from '#foundation/base/try-parse.ts'
import { InvalidRecordError } from '#foundation/schemas/records/codec.ts'
import type { SchemaWithReferences } from '#foundation/schemas/schema.ts'
import { CLOSE_BRACE, JsonCursor, JsonKey, OPEN_BRACE, utf8Text } from '../json/cursor.ts'

const SCHEMA_KEY = new JsonKey('schema')
const PAYLOAD_KEY = new JsonKey('payload')
const CACHED_SCHEMAS_MAX = 1000
const CACHED_BYTES_MAX = 8 * 1024 * 1024

/** A map is an object if its keys are strings, and otherwise an array of pairs. */
const JSON_TYPES: ReadonlyMap<unknown, string | undefined> = new Map([
  ...['int8', 'int16', 'int32', 'int64'].map((name) => [name, 'integer'] as const),
  ['float', 'number'],
  ['double', 'number'],
  ['boolean', 'boolean'],
  ['string', 'string'],
  ['bytes', 'string'],
  ['array', 'array'],
  ['struct', 'object'],
  ['map', undefined],
])

/** Finds the schemas of envelopes, and keeps what `load` makes of the recent ones. */
export class ConnectEnvelopes<Loaded> {
  readonly #load: (schema: SchemaWithReferences, original: unknown) => Loaded
  readonly #cursor = new JsonCursor()
  readonly #byText = new Map<string, Loaded | undefined>()
  #cachedBytes = 0
  #last: { readonly bytes: Buffer; readonly loaded: Loaded | undefined } | undefined

  constructor(load: (schema: SchemaWithReferences, original: unknown) => Loaded) {
    this.#load = load
  }

  /** Returns undefined unless the bytes begin like an envelope. The rest of them is not checked. */
  of(bytes: Uint8Array, start = 0, end = bytes.length): Loaded | undefined {
    const cursor = this.#cursor.start(bytes, start, end)
    if (cursor.peek() !== OPEN_BRACE) return undefined
    try {
      if (!cursor.enter(CLOSE_BRACE)) return undefined
      const hasPayloadFirst = cursor.acceptKey(PAYLOAD_KEY)
      if (hasPayloadFirst) cursor.skipValue()
      if (hasPayloadFirst && !cursor.next(CLOSE_BRACE)) return undefined
      if (!cursor.acceptKey(SCHEMA_KEY) || cursor.peek() !== OPEN_BRACE) return undefined
      const loaded = this.#schemaAtCursor()
      return hasPayloadFirst || (cursor.next(CLOSE_BRACE) && cursor.acceptKey(PAYLOAD_KEY)) ? loaded : undefined
    } catch (error) {
      // The plain JSON reader reports the error.
      if (error instanceof InvalidRecordError) return undefined
      throw error
    }
  }

  /** Nearly every record repeats the schema of the one before. */
  #schemaAtCursor(): Loaded | undefined {
    const cursor = this.#cursor
    const { bytes, at: start } = cursor
    const last = this.#last
    if (last !== undefined && last.bytes.compare(bytes, start, Math.min(cursor.end, start + last.bytes.length)) === 0) {
      cursor.at += last.bytes.length
      return last.loaded
    }
    cursor.skipValue()
    const text = utf8Text(bytes, start, cursor.at)
    if (!this.#byText.has(text)) {
      if (this.#byText.size >= CACHED_SCHEMAS_MAX || this.#cachedBytes > CACHED_BYTES_MAX) {
        this.#byText.clear()
        this.#cachedBytes = 0
      }
      const original = tryParseJson(text)
      const schema = envelopeSchemaOf(original)
      this.#byText.set(text, schema && this.#load(schema, original))
      this.#cachedBytes += text.length
    }
    this.#last = { bytes: Buffer.from(bytes.subarray(start, cursor.at)), loaded: this.#byText.get(text) }
    return this.#last.loaded
  }
}

function envelopeSchemaOf(connectSchema: unknown): SchemaWithReferences | undefined {
  const payload = jsonSchemaOf(connectSchema)
  if (payload === undefined) return undefined
  const text = JSON.stringify({ type: 'object', title: payload.title, properties: { payload } })
  return { type: 'JSON', text, references: [] }
}

/** Returns undefined if the value is not a schema of Kafka Connect. */
function jsonSchemaOf(schema: unknown): { readonly title: unknown; readonly [keyword: string]: unknown } | undefined {
  const { type, name, parameters, fields, items } = (schema ?? {}) as Readonly<Record<string, unknown>>
  if (!JSON_TYPES.has(type)) return undefined
  const title = typeof name === 'string' ? name : undefined
  const own = { type: JSON_TYPES.get(type), title, 'connect.parameters': parameters }
  if (type === 'array') return { ...own, items: jsonSchemaOf(items) }
  if (type !== 'struct') return own
  if (!Array.isArray(fields)) return undefined
  const members = (fields as ({ readonly field?: unknown } | null)[]).flatMap((member) =>
    typeof member?.field === 'string' ? [[member.field, jsonSchemaOf(member)] as const] : [],
  )
  return { ...own, properties: Object.fromEntries(members) }
}
