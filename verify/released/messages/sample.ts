// A sample is a set of messages that nodes send each other. Its bytes are compared with `fixtures.json`.

import assert from 'node:assert/strict'
import type { RpcDefinition } from '#log/peers/define-rpc.ts'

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

/** The sample of an RPC, under its name. */
export function exchange<Request, Response>(
  rpc: RpcDefinition<Request, Response>,
  request: NoInfer<Request>,
  response: NoInfer<Response>,
): readonly [string, WireMessageSample] {
  const sample: WireMessageSample = () => [
    encodeAndCheckRoundTrip(
      request,
      (value) => rpc.request.encode(value),
      (bytes) => rpc.request.decode(bytes),
    ),
    encodeAndCheckRoundTrip(
      response,
      (value) => rpc.response.encode(value),
      (bytes) => rpc.response.decode(bytes, request),
    ),
  ]
  return [`rpc ${rpc.name}`, sample]
}
