// Turns a POST to a topic's events route into records. An *event* is the whole body, a line of NDJSON, or an
// element of a batch of CloudEvents. Every check here precedes the first write, so a request that fails one stores nothing.

import { isUtf8 } from 'node:buffer'
import type { Timers } from '#foundation/env/env.ts'
import type { HttpRequest } from '#foundation/env/http.ts'
import { LONG_STEP_BYTES, restAfterLongStep, STEP_BYTES, Turns } from '#foundation/env/turns.ts'
import { decompress } from '#foundation/records/codecs.ts'
import { contentBytes } from '#foundation/records/content-bytes.ts'
import type { RecordHeader } from '#foundation/records/record-cursor.ts'
import { webhookSchemeOf } from '#foundation/security/webhooks/webhook-signatures.ts'
import type { PostedBody } from '../api/operation.ts'
import { EVENT_LINES_MAX, PRODUCE_BODY_BYTES_MAX } from '../api/record-limits.ts'
import { ApiError } from '../errors.ts'
import {
  binaryCloudEventKey,
  cloudEventModeOf,
  cloudEventsOfBatch,
  STRUCTURED_CONTENT_TYPE,
  structuredCloudEventKey,
} from './cloud-events.ts'
import { headerBytes, recordHeadersOf, storableHeaderName, withDeduplication, withLineId } from './event-headers.ts'
import { BOM_BYTES, isJsonSpace, jsonAtPointer, stepsOfJsonPointer, startsWithBom } from './json-pointer.ts'

export interface EventOptions {
  readonly key?: string | undefined
  readonly keyHeader?: string | undefined
  readonly keyPointer?: string | undefined
  readonly keyOptional: boolean
  /** Comma-separated. */
  readonly headers?: string | undefined
}

export interface PostTarget {
  readonly topic: string
  readonly topicId: string
  /** The topic's `max.message.bytes`. */
  readonly recordBytesMax: number
  /** The topic's `chronik.webhook.deduplication.ms`. */
  readonly deduplicationMs?: number
}

export interface PostedEvent extends Pick<PostTarget, 'topic' | 'topicId'> {
  /** Counted from 1, with blank lines. In a batch, the event's position. Undefined if the body is the event. */
  readonly line: number | undefined
  readonly key: Uint8Array | null
  readonly value: Uint8Array
  readonly headers: readonly RecordHeader[]
}

const NDJSON = /^application\/(?:x-ndjson|ndjson|jsonl)\s*(?:;|$)/i
const FORM = /^application\/x-www-form-urlencoded/i
const [LINE_FEED, CARRIAGE_RETURN] = [0x0a, 0x0d]
const GZIP_SIZE_BYTES = 4
/** What the producer keeps for a record beside its bytes: its objects, its outcome and its place in a batch. */
const RECORD_OVERHEAD_BYTES = 256
/** Each line repeats the key and the headers, so the records may be far larger than the body. */
const RECORDS_BYTES_MAX = PRODUCE_BODY_BYTES_MAX + 4 * 1024 * 1024

export interface PostedEvents {
  readonly events: readonly PostedEvent[]
  /** The sum of their `contentBytes`. */
  readonly bytes: number
}

/** Throws ApiError. */
export async function postedEventsOf(
  body: PostedBody,
  options: EventOptions,
  { topic, topicId, recordBytesMax, deduplicationMs = 0 }: PostTarget,
  timers: Timers,
): Promise<PostedEvents> {
  const chosen = options.headers?.split(',').map(storableHeaderName) ?? []
  const keyOf = keyFinder(options, body.headers)
  const isSigned = webhookSchemeOf(body.headers) !== undefined
  // Its signature has just been verified.
  if (isSigned && body.bytes.length >= LONG_STEP_BYTES) await restAfterLongStep(timers)
  const kind = bodyKindOf(body.headers)
  const bytesMax = kind === 'event' ? Math.min(PRODUCE_BODY_BYTES_MAX, recordBytesMax) : PRODUCE_BODY_BYTES_MAX
  const bytes = isGzipped(body.headers) ? await gunzippedBody(body, bytesMax, timers) : body.bytes
  const { contentType, lines } = contentOf(kind, body.headers, bytes, isSigned)
  if (bytes.length >= LONG_STEP_BYTES) await restAfterLongStep(timers)
  const turns = new Turns(timers)
  const headers = recordHeadersOf(body.headers, contentType, chosen, bytes)
  const events: PostedEvent[] = []
  let recordsBytes = 0
  for (let value = lines ? lines.next() : bytes; value !== undefined; value = lines?.next()) {
    if (events.length === EVENT_LINES_MAX) throw tooLarge(`the body has more than ${EVENT_LINES_MAX} events`)
    if (turns.spend(value.length / STEP_BYTES)) await turns.take(0)
    const line = lines?.line
    const withId = isSigned && events.length > 0 ? withLineId(headers, line!) : headers
    const ownHeaders = isSigned && deduplicationMs > 0 ? withDeduplication(withId, deduplicationMs) : withId
    const event = { topic, topicId, line, key: keyOf(value, line), value, headers: ownHeaders, mayBeDuplicate: true }
    events.push(event)
    recordsBytes += contentBytes(event)
    if (recordsBytes > RECORDS_BYTES_MAX && lines !== undefined) {
      throw tooLarge(`with their keys and headers, the events exceed ${RECORDS_BYTES_MAX} bytes`)
    }
  }
  hold(body, recordsBytes + events.length * RECORD_OVERHEAD_BYTES)
  if (recordsBytes >= LONG_STEP_BYTES) await restAfterLongStep(timers)
  return { events, bytes: recordsBytes }
}

