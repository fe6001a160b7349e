// SaslAuthenticate (key 36): a token of the mechanism that the handshake named (KIP-152), and for how long the login holds (KIP-368).

import { api } from '../message.ts'
import { bytes, field, int16, int64Clamped, nullable, string, struct } from '../schema.ts'

export const saslAuthenticate = api({
  name: 'SaslAuthenticate',
  versions: [0, 2],
  request: struct([field('authBytes', bytes)]),
  response: struct([
    field('errorCode', int16),
    field('errorMessage', nullable(string)),
    field('authBytes', bytes),
    field('sessionLifetimeMs', int64Clamped, { since: 1, ignorable: true }),
  ]),
})
