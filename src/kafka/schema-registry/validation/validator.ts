// Schema id validation of produced batches. It checks ids, not payloads. Ids that were found valid are cached, so most
// batches do not wait; a refusal is never cached, so a schema may be used as soon as its registration has returned.

import { SUBJECT_NAME_STRATEGIES } from '#foundation/base/config/broker/schema-registry-configs.ts'
import type { TopicConfigs } from '#foundation/base/config/topic/topic-configs.ts'
import { crc32c } from '#foundation/base/crc32c.ts'
import type { Counter } from '#foundation/base/metrics/registry.ts'
import { raceTimeout } from '#foundation/env/retry.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import * as header from '#foundation/records/batch-header.ts'
import {
  BadBatchError,
  type LogRecord,
  OversizedBatchError,
  recordsOf,
  TooManyPartsError,
} from '#foundation/records/read.ts'
import { oversizeMessage, RECORD_ERRORS_MAX, type RecordError } from '#foundation/records/validate.ts'
import { readSchemaId, SCHEMA_ID_HEADERS } from '#foundation/schemas/records/framing.ts'
import type { Requester } from '#foundation/security/acls/authorizer.ts'
import { nodePrincipal } from '#foundation/security/identity/principal.ts'
import type { RegistryOptions } from '../cluster.ts'
import type { SchemaIdValidationRequest } from '../commands/commands.ts'
import { RegistryError } from '../errors.ts'
import type { SchemaRegistry } from '../registry.ts'
import { DEFAULT_CONTEXT, parseContext } from '../subjects.ts'

/** The reason for rejecting a batch, or null if it may be appended. */
export type SchemaIdValidationResult = {
  readonly error: ErrorCode
  readonly message: string
  readonly recordErrors: readonly RecordError[]
} | null

/** A cached id is rechecked in the background after `REFRESH_MS`, and no longer trusted after `EXPIRY_MS`. */
const REFRESH_MS = 10_000
const EXPIRY_MS = 30_000
/**
 * How long batches wait for a lookup, which then goes on without them. A waiting batch holds up its connection
 * (decision 0163).
 */
export const LOOKUP_WAIT_MS_MAX = 1_000
const CACHED_MAX = 20_000
const LOOKUPS_IN_FLIGHT_MAX = 2000
const IDS_PER_BATCH_MAX = 1000
const RECORDS_AND_HEADERS_MAX = 1_000_000
const ID_HEADERS = { key: Buffer.from(SCHEMA_ID_HEADERS.key), value: Buffer.from(SCHEMA_ID_HEADERS.value) }
const FIELDS = [
  { field: 'key', isOn: 'confluent.key.schema.validation', naming: 'confluent.key.subject.name.strategy' },
  { field: 'value', isOn: 'confluent.value.schema.validation', naming: 'confluent.value.subject.name.strategy' },
] as const

interface Use {
  readonly question: SchemaIdValidationRequest
  /** The indexes of the first records that use this id. */
  readonly indexes: number[]
}

/** Null if the id is valid, the reason if it is invalid, or an error if the registry has not answered. */
type LookupResult = string | null | RegistryError

const overdueError = (): RegistryError => new RegistryError('unavailable', 'the schema registry does not respond')

export class SchemaIdValidator {
  readonly #registry: Pick<SchemaRegistry, 'run'>
  readonly #env: RegistryOptions['env']
  readonly #requester: Requester
  readonly #refused: Counter
  /** When each valid id was looked up, on the monotonic clock, oldest first. */
  readonly #valid = new Map<string, number>()
  /** Each promise settles within `LOOKUP_WAIT_MS_MAX`, and is shared by all batches that need the lookup. */
  readonly #lookupsInFlight = new Map<string, Promise<LookupResult>>()
  /** The keys of the lookups that are still running after `LOOKUP_WAIT_MS_MAX`. */
  readonly #overdue = new Set<string>()

