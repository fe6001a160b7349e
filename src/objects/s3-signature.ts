// Signature version 4 of AWS, as S3 asks for it in the header `authorization`: it proves who sent a request, and that nobody changed it.

import { createHmac, hash } from 'node:crypto'
import { isoTimeOf } from './iso-time.ts'

export interface S3Keys {
  readonly accessKeyId: string
  readonly secretAccessKey: string
  /** Goes with keys that are good for some hours only. */
  readonly sessionToken?: string | undefined
}

export interface SignableRequest {
  readonly method: string
  readonly host: string
  /** As `encodedPath` made it. */
  readonly path: string
  /** As `encodedQuery` made it. */
  readonly query: string
  /** By lower-case name; all of them are signed. */
  readonly headers: Readonly<Record<string, string>>
  /** SHA-256 in hexadecimal, or `UNSIGNED_PAYLOAD`. */
  readonly payload: string
}

export interface S3Signer {
  readonly keys: S3Keys
  readonly region: string
  readonly nowMs: number
}

/** The checksum, which is signed with the other headers, stands for the bytes. */
export const UNSIGNED_PAYLOAD = 'UNSIGNED-PAYLOAD'

const ALGORITHM = 'AWS4-HMAC-SHA256'

/** The headers of the request with all that the signature adds, but for `host`, which the connection gives. */
export function signedHeaders(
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
  const key = scope
    .split('/')
    .reduce<string | Buffer>((secret, part) => mac(secret, part), `AWS4${keys.secretAccessKey}`)
  const signature = mac(key, toSign).toString('hex')
  return {
    ...headers,
    authorization:
      `${ALGORITHM} Credential=${keys.accessKeyId}/${scope},` + `SignedHeaders=${names},Signature=${signature}`,
  }
}

export function sha256(text: string | Uint8Array): string {
  return hash('sha256', text, 'hex')
}

/** Each word between slashes by itself. */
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

/** All but the unreserved characters of RFC 3986. */
function encoded(text: string): string {
  return encodeURIComponent(text).replaceAll(/[!'()*]/g, (char) => `%${char.charCodeAt(0).toString(16).toUpperCase()}`)
}

const mac = (key: string | Buffer, text: string): Buffer => createHmac('sha256', key).update(text).digest()
