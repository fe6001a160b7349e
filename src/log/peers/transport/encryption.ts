// Negotiates encryption between nodes. The key is derived from the cluster secret, so a node without a secret cannot
// encrypt.
//
// On a plaintext connection, the acceptor offers encryption in the last bytes of its welcome nonce. The proof covers
// the nonce, so the offer cannot be stripped in transit, and two nodes that should encrypt never end up in plaintext.
// A node that requires encryption sends no plaintext welcome: it refuses with `unencrypted`, and the dialler retries
// with encryption.

import { hmacSha256 } from '#foundation/security/crypto/mac.ts'
import { NONCE_BYTES } from './handshake-messages.ts'

/**
 * `accepted`: this node dials in plaintext unless the peer requires encryption.
 * `preferred`: it encrypts whenever the peer can.
 * `required`: it refuses plaintext connections.
 */
export type PeerEncryptionMode = 'accepted' | 'preferred' | 'required'

export interface TransportEncryption {
  readonly policy: PeerEncryptionMode
  readonly key: Uint8Array
}

const KEY_PURPOSE = new TextEncoder().encode('chronik encryption\n')

const ENDINGS = { able: new TextEncoder().encode('encrypt?'), insists: new TextEncoder().encode('encrypt!') } as const
const ENDING_BYTES = 8

/** The encryption support that an acceptor advertises. An acceptor that cannot encrypt makes no offer. */
export type EncryptionOffer = keyof typeof ENDINGS

export function transportEncryption(
  policy: PeerEncryptionMode,
  secret: Uint8Array | undefined,
): TransportEncryption | undefined {
  return secret === undefined ? undefined : { policy, key: hmacSha256(secret, [KEY_PURPOSE]) }
}

/** Returns the welcome nonce with this node's encryption offer embedded. */
export function withEncryptionOffer(nonce: Uint8Array, encryption: TransportEncryption | undefined): Uint8Array {
  if (encryption === undefined) return nonce
  const said = nonce.slice()
  said.set(ENDINGS[encryption.policy === 'required' ? 'insists' : 'able'], NONCE_BYTES - ENDING_BYTES)
  return said
}

export function readEncryptionOffer(nonce: Uint8Array): EncryptionOffer | undefined {
  const ending = nonce.subarray(NONCE_BYTES - ENDING_BYTES)
  if (Buffer.compare(ending, ENDINGS.able) === 0) return 'able'
  return Buffer.compare(ending, ENDINGS.insists) === 0 ? 'insists' : undefined
}

export function encryptedConnectionOptions(
  encryption: TransportEncryption | undefined,
  encrypts: boolean,
): { readonly sharedKey?: Uint8Array } {
  return encryption !== undefined && encrypts ? { sharedKey: encryption.key } : {}
}

/** Whether a node that has connected in plaintext should redial with encryption. */
export function shouldEncrypt(
  encryption: TransportEncryption | undefined,
  offer: EncryptionOffer | undefined,
): boolean {
  if (encryption === undefined || offer === undefined) return false
  return offer === 'insists' || encryption.policy !== 'accepted'
}