  constructor(registry: Pick<SchemaRegistry, 'run'>, options: RegistryOptions, refused: Counter) {
    this.#registry = registry
    this.#env = options.env
    this.#refused = refused
    const principal = nodePrincipal(options.cluster.nodeId)
    this.#requester = { principal, clientHost: '', listener: '', via: 'node' }
  }

  check(
    { topic, config }: { readonly topic: string; readonly config: TopicConfigs },
    batch: Uint8Array,
    bytesMax: number,
  ): SchemaIdValidationResult | Promise<SchemaIdValidationResult> {
    let scanned
    try {
      scanned = scan(topic, config, batch, bytesMax)
    } catch (error) {
      if (error instanceof OversizedBatchError && !isDamaged(batch))
        return { error: ErrorCode.MESSAGE_TOO_LARGE, message: oversizeMessage(bytesMax), recordErrors: [] }
      if (!(error instanceof BadBatchError || error instanceof TooManyPartsError)) throw error
      return this.#refusal(batch, [], error.message)
    }
    if (scanned.errors.length > 0) return this.#refusal(batch, scanned.errors)
    const unknown = scanned.uses.filter(({ question }) => !this.#isCached(question))
    return unknown.length === 0 ? null : this.#validateUses(unknown, batch)
  }

  async #validateUses(uses: readonly Use[], batch: Uint8Array): Promise<SchemaIdValidationResult> {
    const answers = await Promise.all(uses.map(({ question }) => this.#lookUpFresh(question)))
    const errors = uses.flatMap(({ indexes }, i) => {
      const message = answers[i]
      return typeof message === 'string' ? indexes.map((index) => ({ index, message })) : []
    })
    if (errors.length > 0) return this.#refusal(batch, errors)
    const failure = answers.find((answer) => answer instanceof RegistryError)
    if (failure === undefined) return null
    const message = `schema ids cannot be validated now: ${failure.message}`
    return { error: ErrorCode.NOT_ENOUGH_REPLICAS, message, recordErrors: [] }
  }

  #isCached(question: SchemaIdValidationRequest): boolean {
    const askedMs = this.#valid.get(JSON.stringify(question)) ?? -Infinity
    const ageMs = this.#env.clock.monotonicMs() - askedMs
    if (ageMs > EXPIRY_MS) return false
    if (ageMs > REFRESH_MS) void this.#lookUp(question)
    return true
  }

  /** A lookup that is already in flight may predate the registration, so a rejection from it is checked again. */
  async #lookUpFresh(question: SchemaIdValidationRequest): Promise<LookupResult> {
    // Don't wait at all while a lookup is overdue, so that the waits for many ids don't add up. The retry finds a valid
    // id cached.
    if (this.#overdue.size > 0) {
      void this.#lookUp(question)
      return overdueError()
    }
    const earlier = this.#lookupsInFlight.get(JSON.stringify(question))
    if (earlier === undefined) return this.#lookUp(question)
    const answer = await earlier
    return typeof answer === 'string' ? this.#lookUp(question) : answer
  }

