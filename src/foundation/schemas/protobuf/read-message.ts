// Parses a record's message with the Protobuf library.

import { type DescMessage, fromBinary, type Message } from '@bufbuild/protobuf'
import { InvalidRecordError } from '../records/codec.ts'
import { PROTO_DEPTH_MAX } from './cursor.ts'

/** The library does not compare wire types, so check the bytes first. Throws InvalidRecordError. */
export const readProtobufMessage = (type: DescMessage, body: Uint8Array): Message =>
  wrapProtobufErrors(() => fromBinary(type, body, { recursionLimit: PROTO_DEPTH_MAX }))

/** Runs `work` and converts the Protobuf library's errors, which are plain Errors, to InvalidRecordError. */
export function wrapProtobufErrors<T>(work: () => T): T {
  try {
    return work()
  } catch (error) {
    if (!(error instanceof Error) || error instanceof InvalidRecordError) throw error
    throw new InvalidRecordError(error.message)
  }
}
