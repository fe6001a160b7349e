// Converts Kafka-style keystores and truststores (PEM, PKCS#12, JKS) to the PEM that the network layer takes. This
// module does no I/O; the caller supplies the bytes.

import { createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto'
import { certificatesIn } from '#foundation/env/certificates.ts'
import type { TlsIdentity } from '#foundation/env/tls.ts'
import { readJks, WrongKeyPassword } from './jks.ts'
import { type KeyStoreContents, readPkcs12, unencryptedCertificatesOf, WrongPassword } from './pkcs12.ts'

export interface KeyStore {
  readonly bytes: Uint8Array
  /** The configured store type. If it is empty, the type is detected from the content. */
  readonly type: string
  /** The password of a PKCS#12 or JKS store. */
  readonly password: string
}

/**
 * A keystore or truststore is unusable. The message says how to fix it, and is meant to follow the file name and a
 * colon.
 */
export class KeyStoreError extends Error {
  override readonly name = 'KeyStoreError'
}

/**
 * Whether the error says that a store is encrypted and no password is set. Java reads such a truststore as an empty
 * one.
 */
export function isMissingPassword(error: unknown): boolean {
  return error instanceof MissingPassword || (error instanceof KeyStoreError && isMissingPassword(error.cause))
}

class MissingPassword extends KeyStoreError {}

type StoreKind = 'PEM' | 'PKCS12' | 'JKS'

/**
 * Extracts the certificate chain and private key from a keystore, or throws KeyStoreError. `keyPassword` decrypts a
 * separately encrypted key. `separateKey` is a PEM key that is used only if a PEM keystore contains no key.
 */
export function tlsIdentityFromKeyStore(store: KeyStore, keyPassword: string, separateKey?: Uint8Array): TlsIdentity {
  if (kindOf(store) === 'PEM') {
    const key = separateKey === undefined || holdsKey(store.bytes) ? store.bytes : separateKey
    return pemIdentity(store.bytes, key, keyPassword)
  }
  const { certificates, keys } = unpacked(store, keyPassword || store.password)
  const [first] = keys
  if (first === undefined) {
    throw new KeyStoreError('it contains no private key, so it can only be used as a truststore')
  }
  const key = createPrivateKey({ key: Buffer.from(first), format: 'der', type: 'pkcs8' })
  return identity(certificates, key)
}

const holdsKey = (pem: Uint8Array): boolean => new TextDecoder().decode(pem).includes('PRIVATE KEY-----')

/** Builds an identity from PEM certificates and a PEM key, which may be the same text. Throws KeyStoreError. */
export function pemIdentity(certificates: Uint8Array, key: Uint8Array, keyPassword: string): TlsIdentity {
  const text = new TextDecoder().decode(key)
  const found = /-----BEGIN ([A-Z ]*)PRIVATE KEY-----([^]*?)-----END \1PRIVATE KEY-----/.exec(text)
  if (found === null) {
    throw new KeyStoreError('it contains no private key; add a PRIVATE KEY block, or set chronik.ssl.key.location')
  }
  return identity(certificatesIn(certificates), privateKey(withPemLineBreaks(found), keyPassword))
}

/** Restores the line breaks of a PEM key, because a key set on one config line has spaces instead, or no separators. */
function withPemLineBreaks([whole, kind = '', body = '']: readonly string[]): string {
  // Leave a key with PEM headers unchanged, because its line breaks are significant.
  if (whole === undefined || body.includes(':')) return whole ?? ''
  const lines = body.replaceAll(/\s/g, '').match(/.{1,64}/g) ?? []
  return [`-----BEGIN ${kind}PRIVATE KEY-----`, ...lines, `-----END ${kind}PRIVATE KEY-----`].join('\n')
}

/** Returns a truststore's CA certificates as PEM. Throws KeyStoreError. */
export function caCertificatesOf(store: KeyStore): Uint8Array {
  const certificates = kindOf(store) === 'PEM' ? certificatesIn(store.bytes) : trustedIn(store)
  if (certificates.length === 0) throw new KeyStoreError('it contains no certificate')
  return pemOf(certificates.map(certificate))
}

function trustedIn(store: KeyStore): readonly Uint8Array[] {
  try {
    return unpacked(store).certificates
  } catch (error) {
    if (!(error instanceof MissingPassword)) throw error
    const open = explained(store, () => unencryptedCertificatesOf(store.bytes))
    if (open.length === 0) throw error
    return open
  }
}

/** Returns the expiry time of the node's own certificate, in milliseconds since 1970. */
export function certificateExpiryMs({ certificates }: TlsIdentity): number {
  const [own] = certificatesIn(certificates)
  return certificate(own ?? new Uint8Array()).validToDate.getTime()
}

/** The first time at which the certificate, in DER, is not valid any more. Its validity includes its last second. */
export const validityEndMs = (der: Uint8Array): number => new X509Certificate(der).validToDate.getTime() + 1_000

function kindOf({ bytes, type }: KeyStore): StoreKind {
  const [first, second] = bytes
  if (first === 0xce && second === 0xce) {
    throw new KeyStoreError(
      'it is a JCEKS keystore, which is not supported; convert it: keytool ' +
        '-importkeystore -srckeystore OLD -destkeystore NEW.p12 -deststoretype PKCS12',
    )
  }
  // A DER SEQUENCE with a long-form length begins with these bytes, and PEM text does not.
  const isDer = first === 0x30 && second !== undefined && second >= 0x80
  const found: StoreKind = isDer ? 'PKCS12' : first === 0xfe && second === 0xed ? 'JKS' : 'PEM'
  // Like Java, accept PKCS#12 and JKS files under either type name.
  const names = found === 'PEM' ? ['', 'PEM'] : ['', 'PKCS12', 'JKS']
  if (names.includes(type.toUpperCase())) return found
  throw new KeyStoreError(`it is not ${type}; it looks like ${found}`)
}

function unpacked(store: KeyStore, keyPassword?: string): KeyStoreContents {
  const { bytes, password } = store
  const isJks = kindOf(store) === 'JKS'
  return explained(store, () => (isJks ? readJks(bytes, password, keyPassword) : readPkcs12(bytes, password)))
}

/** Turns the errors of the readers into KeyStoreError. */
function explained<T>(store: KeyStore, read: () => T): T {
  try {
    return read()
  } catch (error) {
    if (error instanceof WrongKeyPassword) {
      throw new KeyStoreError('its private key has another password; set it as ssl.key.password', { cause: error })
    }
    if (error instanceof WrongPassword) {
      const remedy = 'set the password of this keystore or truststore'
      if (store.password === '') throw new MissingPassword(`it needs a password; ${remedy}`, { cause: error })
      throw new KeyStoreError(`the password is wrong; ${remedy}`, { cause: error })
    }
    if (!(error instanceof SyntaxError)) throw error
    if (kindOf(store) === 'JKS') throw new KeyStoreError(error.message, { cause: error })
    throw new KeyStoreError(
      `${error.message}; convert it: openssl pkcs12 -legacy -in OLD -out ` +
        'all.pem, then use the PEM file directly or export it to PKCS#12 again',
      { cause: error },
    )
  }
}

function privateKey(pem: string, passphrase: string): KeyObject {
  try {
    return createPrivateKey({ key: pem, passphrase })
  } catch (error) {
    const isEncrypted = pem.includes('ENCRYPTED')
    const why = !isEncrypted
      ? 'its private key is corrupt'
      : passphrase === ''
        ? 'its private key is encrypted; set ssl.key.password'
        : 'ssl.key.password does not decrypt its private key'
    throw new KeyStoreError(why, { cause: error })
  }
}

function certificate(der: Uint8Array): X509Certificate {
  try {
    return new X509Certificate(der)
  } catch (error) {
    throw new KeyStoreError('it contains a corrupt certificate', { cause: error })
  }
}

/**
 * Builds the identity with its chain in order, regardless of the input order: the key's certificate first, then each
 * issuer.
 */
function identity(ders: readonly Uint8Array[], key: KeyObject): TlsIdentity {
  const all = ders.map(certificate)
  const own = all.find((certificate) => certificate.checkPrivateKey(key))
  if (own === undefined) {
    throw new KeyStoreError(
      all.length === 0
        ? 'it contains no certificate; add a CERTIFICATE block'
        : 'its private key matches none of its certificates',
    )
  }
  const chain = [own]
  for (let last = own; ;) {
    const isNew = ({ raw }: X509Certificate): boolean => chain.every((certificate) => !certificate.raw.equals(raw))
    const issuer = all.find((certificate) => isNew(certificate) && last.checkIssued(certificate))
    if (issuer === undefined) break
    chain.push(issuer)
    last = issuer
  }
  return { certificates: pemOf(chain), key: Buffer.from(key.export({ format: 'pem', type: 'pkcs8' })) }
}

function pemOf(certificates: readonly X509Certificate[]): Uint8Array {
  return Buffer.from(certificates.map(String).join(''))
}

export function certificateHostChecker({ certificates }: TlsIdentity): (host: string) => boolean {
  const certificate = new X509Certificate(certificates)
  // Reject a leading dot, which OpenSSL would treat as matching any subdomain.
  return (host) => /^\w[\w.-]*$/.test(host) && certificate.checkHost(host) !== undefined
}
