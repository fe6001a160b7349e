// From where the API may be used: by callers on this machine unless the operator says otherwise. A web page that such a caller happens to
// look at must not reach it through the browser: neither by a form or script of another site (content type, Origin), nor under a name that
// its owner points at us (Host). So a browser may show by itself who its user is.

import { isLoopback } from '../base/hosts.ts'
import type { HttpRequest } from '../env/http.ts'

export interface Guard {
  /** `loopback`: callers on this machine only. */
  readonly access: 'loopback' | 'all'
  /** Names of this node beside localhost and bare IP addresses, in lower case. */
  readonly names: ReadonlySet<string>
  /** Whether the node's certificate is valid for a name, which makes it one of its names too. */
  readonly isCertified?: (name: string) => boolean
  /** Any host name is accepted from callers that send no Origin header, as browsers do with every request that changes something. */
  readonly anyName?: boolean
  /** The content types of a POST; absent: JSON. */
  readonly mediaTypes?: RegExp
}

export interface Refusal {
  readonly status: 400 | 403 | 415
  readonly code: 'FORBIDDEN' | 'BAD_REQUEST' | 'UNSUPPORTED_MEDIA_TYPE'
  readonly message: string
}

/** Why the request is refused; undefined when it is not. */
export function refuse(request: HttpRequest, guard: Guard): Refusal | undefined {
  const { headers, method, remoteHost, encrypted = false } = request
  if (guard.access === 'loopback' && !isLoopback(remoteHost)) {
    return forbidden('the API accepts only callers on the same machine; set http.api=all to accept remote callers')
  }
  const host = headers['host']
  const name = host === undefined ? undefined : hostName(host)
  if (host === undefined || name === undefined) {
    return { status: 400, code: 'BAD_REQUEST', message: 'the Host header is missing or invalid' }
  }
  const isOwnName = name === 'localhost' || guard.names.has(name) || guard.isCertified?.(name) === true
  const { origin } = headers
  const takesAnyName = guard.anyName === true && origin === undefined
  if (!isAddress(name) && !isOwnName && !takesAnyName) {
    return forbidden(
      `${name} is not a name of this node; use its IP address, or a host name from its listeners, advertised listeners or TLS certificate`,
    )
  }
  // A proxy may have decrypted what comes here in plain text, but not the other way round.
  const isOwn = origin === `https://${host}` || (!encrypted && origin === `http://${host}`)
  if (origin !== undefined && !isOwn) return forbidden(OTHER_SITE)
  const site = headers['sec-fetch-site']
  if (site !== undefined && site !== 'same-origin' && site !== 'none') return forbidden(OTHER_SITE)
  // Browsers ask before they send the other methods for a page of another site, and nobody answers them.
  if (method !== 'POST' && method !== 'PATCH') return undefined
  const type = headers['content-type'] ?? ''
  if ((guard.mediaTypes ?? /^application\/json(\s*;|$)/i).test(type)) return undefined
  return { status: 415, code: 'UNSUPPORTED_MEDIA_TYPE', message: 'send JSON, with content-type: application/json' }
}

const OTHER_SITE = 'cross-site requests are not allowed'

function forbidden(message: string): Refusal {
  return { status: 403, code: 'FORBIDDEN', message }
}

/** Where the console is found encrypted; undefined where the request names no host. */
export function encryptedConsole({ headers }: HttpRequest): string | undefined {
  const { host = '' } = headers
  return hostName(host) === undefined ? undefined : `https://${host}/`
}

/** The name in a Host header, without its port and brackets, in lower case. */
function hostName(host: string): string | undefined {
  const match = /^(?:\[([0-9a-f:.]+)\]|([^:[\]/@\s]+))(?::\d{1,5})?$/i.exec(host)
  return (match?.[1] ?? match?.[2])?.toLowerCase()
}

/** An IP address can't be pointed elsewhere by whoever owns a name. */
function isAddress(name: string): boolean {
  return name.includes(':') || /^\d{1,3}(\.\d{1,3}){3}$/.test(name)
}
