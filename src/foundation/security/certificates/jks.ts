// Java keystores (JKS): a list of entries, followed by a SHA-1 digest of the password and the list.

import { hash } from 'node:crypto'
import { derContent, DerTag, parseDerValues, derChildren } from './der.ts'
import { type KeyStoreContents, WrongPassword } from './pkcs12.ts'

/** The keystore password is correct, but the private key password is not. */
export class WrongKeyPassword extends Error {
  override readonly name = 'WrongKeyPassword'
}

const VERSION = 2
const PRIVATE_KEY_ENTRY = 1
const CERTIFICATE_ENTRY = 2
const DIGEST_BYTES = 20
/** A constant defined by the JKS format. */
const DIGEST_SALT = Buffer.from('Mighty Aphrodite')

const sha1 = (...parts: readonly Uint8Array[]): Buffer => hash('sha1', Buffer.concat(parts), 'buffer')
const utf16 = (password: string): Buffer => Buffer.from(password, 'utf16le').swap16()

/**
 * Reads a JKS keystore. As in Java, an empty `password` skips the integrity check. Private keys are returned only if
 * `keyPassword` is given. Throws SyntaxError, WrongPassword or WrongKeyPassword.
 */
export function readJks(bytes: Uint8Array, password: string, keyPassword?: string): KeyStoreContents {
  const body = Buffer.from(bytes.subarray(0, -DIGEST_BYTES))
  const { certificates, keys } = entriesOf(body, keyPassword !== undefined)
  const digest = sha1(utf16(password), DIGEST_SALT, body)
  if (password !== '' && !digest.equals(bytes.subarray(-DIGEST_BYTES))) throw new WrongPassword()
  return { certificates, keys: keyPassword === undefined ? [] : keys.map((key) => decrypted(key, keyPassword)) }
}

/**
 * Parses the keystore's entries. If `withIssuers` is false, as for a truststore, only the first certificate of each
 * key's chain is returned, as in Java.
 */
function entriesOf(body: Buffer, withIssuers: boolean): KeyStoreContents {
  let at = 4
  const take = (length: number): Buffer => {
    if (at + length > body.length) throw new SyntaxError('it is truncated')
    at += length
    return body.subarray(at - length, at)
  }
  const int = (): number => take(4).readUInt32BE()
  const skipText = (): void => void take(take(2).readUInt16BE())
  if (int() !== VERSION) throw new SyntaxError('its JKS version is not supported')
  const certificates: Uint8Array[] = []
  const keys: Uint8Array[] = []
  for (let entries = int(); entries > 0; entries--) {
    const type = int()
    if (type !== PRIVATE_KEY_ENTRY && type !== CERTIFICATE_ENTRY) {
      throw new SyntaxError('it has an entry of an unknown type')
    }
    skipText() // alias
    take(8) // creation time
    if (type === PRIVATE_KEY_ENTRY) keys.push(take(int()))
    const chainLength = type === PRIVATE_KEY_ENTRY ? int() : 1
    for (let i = 0; i < chainLength; i++) {
      skipText() // "X.509"
      const certificate = take(int())
      if (i === 0 || withIssuers) certificates.push(certificate)
    }
  }
  return { certificates, keys }
}

/**
 * Decrypts a JKS private key. The data is a salt, the encrypted key and a checksum. The key is XORed with a chain of
 * SHA-1 digests of the password and salt.
 */
function decrypted(encryptedKeyInfo: Uint8Array, password: string): Uint8Array {
  const data = derContent(derChildren(parseDerValues(encryptedKeyInfo)[0])[1], DerTag.octets)
  const secret = utf16(password)
  let pad = data.subarray(0, DIGEST_BYTES)
  const key = data.subarray(DIGEST_BYTES, -DIGEST_BYTES).map((byte, i) => {
    if (i % DIGEST_BYTES === 0) pad = sha1(secret, pad)
    return byte ^ pad[i % DIGEST_BYTES]!
  })
  if (!sha1(secret, key).equals(data.subarray(-DIGEST_BYTES))) throw new WrongKeyPassword()
  return key
}
