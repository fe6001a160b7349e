// A certificate authority (CA) that signs certificates for nodes and clients (X.509 version 3, RFC 5280, DER-encoded).

import {
  createHash,
  createPrivateKey,
  createPublicKey,
  generateKeyPairSync,
  type KeyObject,
  randomBytes,
  sign,
  X509Certificate,
} from 'node:crypto'
import { isIP } from 'node:net'
import { realTime } from '../real-time.ts'

const SEQUENCE = 0x30
const SET = 0x31
const INTEGER = 0x02
const BIT_STRING = 0x03
const OCTET_STRING = 0x04
const OBJECT_ID = 0x06
const UTF8_STRING = 0x0c
const UTC_TIME = 0x17
const LONG_TIME = 0x18
const BOOLEAN = 0x01
/** Context-specific, constructed DER tags. */
const VERSION = 0xa0
const EXTENSIONS = 0xa3
/** DER tags within a SubjectAltName. */
const DNS_NAME = 0x82
const IP_ADDRESS = 0x87
/** The DER tag within an AuthorityKeyIdentifier. */
const KEY_ID = 0x80

const TRUE = der(BOOLEAN, [Buffer.of(0xff)])
const COMMON_NAME = objectId('550403')
const SUBJECT_KEY_ID = objectId('551d0e')
const KEY_USAGE = objectId('551d0f')
const SUBJECT_ALT_NAME = objectId('551d11')
const BASIC_CONSTRAINTS = objectId('551d13')
const AUTHORITY_KEY_ID = objectId('551d23')
const EXTENDED_KEY_USAGE = objectId('551d25')
const FOR_SERVERS = objectId('2b06010505070301')
const FOR_CLIENTS = objectId('2b06010505070302')
const ECDSA_WITH_SHA256 = der(SEQUENCE, [objectId('2a8648ce3d040302')])
/** KeyUsage bit strings, most significant bit first: keyCertSign with cRLSign, and digitalSignature. */
const SIGNS_CERTIFICATES = Buffer.of(1, 0x06)
const SIGNS_HANDSHAKES = Buffer.of(7, 0x80)

const DAY_MS = 86_400_000
/** Certificates are backdated by this much to allow for clock skew. */
const BACKDATE_MS = DAY_MS

/** A certificate and its key, each in PEM. */
export interface Issued {
  readonly certificate: string
  readonly key: string
}

export interface IssueOptions {
  /** The host names and IP addresses at which clients reach the certificate's owner. */
  readonly hosts: readonly string[]
  readonly days: number
}

export class CertificateAuthority implements Issued {
  readonly certificate: string
  readonly #name: string
  readonly #key: KeyObject

  private constructor(name: string, key: KeyObject, certificate: string) {
    this.#name = name
    this.#key = key
    this.certificate = certificate
  }