  #lookUp(question: SchemaIdValidationRequest): Promise<LookupResult> {
    const key = JSON.stringify(question)
    const pending = this.#lookupsInFlight.get(key)
    if (pending !== undefined) return pending
    if (this.#lookupsInFlight.size >= LOOKUPS_IN_FLIGHT_MAX) {
      return Promise.resolve(new RegistryError('unavailable', 'too many ids are being looked up'))
    }
    const askedMs = this.#env.clock.monotonicMs()
    const asking = this.#registry
      .run({ kind: 'validateId', ...question }, this.#requester)
      .then((problem) => {
        this.#valid.delete(key)
        if (problem === null) this.#valid.set(key, askedMs)
        if (this.#valid.size > CACHED_MAX) this.#valid.delete(this.#valid.keys().next().value ?? '')
        return problem
      })
      .catch((error: unknown) => {
        if (error instanceof RegistryError) return error
        this.#env.log.error('schema id validation failed unexpectedly; please report this', {
          cause: error instanceof Error ? error.stack : String(error),
        })
        return new RegistryError('storeError', "internal error; see the node's log")
      })
      .finally(() => {
        this.#lookupsInFlight.delete(key)
        this.#overdue.delete(key)
      })
    const waiting: Promise<LookupResult> = raceTimeout(this.#env.timers, asking, LOOKUP_WAIT_MS_MAX).then((answer) => {
      if (answer !== undefined) return answer
      if (this.#lookupsInFlight.get(key) === waiting) this.#overdue.add(key)
      return overdueError()
    })
    this.#lookupsInFlight.set(key, waiting)
    return waiting
  }

  #refusal(batch: Uint8Array, errors: readonly RecordError[], problem?: string): SchemaIdValidationResult {
    // Report a corrupt batch as the retriable CORRUPT_MESSAGE, because its schema ids may have been damaged in transit.
    if (isDamaged(batch)) {
      return { error: ErrorCode.CORRUPT_MESSAGE, message: 'the batch is damaged', recordErrors: [] }
    }
    this.#refused.add()
    // Java's producer expects at most one error for each record.
    const byIndex = new Map(errors.map((error) => [error.index, error]))
    const recordErrors = [...byIndex.values()].toSorted((a, b) => a.index - b.index).slice(0, RECORD_ERRORS_MAX)
    const message = `schema id validation failed: ${problem ?? recordErrors[0]?.message}`
    return { error: ErrorCode.INVALID_RECORD, message, recordErrors }
  }
}

function isDamaged(batch: Uint8Array): boolean {
  const length = header.completeBatchSizeAt(batch, 0)
  if (length === undefined) return true
  if (header.magicAt(batch, 0) !== header.MAGIC_V2) return false
  return crc32c(batch.subarray(header.ATTRIBUTES_FIELD_POS, length)) !== header.crcAt(batch, 0)
}

/**
 * The distinct ids of a batch, and the records that have none. A null key or value needs none. Throws as `recordsOf`.
 */
function scan(topic: string, config: TopicConfigs, batch: Uint8Array, bytesMax: number) {
  const contextName = config['confluent.schema.validation.context.name']
  const context = contextName === 'default' ? DEFAULT_CONTEXT : parseContext(contextName)
  const checked = FIELDS.filter(({ isOn }) => config[isOn]).map(({ field, naming }) => ({
    field,
    strategy: SUBJECT_NAME_STRATEGIES[config[naming]],
    uses: new Map<number | string, Use>(),
  }))
  const errors: RecordError[] = []
  let index = 0
  for (const record of recordsOf(batch, 0, bytesMax, RECORDS_AND_HEADERS_MAX)) {
    for (const { field, strategy, uses } of checked) {
      const bytes = record[field]
      if (bytes === null) continue
      const schema = readSchemaId(bytes, idHeaderOf(record, field))
      if (schema === undefined) {
        errors.push({ index, message: `the ${field} has no schema id` })
        continue
      }
      const id = 'id' in schema ? schema.id : schema.guid
      const use = uses.get(id)
      if (use === undefined && uses.size >= IDS_PER_BATCH_MAX) {
        errors.push({ index, message: `the batch has more than ${IDS_PER_BATCH_MAX} schema ids` })
      } else if (use === undefined) {
        uses.set(id, { question: { schema, context, topic, field, strategy }, indexes: [index] })
      } else if (use.indexes.length < RECORD_ERRORS_MAX) use.indexes.push(index)
    }
    if (errors.length >= RECORD_ERRORS_MAX) break
    index++
  }
  return { errors, uses: checked.flatMap(({ uses }) => [...uses.values()]) }
}

function idHeaderOf({ headers }: LogRecord, field: 'key' | 'value'): Uint8Array | null | undefined {
  return headers.findLast(({ key }) => ID_HEADERS[field].equals(key))?.value
}
