// A sample is a set of messages that nodes send each other. Its bytes are compared with `fixtures.json`.

import assert from 'node:assert/strict'

/** Checks that the current build decodes the sample's messages correctly, and returns their bytes. */
export type WireMessageSample = () => readonly Uint8Array[] | Promise<readonly Uint8Array[]>

export function encodeAndCheckRoundTrip<Value>(
  value: Value,
  encode: (value: Value) => Uint8Array,
  decode: (bytes: Uint8Array) => unknown,
): Uint8Array {
  const bytes = encode(value)
  assert.deepEqual(decode(bytes), value)
  return bytes
}
