// Chooses the HTTP headers that become an event's record headers. It copies only what is listed here or asked for, so
// no credential reaches a topic's readers, and no signature with which they could replay a request.

import {
  DEDUPLICATION_ID_BYTES_MAX,
  DEDUPLICATION_ID_HEADER,
  DEDUPLICATION_TTL_HEADER,
} from '#foundation/base/features/schedule-terms.ts'
import type { HttpRequest } from '#foundation/env/http.ts'
import type { RecordHeader } from '#foundation/records/record-cursor.ts'
import { standardWebhookHeader, webhookSchemeOf } from '#foundation/security/webhooks/webhook-signatures.ts'
import { ApiError } from '../errors.ts'
import { binaryCloudEventHeaders, cloudEventModeOf } from './cloud-events.ts'
import { jsonAtPointer } from './json-pointer.ts'

type Headers = HttpRequest['headers']

/** The record header with the sender's id of a delivery, whatever the scheme. A sender's retry has the same id. */
export const DELIVERY_ID_HEADER = 'webhook-id'
const DELIVERY_ID_KEY = Buffer.from(DELIVERY_ID_HEADER)
const DEDUPLICATION_ID_KEY = Buffer.from(DEDUPLICATION_ID_HEADER)
const TTL_KEY = Buffer.from(DEDUPLICATION_TTL_HEADER)
const CONTENT_TYPE_KEY = Buffer.from('content-type')

const HEADER_NAME = /^[!#$%&'*+.^_`|~0-9a-z-]+$/
const CREDENTIAL = /auth(?!or(?!i[sz]))|cookie|token|secret|signature|hmac|passw|credential|assertion|jwt|oidc/
const KEY_OR_CERTIFICATE = /(?:api|access|private|subscription|functions)[-_]?key|client-?cert/
/** Such record headers control queues, schedules and dead letters, and no signature covers them. */
const RESERVED = /^(?:chronik-|__)/

/** Returns the name in lower case. Throws ApiError unless the header may be stored. */
export function storableHeaderName(text: string): string {
  const name = text.trim().toLowerCase()
  if (!HEADER_NAME.test(name)) throw bad(`"${text}" is not the name of an HTTP header`)
  if (CREDENTIAL.test(name) || KEY_OR_CERTIFICATE.test(name))
    throw bad(`the header ${name} may hold a credential, so it is never stored`)
  if (RESERVED.test(name)) throw bad(`the header ${name} is reserved; set it through the route …/records`)
  return name
}

/** The header's bytes as they were sent, or null if it is absent. */
export function headerBytes(headers: Headers, name: string): Uint8Array | null {
  const text = Object.hasOwn(headers, name) ? headers[name] : undefined
  return text === undefined ? null : Buffer.from(text, 'latin1')
}

/** `chosen` are storable names, and `body` is decompressed. Throws ApiError. */
export function recordHeadersOf(
  headers: Headers,
  contentType: string | undefined,
  chosen: readonly string[],
  body: Uint8Array,
): RecordHeader[] {
  const values = new Map<string, Uint8Array | null>()
  const scheme = webhookSchemeOf(headers)
  values.set('content-type', contentType === undefined ? null : Buffer.from(contentType, 'latin1'))
  for (const name of chosen) if (!values.has(name)) values.set(name, headerBytes(headers, name))
  // GitHub's body does not say what has happened.
  if (scheme === 'github') values.set('x-github-event', headerBytes(headers, 'x-github-event'))
  if (scheme === 'github') values.set(DELIVERY_ID_HEADER, headerBytes(headers, 'x-github-delivery'))
  if (scheme === 'standard')
    values.set(DELIVERY_ID_HEADER, Buffer.from(standardWebhookHeader(headers, 'id')!, 'latin1'))
  if (scheme === 'stripe') {
    const id = jsonAtPointer(body, ['id'])
    values.set(DELIVERY_ID_HEADER, id.kind === 'scalar' ? id.bytes : null)
  }
  if (cloudEventModeOf(headers) === 'binary') {
    for (const [name, value] of binaryCloudEventHeaders(headers)) values.set(name, value)
  }
  const stored: RecordHeader[] = []
  for (const [name, value] of values) {
    if (value !== null) stored.push({ key: name === 'content-type' ? CONTENT_TYPE_KEY : Buffer.from(name), value })
  }
  return stored
}

/**
 * Gives a later event of a delivery an id of its own. The first event keeps the delivery's, which a replay with
 * another content type gets too.
 */
export const withLineId = (headers: readonly RecordHeader[], line: number): RecordHeader[] =>
  headers.map(({ key, value }) =>
    value !== null && DELIVERY_ID_KEY.equals(key)
      ? { key, value: Buffer.concat([value, Buffer.from(`#${line}`)]) }
      : { key, value },
  )

/** Lets the event take its delivery's id for `ttlMs`. One without a usable id is always stored. */
export function withDeduplication(headers: readonly RecordHeader[], ttlMs: number): readonly RecordHeader[] {
  const id = headers.find(({ key }) => DELIVERY_ID_KEY.equals(key))?.value
  if (!id?.length || id.length > DEDUPLICATION_ID_BYTES_MAX) return headers
  return [...headers, { key: DEDUPLICATION_ID_KEY, value: id }, { key: TTL_KEY, value: Buffer.from(String(ttlMs)) }]
}

const bad = (message: string): ApiError => new ApiError('BAD_REQUEST', message)
