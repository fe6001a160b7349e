// The work of a payload thread: decompresses batches, finds each record's schema id, and checks its payload. It reads a
// batch as leniently as the broker's repair does, so it sees the keys and values that would be stored.

import { freeBuffer } from '#foundation/base/free-buffer.ts'
import type { RelieveHeap } from '#foundation/env/workers.ts'
import { SMALL_BATCH_BYTES_MAX } from '#foundation/records/expected-size.ts'
import { BadBatchError, openRecordCursor, OversizedBatchError } from '#foundation/records/read.ts'
import type { RecordCursor } from '#foundation/records/record-cursor.ts'
import { RECORD_ERRORS_MAX, type RecordError } from '#foundation/records/validate.ts'
import { InvalidSchemaError, SchemaTooComplexError } from '#foundation/schemas/errors.ts'
import { parsesWithin } from '#foundation/schemas/json-schema/parse-memory.ts'
import { type RecordCodec, recordProblem, withFieldPath } from '#foundation/schemas/records/codec.ts'
import { payloadAfterSchemaId, readSchemaId, SCHEMA_ID_HEADERS } from '#foundation/schemas/records/framing.ts'
import { loadRecordCodec } from '#foundation/schemas/records/load-codec.ts'
import type { SchemaWithReferences } from '#foundation/schemas/schema.ts'
import { schemaTextLength } from '#foundation/schemas/worker.ts'
import {
  type BatchResult,
  type BatchToCheck,
  NO_ID,
  type PartToCheck,
  type PayloadJobResult,
  SCHEMA_IDS_PER_BATCH_MAX,
  type SchemaRef,
  type SchemaToCompile,
} from './jobs.ts'
import { markNoRecord, markRecord } from './progress.ts'

const MIB = 1024 * 1024
const COMPILED_MAX = 1000
/** The compiled schemas have at most one character of text for this many bytes of the heap. */
const HEAP_BYTES_PER_CHARACTER = 16
const MESSAGE_CHARACTERS_MAX = 400
/**
 * A producer sends the records that a refusal does not name again. So it names more than the first 100, while their
 * messages stay within this multiple of the batch's size.
 */
const MESSAGE_CHARACTERS_PER_BYTE = 4
/** The heap is relieved after this many bytes of payloads, so that the garbage of earlier records fails no batch. */
const RELIEF_BYTES = 64 * 1024
/** Node keeps the text of such a payload outside the heap, where only a forced relief frees it. */
const LONG_TEXT_BYTES = 1_000_000
const LONG_TEXTS_BYTES_MAX = 8 * MIB
/** A JSON payload is large if parsing it takes more than this part of the heap. */
const SMALL_PARSE_FRACTION = 1 / 4

/** Ends a check that needs `mayBeLarge`. */
class LargeCheck extends Error {}

/** A codec, or the reason why the schema has none. */
type Compiled = Pick<RecordCodec, 'check'> | string

/** A job's access to the compiled schemas. */
interface JobSchemas {
  get(key: string): Compiled | undefined
  /** Keeps the schema ahead of those that have only been tried. */
  onMatch(key: string): void
  /** The job is repeated after these are compiled, and its results do not count. */
  need(keys: readonly string[]): void
}

/** What one id's payloads are checked with. `lastMatch` is tried first, because a batch's records are usually alike. */
interface Candidates {
  readonly keys: readonly string[]
  /** Undefined for a schema that is not compiled. */
  readonly schemas: readonly (Compiled | undefined)[]
  lastMatch: number | undefined
  hasMismatch: boolean
}

export class PayloadChecker {
  /** The one that was compiled or has matched least recently comes first. */
  readonly #compiled = new Map<string, { readonly compiled: Compiled; readonly characters: number }>()
  #characters = 0
  readonly #relieveHeap: RelieveHeap | undefined
  #bytesSinceRelief = 0
  /** Of the batch's payloads since the last forced relief. */
  #longTextBytes = 0
  /** Of the batch that is being checked. */
  #mayBeLarge = false

  constructor(relieveHeap?: RelieveHeap) {
    this.#relieveHeap = relieveHeap
  }

