// Reads PKCS#12 stores (RFC 7292) from keytool, openssl and other tools, with or without a key. Node.js reads only
// those with a key.

import { createDecipheriv, createHmac, hash, pbkdf2Sync } from 'node:crypto'
import {
  derContent,
  type DerValue,
  parseDerValues,
  DerTag,
  derInteger,
  derObjectId,
  derChildren,
  derContextTag,
} from './der.ts'

export interface KeyStoreContents {
  /** The certificates in DER, in store order. */
  readonly certificates: readonly Uint8Array[]
  /** The private keys in PKCS#8 DER. */
  readonly keys: readonly Uint8Array[]
}

export class WrongPassword extends Error {
  override readonly name = 'WrongPassword'
}

const Id = {
  data: '1.2.840.113549.1.7.1',
  encryptedData: '1.2.840.113549.1.7.6',
  keyBag: '1.2.840.113549.1.12.10.1.1',
  encryptedKeyBag: '1.2.840.113549.1.12.10.1.2',
  certificateBag: '1.2.840.113549.1.12.10.1.3',
  pbes2: '1.2.840.113549.1.5.13',
  pbkdf2: '1.2.840.113549.1.5.12',
} as const

/**
 * The ciphers whose key and IV come from PKCS#12's own derivation. Node.js has RC2 only with --openssl-legacy-provider.
 */
const OLD_CIPHERS: Readonly<Record<string, { readonly name: string; readonly keyBytes: number }>> = {
  '1.2.840.113549.1.12.1.3': { name: 'des-ede3-cbc', keyBytes: 24 },
  '1.2.840.113549.1.12.1.6': { name: 'rc2-40-cbc', keyBytes: 5 },
}

interface HashFacts {
  readonly name: string
  readonly blockBytes: number
}
const HASHES: Readonly<Record<string, HashFacts>> = {
  '1.3.14.3.2.26': { name: 'sha1', blockBytes: 64 },
  '2.16.840.1.101.3.4.2.1': { name: 'sha256', blockBytes: 64 },
  '2.16.840.1.101.3.4.2.2': { name: 'sha384', blockBytes: 128 },
  '2.16.840.1.101.3.4.2.3': { name: 'sha512', blockBytes: 128 },
}
const SHA1: HashFacts = { name: 'sha1', blockBytes: 64 }

/** The HMAC algorithms of PBKDF2, by OID. */
const HMACS: Readonly<Record<string, string>> = {
  '1.2.840.113549.2.7': 'sha1',
  '1.2.840.113549.2.9': 'sha256',
  '1.2.840.113549.2.10': 'sha384',
  '1.2.840.113549.2.11': 'sha512',
}
const CIPHERS: Readonly<Record<string, { readonly name: string; readonly keyBytes: number }>> = {
  '2.16.840.1.101.3.4.1.2': { name: 'aes-128-cbc', keyBytes: 16 },
  '2.16.840.1.101.3.4.1.22': { name: 'aes-192-cbc', keyBytes: 24 },
  '2.16.840.1.101.3.4.1.42': { name: 'aes-256-cbc', keyBytes: 32 },
  '1.2.840.113549.3.7': { name: 'des-ede3-cbc', keyBytes: 24 },
}

/** The limit on key derivation iterations. A higher count would block the event loop for many seconds. */
const ITERATIONS_MAX = 5_000_000

/** Reads a PKCS#12 store. Throws WrongPassword, or SyntaxError if the store is corrupt or of an unsupported kind. */
export function readPkcs12(bytes: Uint8Array, password: string): KeyStoreContents {
  const [, authSafe, mac] = derChildren(parseDerValues(bytes)[0])
  const safes = dataOf(authSafe)
  if (mac !== undefined) checkMac(mac, safes, password)
  const found = { certificates: [] as Uint8Array[], keys: [] as Uint8Array[] }
  for (const safe of derChildren(parseDerValues(safes)[0])) {
    const bags = derObjectId(derChildren(safe)[0]) === Id.data ? dataOf(safe) : decryptedContentOf(safe, password)
    for (const bag of derChildren(parseDerValues(bags)[0])) takeBag(bag, password, found)
  }
  return found
}

