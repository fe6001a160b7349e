// Converts between records and text: parses JSON for `produce`, and formats lines for `consume`. JSON lines are
// lossless, so `produce --json` reads what `consume --json` prints.

import { describeLookalikeInSyntax } from '#foundation/base/text/lookalikes.ts'
import { messageOfError } from '#foundation/base/error-text.ts'
import type { ConsumedRecord } from '#clients/client/consumer/consumer.ts'
import type { ProducerRecord } from '#clients/client/producer/record-partitioner.ts'
import { parsePointInTime } from '#foundation/base/text/point-in-time.ts'
import { encodePrimitive, PRIMITIVE_FORMATS, type PrimitiveFormat } from '#foundation/base/text/primitive-formats.ts'
import { localClock } from '#foundation/env/node/dates.ts'
import { contentBytes } from '#foundation/records/content-bytes.ts'
import type { RecordHeader } from '#foundation/records/record-cursor.ts'
import { Failure } from '#foundation/base/failure.ts'
import type { DecodedKeyAndValue, RecordPart } from '#foundation/schemas/records/decoder.ts'
import type { KeyValueFormats, DecodedPrimitiveKeyAndValue } from '#foundation/schemas/records/primitives.ts'
import { decodeValidUtf8 } from '#commands/cli-common/text-encoding.ts'
import { rangeOfPart } from './consume/batch-record.ts'
import { OutputLines } from './consume/output-lines.ts'

/** What the command line gives every record. */
export interface RecordDefaults {
  readonly topic: string
  readonly partition: number | undefined
  /** Ignores the "partition" field of JSON records. */
  readonly repartition?: boolean | undefined
  readonly headers: readonly RecordHeader[]
  /** The record parts (key, value) that are kept as JSON text, to be encoded with a schema later. */
  readonly encoder?: { readonly parts: readonly RecordPart[] }
  readonly formats?: KeyValueFormats
}

export interface InputRecord extends ProducerRecord {
  /** The input line number, from 1. Set only for a JSON or a large record, or if there is an encoder, for errors. */
  readonly line?: number
  /** Set if the record is a copy, as `consume --json` prints it: the topic that its partition belongs to. */
  readonly copiedFrom?: string
}

/** A record to print. A key or value that was decoded with a schema has been replaced by its JSON. */
export interface PrintedRecord extends ConsumedRecord {
  readonly decoded?: DecodedKeyAndValue
  /** The results of --key-format and --value-format. A part decoded this way has been replaced by its text. */
  readonly primitives?: DecodedPrimitiveKeyAndValue
}

/** Only a larger record is compared with its topic's limit, which takes a request. */
export const SMALL_RECORD_BYTES = 4096

function withLineNumber(record: ProducerRecord, line: number, format: RecordDefaults): InputRecord {
  return format.encoder === undefined && contentBytes(record) <= SMALL_RECORD_BYTES ? record : { ...record, line }
}

/** Encodes the text key and value of a line or row with --key-format and --value-format. Throws `Failure`. */
export function encodeKeyAndValueFormats(record: ProducerRecord, line: number, format: RecordDefaults): InputRecord {
  if (format.formats === undefined) return withLineNumber(record, line, format)
  const wrong = (what: string): Failure => new Failure(`line ${line}: ${what}`)
  const key = inFormat(record.key, 'key', format.formats.key, wrong)
  const value = inFormat(record.value, 'value', format.formats.value, wrong)
  return withLineNumber({ ...record, key, value }, line, format)
}

function inFormat(
  text: Uint8Array | null,
  part: RecordPart,
  format: PrimitiveFormat | undefined,
  wrong: (what: string) => Failure,
): Uint8Array | null {
  if (text === null || format === undefined || format === 'string') return text
  const input = Buffer.from(text).toString()
  const bytes = encodePrimitive(input, format)
  if (typeof bytes !== 'string') return bytes
  throw wrong(`the ${part} ${JSON.stringify(shortened(input))} ${bytes}`)
}

