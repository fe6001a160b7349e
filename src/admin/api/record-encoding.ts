// Turns the key and value of a produce request into bytes: as given, in a primitive format, or with a schema of the registry.

import { encodePrimitive } from '../../base/primitive-formats.ts'
import { SCHEMAS_TOPIC } from '../../controller/internal-topics.ts'
import type { RecordHeader } from '../../records/record-cursor.ts'
import { LATEST_VERSION } from '../../schema-registry/commands/commands.ts'
import { RegistryError } from '../../schema-registry/errors.ts'
import type { LoadedRegistry } from '../../schema-registry/load.ts'
import { hasSchemaIdFraming, isSchemaIdHeader, type RecordPart } from '../../schemas/records/decoder.ts'
import { frameWithSchemaId } from '../../schemas/records/framing.ts'
import { RECORD_PARTS } from '../../schemas/records/primitives.ts'
import type { SchemaWithReferences } from '../../schemas/schema.ts'
import type { Requester } from '../../security/authorizer.ts'
import { ApiError } from '../errors.ts'
import { raceTimeout } from '../../env/retry.ts'
import type { ApiContext } from './context.ts'
import type { OperationInput } from './operation.ts'
import type { recordOperations } from './operations/records.ts'
import { decodeRequestBytes } from './record-json.ts'

type Body = OperationInput<(typeof recordOperations)['produce']>['body']

interface EncodedRecord {
  key: Uint8Array | null
  value: Uint8Array | null
  headers: readonly RecordHeader[]
  readonly warnings: string[]
}

/** The timeout for checking whether the topic has a subject. It is short, because the result is only used for a warning. */
const WARNING_MS_MAX = 1000

const bad = (message: string): ApiError => new ApiError('BAD_REQUEST', message)

/** Throws ApiError. */
export async function encodeProduceRecord(
  here: ApiContext,
  requester: Requester | undefined,
  { topic, body, headers }: { readonly topic: string; readonly body: Body; readonly headers: readonly RecordHeader[] },
): Promise<EncodedRecord> {
  const record: EncodedRecord = { key: null, value: null, headers, warnings: [] }
  for (const part of RECORD_PARTS) {
    const [text, format, subject] = [body[part], body[`${part}Format`], body[`${part}Schema`]]
    if ([body.base64, format, subject].filter(Boolean).length > 1) {
      throw bad(`give only one of base64, ${part}Format and ${part}Schema`)
    }
    if (subject === undefined && body[`${part}Message`] !== undefined) {
      throw bad(`${part}Message needs ${part}Schema`)
    }
    if (text === null || text === undefined) continue
    record[part] = decodeRequestBytes(text, { base64: body.base64, field: part })
    if (subject !== undefined) {
      record[part] = await withSchema(here, requester, { part, subject, text, message: body[`${part}Message`] })
      // Remove any schema id header, because deserializers would use it instead of the id just written into the payload.
      record.headers = record.headers.filter(({ key }) => !isSchemaIdHeader(key, part))
    } else if (format !== undefined && format !== 'string') {
      const bytes = encodePrimitive(text, format)
      if (typeof bytes === 'string') throw bad(`the ${part} ${bytes}`)
      record[part] = bytes
    } else if (
      format === undefined &&
      !hasSchemaIdFraming(record, part) &&
      (await hasSubject(here, requester, `${topic}-${part}`))
    ) {
      record.warnings.push(
        `the ${part} was written without a schema, although the subject ${topic}-${part} exists, so its consumers may fail on it; ` +
          `give ${part}Schema to encode it, or ${part}Format to write it as it is`,
      )
    }
  }
  return record
}

async function withSchema(
  { registry }: ApiContext,
  requester: Requester | undefined,
  given: {
    readonly part: RecordPart
    readonly subject: string
    readonly text: string
    readonly message: string | undefined
  },
): Promise<Uint8Array> {
  const { part, subject, text, message } = given
  if (registry === undefined || requester === undefined) {
    throw new ApiError('NOT_READY', 'the schema registry is not available')
  }
  const loaded = await registry.load()
  const schema = await latestSchema(loaded, requester, subject)
  if (message !== undefined && schema.type !== 'PROTOBUF') {
    throw bad(`${part}Message is for Protobuf, but the type of ${subject} is ${schema.type}`)
  }
  // A key that is a string needs no quotes.
  const inputs = part === 'key' && !/^\s*[{["]/.test(text) ? [text, JSON.stringify(text)] : [text]
  const job = await loaded.codecs.encode(schema, inputs, message)
  if (!job.ok) throw bad(`cannot encode with ${subject}: ${job.problem.message}`)
  const result = job.value.find(({ ok }) => ok) ?? job.value.at(-1)!
  if (result.ok) return frameWithSchemaId(schema.id, result.value)
  throw bad(`the ${part} does not match ${subject} version ${schema.version}: ${result.error}`)
}

async function latestSchema(
  loaded: LoadedRegistry,
  requester: Requester,
  subject: string,
): Promise<SchemaWithReferences & { readonly id: number; readonly version: number }> {
  try {
    const latest = { kind: 'version', subject, version: LATEST_VERSION, deleted: false } as const
    const { id, version } = await loaded.registry.run(latest, requester)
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
async function hasSubject(here: ApiContext, requester: Requester | undefined, subject: string): Promise<boolean> {
  const { registry, admin, timers } = here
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
  return (await raceTimeout(timers, list(), WARNING_MS_MAX))?.includes(subject) === true
}
