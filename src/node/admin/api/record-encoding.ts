// Turns the key and value of a produce request into bytes: as given, in a primitive format, or with a schema of the
// registry.

import { PLAIN_JSON_SUBJECT_CONFIG } from '#foundation/base/config/broker/schema-registry-configs.ts'
import { encodePrimitive } from '#foundation/base/text/primitive-formats.ts'
import { tryDecodeUtf8 } from '#foundation/base/try-parse.ts'
import type { ProducerRecord } from '#clients/client/producer/record-partitioner.ts'
import { SCHEMAS_TOPIC } from '#foundation/base/topic-names.ts'
import { LATEST_VERSION } from '#kafka/schema-registry/commands/commands.ts'
import { RegistryError } from '#kafka/schema-registry/errors.ts'
import type { LoadedRegistry } from '#kafka/schema-registry/load.ts'
import { hasSchemaIdFraming, isSchemaIdHeader, type RecordPart } from '#foundation/schemas/records/decoder.ts'
import { frameWithSchemaId } from '#foundation/schemas/records/framing.ts'
import type { SchemaWithReferences } from '#foundation/schemas/schema.ts'
import type { Requester } from '#foundation/security/acls/authorizer.ts'
import { ApiError } from '../errors.ts'
import { raceTimeout } from '#foundation/env/retry.ts'
import type { ApiContext } from './context.ts'
import { requirePartitionsExist } from './leaders.ts'
import type { OperationInput } from './operation.ts'
import type { produceOperations } from './operations/produce.ts'
import {
  decodeRequestBytes,
  decodeRequestRecordHeaders,
  plainTextOf,
  type RequestBytes,
  type RequestRecordHeader,
} from './record-json.ts'

/** The fields of a request that apply to all of its records. */
type Encoding = Omit<OperationInput<(typeof produceOperations)['produceBatch']>['body'], 'records'> & {
  readonly base64?: boolean
}

export interface RequestRecord {
  readonly partition?: number | undefined
  readonly key?: RequestBytes | undefined
  readonly value: RequestBytes
  readonly headers?: readonly RequestRecordHeader[] | undefined
}

/** How the keys or the values of a request are encoded, and what the registry has said about them. */
interface PartEncoding {
  readonly part: RecordPart
  readonly format: Encoding['valueFormat']
  readonly subject: string | undefined
  readonly version: number | undefined
  readonly message: string | undefined
  schema?: Promise<SubjectSchema>
  /** For a part without a schema: whether the topic has a subject for it. */
  expectsSchema?: boolean
}

type SubjectSchema = Awaited<ReturnType<typeof schemaOfSubject>>

/** The timeout for checking whether the topic has a subject. */
const SUBJECT_CHECK_MS_MAX = 1000

const bad = (message: string): ApiError => new ApiError('BAD_REQUEST', message)

/** Encodes the records of one request. It asks the registry once for the keys, and once for the values. */
export class RecordEncoder {
  readonly #context: ApiContext
  readonly #requester: Requester | undefined
  readonly #topic: string
  readonly #base64: boolean
  readonly #parts: readonly PartEncoding[]

  /** Throws ApiError. */
  constructor(context: ApiContext, requester: Requester | undefined, topic: string, encoding: Encoding) {
    this.#context = context
    this.#requester = requester
    this.#topic = topic
    this.#base64 = encoding.base64 ?? false
    const { keyFormat, keySchema, keyVersion, keyMessage, valueFormat, valueSchema, valueVersion, valueMessage } =
      encoding
    this.#parts = [
      { part: 'key', format: keyFormat, subject: keySchema, version: keyVersion, message: keyMessage },
      { part: 'value', format: valueFormat, subject: valueSchema, version: valueVersion, message: valueMessage },
    ]
    for (const { part, format, subject, version, message } of this.#parts) {
      if (Number(this.#base64) + Number(format !== undefined) + Number(subject !== undefined) > 1) {
        throw bad(`give only one of base64, ${part}Format and ${part}Schema`)
      }
      if (subject === undefined && version !== undefined) throw bad(`${part}Version needs ${part}Schema`)
      if (subject === undefined && message !== undefined) throw bad(`${part}Message needs ${part}Schema`)
    }
  }