export interface OutputFormat {
  readonly json: boolean
  /** The text between key and value. If undefined, the key is not printed. */
  readonly keySeparator: Uint8Array | undefined
}

const encoder = new TextEncoder()
const decoder = new TextDecoder('utf-8', { ignoreBOM: true })
const [LINE_FEED, CLOSING_BRACE] = [0x0a, 0x7d]
const TIMESTAMP_NAME = encoder.encode(',"timestamp":')
const KEY_NAME = encoder.encode(',"key":')
const VALUE_NAME = encoder.encode(',"value":')
const NULL = encoder.encode('null')

const FIELDS: ReadonlySet<string> = new Set([
  'topic',
  'partition',
  'offset',
  'timestamp',
  'exactTimestamp',
  'key',
  'keyBase64',
  'value',
  'valueBase64',
  'keySchema',
  'keyFormat',
  'keyError',
  'valueSchema',
  'valueFormat',
  'valueError',
  'headers',
  'headersBase64',
  'headerNamesBase64',
])

/** A record from a line of JSON; `line` counts from 1, for messages. Throws Failure. */
export function recordFromJson(text: string, line: number, defaults: RecordDefaults): InputRecord {
  const wrong = (what: string): Failure => new Failure(`line ${line}: ${what}`)
  let parsed: unknown
  try {
    parsed = JSON.parse(text)
  } catch (error) {
    const lookalike = describeLookalikeInSyntax(text)
    throw wrong(`invalid JSON (${lookalike === undefined ? messageOfError(error) : `it has ${lookalike}`})`)
  }
  if (typeof parsed !== 'object' || parsed === null || Array.isArray(parsed)) {
    throw wrong(`not a JSON object; expected {"key": …, "value": …, "headers": {…}, "partition": …, "timestamp": …}`)
  }
  const fields = new Map<string, unknown>(Object.entries(parsed))
  for (const name of fields.keys()) {
    if (FIELDS.has(name)) continue
    throw wrong(
      `unknown field ${JSON.stringify(name)}. With --json, each object describes a record, so put your data in "value": ` +
        `{"value": ${shortened(text.replaceAll('\n', ' '))}}. To convert the input, pipe it through jq -c '{value: .}'; ` +
        'to send each line unchanged as a value, omit --json',
    )
  }
  const source = fields.get('topic')
  const copiedFrom = typeof source === 'string' ? source : fields.has('offset') ? '' : undefined
  // A copy's partition only says where it was, so --partition comes first.
  const isOverridden = defaults.repartition === true || (copiedFrom !== undefined && defaults.partition !== undefined)
  const partition = (isOverridden ? undefined : fields.get('partition')) ?? defaults.partition
  if (partition !== (defaults.partition ?? partition)) {
    throw wrong(
      `"partition": ${JSON.stringify(partition)} contradicts --partition; omit it, or add --repartition to ignore the field`,
    )
  }
  if (fields.has('exactTimestamp') && Math.abs(Number(fields.get('timestamp'))) === Number.MAX_SAFE_INTEGER) {
    throw wrong('a timestamp beyond 2^53 cannot be produced; change "timestamp", or remove "exactTimestamp"')
  }
  if (partition !== undefined && !isIndex(partition)) throw wrong('the partition must be a whole number')
  const timestampMs = timestampFrom(fields.get('timestamp'), wrong)
  const isExact = ['key', 'value', 'headers'].every((name) => isText(fields.get(name)))
  const contents = isExact ? fields : exactFields(text)
  const partFrom = (part: RecordPart): Uint8Array | null =>
    defaults.encoder?.parts.includes(part) === true
      ? jsonFrom(contents, part, wrong)
      : contentFrom(contents, part, defaults.formats?.[part], wrong)
  const [key, value] = [partFrom('key'), partFrom('value')]
  if (key !== null && value === null && !fields.has('value')) {
    throw wrong('the record has a key but no "value"; to delete the key, write "value": null')
  }
  return {
    topic: defaults.topic,
    key,
    value,
    headers: [...defaults.headers, ...allHeadersFrom(contents, wrong)],
    ...(partition === undefined ? {} : { partition }),
    ...(timestampMs === undefined ? {} : { timestampMs }),
    ...(copiedFrom === undefined ? {} : { copiedFrom }),
    line,
  }
}

