// `chronik consume --decode`: converts keys and values that have a schema to JSON. Undecodable data is left unchanged
// and reported. Unframed records carry no schema id, so the user names their schema with `--schema` or `--key-schema`.

import { Failure, usageError } from '#foundation/base/failure.ts'
import { type ConsumedBatch, type ConsumedRecord, recordsOfBatch } from '#clients/client/consumer/fetched-batch.ts'
import { reasonIfAmbiguous } from '#kafka/schema-registry/choose-schema.ts'
import {
  type DecodedKeyAndValue,
  RecordDecoder,
  type RecordPart,
  schemaIdText,
} from '#foundation/schemas/records/decoder.ts'
import { plural } from '#commands/cli-common/terminal/amounts.ts'
import type { ConsumeOptions } from './consume-plan.ts'
import type { CliContext } from '#commands/cli-common/cli-context.ts'
import type { PrintedRecord } from '../record-text.ts'
import { RecordSchemaResolver } from '../schema/record-schema-resolver.ts'
import { openUnframedSchemas, type UnframedSchemas } from '../schema/unframed-schemas.ts'

const WARNINGS_MAX = 10
const DISTINCT_WARNINGS_MAX = 1000
const RECORDS_AT_ONCE = 500

/** A batch, and what takes the place of `visitBatchRecords` for some of its records. */
export type BatchSlice = readonly [
  batch: ConsumedBatch,
  visitRecords: (batch: ConsumedBatch, visit: (record: PrintedRecord) => boolean) => void,
]

export class ConsumeSchemaDecoder {
  readonly #context: CliContext
  readonly #schemas: RecordSchemaResolver
  readonly #parts: readonly RecordPart[]
  readonly #decoder: RecordDecoder
  readonly #warned = new Set<string>()
  #failed = 0

  private constructor(
    context: CliContext,
    schemas: RecordSchemaResolver,
    { parts, unframed }: { readonly parts: readonly RecordPart[]; readonly unframed: UnframedSchemas },
  ) {
    this.#context = context
    this.#schemas = schemas
    this.#parts = parts
    this.#decoder = new RecordDecoder({
      codecs: schemas.codecs,
      clock: context.env.clock,
      parts,
      unframed,
      resolve: (schemaId, subject) => schemas.byId(schemaId, subject).catch(reasonIfAmbiguous),
    })
  }

  static async open(context: CliContext, options: ConsumeOptions): Promise<ConsumeSchemaDecoder> {
    const parts: RecordPart[] = []
    if (options.rawKeys !== true && options.keyFormat === undefined) parts.push('key')
    if (options.valueFormat === undefined) parts.push('value')
    if (options.keySchema !== undefined && !parts.includes('key')) {
      throw usageError('--key-schema cannot be used with --key-format or --raw-keys')
    }
    if (options.schema !== undefined && !parts.includes('value'))
      throw usageError('--schema cannot be used with --value-format')
    const schemas = await RecordSchemaResolver.open(context, options)
    const unframed = await openUnframedSchemas(context, options, { registry: schemas })
    return new ConsumeSchemaDecoder(context, schemas, { parts, unframed })
  }

  /**
   * Decodes the records. Throws if the registry is unavailable or denies access, so that the caller does not commit or
   * acknowledge them.
   */
  async decode(records: readonly ConsumedRecord[]): Promise<PrintedRecord[]> {
    const printed: PrintedRecord[] = []
    while (printed.length < records.length) {
      const rest = records.slice(printed.length)
      const { topic } = rest[0]!
      const end = rest.findIndex((record) => record.topic !== topic)
      const results = await this.#decoder.decode(topic, end < 0 ? rest : rest.slice(0, end))
      for (const [i, decoded] of results.entries()) printed.push(withJson(rest[i]!, decoded))
    }
    return printed
  }

  /** Like `decode`, for batches. Yields their records in order, a few at a time, so that the objects are short-lived. */
  async *decodeBatches(batches: readonly ConsumedBatch[]): AsyncGenerator<BatchSlice> {
    for (const slices of slicesOf(batches)) {
      const decoded = await this.decode(slices.flatMap(({ records }) => records))
      for (const { batch, records } of slices) {
        const own = decoded.splice(0, records.length)
        yield [batch, (_, visit) => void own.every(visit)]
      }
    }
  }

  /** Prints the record's decoding warnings and errors. Call it for each record that is printed. */
  report({ topic, partition, offset, decoded }: PrintedRecord): void {
    for (const part of this.#parts) {
      const warning = decoded?.[part]?.warning
      if (warning === undefined || this.#warned.has(warning)) continue
      if (this.#warned.size === DISTINCT_WARNINGS_MAX) this.#warned.clear()
      this.#warned.add(warning)
      this.#context.say(
        `warning: the ${part} at ${topic}-${partition} offset ${offset}, like any later one of its type, is ${warning}`,
      )
    }
    const part = this.#parts.find((part) => decoded?.[part]?.error !== undefined)
    if (part === undefined || ++this.#failed > WARNINGS_MAX) return
    const { schemaId, error } = decoded![part]!
    const hint = part === 'key' ? ' (if the keys have no schema, use --key-format or --raw-keys)' : ''
    const schema = schemaId === undefined ? 'the given schema' : `schema ${schemaIdText(schemaId)}`
    this.#context.say(
      `warning: cannot decode the ${part} at ${topic}-${partition} offset ${offset} with ${schema}: ${error}${hint}`,
    )
    if (this.#failed === WARNINGS_MAX) this.#context.say('further decoding errors are only counted')
  }

  /** Throws if any record failed to decode, so that a calling script does not mistake raw bytes for JSON. */
  failIfIncomplete(): void {
    if (this.#failed === 0) return
    throw new Failure(`${plural(this.#failed, 'record')} could not be decoded; the output has the raw bytes instead`)
  }

  close(): Promise<void> {
    return this.#schemas.codecs.close()
  }
}

/** Yields the records for each call of the codecs, which may be part of a large batch or several small ones. */
function* slicesOf(
  batches: readonly ConsumedBatch[],
): Generator<{ batch: ConsumedBatch; records: ConsumedRecord[] }[]> {
  let slices: { batch: ConsumedBatch; records: ConsumedRecord[] }[] = []
  let count = 0
  for (const batch of batches) {
    for (const record of recordsOfBatch(batch)) {
      if (slices.at(-1)?.batch !== batch) slices.push({ batch, records: [] })
      slices.at(-1)!.records.push(record)
      if (++count % RECORDS_AT_ONCE > 0) continue
      yield slices
      slices = []
    }
  }
  yield slices
}

function withJson(record: ConsumedRecord, decoded: DecodedKeyAndValue): PrintedRecord {
  const key = decoded.key?.json === undefined ? record.key : Buffer.from(decoded.key.json)
  const value = decoded.value?.json === undefined ? record.value : Buffer.from(decoded.value.json)
  return { ...record, key, value, decoded }
}
