// The HTTP binding of CloudEvents, mapped to its Kafka binding. In *binary* mode the attributes are HTTP headers. In
// *structured* mode the body is the event, and in *batch* mode an array of events, which Kafka's binding lacks.

import { isUtf8 } from 'node:buffer'
import type { HttpRequest } from '#foundation/env/http.ts'
import { ApiError } from '../errors.ts'
import { jsonArrayElements, jsonAtPointer } from './json-pointer.ts'

type Headers = HttpRequest['headers']

export const STRUCTURED_CONTENT_TYPE = 'application/cloudevents+json'

const HEADER_PREFIX = 'ce-'
const REQUIRED_HEADERS = ['ce-id', 'ce-source', 'ce-type']
/** Consumers parse these as URIs. */
const URI_HEADERS = ['ce-source', 'ce-dataschema']
const OPENING_BRACE = 0x7b
const NO_BATCH = 'a batch of CloudEvents must be a JSON array of objects, so nothing was stored'

export function cloudEventModeOf(headers: Headers): 'binary' | 'structured' | 'batch' | undefined {
  const contentType = headers['content-type'] ?? ''
  if (/^application\/cloudevents/i.test(contentType)) return /^[^+;]+-batch/i.test(contentType) ? 'batch' : 'structured'
  return headers['ce-specversion'] === undefined ? undefined : 'binary'
}

/** The record headers of an event in binary mode. Throws ApiError. */
export function binaryCloudEventHeaders(headers: Headers): [name: string, value: Uint8Array][] {
  const missing = REQUIRED_HEADERS.find((name) => (headers[name] ?? '') === '')
  if (missing !== undefined) throw bad(`a CloudEvent needs the header ${missing}`)
  // In both bindings, `content-type` stands for `datacontenttype`.
  return Object.keys(headers)
    .filter((name) => name.startsWith(HEADER_PREFIX) && name !== 'ce-datacontenttype')
    .map((name) => [`ce_${name.slice(HEADER_PREFIX.length)}`, attributeOf(headers, name)])
}

/** The key that the partitioning extension asks for, if any. Throws ApiError. */
export const binaryCloudEventKey = (headers: Headers): Uint8Array | null =>
  headers['ce-partitionkey'] === undefined ? null : attributeOf(headers, 'ce-partitionkey')

/** The same for a structured event. One in another format than JSON has none. */
export function structuredCloudEventKey(event: Uint8Array): Uint8Array | null {
  const found = jsonAtPointer(event, ['partitionkey'])
  return found.kind === 'scalar' ? found.bytes : null
}

/** Yields the events of a batch. Throws ApiError, perhaps after some of them. */
export function* cloudEventsOfBatch(headers: Headers, body: Uint8Array): Generator<Uint8Array, void> {
  if (!/^application\/cloudevents-batch\+json\s*(?:;|$)/i.test(headers['content-type']!)) {
    throw new ApiError('UNSUPPORTED_MEDIA_TYPE', 'a batch of CloudEvents must be application/cloudevents-batch+json')
  }
  if (!isUtf8(body)) throw bad(NO_BATCH)
  try {
    for (const event of jsonArrayElements(body)) {
      if (event[0] !== OPENING_BRACE) throw bad(NO_BATCH)
      yield event
    }
  } catch (error) {
    throw error instanceof SyntaxError ? bad(NO_BATCH) : error
  }
}

/** Unquotes and percent-decodes, as the HTTP binding requires. A stray `%` stays, because some SDKs do not encode. */
function attributeOf(headers: Headers, name: string): Uint8Array {
  const sent = headers[name] ?? ''
  const isQuoted = sent.length >= 2 && sent.startsWith('"') && sent.endsWith('"')
  const unquoted = isQuoted ? sent.slice(1, -1).replaceAll(/\\(.)/g, '$1') : sent
  if (URI_HEADERS.includes(name)) return Buffer.from(uriOf(unquoted))
  const decoded = unquoted.replaceAll(/%([0-9a-f]{2})/gi, (_, hex: string) => String.fromCharCode(parseInt(hex, 16)))
  const bytes = Buffer.from(decoded, 'latin1')
  if (!isUtf8(bytes)) throw bad(`the header ${name} is not percent-encoded UTF-8`)
  return bytes
}

/**
 * Of a URI's characters, the binding encodes only `%`. So any other escape is the URI's own, from an SDK that does not
 * encode. A byte that no URI may have gets its escape.
 */
function uriOf(header: string): string {
  const isEncoded = !/%(?!25[0-9a-f]{2})/i.test(header)
  return (isEncoded ? header.replaceAll('%25', '%') : header).replaceAll(
    /%(?![0-9a-f]{2})|[^!#-;=?-[\]_a-z~]/gi,
    (character) => `%${character.charCodeAt(0).toString(16).toUpperCase().padStart(2, '0')}`,
  )
}

const bad = (message: string): ApiError => new ApiError('BAD_REQUEST', message)
