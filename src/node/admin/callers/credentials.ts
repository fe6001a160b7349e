// Extracts credentials from the headers of an HTTP request.

import type { HttpRequest } from '#foundation/env/http.ts'
import type { RequestEntryPoint } from '#foundation/security/acls/authorizer.ts'
import { CONSOLE_HEADER } from '../api-path.ts'

/** The name of the port in logs and audit records. */
export const HTTP_LISTENER = 'HTTP'

/** Whether the request came from the console. Like a client id, this is self-reported and not verified. */
export function requestSourceOf({ headers }: Pick<HttpRequest, 'headers'>): RequestEntryPoint {
  return headers[CONSOLE_HEADER] === undefined ? 'http' : 'console'
}

export interface BasicCredentials {
  readonly user: string
  readonly password: string
}

export function bearerTokenOf({ headers }: Pick<HttpRequest, 'headers'>): string | undefined {
  return /^Bearer +(\S+)$/i.exec(headers['authorization'] ?? '')?.[1]
}

/** Parses `Authorization: Basic …`. Returns undefined if the header is absent, and null if it is malformed. */
export function basicCredentialsOf({ headers }: Pick<HttpRequest, 'headers'>): BasicCredentials | null | undefined {
  const header = headers['authorization'] ?? ''
  if (!/^Basic( |$)/i.test(header)) return undefined
  const text = Buffer.from(header.slice('Basic '.length), 'base64').toString('utf8')
  const at = text.indexOf(':')
  return at <= 0 ? null : { user: text.slice(0, at), password: text.slice(at + 1) }
}

export function readRequestCookie({ headers }: Pick<HttpRequest, 'headers'>, name: string): string | undefined {
  const pairs = headers['cookie']?.split(';').map((pair) => pair.trim())
  return pairs?.find((pair) => pair.startsWith(`${name}=`))?.slice(name.length + 1)
}
