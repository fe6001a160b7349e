// Decodes the keys and values of many records: finds their schemas, caches them, and sends each schema's payloads to
// the worker thread in batches.

import type { Clock } from '#foundation/env/env.ts'
import { schemaTextLength } from '../worker.ts'
import type { RecordCodecs } from './codecs.ts'
import { type FramedSchemaId, frameOf, type RecordPart, schemaIdText, type UndecodedRecord } from './framing.ts'
import type { RecordSchema } from './record-schema.ts'

export { isSchemaIdHeader, type RecordPart, schemaIdText, type UndecodedRecord } from './framing.ts'

/** A key or value decoded with its schema. It has either `json` or `error`. */
export interface DecodedKeyOrValue<Schema extends RecordSchema = RecordSchema> {
  /** Undefined for Protobuf without a schema id. */
  readonly schemaId: FramedSchemaId | undefined
  readonly schema?: Schema
  readonly json?: string
  /** For Protobuf, the full name of the message. */
  readonly message?: string
  /** Set if `json` may be wrong, with the reason. */
  readonly warning?: string
  readonly error?: string
}

/** The decoded key and value of a record. A part without a schema is absent. */
export type DecodedKeyAndValue<Schema extends RecordSchema = RecordSchema> = {
  [Part in RecordPart]?: DecodedKeyOrValue<Schema>
}

export interface RecordDecoderOptions<Schema> {
  readonly codecs: Pick<RecordCodecs, 'decode'>
  readonly clock: Pick<Clock, 'monotonicMs'>
  readonly parts: readonly RecordPart[]
  /**
   * Looks up a schema by id, and resolves to the schema or an error message. `subject` is the topic's default subject,
   * which determines the schema context to search.
   */
  readonly resolve: (schemaId: FramedSchemaId, subject: string) => Promise<Schema | string>
  /**
   * Looks up the schema for a topic's keys or values that have no schema id, like `resolve`. Undefined if there is
   * none.
   */
  readonly unframed?: (subject: string) => Promise<Schema | string | undefined>
}

/** The payloads that share one schema id, or have none, in record order. */
interface Group {
  readonly schemaId: FramedSchemaId | undefined
  readonly part: RecordPart
  readonly indexes: number[]
  readonly payloads: Uint8Array[]
}

const CACHED_SCHEMAS_MAX = 1000
const CACHED_CHARACTERS_MAX = 32 * 1024 * 1024
/** How long a failed schema lookup is cached. The entry expires because the missing schema may be imported later. */
const MISSING_SCHEMA_MS = 10_000
const JOB_BYTES_MAX = 1024 * 1024
/** A `decode` call stops after producing this many characters of JSON. */
const CALL_CHARACTERS_MAX = 16 * 1024 * 1024

export class RecordDecoder<Schema extends RecordSchema = RecordSchema> {
  readonly #options: RecordDecoderOptions<Schema>
  readonly #schemas = new Map<string, { found: Schema | string; untilMs: number }>()
  readonly #unframed = new Map<string, Schema | string | undefined>()
  #cachedCharacters = 0

  constructor(options: RecordDecoderOptions<Schema>) {
    this.#options = options
  }

  /**
   * Decodes records in order until the output limit or the monotonic time `untilMs` is reached, and returns the results
   * so far. At least one record is always decoded. Rejects if the schema lookup rejects.
   */
  async decode(
    topic: string,
    records: readonly UndecodedRecord[],
    untilMs = Infinity,
  ): Promise<DecodedKeyAndValue<Schema>[]> {
    const results = records.map((): DecodedKeyAndValue<Schema> => ({}))
    let end = records.length
    let characters = 0
    await this.#loadUnframed(topic)
    for (const group of this.#groupsOf(topic, records)) {
      const { indexes, payloads, part, schemaId } = group
      for (let at = 0; at < indexes.length && indexes[at]! < end;) {
        const isOver = characters >= CALL_CHARACTERS_MAX || this.#options.clock.monotonicMs() >= untilMs
        if (isOver && indexes[at]! > 0) {
          end = indexes[at]!
          break
        }
        const subject = `${topic}-${part}`
        const schema = schemaId === undefined ? this.#unframed.get(subject)! : await this.#schema(schemaId, subject)
        for (const decoded of await this.#run(schemaId, schema, jobAt(payloads, at))) {
          results[indexes[at++]!]![part] = decoded
          characters += decoded.json?.length ?? 0
        }
      }
    }
    return results.slice(0, end)
  }

