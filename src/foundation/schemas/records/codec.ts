// The interface that each format's record codec implements, and the helpers that the codecs share.

import { type FloatKind, roundedAs } from '#foundation/base/text/float-digits.ts'
import { type ExactJson, ExactJsonNumber, ExactJsonObject, isJsonNumberText, parseExactJson } from '../exact-json.ts'
import { InvalidSchemaError } from '../errors.ts'

export interface DecodedRecord {
  /** The record as single-line JSON. Read it with a parser that keeps large integers, such as `parseExactJson`. */
  readonly json: string
  /** For Protobuf, the full name of the record's message. */
  readonly message?: string
  /** Set if `json` may be wrong, with the reason. */
  readonly warning?: string
}

/**
 * Converts between payloads and JSON. A payload is what follows the schema id (`payloadAfterSchemaId`), or the
 * whole of a plain JSON record. `decode` and `encode` throw InvalidRecordError.
 */
export interface RecordCodec {
  decode(payload: Uint8Array): DecodedRecord
  /** `checksTimes` is for a user's input: it refuses a bare number that gives an unlikely date or time. */
  encode(value: ExactJson, message: string | undefined, checksTimes?: boolean): Uint8Array
  /**
   * Returns undefined for a valid payload, without building output. Throws InvalidSchemaError if `whyUncheckable` gives
   * a reason. A schema's patterns can take any time, so call it only in a worker.
   */
  check(payload: Uint8Array): RecordProblem | undefined
  /** Returns why no record can be checked or encoded with the schema, such as an invalid pattern, or undefined. */
  whyUncheckable(): string | undefined
  /** Returns the JSON kinds that a top-level field accepts, or undefined if the schema does not have the field. */
  fieldKinds(name: string, message: string | undefined): readonly JsonKind[] | undefined
}

/** Why a payload is invalid. It may name members of a JSON object, but never contains a value of the record. */
export interface RecordProblem {
  /** The field, such as `lines[2].price`. Empty for the record as a whole. */
  readonly path: string
  readonly reason: string
}

const PROBLEM_CHARACTERS_MAX = 300

/** Shortens both texts, because a record or a schema decides their length. */
export function recordProblem(reason: string, path = ''): RecordProblem {
  const shorten = (text: string): string =>
    (text.length > PROBLEM_CHARACTERS_MAX ? `${text.slice(0, PROBLEM_CHARACTERS_MAX)}…` : text).toWellFormed()
  return { path: shorten(path.replace(/^\./, '')), reason: shorten(reason) }
}

export const withFieldPath = (reason: string, path: string): string =>
  path === '' ? reason : `field ${path.replace(/^\./, '')}: ${reason}`

/** A record that does not match its schema. */
export class InvalidRecordError extends Error {
  constructor(reason: string, path = '') {
    super(withFieldPath(reason, path))
  }
}

/** Throws InvalidRecordError if a float or a double would change a digit of the decimal `text`. */
export function refuseRounding(kind: FloatKind, text: string, path: string): void {
  const rounded = roundedAs(kind, text)
  if (rounded === undefined) return
  const advice = 'write that if it is meant, or keep the digits in a string or an exact type'
  throw new InvalidRecordError(`a ${kind} would round ${text.slice(0, 100)} to ${rounded}; ${advice}`, path)
}

/** The maximum nesting depth of an Avro or JSON record. Jackson has the same limit. */
export const RECORD_DEPTH_MAX = 1000

export type JsonKind = 'null' | 'boolean' | 'number' | 'string' | 'array' | 'object'

export function jsonKindOf(value: ExactJson): JsonKind {
  if (value instanceof ExactJsonNumber) return 'number'
  if (value instanceof ExactJsonObject) return 'object'
  if (Array.isArray(value)) return 'array'
  return value === null ? 'null' : typeof value === 'string' ? 'string' : 'boolean'
}

/** `isStrict` refuses what a binary format can't keep: a repeated key, and half of a surrogate pair. */
export function parseRecordJson(text: string, path = '', isStrict = false): ExactJson {
  try {
    return parseExactJson(text, { depthMax: RECORD_DEPTH_MAX, isStrict, keepsOffsets: false })
  } catch (error) {
    if (!(error instanceof InvalidSchemaError)) throw error
    throw new InvalidRecordError(`invalid JSON: ${error.message}`, path)
  }
}

/**
 * Converts a CSV row to a JSON object, parsing each cell as a type that its field accepts. A cell that fits no such
 * type stays a string, so that the codec reports the error.
 */
export function csvRowToJsonObject(
  cells: ReadonlyMap<string, string>,
  kindsOf: (name: string) => readonly JsonKind[] | undefined,
): ExactJsonObject {
  const object = new ExactJsonObject()
  for (const [name, text] of cells) {
    const kinds = kindsOf(name) ?? ['string']
    const trimmed = text.trim()
    const opens = (kind: JsonKind, bracket: string): boolean => kinds.includes(kind) && trimmed.startsWith(bracket)
    if (text === '') {
      // An empty cell becomes null or '' if the field accepts that. Otherwise the field is omitted and takes its
      // default.
      if (kinds.includes('null')) object.set(name, null)
      else if (kinds.includes('string') && !kinds.includes('number')) object.set(name, '')
    } else if (kinds.includes('number') && isJsonNumberText(trimmed)) object.set(name, new ExactJsonNumber(trimmed))
    else if (kinds.includes('boolean') && /^(true|false)$/i.test(trimmed)) object.set(name, /^t/i.test(trimmed))
    else if (opens('object', '{') || opens('array', '[')) object.set(name, parseRecordJson(text, name, true))
    else object.set(name, text)
  }
  return object
}
