// Tests a condition on the keys or values of records, and counts those that it could not test, so that an empty result
// can be explained.

import { formatJsonFieldPath } from '#foundation/base/text/json-field-path.ts'
import { nearestName } from '#foundation/base/text/nearest.ts'
import { type UndecodedRecord, hasSchemaIdFraming, type RecordPart } from '#foundation/schemas/records/decoder.ts'
import { compareDecimals, type Decimal, decimalOf } from './decimals.ts'
import type { FieldCondition, ComparisonOperator } from './field-condition.ts'
import { plainTextOf } from './record-json.ts'

/** The number of records for each outcome of the filter. Each record is counted once. */
export interface FilterOutcomeCounts {
  /** The condition was true or false. */
  tested: number
  /** Null, or JSON without the field. */
  noField: number
  /** The field has a type that the operator cannot compare. */
  notComparable: number
  /** Text, but not JSON. */
  notJson: number
  binary: number
  /** The data has a schema id and was not decoded. */
  encoded: number
}

const EXCERPT_CHARACTERS = 60
/** Bounds the search for a similar path. */
const SAMPLED_RECORDS = 20
const SAMPLED_PATHS = 200
const SAMPLED_DEPTH = 8

const HOLDS: Readonly<Record<ComparisonOperator, (order: number) => boolean>> = {
  '=': (order) => order === 0,
  '!=': (order) => order !== 0,
  '<': (order) => order < 0,
  '<=': (order) => order <= 0,
  '>': (order) => order > 0,
  '>=': (order) => order >= 0,
}

export class FieldFilter {
  readonly counts: FilterOutcomeCounts = { tested: 0, noField: 0, notComparable: 0, notJson: 0, binary: 0, encoded: 0 }
  matched = 0
  /** The first value of the field that did not match, truncated. */
  example: string | undefined
  readonly #condition: FieldCondition
  readonly #part: RecordPart
  /** The wanted value as typed, and without its quotes. */
  readonly #spellings: readonly string[]
  readonly #number: Decimal | undefined
  readonly #paths = new Map<string, readonly string[]>()

  constructor(condition: FieldCondition, part: RecordPart) {
    this.#condition = condition
    this.#part = part
    const { wanted = '' } = condition.comparison ?? {}
    const unquoted = /^'.*'$/s.test(wanted) ? wanted.slice(1, -1) : parsed(wanted)
    this.#spellings = typeof unquoted === 'string' ? [wanted, unquoted] : [wanted]
    this.#number = decimalOf(this.#spellings.at(-1)!)
  }