/** Throws ApiError if no post could succeed with these options. */
export function checkEventOptions(options: EventOptions): void {
  options.headers?.split(',').forEach(storableHeaderName)
  keyFinder({ ...options, keyOptional: true }, {})
}

interface EventLines {
  /** The number of the event that `next` has returned, counted from 1. */
  readonly line: number
  next(): Uint8Array | undefined
}

interface BodyContent {
  /** Of each event. */
  readonly contentType: string | undefined
  /** Absent if the body is one event. */
  readonly lines?: EventLines
}

type BodyKind = 'event' | 'ndjson' | 'batch'

function bodyKindOf(headers: HttpRequest['headers']): BodyKind {
  const mode = cloudEventModeOf(headers)
  if (mode === 'batch') return 'batch'
  return mode === undefined && NDJSON.test(headers['content-type'] ?? '') ? 'ndjson' : 'event'
}

function contentOf(kind: BodyKind, headers: HttpRequest['headers'], bytes: Uint8Array, isSigned: boolean): BodyContent {
  if (kind === 'event') return { contentType: headers['content-type'] }
  if (kind === 'batch') {
    const events = cloudEventsOfBatch(headers, bytes)
    const next = (): Uint8Array | undefined => {
      lines.line++
      return events.next().value ?? undefined
    }
    const lines = { line: 0, next }
    return { contentType: STRUCTURED_CONTENT_TYPE, lines }
  }
  requireUtf8Text(bytes)
  if (isSigned) requireJsonInFirstLine(bytes)
  return { contentType: 'application/json', lines: new NdjsonLines(bytes) }
}

/** Throws ApiError for another encoding. */
function isGzipped(requestHeaders: HttpRequest['headers']): boolean {
  const encoding = (requestHeaders['content-encoding'] ?? 'identity').toLowerCase()
  if (encoding === 'identity') return false
  if (encoding === 'gzip' || encoding === 'x-gzip') return true
  const headers = { 'accept-encoding': 'gzip' }
  throw new ApiError('UNSUPPORTED_MEDIA_TYPE', 'the only supported content-encoding is gzip', { headers })
}

/** The caller is authorized by now, so no unverified body is ever decompressed. */
async function gunzippedBody(body: PostedBody, bytesMax: number, timers: Timers): Promise<Uint8Array> {
  // Memory is claimed before it is used. The size in the trailer is a guess: it may be false, or that of the last member.
  const guess =
    body.bytes.length < GZIP_SIZE_BYTES ? 0 : Buffer.from(body.bytes.subarray(-GZIP_SIZE_BYTES)).readUInt32LE()
  for (const bytes of guess < bytesMax ? [guess, bytesMax] : [bytesMax]) {
    hold(body, bytes)
    // That may have collected garbage.
    if (bytes >= LONG_STEP_BYTES) await restAfterLongStep(timers)
    const result = decompress('gzip', body.bytes, bytes)
    if (result.kind === 'ok') return result.bytes
    if (result.kind === 'corrupt') throw bad(`the body can't be decompressed: ${result.message}`)
  }
  const limit = bytesMax < PRODUCE_BODY_BYTES_MAX ? "the topic's max.message.bytes" : `${bytesMax} bytes`
  throw new ApiError('MESSAGE_TOO_LARGE', `the body decompresses to more than ${limit}`)
}

