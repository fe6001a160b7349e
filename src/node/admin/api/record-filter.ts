// Which records a query selects: by key, by text, by header and by a JSON field. A record must pass every filter given.

import { type UndecodedRecord, hasSchemaIdFraming } from '#foundation/schemas/records/decoder.ts'
import { ApiError } from '../errors.ts'
import { parseConditionFromForm } from './field-condition.ts'
import { FieldFilter } from './field-filter.ts'
import type { OperationResponse } from './operation.ts'
import type { recordOperations } from './operations/records.ts'
import { plainTextOf } from './record-json.ts'

export interface FilterQuery {
  readonly key?: string | undefined
  readonly contains?: string | undefined
  readonly headerKey?: string | undefined
  readonly headerValue?: string | undefined
  readonly jsonPath?: string | undefined
  readonly jsonValue?: string | undefined
  readonly jsonIn?: 'key' | 'value' | undefined
}

/** If the key or value was decoded, its bytes are the decoded JSON. */
export interface FilterableRecord extends UndecodedRecord {
  readonly isKeyDecoded?: boolean
}

type FilterReport = Pick<OperationResponse<(typeof recordOperations)['records']>, 'untested' | 'field'>
type Filter = (record: FilterableRecord) => boolean

export class RecordFilter {
  readonly #filters: Filter[] = []
  readonly #field: FieldFilter | undefined
  readonly #untested = { binaryKeys: 0, binaryHeaders: 0, binaryValues: 0, encoded: 0 }

  /** Throws ApiError `BAD_REQUEST`. */
  constructor(query: FilterQuery) {
    const { key, contains, headerKey, headerValue, jsonPath, jsonValue, jsonIn } = query
    if (jsonValue !== undefined && jsonPath === undefined) {
      throw new ApiError('BAD_REQUEST', 'jsonValue needs jsonPath, the field to compare it with')
    }
    // Apply the cheapest filters first.
    if (key !== undefined) this.#filters.push(this.#byKey(key))
    if ((headerKey ?? headerValue) !== undefined) {
      this.#filters.push(this.#byHeader(headerKey, headerValue))
    }
    if (contains !== undefined) this.#filters.push(this.#byText(contains))
    if (jsonPath === undefined) return
    const field = new FieldFilter(parseConditionFromForm(jsonPath, jsonValue, 'jsonPath'), jsonIn ?? 'value')
    this.#filters.push((record) => field.matches(record))
    this.#field = field
  }

  get acceptsAll(): boolean {
    return this.#filters.length === 0
  }

  matches(record: FilterableRecord): boolean {
    return this.#filters.every((filter) => filter(record))
  }

  /** Reports how many of the records seen so far could not be tested, and why. */
  report(): FilterReport {
    const { counts, example, similarPath } = this.#field ?? {}
    const hints = { ...(example && { example }), ...(similarPath && { similarPath }) }
    return {
      ...(Object.values(this.#untested).some((count) => count > 0) && { untested: this.#untested }),
      ...(counts && { field: { ...counts, ...hints } }),
    }
  }

  #byKey(text: string): Filter {
    const [isKey, isQuotedKey] = [equalTo(text), equalTo(JSON.stringify(text))]
    return (record) => {
      if (isKey(record.key) || (record.isKeyDecoded === true && isQuotedKey(record.key))) return true
      if (isBinary(record.key)) this.#untested.binaryKeys++
      return false
    }
  }

  #byHeader(key: string | undefined, value: string | undefined): Filter {
    const [isKey, isValue] = [equalTo(key), equalTo(value)]
    return ({ headers }) => {
      if (headers.some((header) => isKey(header.key) && isValue(header.value))) return true
      if (headers.some((header) => isKey(header.key) && isBinary(header.value))) this.#untested.binaryHeaders++
      return false
    }
  }

  #byText(text: string): Filter {
    const holds = containing(text)
    return (record) => {
      if (holds(record.value) || holds(record.key)) return true
      if (isBinary(record.value)) this.#untested[hasSchemaIdFraming(record, 'value') ? 'encoded' : 'binaryValues']++
      else if (isBinary(record.key)) this.#untested.binaryKeys++
      return false
    }
  }
}

const isBinary = (bytes: Uint8Array | null): boolean => bytes !== null && plainTextOf(bytes) === undefined

/** If `text` is undefined, the predicate matches everything. */
function equalTo(text: string | undefined): (bytes: Uint8Array | null) => boolean {
  if (text === undefined) return () => true
  const wanted = Buffer.from(text, 'utf8')
  return (bytes) => bytes !== null && wanted.equals(bytes)
}

const BACKSLASH = 0x5c
const JSON_ESCAPE = /\\(?:u([\da-fA-F]{4})|(["\\/bfnrt]))/g
const ESCAPED: Readonly<Record<string, string>> = { b: '\b', f: '\f', n: '\n', r: '\r', t: '\t' }

/**
 * Finds the text however JSON spells it: with escapes, with combining accents, or with or without the space after a
 * name.
 */
function containing(text: string): (bytes: Uint8Array | null) => boolean {
  const spellings = [text, text.replace(/": /g, '":'), text.replace(/":(?! |$)/g, '": ')].flatMap((variant) => [
    variant,
    variant.normalize('NFC'),
    variant.normalize('NFD'),
  ])
  const texts = [...new Set(spellings)]
  const parts = texts.map((text) => Buffer.from(text))
  return (bytes) => {
    if (bytes === null) return false
    const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
    if (parts.some((part) => buffer.includes(part))) return true
    if (!buffer.includes(BACKSLASH)) return false
    const json = buffer.toString()
    if (!json.includes('"')) return false
    const unescaped = json.replace(JSON_ESCAPE, (_, code: string | undefined, letter: string) =>
      code === undefined ? (ESCAPED[letter] ?? letter) : String.fromCharCode(Number.parseInt(code, 16)),
    )
    return texts.some((text) => unescaped.includes(text))
  }
}