  /** A similar path in the sampled records, to suggest if no record had the given path. */
  get similarPath(): string | undefined {
    if (this.counts.tested + this.counts.notComparable > 0) return undefined
    const { steps } = this.#condition
    const name = steps.at(-1)?.toLowerCase()
    const [sameName] = [...this.#paths].find(([, segments]) => segments.at(-1)?.toLowerCase() === name) ?? []
    return sameName ?? nearestName(formatJsonFieldPath(steps).slice(0, EXCERPT_CHARACTERS), [...this.#paths.keys()])
  }

  matches(record: UndecodedRecord): boolean {
    const outcome = this.#test(record)
    this.counts[typeof outcome === 'boolean' ? 'tested' : outcome]++
    if (outcome === true) this.matched++
    return outcome === true
  }

  #test(record: UndecodedRecord): boolean | keyof FilterOutcomeCounts {
    const { steps, comparison } = this.#condition
    const bytes = record[this.#part]
    const isWhole = steps.length === 0
    if (bytes === null) {
      if (!isWhole) return 'noField'
      return comparison !== undefined && this.#compare(null, 'null')
    }
    if (isWhole && comparison === undefined) return true
    const text = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString()
    const json = text.trimStart()
    const root = isWhole || /^[{[]/.test(json) ? parsed(json) : undefined
    if (root === undefined) {
      // Text that starts with a schema id header and is not JSON counts as undecoded.
      if (hasSchemaIdFraming(record, this.#part) && parsed(json) === undefined) return 'encoded'
      if (plainTextOf(bytes) === undefined) return 'binary'
      return isWhole ? this.#compare(text, text) : 'notJson'
    }
    const field = fieldAt(root, steps)
    if (field === undefined) {
      if (this.counts.noField < SAMPLED_RECORDS) this.#sample(root, [])
      return 'noField'
    }
    return comparison === undefined || this.#compare(isWhole && isNested(field) ? text : field, json)
  }

  /** `json` is the text that `field` was parsed from. */
  #compare(field: unknown, json: string): boolean | 'notComparable' {
    const { steps, comparison } = this.#condition
    const { operator } = comparison!
    const digits = (): string => String(fieldAt(parsed(withQuotedNumbers(json)), steps))
    let order: number | undefined
    if (typeof field === 'number' && this.#number !== undefined) {
      const rough = field - Number(this.#spellings.at(-1))
      // If the doubles differ, their order is correct. Equal doubles may be rounded, so compare the exact digits then.
      order = Math.abs(rough) > 0 ? rough : compareDecimals(decimalOf(digits())!, this.#number)
    } else if (operator === '=' || operator === '!=') {
      if (!isNested(field)) order = this.#spellings.includes(String(field)) ? 0 : 1
    } else if (typeof field === 'string') {
      // CSV cells, decimals and Protobuf's 64-bit integers are numbers in strings.
      const number = decimalOf(field)
      if (number !== undefined) order = compareDecimals(number, this.#number!)
    }
    if (order !== undefined && HOLDS[operator](order)) return true
    if (order === undefined ? this.counts.notComparable === 0 : this.example === undefined) {
      this.example = excerpt(typeof field === 'number' ? digits() : described(field))
    }
    return order === undefined ? 'notComparable' : false
  }

  #sample(value: unknown, steps: readonly string[]): void {
    if (!isNested(value) || steps.length >= SAMPLED_DEPTH) return
    const names = Array.isArray(value) ? ['0'].slice(0, value.length) : Object.keys(value)
    for (const name of names.slice(0, SAMPLED_PATHS)) {
      if (this.#paths.size >= SAMPLED_PATHS) return
      if (name.length > EXCERPT_CHARACTERS) continue
      const path = [...steps, name]
      this.#paths.set(formatJsonFieldPath(path), path)
      this.#sample(fieldAt(value, [name]), path)
    }
  }
}

const isNested = (value: unknown): value is object => typeof value === 'object' && value !== null

function described(field: unknown): string {
  if (Array.isArray(field)) return 'an array'
  if (isNested(field)) return `an object with ${Object.keys(field).slice(0, 5).join(', ') || 'no fields'}`
  return JSON.stringify(field)
}

const excerpt = (text: string): string =>
  text.length <= EXCERPT_CHARACTERS ? text : `${text.slice(0, EXCERPT_CHARACTERS).toWellFormed()}…`

/**
 * Quotes every number in valid JSON. The regex never matches a whole string, because a string may be megabytes long.
 */
function withQuotedNumbers(json: string): string {
  let inString = false
  return json.replace(/\\.|"|-?\d[\d.eE+-]*/g, (token) => {
    if (token === '"') inString = !inString
    return inString || token === '"' ? token : `"${token}"`
  })
}

function parsed(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch (error) {
    if (error instanceof SyntaxError) return undefined
    throw error
  }
}

function fieldAt(root: unknown, path: readonly string[]): unknown {
  let value = root
  for (const step of path) {
    if (!isNested(value)) return undefined
    // Excludes an array's `length` and inherited properties.
    if (!Object.prototype.propertyIsEnumerable.call(value, step)) return undefined
    value = (value as Readonly<Record<string, unknown>>)[step]
  }
  return value
}
