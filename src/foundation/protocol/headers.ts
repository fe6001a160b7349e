// Request and response headers. The header version follows from the API and its version: flexible versions use request
// header v2 and response header v1, older ones v1 and v0. Kafka makes two exceptions: the client id is a non-compact
// nullable string in every header, and the ApiVersions response always uses header v0, because the client does not yet
// know what the broker supports (KIP-511).

import { API_VERSIONS_KEY, apiInfo } from './api-keys.ts'
import { ProtocolError } from './errors.ts'
import { Reader } from './reader.ts'
import type { Writer } from './writer.ts'

export interface RequestHeader {
  readonly apiKey: number
  readonly apiVersion: number
  readonly correlationId: number
  readonly clientId: string | null
  /**
   * Chronik's own tagged field, in which a node names the HTTP caller whose ACLs apply to the request. Only flexible
   * versions can have it.
   */
  readonly onBehalfOf?: string | undefined
}

export interface RequestFrame {
  readonly header: RequestHeader
  /** The bytes after the header, as a view of the frame. */
  readonly body: Uint8Array
}

/** The length of the request prefix that holds the API key and version. */
export const API_KEY_AND_VERSION_BYTES = 4

/** Reads the API key and version. `head` must hold at least the first `API_KEY_AND_VERSION_BYTES` of a request. */
export function decodeApiKeyAndVersion(head: Uint8Array): Pick<RequestHeader, 'apiKey' | 'apiVersion'> {
  const reader = new Reader(head)
  reader.field = 'request header'
  return { apiKey: reader.int16(), apiVersion: reader.int16() }
}

/**
 * Splits a frame (without its size prefix) into header and body. The version may be unsupported, but the API key must
 * be known, because it determines the header's format.
 */
export function decodeRequestHeader(frame: Uint8Array): RequestFrame {
  const reader = new Reader(frame)
  return { header: readRequestHeader(reader), body: reader.rest() }
}

/** Like `decodeRequestHeader`, and leaves the reader positioned at the body. */
export function readRequestHeader(reader: Reader): RequestHeader {
  reader.field = 'request header'
  const apiKey = reader.int16()
  const apiVersion = reader.int16()
  const correlationId = reader.int32()
  const info = apiInfo(apiKey)
  if (info === undefined) throw new ProtocolError(`unknown api key ${apiKey}`)
  const length = reader.int16()
  if (length < -1) reader.fail(`client id of length ${length}`)
  const clientId = length === -1 ? null : reader.string(length)
  const header = { apiKey, apiVersion, correlationId, clientId }
  const onBehalfOf = apiVersion >= info.flexibleSince ? readTaggedFields(reader) : undefined
  return onBehalfOf === undefined ? header : { ...header, onBehalfOf }
}

export function encodeRequestHeader(writer: Writer, header: RequestHeader): void {
  const { apiKey, apiVersion, correlationId, clientId, onBehalfOf } = header
  writer.field = 'request header'
  writer.int16(apiKey)
  writer.int16(apiVersion)
  writer.int32(correlationId)
  if (clientId === null) writer.int16(-1)
  else writer.string(clientId, false)
  const info = apiInfo(apiKey)
  if (info === undefined) writer.fail(`unknown api key ${apiKey}`)
  const isFlexible = apiVersion >= info.flexibleSince
  if (isFlexible) writer.unsignedVarint(onBehalfOf === undefined ? 0 : 1)
  if (onBehalfOf === undefined) return
  const bytes = Buffer.from(onBehalfOf)
  if (!isFlexible || bytes.length > ON_BEHALF_OF_BYTES_MAX) writer.fail('the caller does not fit into it')
  writer.unsignedVarint(ON_BEHALF_OF_TAG)
  writer.unsignedVarint(bytes.length)
  writer.bytes(bytes)
}

export interface ResponseFrame {
  readonly correlationId: number
  /** The bytes after the header, as a view of the frame. */
  readonly body: Uint8Array
}

/**
 * Splits a response into correlation id and body. The header's format depends on the API and version of the request.
 */
export function decodeResponseHeader(
  frame: Uint8Array,
  request: { readonly apiKey: number; readonly apiVersion: number },
): ResponseFrame {
  const reader = new Reader(frame)
  reader.field = 'response header'
  const correlationId = reader.int32()
  if (hasTaggedResponseHeader(request)) readTaggedFields(reader)
  return { correlationId, body: reader.rest() }
}

/** Reads only the correlation id, to find the request that a response answers. */
export function peekCorrelationId(frame: Uint8Array): number {
  return new Reader(frame).int32()
}

export function encodeResponseHeader(
  writer: Writer,
  request: { readonly apiKey: number; readonly apiVersion: number },
  correlationId: number,
): void {
  writer.field = 'response header'
  writer.int32(correlationId)
  if (hasTaggedResponseHeader(request)) writer.unsignedVarint(0)
}

function hasTaggedResponseHeader(request: { readonly apiKey: number; readonly apiVersion: number }): boolean {
  if (request.apiKey === API_VERSIONS_KEY) return false
  const info = apiInfo(request.apiKey)
  if (info === undefined) throw new ProtocolError(`unknown api key ${request.apiKey}`)
  return request.apiVersion >= info.flexibleSince
}

/**
 * The size limit of an unknown tagged field in a header. Kafka has no limit, and so far no tagged header fields.
 * Without a limit, garbage could declare a field as large as its frame, and could not be rejected until all of it had
 * arrived.
 */
const TAGGED_FIELD_BYTES_MAX = 4096

const UTF8 = new TextDecoder()
const ON_BEHALF_OF_TAG = 10_000
/** A user may have 200 groups, each with a name of 1,000 characters. */
const ON_BEHALF_OF_BYTES_MAX = 1024 * 1024

/** Returns `onBehalfOf`, and skips a header's other tagged fields. KIP-482 requires ascending tags. */
function readTaggedFields(reader: Reader): string | undefined {
  let onBehalfOf: string | undefined
  const count = reader.unsignedVarint()
  if (count * 2 > reader.remaining) reader.fail(`${count} tagged fields`)
  let previous = -1
  for (let i = 0; i < count; i++) {
    const tag = reader.unsignedVarint()
    if (tag <= previous) reader.fail(`tag ${tag} after tag ${previous}`)
    previous = tag
    const size = reader.unsignedVarint()
    const isKnown = tag === ON_BEHALF_OF_TAG
    if (size > (isKnown ? ON_BEHALF_OF_BYTES_MAX : TAGGED_FIELD_BYTES_MAX)) reader.fail(`tagged field of ${size} bytes`)
    if (isKnown) onBehalfOf = UTF8.decode(reader.bytes(size))
    else reader.skip(size)
  }
  return onBehalfOf
}