  failed(record: UndecodedRecord, error: string): DecodedKeyAndValue<Schema> {
    const result: DecodedKeyAndValue<Schema> = {}
    for (const part of this.#options.parts) {
      const frame = frameOf(record, part)
      if (frame !== undefined) result[part] = { schemaId: frame.schemaId, error }
    }
    return result
  }

  async #loadUnframed(topic: string): Promise<void> {
    const { parts, unframed } = this.#options
    for (const subject of parts.map((part) => `${topic}-${part}`)) {
      if (unframed !== undefined && !this.#unframed.has(subject)) this.#unframed.set(subject, await unframed(subject))
    }
  }

  #groupsOf(topic: string, records: readonly UndecodedRecord[]): Iterable<Group> {
    const groups = new Map<string, Group>()
    const lastGroups: { [Part in RecordPart]?: Group } = {}
    for (const [index, record] of records.entries()) {
      for (const part of this.#options.parts) {
        const frame = frameOf(record, part)
        const payload = frame?.payload ?? record[part]
        if (payload === null || (frame ?? this.#unframed.get(`${topic}-${part}`)) === undefined) continue
        const schemaId = frame?.schemaId
        let group = lastGroups[part]
        if (group === undefined || !isSameSchemaId(group.schemaId, schemaId)) {
          const name = `${part} ${schemaId === undefined ? '' : schemaIdText(schemaId)}`
          group = lastGroups[part] = groups.getOrInsertComputed(name, () => ({
            schemaId,
            part,
            indexes: [],
            payloads: [],
          }))
        }
        group.indexes.push(index)
        group.payloads.push(payload)
      }
    }
    return groups.values()
  }

  /** Decodes as many of the payloads as one worker job allows, and at least one. */
  async #run(
    schemaId: FramedSchemaId | undefined,
    schema: Schema | string,
    payloads: readonly Uint8Array[],
  ): Promise<DecodedKeyOrValue<Schema>[]> {
    if (typeof schema === 'string') return payloads.map(() => ({ schemaId, error: schema }))
    const job = await this.#options.codecs.decode(schema, payloads)
    if (!job.ok) return payloads.map(() => ({ schemaId, schema, error: job.problem.message }))
    return job.value.map((result) => {
      if (!result.ok) return { schemaId, schema, error: result.error }
      const { json, message, warning = schema.warning } = result.value
      const decoded = message === undefined ? { schemaId, schema, json } : { schemaId, schema, json, message }
      return warning === undefined ? decoded : { ...decoded, warning }
    })
  }

  async #schema(schemaId: FramedSchemaId, subject: string): Promise<Schema | string> {
    const { clock, resolve } = this.#options
    const name = `${subject} ${schemaIdText(schemaId)}`
    const cached = this.#schemas.get(name)
    if (cached !== undefined && clock.monotonicMs() < cached.untilMs) return cached.found
    const found = await resolve(schemaId, subject)
    if (this.#schemas.size >= CACHED_SCHEMAS_MAX || this.#cachedCharacters > CACHED_CHARACTERS_MAX) {
      this.#schemas.clear()
      this.#cachedCharacters = 0
    }
    const isMissing = typeof found === 'string'
    const untilMs = isMissing ? clock.monotonicMs() + MISSING_SCHEMA_MS : Infinity
    this.#schemas.set(name, { found, untilMs })
    if (!isMissing) this.#cachedCharacters += schemaTextLength(found)
    return found
  }
}

/** Whether the key or value appears to carry a schema id. */
export const hasSchemaIdFraming = (record: UndecodedRecord, part: RecordPart): boolean =>
  frameOf(record, part) !== undefined

function isSameSchemaId(a: FramedSchemaId | undefined, b: FramedSchemaId | undefined): boolean {
  if (a === undefined || b === undefined) return a === b
  return 'id' in a ? 'id' in b && a.id === b.id : 'guid' in b && a.guid === b.guid
}

function jobAt(payloads: readonly Uint8Array[], start: number): readonly Uint8Array[] {
  let end = start
  for (let bytes = 0; end < payloads.length && bytes < JOB_BYTES_MAX; end++) {
    bytes += payloads[end]!.length
  }
  return payloads.slice(start, end)
}