/**
 * Returns the certificates that are not encrypted, without the integrity check, as Java does if it has no password.
 * Throws SyntaxError.
 */
export function unencryptedCertificatesOf(bytes: Uint8Array): readonly Uint8Array[] {
  const [, authSafe] = derChildren(parseDerValues(bytes)[0])
  return derChildren(parseDerValues(dataOf(authSafe))[0])
    .filter((safe) => derObjectId(derChildren(safe)[0]) === Id.data)
    .flatMap((safe) => derChildren(parseDerValues(dataOf(safe))[0]))
    .map((bag) => derChildren(bag))
    .filter(([type]) => derObjectId(type) === Id.certificateBag)
    .map(([, held]) => certificateOf(derChildren(held, derContextTag(0))[0]))
}

function certificateOf(bagValue: DerValue | undefined): Uint8Array {
  const [certificate] = derChildren(derChildren(bagValue)[1], derContextTag(0))
  return derContent(certificate, DerTag.octets)
}

function takeBag(
  bag: DerValue,
  password: string,
  found: { readonly certificates: Uint8Array[]; readonly keys: Uint8Array[] },
): void {
  const [type, held] = derChildren(bag)
  const [value] = derChildren(held, derContextTag(0))
  switch (derObjectId(type)) {
    case Id.certificateBag:
      found.certificates.push(certificateOf(value))
      return
    case Id.keyBag:
      if (value !== undefined) found.keys.push(value.whole)
      return
    case Id.encryptedKeyBag: {
      const [algorithm, encrypted] = derChildren(value)
      found.keys.push(decrypted(algorithm, derContent(encrypted, DerTag.octets), password))
      return
    }
    default:
    // Ignore CRLs and secret keys.
  }
}

function dataOf(info: DerValue | undefined): Uint8Array {
  const [type, held] = derChildren(info)
  if (derObjectId(type) !== Id.data) throw new SyntaxError('it is signed with a key, not a password')
  return derContent(derChildren(held, derContextTag(0))[0], DerTag.octets)
}

function decryptedContentOf(info: DerValue, password: string): Uint8Array {
  const [type, held] = derChildren(info)
  if (derObjectId(type) !== Id.encryptedData) {
    throw new SyntaxError('it is encrypted with a key, not a password')
  }
  const [, content] = derChildren(derChildren(held, derContextTag(0))[0])
  const [, algorithm, encrypted] = derChildren(content)
  return decrypted(algorithm, derContent(encrypted, derContextTag(0, 'plain')), password)
}

function decrypted(algorithm: DerValue | undefined, bytes: Uint8Array, password: string): Uint8Array {
  const decipher = decipherOf(algorithm, password)
  try {
    return new Uint8Array(Buffer.concat([decipher.update(bytes), decipher.final()]))
  } catch (error) {
    throw new WrongPassword('the password does not decrypt it', { cause: error })
  }
}

function decipherOf(algorithm: DerValue | undefined, password: string): ReturnType<typeof createDecipheriv> {
  const { cipher, key, iv } = cipherOf(algorithm, password)
  try {
    return createDecipheriv(cipher, key, iv)
  } catch (error) {
    if ((error as { code?: string }).code === 'ERR_OSSL_EVP_UNSUPPORTED') throw unreadable(cipher)
    throw error
  }
}

