// Does the work of `codecs.ts`, in whichever thread. It caches the codecs of recently used schemas and encodes or decodes batches
// of records.

import { SchemaTooComplexError } from '../errors.ts'
import type { SchemaWithReferences } from '../schema.ts'
import {
  type DecodedRecord,
  csvRowToJsonObject,
  parseRecordJson,
  type RecordCodec,
  InvalidRecordError,
} from './codec.ts'
import { loadRecordCodec } from './load-codec.ts'

export type RecordCodecResult<T> =
  | { readonly ok: true; readonly value: T }
  | { readonly ok: false; readonly error: string }

/** JSON text, or the cells of a CSV row by column name. */
export type RecordToEncode = string | ReadonlyMap<string, string>

const CACHED_CODECS_MAX = 32
const CACHED_CHARACTERS_MAX = 2 * 1024 * 1024
/**
 * Limits one record's JSON. A few bytes can expand to a lot of JSON, because field names and defaults come from the
 * schema.
 */
const RECORD_CHARACTERS_MAX = 16 * 1024 * 1024
/** One call of `decode` stops after this much output, so it may return fewer results than it got payloads. */
const JOB_CHARACTERS_MAX = 4 * 1024 * 1024

export class RecordCodecRunner {
  readonly #codecs = new Map<string, RecordCodec>()
  #characters = 0

  async decode(
    schema: SchemaWithReferences,
    payloads: readonly Uint8Array[],
  ): Promise<RecordCodecResult<DecodedRecord>[]> {
    const codec = await this.#codec(schema)
    const decode = (payload: Uint8Array): DecodedRecord => {
      const decoded = codec.decode(payload)
      if (decoded.json.length <= RECORD_CHARACTERS_MAX) return decoded
      throw new SchemaTooComplexError(`its JSON has more than ${RECORD_CHARACTERS_MAX} characters`)
    }
    const results: RecordCodecResult<DecodedRecord>[] = []
    let characters = 0
    for (const payload of payloads) {
      const result = attempt(() => decode(payload))
      results.push(result)
      characters += result.ok ? result.value.json.length : result.error.length
      if (characters >= JOB_CHARACTERS_MAX) break
    }
    return results
  }

  /** `message` names the Protobuf message to encode. */
  async encode(
    schema: SchemaWithReferences,
    inputs: readonly RecordToEncode[],
    message: string | undefined,
  ): Promise<RecordCodecResult<Uint8Array>[]> {
    const codec = await this.#codec(schema)
    const valueOf = (input: RecordToEncode) =>
      typeof input === 'string'
        ? parseRecordJson(input, '', schema.type !== 'JSON')
        : csvRowToJsonObject(input, (name) => codec.fieldKinds(name, message))
    return inputs.map((input) => attempt(() => codec.encode(valueOf(input), message, true)))
  }

  async #codec(schema: SchemaWithReferences): Promise<RecordCodec> {
    const key = JSON.stringify(schema)
    const cached = this.#codecs.get(key)
    if (cached !== undefined) return cached
    if (this.#codecs.size >= CACHED_CODECS_MAX || this.#characters > CACHED_CHARACTERS_MAX) {
      this.#codecs.clear()
      this.#characters = 0
    }
    const codec = await loadRecordCodec(schema)
    this.#codecs.set(key, codec)
    this.#characters += key.length
    return codec
  }
}

function attempt<T>(work: () => T): RecordCodecResult<T> {
  try {
    return { ok: true, value: work() }
  } catch (error) {
    if (error instanceof SchemaTooComplexError)
      return { ok: false, error: `the record is too complex: ${error.message}` }
    if (error instanceof InvalidRecordError) return { ok: false, error: error.message }
    throw error
  }
}