  /** Throws ApiError. */
  async encode({ partition, key, value, headers = [] }: RequestRecord): Promise<ProducerRecord> {
    const topic = this.#topic
    const base64 = this.#base64
    if (partition !== undefined) requirePartitionsExist(this.#context, topic, [partition])
    const record = {
      topic,
      partition,
      key: decodeRequestBytes(key, { base64, field: 'key' }),
      value: decodeRequestBytes(value, { base64, field: 'value' }),
      headers: decodeRequestRecordHeaders(headers, base64),
    }
    for (const encoding of this.#parts) {
      const { part, format, subject } = encoding
      const bytes = record[part]
      if (bytes === null) continue
      if (subject !== undefined) {
        record[part] = await this.#withSchema(encoding, subject, textOf(bytes, part))
        // Remove any schema id header, because deserializers would use it instead of the id just written into the
        // payload.
        record.headers = record.headers.filter(({ key }) => !isSchemaIdHeader(key, part))
      } else if (format !== undefined && format !== 'string') {
        const encoded = encodePrimitive(textOf(bytes, part), format)
        if (typeof encoded === 'string') throw bad(`the ${part} ${encoded}`)
        record[part] = encoded
      } else if (format === undefined && !base64 && !hasSchemaIdFraming(record, part)) {
        encoding.expectsSchema ??= await this.#findWhetherExpectsSchema(part)
        if (encoding.expectsSchema && plainTextOf(bytes) !== undefined) {
          throw bad(
            `the ${part} is plain text, but the subject ${topic}-${part} exists, so consumers may fail on it; ` +
              `give ${part}Schema to encode it, or "${part}Format": "string" to write it as it is`,
          )
        }
      }
    }
    return record
  }

  #findWhetherExpectsSchema(part: RecordPart): Promise<boolean> | false {
    const isPlain = part === 'value' && takesPlainJson(this.#context, this.#topic)
    return !isPlain && hasSubject(this.#context, this.#requester, `${this.#topic}-${part}`)
  }

  async #withSchema(encoding: PartEncoding, subject: string, text: string): Promise<Uint8Array> {
    const { registry } = this.#context
    const requester = this.#requester
    const { part, version, message } = encoding
    if (registry === undefined || requester === undefined) {
      throw new ApiError('NOT_READY', 'the schema registry is not available')
    }
    const loaded = await registry.load()
    const schema = await (encoding.schema ??= sharedLookup(this.#context, `schema ${version} ${subject}`, () =>
      schemaOfSubject(loaded, requester, subject, version),
    ))
    if (message !== undefined && schema.type !== 'PROTOBUF') {
      throw bad(`${part}Message is for Protobuf, but the type of ${subject} is ${schema.type}`)
    }
    // A key that is a string needs no quotes.
    const inputs = part === 'key' && !/^\s*[{["]/.test(text) ? [text, JSON.stringify(text)] : [text]
    const job = await loaded.codecs.encode(schema, inputs, message)
    if (!job.ok) throw bad(`cannot encode with ${subject}: ${job.problem.message}`)
    const result = job.value.find(({ ok }) => ok) ?? job.value.at(-1)!
    if (!result.ok) throw bad(`the ${part} does not match ${subject} version ${schema.version}: ${result.error}`)
    return frameWithSchemaId(schema.id, result.value)
  }
}

function textOf(bytes: Uint8Array, part: RecordPart): string {
  const text = tryDecodeUtf8(bytes)
  if (text === undefined) throw bad(`the ${part} must be text, to be encoded with a schema or a format`)
  return text
}

/** Without `wanted`, returns the latest version. */
async function schemaOfSubject(
  loaded: LoadedRegistry,
  requester: Requester,
  subject: string,
  wanted: number | undefined,
): Promise<SchemaWithReferences & { readonly id: number; readonly version: number }> {
  try {
    const command = {
      kind: 'version',
      subject,
      version: wanted ?? LATEST_VERSION,
      deleted: wanted !== undefined,
    } as const
    const { id, version } = await loaded.registry.run(command, requester)
    const schema = await loaded.resolve({ id, subject }, requester)
    if (schema === undefined) throw bad(`the schema of ${subject} was deleted`)
    return { ...schema, id, version }
  } catch (error) {
    if (!(error instanceof RegistryError)) throw error
    const code = error.status === 403 ? 'FORBIDDEN' : error.status >= 500 ? 'NOT_READY' : 'BAD_REQUEST'
    throw new ApiError(code, `cannot encode with ${subject}: ${error.message}`)
  }
}

/** Also returns false if the lookup fails or times out, because producing must not depend on the registry. */
export async function hasSubject(
  context: ApiContext,
  requester: Requester | undefined,
  subject: string,
): Promise<boolean> {
  const { registry, admin, timers } = context
  if (registry === undefined || requester === undefined) return false
  // If the schemas topic does not exist, there are no subjects, so avoid loading the registry.
  if (admin.partitionCount(SCHEMAS_TOPIC) === 0) return false
  const list = async (): Promise<readonly string[]> => {
    const request = { prefix: subject, deleted: 'without', latestOnly: false, offset: 0, limit: 1 } as const
    try {
      return (await (await registry.load()).registry.run({ kind: 'subjects', ...request }, requester)).items
    } catch (error) {
      if (error instanceof RegistryError) return []
      throw error
    }
  }
  const listed = await sharedLookup(context, `subject ${subject}`, () =>
    raceTimeout(timers, list(), SUBJECT_CHECK_MS_MAX),
  )
  return listed?.includes(subject) === true
}

const sharedLookup = <Result>({ lookups }: ApiContext, key: string, lookUp: () => Promise<Result>): Promise<Result> =>
  lookups === undefined ? lookUp() : lookups.share(key, lookUp)

export function takesPlainJson({ controller }: ApiContext, topic: string): boolean {
  const image = controller.image.topics.get(topic)
  return image !== undefined && controller.topicConfigs(image)[PLAIN_JSON_SUBJECT_CONFIG] !== ''
}