function hold(body: PostedBody, bytes: number): void {
  if (body.hold(bytes)) return
  throw new ApiError('NOT_READY', 'too many large requests are in progress; try again', {
    headers: { 'retry-after': '1' },
  })
}

/** In other bytes, 0x0a is no line end. JSON has no zero byte, whereas ASCII text in UTF-16 is valid UTF-8 but for them. */
function requireUtf8Text(bytes: Uint8Array): void {
  if (isUtf8(bytes) && !bytes.includes(0)) return
  throw bad(
    'NDJSON must be UTF-8 text, so nothing was stored; convert UTF-16, declare gzip with content-encoding: gzip, ' +
      'or send another content-type to store the body as one record',
  )
}

/** No signature covers the content type, so a replay could otherwise have each line of an indented document stored. */
function requireJsonInFirstLine(bytes: Uint8Array): void {
  const lines = new NdjsonLines(bytes)
  const first = lines.next()
  if (first !== undefined && jsonAtPointer(first, []).kind === 'malformed') {
    throw bad(`line ${lines.line} is not JSON, so the signed body is not NDJSON, and nothing was stored`)
  }
}

/** Leaves out line ends, blank lines and byte order marks, which concatenated files have before later lines too. */
class NdjsonLines implements EventLines {
  line = 0
  readonly #bytes: Uint8Array
  readonly #buffer: ArrayBufferLike
  #at = 0

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes
    this.#buffer = bytes.buffer
  }

  next(): Uint8Array | undefined {
    const bytes = this.#bytes
    while (this.#at < bytes.length) {
      let from = this.#at
      while (startsWithBom(bytes, from)) from += BOM_BYTES
      let at = from
      while (bytes[at] !== LINE_FEED && isJsonSpace(bytes[at])) at++
      const isBlank = at === bytes.length || bytes[at] === LINE_FEED
      const found = isBlank ? at : bytes.indexOf(LINE_FEED, at)
      const end = found < 0 ? bytes.length : found
      this.#at = end + 1
      this.line++
      if (isBlank) continue
      // A Buffer's `subarray` takes several times as long.
      return new Uint8Array(
        this.#buffer,
        bytes.byteOffset + from,
        end - from - (bytes[end - 1] === CARRIAGE_RETURN ? 1 : 0),
      )
    }
    return undefined
  }
}

type KeyFinder = (value: Uint8Array, line: number | undefined) => Uint8Array | null

function keyFinder(
  { key, keyHeader, keyPointer, keyOptional }: EventOptions,
  headers: HttpRequest['headers'],
): KeyFinder {
  if (Number(key !== undefined) + Number(keyHeader !== undefined) + Number(keyPointer !== undefined) > 1) {
    throw bad('give only one of key, keyHeader and keyPointer')
  }
  const missing = (problem: string): null => {
    if (keyOptional) return null
    throw bad(`${problem}, so nothing was stored; with keyOptional=true, such an event is stored without a key`)
  }
  const same =
    (bytes: Uint8Array | null): KeyFinder =>
    () =>
      bytes
  if (key !== undefined) return same(Buffer.from(key))
  if (keyHeader !== undefined) {
    const name = storableHeaderName(keyHeader)
    return same(headerBytes(headers, name) ?? missing(`the request has no header ${name}`))
  }
  if (keyPointer === undefined) {
    const mode = cloudEventModeOf(headers)
    if (mode === 'binary') return same(binaryCloudEventKey(headers))
    return mode === undefined ? same(null) : structuredCloudEventKey
  }
  const steps = stepsOfJsonPointer(keyPointer)
  if (steps === undefined) throw bad('keyPointer: give a JSON pointer, such as /customer/id')
  return (value, line) => {
    const found = jsonAtPointer(value, steps)
    if (found.kind === 'scalar') return found.bytes
    const where = line === undefined ? 'the body' : `line ${line}`
    if (found.kind === 'missing') return missing(`${where} has no value at ${keyPointer}`)
    if (found.kind === 'container') return missing(`${where} has an object or an array at ${keyPointer}`)
    const advice = FORM.test(headers['content-type'] ?? '') ? '; let the sender post JSON instead of a form' : ''
    throw bad(`${where} is not JSON, which keyPointer needs, so nothing was stored${advice}`)
  }
}

const bad = (message: string): ApiError => new ApiError('BAD_REQUEST', message)
const tooLarge = (problem: string): ApiError => new ApiError('MESSAGE_TOO_LARGE', `${problem}; split the request`)