  async compile({ key, schema, keep, heapMegabytesMax }: SchemaToCompile): Promise<void> {
    const charactersMax = (heapMegabytesMax * MIB) / HEAP_BYTES_PER_CHARACTER
    for (const [other, { characters }] of this.#compiled) {
      if (this.#compiled.size < COMPILED_MAX && this.#characters <= charactersMax) break
      if (keep.has(other)) continue
      this.#compiled.delete(other)
      this.#characters -= characters
    }
    const characters = schemaTextLength(schema)
    this.#relieveHeap?.()
    const codec = await compileSchema(schema, heapMegabytesMax, () => this.#mayBeLarge)
    const compiled = typeof codec === 'string' ? codec : this.#withRelief(codec)
    this.#compiled.set(key, { compiled, characters })
    this.#characters += characters
  }

  check(batches: readonly BatchToCheck[]): PayloadJobResult {
    const used = new Set<string>()
    const needed = new Set<string>()
    const schemas: JobSchemas = {
      get: (key) => {
        used.add(key)
        return this.#compiled.get(key)?.compiled
      },
      onMatch: (key) => {
        const entry = this.#compiled.get(key)!
        this.#compiled.delete(key)
        this.#compiled.set(key, entry)
      },
      need: (keys) => keys.forEach((key) => needed.add(key)),
    }
    try {
      const results = batches.map((batch) => this.#checkOne(batch, schemas))
      return needed.size > 0 ? { kind: 'uncompiled', keys: [...needed], used } : { kind: 'results', results }
    } catch (error) {
      if (error instanceof LargeCheck) return { kind: 'large' }
      throw error
    }
  }

  #checkOne(batch: BatchToCheck, schemas: JobSchemas): BatchResult {
    this.#mayBeLarge = batch.mayBeLarge === true
    this.#longTextBytes = 0
    const { result, bytes } = openAndCheck(batch, schemas)
    // An idle thread would keep the garbage of a large batch, while another thread takes the memory for the next one.
    if (bytes >= RELIEF_BYTES || this.#mayBeLarge) this.#relieveHeap?.(this.#mayBeLarge)
    return result
  }

  #withRelief(codec: Pick<RecordCodec, 'check'>): Compiled {
    return {
      check: (payload) => {
        this.#bytesSinceRelief += payload.length
        if (this.#bytesSinceRelief >= RELIEF_BYTES) {
          this.#bytesSinceRelief = 0
          const isForced = this.#longTextBytes >= LONG_TEXTS_BYTES_MAX
          this.#relieveHeap?.(isForced)
          if (isForced) this.#longTextBytes = 0
        }
        if (payload.length >= LONG_TEXT_BYTES) this.#longTextBytes += payload.length
        return codec.check(payload)
      },
    }
  }
}

async function compileSchema(
  schema: SchemaWithReferences,
  heapMegabytesMax: number,
  mayBeLarge: () => boolean,
): Promise<Compiled> {
  let reason: string | undefined
  try {
    const codec = await loadRecordCodec(schema)
    reason = codec.whyUncheckable()
    if (reason === undefined)
      return schema.type === 'JSON' ? withParseLimit(codec, heapMegabytesMax, mayBeLarge) : codec
  } catch (error) {
    if (!(error instanceof InvalidSchemaError || error instanceof SchemaTooComplexError)) throw error
    reason = error.message
  }
  return `its schema cannot be checked: ${reason}`
}

/** The binary formats need no such limit, because they are checked in place. */
function withParseLimit(codec: RecordCodec, megabytesMax: number, mayBeLarge: () => boolean): Compiled {
  const tooLarge = recordProblem(`parsing it would take more than ${megabytesMax} MB of memory; send smaller records`)
  return {
    check: (payload) => {
      if (mayBeLarge()) return parsesWithin(payload, megabytesMax * MIB) ? codec.check(payload) : tooLarge
      if (parsesWithin(payload, megabytesMax * MIB * SMALL_PARSE_FRACTION)) return codec.check(payload)
      throw new LargeCheck()
    },
  }
}

/** Also returns how many bytes the batch may have taken. Nothing refers to them afterwards. */
function openAndCheck(batch: BatchToCheck, schemas: JobSchemas): { result: BatchResult; bytes: number } {
  let cursor: RecordCursor
  const bytesMax = Math.min(batch.uncompressedBytesMax, batch.mayBeLarge ? Infinity : SMALL_BATCH_BYTES_MAX)
  try {
    cursor = openRecordCursor(batch.bytes, 0, bytesMax)
  } catch (error) {
    if (!(error instanceof BadBatchError)) throw error
    if (error instanceof OversizedBatchError && bytesMax < batch.uncompressedBytesMax) throw new LargeCheck()
    return { result: { kind: 'unreadable', message: error.message }, bytes: bytesMax }
  }
  const checked = { result: checkBatch(batch, cursor, schemas), bytes: cursor.bytes.length }
  if (batch.mayBeLarge && cursor.bytes.buffer !== batch.bytes.buffer) freeBuffer(cursor.bytes)
  return checked
}

function checkBatch(batch: BatchToCheck, cursor: RecordCursor, schemas: JobSchemas): BatchResult {
  const { progress, onlyIndex } = batch
  const keyHeader = batch.keyHeader === undefined ? undefined : Buffer.from(batch.keyHeader)
  const exemptHeader = batch.exemptHeader === undefined ? undefined : Buffer.from(batch.exemptHeader)
  const parts = batch.parts.map((part) => new PartChecker(part, keyHeader, schemas))
  const errors: RecordError[] = []
  let last: RecordError | undefined
  let [index, invalid, charactersLeft] = [0, 0, MESSAGE_CHARACTERS_PER_BYTE * batch.bytes.length]
  for (; cursor.next(); index++) {
    if (onlyIndex !== undefined && index !== onlyIndex) continue
    if (progress) markRecord(progress, index, Math.max(0, cursor.keyBytes) + Math.max(0, cursor.valueBytes))
    // A schedule without a value is a cancellation, and has no copy.
    if (keyHeader !== undefined && cursor.valueBytes < 0) continue
    if (exemptHeader !== undefined && lastHeaderOf(cursor, exemptHeader) !== undefined) continue
    let message: string | undefined
    for (const part of parts) message ??= part.problemOf(cursor)
    if (message === undefined) continue
    last = { index, message: shorten(message) }
    charactersLeft -= last.message.length
    if (++invalid <= RECORD_ERRORS_MAX || charactersLeft >= 0) errors.push(last)
  }
  if (progress) markNoRecord(progress)
  if (cursor.fault !== undefined) return { kind: 'unreadable', message: `record ${index}: ${cursor.fault}` }
  if (parts.some(({ unbound }) => unbound.length > 0)) {
    return { kind: 'unbound', refs: parts.map(({ unbound }) => unbound) }
  }
  return { kind: 'checked', records: index, invalid, errors, last, uses: parts.map((part) => part.uses()) }
}

/** Checks the keys or the values of one batch. */
class PartChecker {
  readonly unbound: SchemaRef[] = []
  readonly #rule: PartToCheck
  readonly #idHeader: Uint8Array
  readonly #keyHeader: Uint8Array | undefined
  readonly #schemas: JobSchemas
  /** Null for an id that lacks a binding or a compiled schema. The batch is then checked again. */
  readonly #candidates = new Map<SchemaRef, Candidates | null>()

  constructor(rule: PartToCheck, keyHeader: Uint8Array | undefined, schemas: JobSchemas) {
    this.#rule = rule
    this.#idHeader = Buffer.from(SCHEMA_ID_HEADERS[rule.part])
    this.#keyHeader = keyHeader
    this.#schemas = schemas
  }

  uses(): Map<SchemaRef, boolean> {
    return new Map(Array.from(this.#candidates, ([ref, candidates]) => [ref, candidates?.hasMismatch === true]))
  }

  problemOf(cursor: RecordCursor): string | undefined {
    const { part } = this.#rule
    const bytes = this.#bytesOf(cursor)
    if (bytes === null) return undefined
    const header = lastHeaderOf(cursor, this.#idHeader)
    const schemaId = readSchemaId(bytes, header)
    const ref = schemaId === undefined ? NO_ID : 'id' in schemaId ? schemaId.id : schemaId.guid
    let candidates = this.#candidates.get(ref)
    if (candidates === undefined) {
      if (this.#candidates.size >= SCHEMA_IDS_PER_BATCH_MAX) {
        return `the batch has more than ${SCHEMA_IDS_PER_BATCH_MAX} schema ids in its ${part}s`
      }
      candidates = this.#candidatesOf(ref)
      this.#candidates.set(ref, candidates)
    }
    if (candidates === null) return undefined
    const problem = this.#mismatchOf(candidates, schemaId === undefined ? bytes : payloadAfterSchemaId(bytes, header))
    if (problem === undefined) return undefined
    // Most payloads match the newest schema, so the others are compiled only for one that does not.
    const uncompiled = candidates.keys.filter((_, i) => candidates.schemas[i] === undefined)
    if (uncompiled.length > 0) {
      this.#schemas.need(candidates.schemas[0] === undefined ? uncompiled.slice(0, 1) : uncompiled)
      this.#candidates.set(ref, null)
      return undefined
    }
    candidates.hasMismatch = true
    return `invalid ${part}: ${problem}`
  }

  #bytesOf(cursor: RecordCursor): Uint8Array | null {
    if (this.#rule.part === 'value') return sliceOf(cursor, cursor.valueAt, cursor.valueBytes)
    if (this.#keyHeader === undefined) return sliceOf(cursor, cursor.keyAt, cursor.keyBytes)
    return lastHeaderOf(cursor, this.#keyHeader) ?? null
  }

  #candidatesOf(ref: SchemaRef): Candidates | null {
    const binding = this.#rule.bindings.get(ref)
    if (binding === undefined) {
      this.unbound.push(ref)
      return null
    }
    const keys = 'problem' in binding ? [] : binding.keys
    const schemas = 'problem' in binding ? [binding.problem] : keys.map((key) => this.#schemas.get(key))
    return { keys, schemas, lastMatch: undefined, hasMismatch: false }
  }

  /** If no compiled schema matches, returns the reason of the newest one. */
  #mismatchOf(candidates: Candidates, payload: Uint8Array): string | undefined {
    const { keys, schemas, lastMatch } = candidates
    const first = lastMatch ?? 0
    let newest: string | undefined
    // The first turn is that of `lastMatch`, which swaps places with the newest.
    for (let turn = 0; turn < schemas.length; turn++) {
      const i = turn === 0 ? first : turn === first ? 0 : turn
      const problem = problemWith(schemas[i] ?? 'its schema is not compiled', payload)
      if (problem === undefined) {
        if (i !== lastMatch) this.#schemas.onMatch(keys[i]!)
        candidates.lastMatch = i
        return undefined
      }
      if (i === 0) newest = problem
    }
    return newest ?? 'it has no schema'
  }
}

function problemWith(schema: Compiled, payload: Uint8Array): string | undefined {
  if (typeof schema === 'string') return schema
  const problem = schema.check(payload)
  return problem && withFieldPath(problem.reason, problem.path)
}

const sliceOf = ({ bytes }: RecordCursor, at: number, length: number): Uint8Array | null =>
  length < 0 ? null : bytes.subarray(at, at + length)

/** The value of the current record's last header with this name. It builds no list, which could have millions. */
function lastHeaderOf(cursor: RecordCursor, name: Uint8Array): Uint8Array | null | undefined {
  if (cursor.headerCount === 0) return undefined
  const { bytes } = cursor
  let value: Uint8Array | null | undefined
  let [isName, isWanted] = [true, false]
  cursor.visitHeaders((at, length) => {
    if (isName) isWanted = length === name.length && name.every((byte, i) => bytes[at + i] === byte)
    else if (isWanted) value = sliceOf(cursor, at, length)
    isName = !isName
  })
  return value
}

const shorten = (text: string): string =>
  text.length <= MESSAGE_CHARACTERS_MAX
    ? text
    : `${text.slice(0, MESSAGE_CHARACTERS_MAX / 2)}…${text.slice(-MESSAGE_CHARACTERS_MAX / 2)}`.toWellFormed()