function cipherOf(
  algorithm: DerValue | undefined,
  password: string,
): { readonly cipher: string; readonly key: Uint8Array; readonly iv: Uint8Array } {
  const [type, parameters] = derChildren(algorithm)
  const id = derObjectId(type)
  const old = OLD_CIPHERS[id]
  if (old !== undefined) {
    const [salt, count] = derChildren(parameters)
    const made = (purpose: number, length: number): Uint8Array =>
      derivedKey(SHA1, {
        purpose,
        password,
        length,
        iterations: iterationsOf(count),
        salt: derContent(salt, DerTag.octets),
      })
    return { cipher: old.name, key: made(1, old.keyBytes), iv: made(2, 8) }
  }
  if (id !== Id.pbes2) throw unreadable(id)
  const [derivation, scheme] = derChildren(parameters)
  const [derivationType, settings] = derChildren(derivation)
  const [schemeType, iv] = derChildren(scheme)
  const cipher = CIPHERS[derObjectId(schemeType)]
  if (derObjectId(derivationType) !== Id.pbkdf2) throw unreadable(derObjectId(derivationType))
  if (cipher === undefined) throw unreadable(derObjectId(schemeType))
  const [salt, count, ...others] = derChildren(settings)
  const hmac = others.find(({ tag }) => tag === DerTag.sequence)
  const digest = hmac === undefined ? 'sha1' : HMACS[derObjectId(derChildren(hmac)[0])]
  if (digest === undefined) throw unreadable(derObjectId(derChildren(hmac)[0]))
  const saltBytes = derContent(salt, DerTag.octets)
  const key = pbkdf2Sync(password, saltBytes, iterationsOf(count), cipher.keyBytes, digest)
  return { cipher: cipher.name, key, iv: derContent(iv, DerTag.octets) }
}

const unreadable = (id: string): SyntaxError => new SyntaxError(`it is encrypted with an unsupported algorithm (${id})`)

function iterationsOf(value: DerValue | undefined): number {
  const count = value === undefined ? 1 : derInteger(value)
  if (count >= 1 && count <= ITERATIONS_MAX) return count
  throw new SyntaxError(`its key derivation has an unsupported iteration count of ${count}`)
}

function checkMac(mac: DerValue, content: Uint8Array, password: string): void {
  const [digest, salt, count] = derChildren(mac)
  const [algorithm, expected] = derChildren(digest)
  const facts = HASHES[derObjectId(derChildren(algorithm)[0])]
  if (facts === undefined) throw unreadable(derObjectId(derChildren(algorithm)[0]))
  const expectedBytes = derContent(expected, DerTag.octets)
  const key = derivedKey(facts, {
    purpose: 3,
    password,
    length: expectedBytes.length,
    iterations: iterationsOf(count),
    salt: derContent(salt, DerTag.octets),
  })
  const actual = createHmac(facts.name, key).update(content).digest()
  // The comparison need not be constant-time, because the input is a local keystore file, not data from a remote
  // client.
  if (Buffer.compare(actual, expectedBytes) !== 0) throw new WrongPassword('the password does not decrypt it')
}

/** The PKCS#12 key derivation function (RFC 7292, appendix B.2). */
function derivedKey(
  { name, blockBytes }: HashFacts,
  options: {
    /** What to derive: 1 for an encryption key, 2 for an IV, 3 for a MAC key. */
    readonly purpose: number
    readonly password: string
    readonly salt: Uint8Array
    readonly iterations: number
    readonly length: number
  },
): Uint8Array {
  const { purpose, password, salt, iterations, length } = options
  const secret = Buffer.from(`${password}\0`, 'utf16le').swap16()
  const input = Buffer.concat([repeated(salt, blockBytes), repeated(secret, blockBytes)])
  const made: Buffer[] = []
  for (let bytes = 0; bytes < length; bytes += made[0]!.length) {
    let digest = Buffer.concat([Buffer.alloc(blockBytes, purpose), input])
    for (let i = 0; i < iterations; i++) digest = hash(name, digest, 'buffer')
    made.push(digest)
    addToBlocks(input, repeated(digest, blockBytes).subarray(0, blockBytes))
  }
  return new Uint8Array(Buffer.concat(made).subarray(0, length))
}

/** Repeats `bytes` to fill a whole number of blocks. */
function repeated(bytes: Uint8Array, blockBytes: number): Buffer {
  const filled = Buffer.alloc(Math.ceil(bytes.length / blockBytes) * blockBytes)
  for (let i = 0; i < filled.length; i++) filled[i] = bytes[i % bytes.length]!
  return filled
}

/** Adds `summand` + 1 to each block in place, treating both as big-endian integers. */
function addToBlocks(blocks: Buffer, summand: Uint8Array): void {
  for (let end = blocks.length; end > 0; end -= summand.length) {
    let carry = 1
    for (let i = 1; i <= summand.length; i++) {
      carry += blocks[end - i]! + summand[summand.length - i]!
      blocks[end - i] = carry & 0xff
      carry >>= 8
    }
  }
}