/** TypeScript's types lack these functions. `rawJSON` wraps text that `JSON.stringify` emits verbatim. */
const { rawJSON, isRawJSON } = JSON as unknown as {
  readonly rawJSON: (text: string) => unknown
  readonly isRawJSON: (value: unknown) => boolean
}

/**
 * Parses the fields with numbers kept as source text, because an integer of more than 53 bits, such as an id, would be
 * rounded.
 */
function exactFields(text: string): ReadonlyMap<string, unknown> {
  const exact = (_: string, value: unknown, context?: { readonly source?: string }): unknown =>
    typeof value === 'number' && context?.source !== undefined ? rawJSON(context.source) : value
  return new Map(Object.entries(JSON.parse(text, exact) as object))
}

function isText(value: unknown): boolean {
  return value === undefined || value === null || typeof value === 'string'
}

function isIndex(value: unknown): value is number {
  return typeof value === 'number' && Number.isInteger(value) && value >= 0 && value < 2 ** 31
}

/**
 * Parses the timestamp field. A number is always milliseconds, however small, because that is what `consume --json`
 * prints.
 */
function timestampFrom(value: unknown, wrong: (what: string) => Failure): number | undefined {
  if (value === undefined || value === null) return undefined
  if (typeof value === 'number' && Number.isSafeInteger(value)) return value
  if (typeof value !== 'string') {
    throw wrong('the timestamp must be milliseconds since 1970, or a date in quotes')
  }
  const found = parsePointInTime(value, localClock)
  if (found.ok) return found.timeMs
  throw wrong(`the timestamp ${found.message}`)
}

/**
 * Returns the key or value as JSON text to encode with a schema. A JSON null becomes a tombstone, unless the record has
 * a `keySchema` or `valueSchema` field for it.
 */
function jsonFrom(
  fields: ReadonlyMap<string, unknown>,
  name: RecordPart,
  wrong: (what: string) => Failure,
): Uint8Array | null {
  if (fields.has(`${name}Base64`) || fields.has(`${name}Error`)) {
    throw wrong(`the ${name} is raw bytes, but a schema encodes only JSON in "${name}"`)
  }
  const value = fields.get(name) ?? null
  if (value === null && !fields.has(`${name}Schema`)) return null
  return encoder.encode(JSON.stringify(value))
}

/**
 * Returns the bytes of a key or value: a string as is, null as null, the `…Base64` field decoded, and any other value
 * as JSON.
 */
function contentFrom(
  fields: ReadonlyMap<string, unknown>,
  name: 'key' | 'value',
  defaultFormat: PrimitiveFormat | undefined,
  wrong: (what: string) => Failure,
): Uint8Array | null {
  if (fields.has(`${name}Schema`) && !fields.has(`${name}Error`)) {
    const option = name === 'key' ? '--key-schema' : '--schema'
    throw wrong(`the ${name} was decoded; give ${option} to encode it, or remove "${name}Schema"`)
  }
  const base64 = fields.get(`${name}Base64`)
  if (base64 !== undefined) {
    if (typeof base64 !== 'string') throw wrong(`${name}Base64 must be a string`)
    if ((fields.get(name) ?? null) !== null) throw wrong(`give either "${name}" or "${name}Base64"`)
    return fromBase64(base64, `${name}Base64`, wrong)
  }
  const named = fields.get(`${name}Format`) ?? defaultFormat
  const format = PRIMITIVE_FORMATS.find((format) => format === named)
  if (format !== named) throw wrong(`${name}Format must be one of ${PRIMITIVE_FORMATS.join(', ')}`)
  return inFormat(bytesFrom(fields.get(name), wrong), name, format, wrong)
}

