// Converts a job's data to a record's value and back. Data that would arrive changed is refused.

import { isUtf8 } from 'node:buffer'
import { types } from 'node:util'
import { refuseArgument } from '#foundation/base/arguments.ts'
import { messageOfError } from '#foundation/base/error-text.ts'
import {
  type FramedSchemaId,
  payloadAfterSchemaId,
  readSchemaId,
  schemaIdText,
} from '#foundation/schemas/records/framing.ts'
import { UnrecoverableError } from './errors.ts'
import { textArgument } from './options.ts'
import type { JobEncoding } from './types.ts'

/** Throws TypeError. The result shares no memory with `data`. */
export function encodeJobData(data: unknown, encoding: JobEncoding): Buffer {
  if (encoding === 'text') return Buffer.from(textArgument("the job's data", data, { mayBeEmpty: true }))
  if (encoding === 'bytes') {
    return types.isUint8Array(data) ? Buffer.from(data) : refuseArgument("the job's data", data, 'a Uint8Array')
  }
  if (data === undefined) throw new TypeError("the job's data is undefined, which JSON can't carry")
  return Buffer.from(losslessJsonOf("the job's data", data))
}

/** Throws UnrecoverableError. */
export function decodeJobData(value: Uint8Array | null, encoding: JobEncoding): unknown {
  if (value === null) throw new UnrecoverableError('the record has no value')
  if (encoding === 'bytes') return Buffer.from(value)
  const schemaId = encoding === 'json' ? readSchemaId(value) : undefined
  if (schemaId !== undefined) return decodeRegistryJson(payloadAfterSchemaId(value), schemaId)
  if (!isUtf8(value)) throw new UnrecoverableError("the record's value is not UTF-8")
  const text = utf8TextOf(value)
  if (encoding === 'text') return text
  try {
    return JSON.parse(text)
  } catch (error) {
    throw new UnrecoverableError(`the record's value is not JSON: ${messageOfError(error)}`)
  }
}

/**
 * The id does not tell the schema's format. So only an object or an array is taken for JSON: a short Avro record can look like a
 * JSON number or string.
 */
function decodeRegistryJson(payload: Uint8Array, schemaId: FramedSchemaId): unknown {
  const text = isUtf8(payload) ? utf8TextOf(payload) : ''
  let cause: unknown
  try {
    if (/^\s*[{[]/.test(text)) return JSON.parse(text)
  } catch (error) {
    cause = error
  }
  const problem = `the record's value is not JSON: it begins like one with schema ${schemaIdText(schemaId)}, but no object or array follows`
  throw new UnrecoverableError(`${problem}; for Avro or Protobuf, give the Worker a deserializer`, { cause })
}

export function utf8TextOf(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString()
}

/** The rule for a job's data, result and progress. Throws a TypeError about `subject` if JSON would change the value. */
export function losslessJsonOf(subject: string, whole: unknown): string {
  // `JSON.stringify` has already applied `toJSON` to `value`. It throws for cycles itself.
  return JSON.stringify(whole, function (this: Record<string, unknown>, key: string, value: unknown): unknown {
    const kind = lossyKindOf(value, this[key], Array.isArray(this) || key === '')
    if (kind === undefined) return value
    const place = key === '' ? 'is' : `has, in property ${JSON.stringify(key)},`
    throw new TypeError(`${subject} ${place} ${kind}, which JSON can't carry`)
  })
}

/** An undefined property is allowed, because it reads the same after it has been left out. */
function lossyKindOf(value: unknown, original: unknown, isRequired: boolean): string | undefined {
  switch (typeof value) {
    case 'string':
    case 'boolean':
      return undefined
    case 'number':
      return Number.isFinite(value) ? undefined : String(value)
    case 'undefined':
      return isRequired ? 'undefined' : undefined
    case 'object':
      break
    default:
      return `a ${typeof value}`
  }
  if (ArrayBuffer.isView(original)) return "binary data (use Base64, or for data the encoding 'bytes')"
  if (value === null) return types.isDate(original) ? 'an invalid Date' : undefined
  if (Array.isArray(value)) return undefined
  const tag = Object.prototype.toString.call(value).slice('[object '.length, -1)
  return tag === 'Object' ? undefined : `an instance of ${tag}`
}
