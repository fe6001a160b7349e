// Encodes and decodes complete request and response frames: an int32 size, a header and a body.

import { decodeResponseHeader, encodeRequestHeader, encodeResponseHeader, type RequestHeader } from './headers.ts'
import type { MessageFormat } from './message.ts'
import { Writer } from './writer.ts'

interface Requests<Request, Input> {
  readonly key: number
  readonly request: MessageFormat<Request, Input>
}

interface Responses<Response, Input> {
  readonly key: number
  readonly response: MessageFormat<Response, Input>
}

/** A request with its size prefix, as chunks to be written in order. */
export function encodeRequest<Request, Input>(
  api: Requests<Request, Input>,
  version: number,
  header: Omit<RequestHeader, 'apiKey' | 'apiVersion'>,
  body: Input,
): Uint8Array[] {
  const writer = beginFrame()
  encodeRequestHeader(writer, { apiKey: api.key, apiVersion: version, ...header })
  api.request.encodeTo(writer, body, version)
  return endFrame(writer)
}

/** A response with its size prefix, as chunks to be written in order; large records are referenced, not copied. */
export function encodeResponse<Response, Input>(
  api: Responses<Response, Input>,
  version: number,
  correlationId: number,
  body: Input,
  bufferBytes?: number,
  allocatedBytesMax?: number,
): Uint8Array[] {
  const writer = beginFrame(bufferBytes, allocatedBytesMax)
  encodeResponseHeader(writer, { apiKey: api.key, apiVersion: version }, correlationId)
  api.response.encodeTo(writer, body, version)
  return endFrame(writer)
}

/** Reads a response frame (without its size) to a request that was sent in `version`. */
export function decodeResponse<Response, Input>(
  api: Responses<Response, Input>,
  version: number,
  frame: Uint8Array,
): { readonly correlationId: number; readonly body: Response } {
  const { correlationId, body } = decodeResponseHeader(frame, { apiKey: api.key, apiVersion: version })
  return { correlationId, body: api.response.decode(body, version) }
}

/**
 * Reads a request body (see `decodeRequestHeader`) in the version that its header names. Bytes after it are left
 * unread, as Kafka's AbstractRequest does: librdkafka 2.16 sends three after each Metadata request of version 13.
 */
export function decodeRequest<Request, Input>(
  api: Requests<Request, Input>,
  version: number,
  body: Uint8Array,
): Request {
  return api.request.decodePrefix(body, version)
}

/** Reserves four bytes for the frame size, which `endFrame` fills in once it is known. */
function beginFrame(bufferBytes?: number, allocatedBytesMax?: number): Writer {
  const writer = new Writer(bufferBytes, allocatedBytesMax)
  writer.int32(0)
  return writer
}

function endFrame(writer: Writer): Uint8Array[] {
  const size = writer.size - 4
  const chunks = writer.finish()
  const first = chunks[0]!
  first[0] = size >> 24
  first[1] = size >> 16
  first[2] = size >> 8
  first[3] = size
  return chunks
}