/**
 * Decodes base64 in either alphabet, with or without padding, on one line or several. Validates first, because Node
 * would skip invalid characters and return wrong bytes.
 */
function fromBase64(text: string, name: string, wrong: (what: string) => Failure): Uint8Array {
  const [, digits, padding = ''] = /^([\w+/-]*)(={0,2})$/.exec(text.replace(/\s+/g, '')) ?? []
  const length = digits?.length ?? 1
  const isWhole = length % 4 !== 1 && (padding === '' || (length + padding.length) % 4 === 0)
  if (digits !== undefined && isWhole) return Buffer.from(digits, 'base64')
  throw wrong(`${name} is not base64: ${JSON.stringify(shortened(text))}`)
}

function shortened(text: string): string {
  return text.length <= 40 ? text : `${text.slice(0, 40)}…`
}

function bytesFrom(value: unknown, wrong: (what: string) => Failure): Uint8Array | null {
  if (value === undefined || value === null) return null
  if (typeof value !== 'string') return encoder.encode(JSON.stringify(value))
  if (value.isWellFormed()) return encoder.encode(value)
  throw wrong(
    `${JSON.stringify(shortened(value))} contains an unpaired surrogate; the text may have been cut in the middle of an emoji`,
  )
}

function allHeadersFrom(fields: ReadonlyMap<string, unknown>, wrong: (what: string) => Failure): RecordHeader[] {
  const headers = [
    ...headersFrom(fields.get('headers'), wrong),
    ...headersFrom(fields.get('headersBase64'), wrong).map(({ key, value }) => ({
      key,
      value: value === null ? null : fromBase64(Buffer.from(value).toString(), 'a value in headersBase64', wrong),
    })),
  ]
  const names = fields.get('headerNamesBase64')
  if (names === undefined || names === null) return headers
  if (!Array.isArray(names) || names.length !== headers.length || !names.every((name) => typeof name === 'string')) {
    throw wrong('headerNamesBase64 must be an array with one string for each header')
  }
  return headers.map(({ value }, i) => ({ key: fromBase64(names[i]!, 'a name in headerNamesBase64', wrong), value }))
}

/** Parses headers given as an object or as an array of [name, value] pairs. */
function headersFrom(value: unknown, wrong: (what: string) => Failure): RecordHeader[] {
  if (value === undefined || value === null) return []
  const pairs: unknown = Array.isArray(value)
    ? value
    : typeof value === 'object' && !isRawJSON(value)
      ? Object.entries(value)
      : undefined
  if (!Array.isArray(pairs)) throw wrong('the headers must be an object or an array of [name, value] pairs')
  return pairs.map((pair: unknown) => {
    if (!Array.isArray(pair) || pair.length !== 2) throw wrong('each header must be a [name, value] pair')
    const [name, content]: unknown[] = pair
    if (typeof name !== 'string') throw wrong('a header name must be a string')
    return { key: encoder.encode(name), value: bytesFrom(content, wrong) }
  })
}

/** Writes what `consume` prints for a record, with its line feed. */
export function printRecordLine(output: OutputLines, record: PrintedRecord, format: OutputFormat): void {
  if (format.json) printRecordJson(output, record)
  else {
    if (format.keySeparator !== undefined) {
      printRecordPart(output, record, 'key')
      output.raw(format.keySeparator)
    }
    printRecordPart(output, record, 'value')
  }
  output.byte(LINE_FEED)
}

export function printRecordPart(output: OutputLines, record: ConsumedRecord, part: RecordPart): void {
  const range = rangeOfPart(record, part)
  if (range !== null) output.rawRange(range.bytes, range.from, range.to)
}

