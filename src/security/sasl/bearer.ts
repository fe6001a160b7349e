// The message of a login with OAUTHBEARER (RFC 7628): a token that somebody else has given to the client.

import { tryDecodeUtf8 } from '../../base/try-parse.ts'

/** Stands behind the header and behind each pair, and once more at the end. */
const SEPARATOR = '\u0001'
const headerForm = /^n,(?:a=([^,\0]*))?,$/i
const pairForm = /^[A-Za-z]+=[^\0]*$/
const tokenForm = /^auth=Bearer +([\w.~+/=-]+)$/i

export interface BearerLogin {
  /** The name under which it wants to act; '' is its own. */
  readonly authorizationId: string
  readonly token: string
}

/** Clients send the token and perhaps some extensions; strangers would send as many parts as the node has time to look at. */
const PARTS_MAX = 100

/** Undefined for what is no such message. */
export function readBearerToken(message: Uint8Array): BearerLogin | undefined {
  const [header = '', ...parts] = (tryDecodeUtf8(message) ?? '').split(SEPARATOR, PARTS_MAX + 1)
  if (parts.length >= PARTS_MAX) return undefined
  const pairs = parts.slice(0, -2)
  const isWhole = parts.length > 2 && parts.slice(-2).every((end) => end === '')
  const named = headerForm.exec(header)
  if (!isWhole || named === null || !pairs.every((pair) => pairForm.test(pair))) return undefined
  const token = pairs.map((pair) => tokenForm.exec(pair)?.[1]).find((one) => one !== undefined)
  return token === undefined ? undefined : { authorizationId: named[1] ?? '', token }
}
