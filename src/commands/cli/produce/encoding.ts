// `chronik produce --schema`: encodes the JSON or CSV of keys and values with registered schemas, and puts the schema
// id before them.

import { Failure, usageError } from '#foundation/base/failure.ts'
import { parseWholeNumber } from '#foundation/base/parse-options.ts'
import type { RecordToEncode, RecordCodecResult } from '#foundation/schemas/records/batches.ts'
import { isSchemaIdHeader, type RecordPart } from '#foundation/schemas/records/decoder.ts'
import { frameWithSchemaId } from '#foundation/schemas/records/framing.ts'
import type { AdminConnectionOptions } from '#commands/cli-common/connect/admin-client.ts'
import type { KafkaConnectionOptions } from '#commands/cli-common/connect/cluster-access.ts'
import type { CliContext } from '#commands/cli-common/cli-context.ts'
import type { InputEncoder, InputFormat } from './record-input.ts'
import type { InputRecord } from '../record-text.ts'
import { RecordSchemaResolver } from '../schema/record-schema-resolver.ts'
import type { SubjectSchema } from '../schema/registry-schemas.ts'

export interface EncodingOptions extends KafkaConnectionOptions, AdminConnectionOptions {
  readonly schema?: string
  readonly schemaVersion?: string
  readonly message?: string
  readonly keySchema?: string
  readonly keySchemaVersion?: string
  readonly keyMessage?: string
  readonly quiet?: boolean
}

interface Target {
  readonly part: RecordPart
  readonly subject: string
  readonly schema: SubjectSchema
  readonly message: string | undefined
}

/** About how many bytes of input one call of the codecs encodes: few, so that its objects are short-lived. */
const JOB_BYTES_MAX = 128 * 1024
const UTF8 = new TextDecoder('utf-8', { ignoreBOM: true })

export class ProduceSchemaEncoder implements InputEncoder {
  readonly parts: readonly RecordPart[]
  readonly #schemas: RecordSchemaResolver
  readonly #targets: readonly Target[]
  readonly #kind: InputFormat['kind']

  private constructor(schemas: RecordSchemaResolver, targets: Target[], kind: InputFormat['kind']) {
    this.parts = targets.map(({ part }) => part)
    this.#schemas = schemas
    this.#targets = targets
    this.#kind = kind
  }

  static async open(
    context: CliContext,
    options: EncodingOptions,
    kind: InputFormat['kind'],
  ): Promise<ProduceSchemaEncoder> {
    const schemas = await RecordSchemaResolver.open(context, options)
    const targets: Target[] = []
    for (const [part, prefix, subject, version = 'latest', message] of [
      ['key', '--key-', options.keySchema, options.keySchemaVersion, options.keyMessage],
      ['value', '--', options.schema, options.schemaVersion, options.message],
    ] as const) {
      if (subject === undefined) continue
      if (subject === '') throw usageError(`${prefix}schema is empty`)
      const schema = await schemas.bySubject(
        subject,
        version === 'latest' ? version : parseWholeNumber(version, `${prefix}schema-version`, 1),
      )
      if (message !== undefined && schema.type !== 'PROTOBUF') {
        throw usageError(`${prefix}message is for Protobuf, but the type of ${subject} is ${schema.type}`)
      }
      if (options.quiet !== true) {
        context.say(`encoding ${part}s with ${subject} version ${schema.version}, id ${schema.id}`)
      }
      targets.push({ part, subject, schema, message })
    }
    return new ProduceSchemaEncoder(schemas, targets, kind)
  }

  async *encode(records: readonly InputRecord[]): AsyncGenerator<readonly InputRecord[]> {
    for (let start = 0, end = 0; start < records.length; start = end) {
      for (let bytes = 0; end < records.length && bytes < JOB_BYTES_MAX; end++) {
        bytes += (records[end]!.key?.length ?? 0) + (records[end]!.value?.length ?? 0)
      }
      const batch = records.slice(start, end)
      let failure: Failure | undefined
      // A failure truncates the batch, so a later failure is always on an earlier line and replaces the previous one.
      for (const target of this.#targets) failure = (await this.#replace(batch, target)) ?? failure
      yield batch
      if (failure !== undefined) throw failure
    }
  }

  close(): Promise<void> {
    return this.#schemas.codecs.close()
  }

  /**
   * Encodes the key or value of each record in place, and truncates `batch` at the first record that fails. Null stays
   * null.
   */
  async #replace(batch: InputRecord[], target: Target): Promise<Failure | undefined> {
    const { part, subject, schema } = target
    const indexes = [...batch.keys()].filter((i) => batch[i]![part] !== null)
    const texts = indexes.map((i) => UTF8.decode(batch[i]![part]!))
    for (const [n, result] of (await this.#encodeTexts(texts, target)).entries()) {
      const index = indexes[n]!
      const record = batch[index]!
      if (!result.ok) {
        batch.length = index
        return new Failure(
          `line ${record.line}: the ${part} does not match ${subject} version ${schema.version}: ${result.error}`,
        )
      }
      const encoded = frameWithSchemaId(schema.id, result.value)
      // Drop any schema id header, because deserializers would prefer it to the new id.
      const headers = (record.headers ?? []).filter(({ key }) => !isSchemaIdHeader(key, part))
      batch[index] = part === 'key' ? { ...record, key: encoded, headers } : { ...record, value: encoded, headers }
    }
    return undefined
  }

  async #encodeTexts(texts: string[], target: Target): Promise<RecordCodecResult<Uint8Array>[]> {
    if (target.part === 'value' && this.#kind === 'csv') {
      const cellsOf = (row: string) => Object.entries(JSON.parse(row) as Record<string, string>)
      return this.#run(
        texts.map((row) => new Map(cellsOf(row))),
        target,
      )
    }
    const results = await this.#run(texts, target)
    if (target.part === 'value' || this.#kind === 'json') return results
    // A key from a CSV cell or before a separator may be an unquoted string, so retry it with quotes.
    const bare = [...texts.keys()].filter((i) => !results[i]!.ok && !/^\s*[{["]/.test(texts[i]!))
    const quoted = bare.map((i) => JSON.stringify(texts[i]))
    for (const [n, result] of (await this.#run(quoted, target)).entries()) results[bare[n]!] = result
    return results
  }

  async #run(inputs: RecordToEncode[], target: Target): Promise<RecordCodecResult<Uint8Array>[]> {
    if (inputs.length === 0) return []
    const job = await this.#schemas.codecs.encode(target.schema, inputs, target.message)
    if (job.ok) return job.value
    throw new Failure(`cannot encode with ${target.subject}: ${job.problem.message}`)
  }
}
