// Encodes the id of a Raft group, which is the id of its log, in the frames between nodes. The format is a u16 length,
// then UTF-8, as written by `Writer.string(id, false)`.

import { assert } from '#foundation/base/assert.ts'
import { asLogId, asOffset, type LogId, type Offset } from '#foundation/base/brand.ts'
import type { Reader } from '#foundation/protocol/reader.ts'
import type { Writer } from '#foundation/protocol/writer.ts'

const GROUP_ID_BYTES_MAX = 255

const utf8 = new TextDecoder()

export const decodeGroupId = (key: Uint8Array): LogId => asLogId(utf8.decode(key))

export function encodeGroupId(id: LogId): Uint8Array {
  const key = Uint8Array.from(Buffer.from(id))
  assert(key.length <= GROUP_ID_BYTES_MAX, 'a group id is too long')
  return key
}

/** Throws ProtocolError. */
export function readGroupId(reader: Reader): LogId {
  const length = reader.uint16()
  if (length === 0 || length > GROUP_ID_BYTES_MAX) reader.fail(`group id of ${length} bytes`)
  const outer = reader.enter(length)
  const id = decodeGroupId(reader.rest())
  reader.leave(outer)
  return id
}

export interface LogRange {
  readonly log: LogId
  readonly from: Offset
  readonly to: Offset
}

export function readLogRange(reader: Reader): LogRange {
  return { log: readGroupId(reader), from: asOffset(reader.int64()), to: asOffset(reader.int64()) }
}

export function writeLogRange(writer: Writer, { log, from, to }: LogRange): void {
  writer.string(log, false)
  writer.int64(from)
  writer.int64(to)
}
