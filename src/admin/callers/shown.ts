// What a request shows of who sends it.

import type { HttpRequest } from '../../env/http.ts'
import type { Via } from '../../security/authorizer.ts'
import { CONSOLE_HEADER } from '../api-path.ts'

/** The name of the port in logs and audit records. */
export const HTTP_LISTENER = 'HTTP'

/** As the caller states it, like a client id. */
export function viaOf({ headers }: Pick<HttpRequest, 'headers'>): Via {
  return headers[CONSOLE_HEADER] === undefined ? 'http' : 'console'
}

export interface PasswordShown {
  readonly user: string
  readonly password: string
}

/** Of `Authorization: Bearer …`. */
export function bearerIn({ headers }: Pick<HttpRequest, 'headers'>): string | undefined {
  return /^Bearer +(\S+)$/i.exec(headers['authorization'] ?? '')?.[1]
}

/** Of `Authorization: Basic …`. Undefined: there is none. Null: it can't be read. */
export function passwordIn({ headers }: Pick<HttpRequest, 'headers'>): PasswordShown | null | undefined {
  const header = headers['authorization'] ?? ''
  if (!/^Basic( |$)/i.test(header)) return undefined
  const text = Buffer.from(header.slice('Basic '.length), 'base64').toString('utf8')
  const at = text.indexOf(':')
  return at <= 0 ? null : { user: text.slice(0, at), password: text.slice(at + 1) }
}

/** Undefined where it was not sent. */
export function cookieIn({ headers }: Pick<HttpRequest, 'headers'>, name: string): string | undefined {
  const pairs = (headers['cookie'] ?? '').split(';').map((pair) => pair.trim())
  return pairs.find((pair) => pair.startsWith(`${name}=`))?.slice(name.length + 1)
}
