// AWS Signature Version 4 for the `authorization` header of S3 requests. It authenticates the sender and protects the
// request's integrity.

import { hash } from 'node:crypto'
import { hmacSha256 } from '#foundation/security/crypto/mac.ts'
import { isoTimeOf } from './iso-time.ts'

export interface S3Keys {
  readonly accessKeyId: string
  readonly secretAccessKey: string
  /** Present for temporary credentials. */
  readonly sessionToken?: string | undefined
}

export interface SignableRequest {
  readonly method: string
  readonly host: string
  /** Already encoded by `encodedPath`. */
  readonly path: string
  /** Already encoded by `encodedQuery`. */
  readonly query: string
  /** Keyed by lower-case name. All of them are signed. */
  readonly headers: Readonly<Record<string, string>>
  /** SHA-256 in hexadecimal, or `UNSIGNED_PAYLOAD`. */
  readonly payload: string
}

export interface S3Signer {
  readonly keys: S3Keys
  readonly region: string
  readonly nowMs: number
}

/** The payload hash of a streamed body. The signed checksum header protects the bytes instead. */
export const UNSIGNED_PAYLOAD = 'UNSIGNED-PAYLOAD'

const ALGORITHM = 'AWS4-HMAC-SHA256'

/** Returns the request's headers plus those of the signature. Omits `host`, which the HTTP client sets. */
export function signS3RequestHeaders(
  request: SignableRequest,
  { keys, region, nowMs }: S3Signer,
): Readonly<Record<string, string>> {
  const time = isoTimeOf(nowMs).replaceAll(/[-:]|\.\d+/g, '')
  const scope = `${time.slice(0, 8)}/${region}/s3/aws4_request`
  const headers = {
    ...request.headers,
    'x-amz-content-sha256': request.payload,
    'x-amz-date': time,
    ...(keys.sessionToken === undefined ? {} : { 'x-amz-security-token': keys.sessionToken }),
  }
  const lines = Object.entries({ ...headers, host: request.host })
    .map(([name, value]) => [name, value.trim().replaceAll(/ +/g, ' ')] as const)
    .toSorted(([a], [b]) => (a < b ? -1 : 1))
  const names = lines.map(([name]) => name).join(';')
  const canonical = [
    request.method,
    request.path,
    request.query,
    ...lines.map(([name, value]) => `${name}:${value}`),
    '',
    names,
    request.payload,
  ].join('\n')
  const toSign = [ALGORITHM, time, scope, sha256(canonical)].join('\n')
  const key = scope.split('/').reduce(mac, Buffer.from(`AWS4${keys.secretAccessKey}`))
  const signature = Buffer.from(mac(key, toSign)).toString('hex')
  return {
    ...headers,
    authorization:
      `${ALGORITHM} Credential=${keys.accessKeyId}/${scope},` + `SignedHeaders=${names},Signature=${signature}`,
  }
}

export function sha256(text: string | Uint8Array): string {
  return hash('sha256', text, 'hex')
}

/** URI-encodes each path segment and keeps the slashes. */
export function encodedPath(path: string): string {
  return path.split('/').map(encoded).join('/')
}

export function encodedQuery(query: Readonly<Record<string, string>>): string {
  return Object.entries(query)
    .map(([name, value]) => [encoded(name), encoded(value)] as const)
    .toSorted(([a], [b]) => (a < b ? -1 : 1))
    .map(([name, value]) => `${name}=${value}`)
    .join('&')
}

/** Percent-encodes everything except the unreserved characters of RFC 3986. */
function encoded(text: string): string {
  return encodeURIComponent(text).replaceAll(/[!'()*]/g, (char) => `%${char.charCodeAt(0).toString(16).toUpperCase()}`)
}

const mac = (key: Uint8Array, text: string): Uint8Array => hmacSha256(key, [Buffer.from(text)])
