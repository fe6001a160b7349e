// Encrypts secrets that are stored where others may read them, using AES-256-GCM with a key derived from an operator's
// passphrase. Like the rest of this module it is pure, so the caller supplies the randomness.
//
//   u8 version (1) · salt (16) · nonce (12) · encrypted · tag (16)

import { createCipheriv, createDecipheriv, scryptSync } from 'node:crypto'
import { assert } from '#foundation/base/assert.ts'

const VERSION = 1
const SALT_BYTES = 16
const NONCE_BYTES = 12
const TAG_BYTES = 16
const KEY_BYTES = 32
const HEAD_BYTES = 1 + SALT_BYTES + NONCE_BYTES
export const SEAL_SALT_AND_NONCE_BYTES = SALT_BYTES + NONCE_BYTES
/**
 * The scrypt parameters. They make key derivation deliberately expensive (about 0.1 s and 32 MB), because the
 * passphrase may be weak.
 */
const SCRYPT = { N: 2 ** 15, r: 8, p: 1, maxmem: 64 * 1024 * 1024 }

/** The passphrase is wrong or the data is corrupt. The two cases cannot be distinguished. */
export class WrongKey extends Error {
  override readonly name = 'WrongKey'
}

export class SecretSealer {
  readonly #passphrase: string
  /** The salt that this instance uses for everything that it seals. */
  #salt: Uint8Array | undefined
  /** The last derived key, cached because scrypt is slow. */
  #lastKey: { readonly salt: string; readonly key: Uint8Array } | undefined

  constructor(text: string) {
    assert(text !== '', 'secrets are sealed under an empty text')
    this.#passphrase = text
  }

  /**
   * Encrypts `content`. `about` is associated data that `open` must be given too, so that a secret cannot be used in
   * another context. `random` must be `SEAL_SALT_AND_NONCE_BYTES` fresh random bytes.
   */
  seal(content: Uint8Array, about: string, random: Uint8Array): Uint8Array {
    assert(random.length === SEAL_SALT_AND_NONCE_BYTES, () => `${random.length} random bytes`)
    this.#salt ??= random.slice(0, SALT_BYTES)
    const [salt, nonce] = [this.#salt, random.subarray(SALT_BYTES)]
    const cipher = createCipheriv('aes-256-gcm', this.#keyOf(salt), nonce)
    cipher.setAAD(Buffer.from(about))
    const encrypted = [cipher.update(content), cipher.final()]
    const head = Uint8Array.of(VERSION)
    return new Uint8Array(Buffer.concat([head, salt, nonce, ...encrypted, cipher.getAuthTag()]))
  }

  /** Decrypts the output of `seal`, given the same `about`. Throws WrongKey if decryption fails. */
  open(sealed: Uint8Array, about: string): Uint8Array {
    if (sealed.length < HEAD_BYTES + TAG_BYTES || sealed[0] !== VERSION) {
      throw new WrongKey('these secrets are corrupt, or were encrypted by a later version of Chronik')
    }
    const salt = sealed.subarray(1, 1 + SALT_BYTES)
    const nonce = sealed.subarray(1 + SALT_BYTES, HEAD_BYTES)
    const end = sealed.length - TAG_BYTES
    const decipher = createDecipheriv('aes-256-gcm', this.#keyOf(salt), nonce)
    decipher.setAAD(Buffer.from(about))
    decipher.setAuthTag(sealed.subarray(end))
    try {
      const content = [decipher.update(sealed.subarray(HEAD_BYTES, end)), decipher.final()]
      return new Uint8Array(Buffer.concat(content))
    } catch {
      throw new WrongKey('this key does not decrypt the secrets: they were encrypted with a different one')
    }
  }

  #keyOf(salt: Uint8Array): Uint8Array {
    const text = Buffer.from(salt).toString('hex')
    if (this.#lastKey?.salt !== text) {
      this.#lastKey = { salt: text, key: scryptSync(this.#passphrase, salt, KEY_BYTES, SCRYPT) }
    }
    return this.#lastKey.key
  }
}
