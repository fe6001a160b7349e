// Whether nodes encrypt what they send each other. The key follows from the cluster's secret, so a node without one can't.
//
// A node that is asked in the clear says in its welcome whether it encrypts, by how its nonce ends. The proof covers the nonce, so nobody
// on the way can take that back: two nodes that are to encrypt never end up in the clear. To builds that can't encrypt it is a nonce.
// A node that requires encryption sends no welcome in the clear: it refuses as `unencrypted`, and the dialler tries again, encrypted.

import { hmacSha256 } from '../../security/mac.ts'
import { NONCE_BYTES } from './handshake-messages.ts'

/**
 * accepted: this node connects in the clear, unless the other insists. preferred: it encrypts wherever the other side can.
 * required: it takes nothing that is in the clear.
 */
export type Encryption = 'accepted' | 'preferred' | 'required'

export interface TransportEncryption {
  readonly policy: Encryption
  readonly key: Uint8Array
}

const KEY_PURPOSE = new TextEncoder().encode('chronik encryption\n')

const ENDINGS = { able: new TextEncoder().encode('encrypt?'), insists: new TextEncoder().encode('encrypt!') } as const
const ENDING_BYTES = 8

/** What an acceptor says of itself; undefined: it can't encrypt. */
export type EncryptionOffer = keyof typeof ENDINGS

export function transportEncryption(
  policy: Encryption,
  secret: Uint8Array | undefined,
): TransportEncryption | undefined {
  return secret === undefined ? undefined : { policy, key: hmacSha256(secret, [KEY_PURPOSE]) }
}

/** The nonce of a welcome. */
export function offering(nonce: Uint8Array, encryption: TransportEncryption | undefined): Uint8Array {
  if (encryption === undefined) return nonce
  const said = nonce.slice()
  said.set(ENDINGS[encryption.policy === 'required' ? 'insists' : 'able'], NONCE_BYTES - ENDING_BYTES)
  return said
}

export function offerIn(nonce: Uint8Array): EncryptionOffer | undefined {
  const ending = nonce.subarray(NONCE_BYTES - ENDING_BYTES)
  if (Buffer.compare(ending, ENDINGS.able) === 0) return 'able'
  return Buffer.compare(ending, ENDINGS.insists) === 0 ? 'insists' : undefined
}

/** For the options of a connection. */
export function keyFor(
  encryption: TransportEncryption | undefined,
  encrypts: boolean,
): { readonly sharedKey?: Uint8Array } {
  return encryption !== undefined && encrypts ? { sharedKey: encryption.key } : {}
}

/** Whether a node that has connected in the clear should encrypt instead. */
export function shouldEncrypt(
  encryption: TransportEncryption | undefined,
  offer: EncryptionOffer | undefined,
): boolean {
  if (encryption === undefined || offer === undefined) return false
  return offer === 'insists' || encryption.policy !== 'accepted'
}
