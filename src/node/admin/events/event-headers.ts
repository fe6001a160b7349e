// Chooses the HTTP headers that become an event's record headers. It copies only what is listed here or asked for, so
// no credential reaches a topic's readers, and no signature with which they could replay a request.

import { isUtf8 } from 'node:buffer'
import type { HttpRequest } from '#foundation/env/http.ts'
import type { RecordHeader } from '#foundation/records/record-cursor.ts'
import { standardWebhookHeader, webhookSchemeOf } from '#foundation/security/webhooks/webhook-signatures.ts'
import { ApiError } from '../errors.ts'
import { jsonAtPointer } from './json-pointer.ts'

type Headers = HttpRequest['headers']

/** The record header with the sender's id of a delivery, whatever the scheme. A sender's retry has the same id. */
export const DELIVERY_ID_HEADER = 'webhook-id'
const DELIVERY_ID_KEY = Buffer.from(DELIVERY_ID_HEADER)
const CONTENT_TYPE_KEY = Buffer.from('content-type')

const HEADER_NAME = /^[!#$%&'*+.^_`|~0-9a-z-]+$/
const CREDENTIAL = /auth(?!or(?!i[sz]))|cookie|token|secret|signature|hmac|passw|credential|assertion|jwt|oidc/
const KEY_OR_CERTIFICATE = /(?:api|access|private|subscription|functions)[-_]?key|client-?cert/
/** Such record headers control queues, schedules and dead letters, and no signature covers them. */
const RESERVED = /^(?:chronik-|__)/

const CLOUD_EVENT_PREFIX = 'ce-'
const CLOUD_EVENT_ATTRIBUTES = ['ce-id', 'ce-source', 'ce-type']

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

/** Whether the request is a CloudEvent in binary mode. One in structured mode needs no mapping. */
export const isBinaryCloudEvent = (headers: Headers): boolean =>
  headers['ce-specversion'] !== undefined && !/^application\/cloudevents/i.test(headers['content-type'] ?? '')

/** The key that the partitioning extension of CloudEvents asks for, if any. Throws ApiError. */
export const cloudEventKeyOf = (headers: Headers): Uint8Array | null =>
  isBinaryCloudEvent(headers) && headers['ce-partitionkey'] !== undefined
    ? cloudEventAttribute(headers, 'ce-partitionkey')
    : null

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
  if (isBinaryCloudEvent(headers)) {
    const missing = CLOUD_EVENT_ATTRIBUTES.find((name) => (headers[name] ?? '') === '')
    if (missing !== undefined) throw bad(`a CloudEvent needs the header ${missing}`)
    for (const name of Object.keys(headers)) {
      // In both bindings, `content-type` stands for this attribute.
      if (!name.startsWith(CLOUD_EVENT_PREFIX) || name === 'ce-datacontenttype') continue
      values.set(`ce_${name.slice(CLOUD_EVENT_PREFIX.length)}`, cloudEventAttribute(headers, name))
    }
  }
  const stored: RecordHeader[] = []
  for (const [name, value] of values) {
    if (value !== null) stored.push({ key: name === 'content-type' ? CONTENT_TYPE_KEY : Buffer.from(name), value })
  }
  return stored
}

/**
 * Gives a later line of an NDJSON delivery an id of its own. The first event keeps the delivery's, which a replay with
 * another content type gets too.
 */
export const withLineId = (headers: readonly RecordHeader[], line: number): RecordHeader[] =>
  headers.map(({ key, value }) =>
    value !== null && DELIVERY_ID_KEY.equals(key)
      ? { key, value: Buffer.concat([value, Buffer.from(`#${line}`)]) }
      : { key, value },
  )

/** Unquotes and percent-decodes, as the HTTP binding requires. A stray `%` stays, because some SDKs do not encode. */
function cloudEventAttribute(headers: Headers, name: string): Uint8Array {
  const sent = headers[name] ?? ''
  const isQuoted = sent.length >= 2 && sent.startsWith('"') && sent.endsWith('"')
  const unquoted = isQuoted ? sent.slice(1, -1).replaceAll(/\\(.)/g, '$1') : sent
  const decoded = unquoted.replaceAll(/%([0-9a-f]{2})/gi, (_, hex: string) => String.fromCharCode(parseInt(hex, 16)))
  const bytes = Buffer.from(decoded, 'latin1')
  if (!isUtf8(bytes)) throw bad(`the header ${name} is not percent-encoded UTF-8`)
  return bytes
}

const bad = (message: string): ApiError => new ApiError('BAD_REQUEST', message)