  /** A root CA, or with `parent` an intermediate one. */
  static make(name: string, days: number, parent?: CertificateAuthority): CertificateAuthority {
    const { privateKey, publicKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
    const signer = parent ? { name: parent.#name, key: parent.#key } : { name, key: privateKey }
    const certificate = certified({ name, key: publicKey }, days, signer, [
      extension(BASIC_CONSTRAINTS, der(SEQUENCE, [TRUE]), true),
      extension(KEY_USAGE, der(BIT_STRING, [SIGNS_CERTIFICATES]), true),
    ])
    return new CertificateAuthority(name, privateKey, certificate)
  }

  /**
   * Loads a CA that `make` created. Returns undefined for any other kind of certificate, or if the key does not match.
   */
  static from({ certificate, key }: Issued): CertificateAuthority | undefined {
    try {
      const known = new X509Certificate(certificate)
      const name = /^CN=([^\n]+)$/.exec(known.subject)?.[1]
      const own = createPrivateKey(key)
      const isOurs = own.asymmetricKeyType === 'ec' && known.ca && known.checkPrivateKey(own)
      return name !== undefined && isOurs ? new CertificateAuthority(name, own, certificate) : undefined
    } catch {
      // The certificate or key could not be parsed. Node's error adds no useful detail.
      return undefined
    }
  }

  get key(): string {
    return pemOfKey(this.#key)
  }

  /** Whether this CA signed the first certificate in the PEM text. */
  hasSigned(certificate: string): boolean {
    try {
      return new X509Certificate(certificate).verify(createPublicKey(this.key))
    } catch {
      // The text is not a certificate.
      return false
    }
  }

  /**
   * Issues a certificate for client authentication and, if `hosts` is not empty, for server authentication too. A
   * certificate without hosts is client-only, so that a client named after a host cannot impersonate that host.
   */
  issue(name: string, { hosts, days }: IssueOptions): Issued {
    const { privateKey, publicKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
    const names = hosts.map((host) =>
      isIP(host) === 0 ? der(DNS_NAME, [Buffer.from(host)]) : der(IP_ADDRESS, [addressBytes(host)]),
    )
    const purposes = hosts.length === 0 ? [FOR_CLIENTS] : [FOR_SERVERS, FOR_CLIENTS]
    const signer = { name: this.#name, key: this.#key }
    const certificate = certified({ name, key: publicKey }, days, signer, [
      extension(KEY_USAGE, der(BIT_STRING, [SIGNS_HANDSHAKES]), true),
      extension(EXTENDED_KEY_USAGE, der(SEQUENCE, purposes)),
      ...(names.length === 0 ? [] : [extension(SUBJECT_ALT_NAME, der(SEQUENCE, names))]),
    ])
    return { certificate, key: pemOfKey(privateKey) }
  }
}

/** The subject name and hosts of a certificate, for reissuing it. Throws if the text holds no certificate. */
export function issuedTo(certificate: string): { readonly name: string; readonly hosts: string[] } {
  const { subject, subjectAltName = '' } = new X509Certificate(certificate)
  const hosts = subjectAltName.matchAll(/(?:DNS|IP Address):([^,\s]+)/g)
  return { name: subject.replace(/^CN=/, ''), hosts: [...hosts].map(([, host = '']) => host) }
}

interface Party {
  readonly name: string
  readonly key: KeyObject
}

function certified(owner: Party, days: number, signer: Party, extensions: readonly Uint8Array[]): string {
  const nowMs = realTime.nowMs()
  const content = der(SEQUENCE, [
    der(VERSION, [der(INTEGER, [Buffer.of(2)])]),
    // The serial number. Its first byte keeps it positive and free of leading zeros, as DER requires.
    der(INTEGER, [Buffer.concat([Buffer.of(0x40), randomBytes(15)])]),
    ECDSA_WITH_SHA256,
    nameOf(signer.name),
    der(SEQUENCE, [timeOf(nowMs - BACKDATE_MS), timeOf(nowMs + days * DAY_MS)]),
    nameOf(owner.name),
    owner.key.export({ type: 'spki', format: 'der' }),
    der(EXTENSIONS, [
      der(SEQUENCE, [
        extension(SUBJECT_KEY_ID, der(OCTET_STRING, [keyId(owner.key)])),
        extension(AUTHORITY_KEY_ID, der(SEQUENCE, [der(KEY_ID, [keyId(createPublicKey(pemOfKey(signer.key)))])])),
        ...extensions,
      ]),
    ]),
  ])
  const signature = der(BIT_STRING, [Buffer.of(0), sign('sha256', content, signer.key)])
  const lines = der(SEQUENCE, [content, ECDSA_WITH_SHA256, signature])
    .toString('base64')
    .match(/.{1,64}/g)
  return `-----BEGIN CERTIFICATE-----\n${lines?.join('\n')}\n-----END CERTIFICATE-----\n`
}

function der(tag: number, parts: readonly Uint8Array[]): Buffer {
  const content = Buffer.concat(parts)
  const { length } = content
  if (length < 0x80) return Buffer.concat([Buffer.of(tag, length), content])
  const digits = Buffer.from(length.toString(16).padStart(length > 0xff ? 4 : 2, '0'), 'hex')
  return Buffer.concat([Buffer.of(tag, 0x80 | digits.length), digits, content])
}

function objectId(hex: string): Buffer {
  return der(OBJECT_ID, [Buffer.from(hex, 'hex')])
}

function extension(id: Uint8Array, value: Uint8Array, isCritical = false): Buffer {
  return der(SEQUENCE, [id, ...(isCritical ? [TRUE] : []), der(OCTET_STRING, [value])])
}

function nameOf(commonName: string): Buffer {
  const text = der(UTF8_STRING, [Buffer.from(commonName)])
  return der(SEQUENCE, [der(SET, [der(SEQUENCE, [COMMON_NAME, text])])])
}

/** Encodes a time as YYMMDDHHMMSSZ, or with a four-digit year from 2050 on. */
function timeOf(ms: number): Buffer {
  const digits = new Date(ms).toISOString().replaceAll(/[-:T]|\.\d+/g, '')
  return digits < '2050' ? der(UTC_TIME, [Buffer.from(digits.slice(2))]) : der(LONG_TIME, [Buffer.from(digits)])
}

/** Derives the key identifier. X.509 allows any digest of the public key, so this uses truncated SHA-256. */
function keyId(key: KeyObject): Buffer {
  const bytes = key.export({ type: 'spki', format: 'der' })
  return createHash('sha256').update(bytes).digest().subarray(0, 20)
}

function pemOfKey(key: KeyObject): string {
  return key.export({ type: 'pkcs8', format: 'pem' }).toString()
}

function addressBytes(address: string): Buffer {
  if (isIP(address) === 4) return Buffer.from(address.split('.').map(Number))
  // URL parsing normalizes a trailing dotted IPv4 part to hex groups.
  const [start = '', end] = new URL(`http://[${address}]`).hostname.slice(1, -1).split('::')
  const groups = (text = ''): string[] => text.split(':').filter((group) => group !== '')
  const [first, last] = [groups(start), groups(end)]
  const zeros = Array.from({ length: 8 - first.length - last.length }, () => '0')
  const all = [...first, ...zeros, ...last]
  return Buffer.from(all.map((group) => group.padStart(4, '0')).join(''), 'hex')
}