/** Writes a record as a JSON object in one line, without a line feed. */
export function printRecordJson(output: OutputLines, record: PrintedRecord): void {
  const { topic, partition, offset, timestampMs, exactTimestamp, headers } = record
  output.raw(output.jsonOpeningOf(topic, partition))
  output.integer(offset)
  output.raw(TIMESTAMP_NAME)
  output.integer(timestampMs)
  if (exactTimestamp !== undefined) output.rawText(`,"exactTimestamp":"${exactTimestamp}"`)
  printMembers(output, record, 'key')
  printMembers(output, record, 'value')
  if (headers.length > 0) output.rawText(`,${membersOf(headersTo(headers))}`)
  output.byte(CLOSING_BRACE)
}

export const jsonFromRecord = (record: PrintedRecord, scratch = new OutputLines()): string =>
  scratch.print(printRecordJson, record).take().toString()

const membersOf = (object: object): string => JSON.stringify(object).slice(1, -1)

/** Writes the JSON members for a key or value, each after a comma. */
function printMembers(output: OutputLines, record: PrintedRecord, name: RecordPart): void {
  const decoded = (record.primitives ?? record.decoded) && decodedMembers(record, name)
  if (decoded !== undefined) return output.rawText(`,${decoded}`)
  const range = rangeOfPart(record, name)
  const start = output.length
  output.raw(name === 'key' ? KEY_NAME : VALUE_NAME)
  if (range === null) return output.raw(NULL)
  if (output.tryString(range.bytes, range.from, range.to)) return
  // Valid UTF-8 is text here even with control characters.
  const text = decodeValidUtf8(record[name]!)
  if (text !== undefined) return output.rawText(JSON.stringify(text))
  output.length = start
  output.rawText(`,"${name}Base64":`)
  output.base64(range.bytes, range.from, range.to)
}

/**
 * Formats the JSON members for a key or value, if it was decoded. Its JSON is spliced in as text, so that large numbers
 * are not rounded.
 */
function decodedMembers(record: PrintedRecord, name: RecordPart): string | undefined {
  const primitive = record.primitives?.[name]
  if (primitive?.json !== undefined) {
    return `"${name}":${primitive.json},"${name}Format":"${primitive.format}"`
  }
  if (primitive !== undefined) {
    const base64 = Buffer.from(record[name] ?? []).toString('base64')
    return membersOf({ [`${name}Base64`]: base64, [`${name}Error`]: primitive.error })
  }
  const part = record.decoded?.[name]
  if (part === undefined) return undefined
  const { schemaId, schema, message, json, error } = part
  const about = membersOf({ [`${name}Schema`]: { ...schemaId, type: schema?.type, message }, [`${name}Error`]: error })
  if (json !== undefined) return `"${name}":${json},${about}`
  return `"${name}Base64":"${Buffer.from(record[name] ?? []).toString('base64')}",${about}`
}

/**
 * Formats headers as an object, or as pairs if a numeric or repeated name would change their order or drop one. All
 * values are base64 if any of them is not text.
 */
function headersTo(headers: readonly RecordHeader[]): Record<string, unknown> {
  if (headers.length === 0) return {}
  const isText = headers.every(({ value }) => value === null || decodeValidUtf8(value) !== undefined)
  const pairs = headers.map(({ key, value }): [string, string | null] => [
    decoder.decode(key),
    value === null ? null : isText ? decoder.decode(value) : value.toBase64(),
  ])
  const object = Object.fromEntries(pairs)
  const names = Object.keys(object)
  const kept = names.length === pairs.length && pairs.every(([name], i) => name === names[i])
  const hasBinaryName = headers.some(({ key }) => decodeValidUtf8(key) === undefined)
  return {
    [isText ? 'headers' : 'headersBase64']: kept ? object : pairs,
    ...(hasBinaryName && { headerNamesBase64: headers.map(({ key }) => key.toBase64()) }),
  }
}
