// Decodes records for one request of the record browser. Schemas are looked up with the caller's ACLs, so they are
// cached only for that request. The payloads are parsed in a worker thread.

import type { DecodedPrimitive } from '#foundation/base/text/primitive-formats.ts'
import type { Clock } from '#foundation/env/env.ts'
import { raceTimeout } from '#foundation/env/retry.ts'
import type { LogRecord } from '#foundation/records/read.ts'
import { AmbiguousSchemaError } from '#kafka/schema-registry/choose-schema.ts'
import { LATEST_VERSION } from '#kafka/schema-registry/commands/commands.ts'
import { RegistryError } from '#kafka/schema-registry/errors.ts'
import type { RegisteredSchema } from '#kafka/schema-registry/resolve.ts'
import {
  type DecodedKeyOrValue,
  type DecodedKeyAndValue,
  RecordDecoder,
  schemaIdText,
} from '#foundation/schemas/records/decoder.ts'
import {
  type KeyValueFormats,
  decodePrimitiveKeyAndValue,
  RECORD_PARTS,
} from '#foundation/schemas/records/primitives.ts'
import type { Requester } from '#foundation/security/acls/authorizer.ts'
import type { ApiContext } from './context.ts'
import { DECODED_CHARACTERS_MAX, SCAN_MS_MAX } from './operations/records.ts'
import type { RecordJson } from './record-json.ts'
import type { ScannedRecord } from './record-scan.ts'
import { requestedUnframedSchema, type UnframedRequest } from './unframed-fields.ts'

export type DecodedFields = Pick<RecordJson, 'keyDecoded' | 'valueDecoded'>

/** The timeout of a schema lookup, so that records can still be read undecoded while the registry has no leader. */
const LOOKUP_MS_MAX = 2000
const OVER_LIMIT = 'the response reached its limit on decoding; ask for fewer records'

interface DecodingQuery extends UnframedRequest {
  readonly decode?: 'true' | 'false' | undefined
  readonly keyFormat?: KeyValueFormats['key']
  readonly valueFormat?: KeyValueFormats['value']
}

/** Returns undefined if the query asks for no decoding. */
export function decoderFactoryOf(
  context: ApiContext,
  {
    topic,
    query,
    requester,
  }: { readonly topic: string; readonly query: DecodingQuery; readonly requester: Requester | undefined },
): (() => RecordBrowserDecoder) | undefined {
  const { registry } = context
  const formats = { key: query.keyFormat, value: query.valueFormat }
  const useRegistry = query.decode === 'true' || (query.keySchema ?? query.valueSchema) !== undefined
  const decodes = useRegistry || (formats.key ?? formats.value) !== undefined
  if (!decodes || registry === undefined || requester === undefined) return undefined
  // The query may name a schema for unframed records, which are those without a schema id.
  return () => new RecordBrowserDecoder(context, registry, { topic, requester, formats, useRegistry, unframed: query })
}

export class RecordBrowserDecoder {
  /** Scanned records whose key or value failed to decode, so that filters saw its raw bytes. */
  undecoded = 0
  readonly #context: ApiContext
  readonly #topic: string
  readonly #clock: Pick<Clock, 'monotonicMs'>
  readonly #decoder: RecordDecoder<RegisteredSchema>
  readonly #formats: KeyValueFormats

  /** With `useRegistry`, keys and values without an explicit format are decoded with their registered schemas. */
  constructor(
    context: ApiContext,
    registry: NonNullable<ApiContext['registry']>,
    options: {
      readonly topic: string
      readonly requester: Requester
      readonly formats: KeyValueFormats
      readonly useRegistry: boolean
      /** Names the schemas of the keys and values that have no schema id. */
      readonly unframed: UnframedRequest
    },
  ) {
    const { topic, requester, formats, useRegistry, unframed } = options
    this.#formats = formats
    this.#context = context
    this.#topic = topic
    this.#clock = context.kafka.cluster.env.clock
    this.#decoder = new RecordDecoder({
      codecs: registry,
      clock: this.#clock,
      parts: RECORD_PARTS.filter((part) => useRegistry && formats[part] === undefined),
      resolve: async (schemaId, subject) =>
        (await this.#lookUp(registry.resolve({ schemaId, subject }, requester))) ??
        `the registry has no schema with ${schemaIdText(schemaId)}`,
      unframed: (topicSubject) =>
        requestedUnframedSchema(unframed, topicSubject, (subject) =>
          this.#lookUp(registry.resolve({ subject, version: LATEST_VERSION }, requester)),
        ),
    })
  }

  /** Decodes as many of `records` as time allows, at least one, so that filters can test the decoded JSON. */
  async forFilters(records: readonly LogRecord[], untilMs: number): Promise<ScannedRecord[]> {
    const results = await this.#decoder.decode(this.#topic, records, untilMs)
    return results.map((decoded, i) => {
      const record = records[i]!
      const { key, value } = { ...decoded, ...decodePrimitiveKeyAndValue(record, this.#formats) }
      if ((key?.error ?? value?.error) !== undefined) this.undecoded++
      return {
        ...record,
        isKeyDecoded: key?.json !== undefined,
        key: key?.json === undefined ? record.key : Buffer.from(key.json),
        value: value?.json === undefined ? record.value : Buffer.from(value.json),
      }
    })
  }

  async forResponse(records: readonly LogRecord[]): Promise<DecodedFields[]> {
    const untilMs = this.#clock.monotonicMs() + SCAN_MS_MAX
    const results = await this.#decoder.decode(this.#topic, records, untilMs)
    let characters = 0
    const fitting = (part: DecodedKeyOrValue<RegisteredSchema>): DecodedKeyOrValue<RegisteredSchema> => {
      const length = part.json?.length ?? 0
      if (characters + length > DECODED_CHARACTERS_MAX) {
        return { schemaId: part.schemaId, error: OVER_LIMIT }
      }
      characters += length
      return part
    }
    return records.map((record, i) => {
      const { key, value }: DecodedKeyAndValue<RegisteredSchema> =
        results[i] ?? this.#decoder.failed(record, OVER_LIMIT)
      const primitives = decodePrimitiveKeyAndValue(record, this.#formats)
      return {
        ...(primitives.key && { keyDecoded: primitiveJson(primitives.key) }),
        ...(primitives.value && { valueDecoded: primitiveJson(primitives.value) }),
        ...(key && { keyDecoded: decodedJson(fitting(key)) }),
        ...(value && { valueDecoded: decodedJson(fitting(value)) }),
      }
    })
  }

  async #lookUp(lookup: Promise<RegisteredSchema | undefined>): Promise<RegisteredSchema | string | undefined> {
    try {
      const found = await raceTimeout(
        this.#context.timers,
        lookup.then((schema) => ({ schema })),
        LOOKUP_MS_MAX,
      )
      return found === undefined ? 'the schema registry did not respond in time' : found.schema
    } catch (error) {
      if (error instanceof RegistryError || error instanceof AmbiguousSchemaError) return error.message
      throw error
    }
  }
}

function primitiveJson({ text: _, ...part }: DecodedPrimitive): NonNullable<RecordJson['valueDecoded']> {
  return part
}

function decodedJson(part: DecodedKeyOrValue<RegisteredSchema>): NonNullable<RecordJson['valueDecoded']> {
  const { schemaId, schema, ...outcome } = part
  const about = schema && { type: schema.type, subject: schema.subject, version: schema.version }
  return { ...schemaId, ...about, ...outcome }
}
