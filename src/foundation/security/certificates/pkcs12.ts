// Reads PKCS#12 stores (RFC 7292) from keytool, openssl and other tools, with or without a key.

import { parsePKCS12 } from 'node:crypto'
import { derChildren, derContent, derContextTag, derObjectId, DerTag, type DerValue, parseDerValues } from './der.ts'

// @types/node lacks it.
declare module 'node:crypto' {
  function parsePKCS12(
    bundle: Uint8Array,
    options: { passphrase: string },
  ): { privateKey: KeyObject | null; certificate: X509Certificate | null; additionalCertificates: X509Certificate[] }
}

export interface KeyStoreContents {
  /** The certificates in DER. */
  readonly certificates: readonly Uint8Array[]
  /** The private keys in PKCS#8 DER. */
  readonly keys: readonly Uint8Array[]
}

export class WrongPassword extends Error {
  override readonly name = 'WrongPassword'
}

/** The second is that of a store without an integrity check. */
const WRONG_PASSWORD_CODES = ['ERR_OSSL_PKCS12_MAC_VERIFY_FAILURE', 'ERR_OSSL_BAD_DECRYPT']

/** Reads a PKCS#12 store. Throws WrongPassword, or SyntaxError if the store is corrupt or of an unsupported kind. */
export function readPkcs12(bytes: Uint8Array, passphrase: string): KeyStoreContents {
  try {
    const { privateKey, certificate, additionalCertificates } = parsePKCS12(bytes, { passphrase })
    return {
      certificates: [certificate, ...additionalCertificates].flatMap((x509) => (x509 === null ? [] : [x509.raw])),
      keys: privateKey === null ? [] : [privateKey.export({ format: 'der', type: 'pkcs8' })],
    }
  } catch (cause) {
    const { code = '', message } = cause as NodeJS.ErrnoException
    if (WRONG_PASSWORD_CODES.includes(code)) throw new WrongPassword(message, { cause })
    throw new SyntaxError(message, { cause })
  }
}

const DATA_ID = '1.2.840.113549.1.7.1'
const CERTIFICATE_BAG_ID = '1.2.840.113549.1.12.10.1.3'

/**
 * Returns the certificates that are not encrypted, as Java does if it has no password. Node.js can't skip the integrity
 * check, which needs the password. Throws SyntaxError.
 */
export function unencryptedCertificatesOf(bytes: Uint8Array): readonly Uint8Array[] {
  const [, authSafe] = derChildren(parseDerValues(bytes)[0])
  const safes = entriesOf(authSafe).filter(hasType(DATA_ID))
  const bags = safes.flatMap(entriesOf).filter(hasType(CERTIFICATE_BAG_ID))
  return bags.map((bag) => derContent(valueOf(valueOf(bag)), DerTag.octets))
}

// A safe, a bag and the certificate in a bag are each a type followed by a value.
const hasType = (id: string) => (typed: DerValue) => derObjectId(derChildren(typed)[0]) === id
const valueOf = (typed: DerValue | undefined) => derChildren(derChildren(typed)[1], derContextTag(0))[0]
const entriesOf = (data: DerValue | undefined) =>
  derChildren(parseDerValues(derContent(valueOf(data), DerTag.octets))[0])
