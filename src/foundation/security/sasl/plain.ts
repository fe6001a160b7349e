// The single message of SASL/PLAIN (RFC 4616), which holds the user name and password in clear text.

import { tryDecodeUtf8 } from '#foundation/base/try-parse.ts'
import { equalMacs, hmacSha256 } from '../crypto/mac.ts'

export interface PlainLogin {
  readonly user: string
  readonly password: string
}

/** Returns undefined if the message is malformed or its authorization id is another user. */
export function readPlainToken(token: Uint8Array): PlainLogin | undefined {
  const text = tryDecodeUtf8(token)
  const [authorizationId, user, password, ...more] = text?.split('\0') ?? []
  if (authorizationId === undefined || !user || !password || more.length > 0) return undefined
  if (authorizationId !== '' && authorizationId !== user) return undefined
  return { user, password }
}

/**
 * Whether `login` is one of `listed`. The time that this takes reveals neither the password nor whether the user
 * exists.
 */
export function isListedPlainLogin(listed: readonly PlainLogin[], login: PlainLogin): boolean {
  const digestOf = (login: PlainLogin): Uint8Array => hmacSha256(new Uint8Array(1), [encodeSaslPlainMessage(login)])
  const known = listed.findLast(({ user }) => user === login.user)
  return equalMacs(digestOf(known ?? login), digestOf(login)) && known !== undefined
}

export const encodeSaslPlainMessage = ({ user, password }: PlainLogin): Uint8Array =>
  new TextEncoder().encode(`\0${user}\0${password}`)
