// The format of messages between a parent and its confined process, a child that runs under memory and CPU limits.

import { stringifyLarge } from '#foundation/base/text/stringify-large.ts'

export const CONFINED_PIPE_FD = 3

/** A frame begins with two uint32s: the lengths of its JSON body and of the bytes after it. */
export const CONFINED_HEADER_BYTES = 8

export function encodeConfinedFrame(body: unknown, attachedBytes: number): Buffer {
  const json = stringifyLarge(body)
  const length = Buffer.byteLength(json)
  const frame = Buffer.allocUnsafe(CONFINED_HEADER_BYTES + length)
  frame.writeUInt32BE(length, 0)
  frame.writeUInt32BE(attachedBytes, 4)
  frame.write(json, CONFINED_HEADER_BYTES)
  return frame
}
