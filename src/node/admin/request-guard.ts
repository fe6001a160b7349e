// Restricts the API to local callers unless configured otherwise, and protects against CSRF (Content-Type, Origin) and
// DNS rebinding (Host). These checks make it safe for a browser to send credentials automatically.

import { isLoopback } from '#foundation/base/hosts.ts'
import type { HttpRequest } from '#foundation/env/http.ts'

export interface RequestGuardOptions {
  /** `loopback`: callers on this machine only. */
  readonly access: 'loopback' | 'all'
  /** This node's host names, in lower case. localhost and IP addresses are always accepted. */
  readonly names: ReadonlySet<string>
  /**
   * The console's address in `http.oidc.redirect.url` or `http.public.url`. Its host name and its origin count as this
   * node's.
   */
  readonly publicUrl?: URL | undefined
  /** Whether the node's certificate is valid for a host name. Such a name is accepted too. */
  readonly isCertified?: (name: string) => boolean
  /**
   * Accepts any host name if the request has no Origin header. Browsers send Origin with every state-changing request.
   */
  readonly anyName?: boolean
  /** The accepted content types of a POST. Defaults to JSON. */
  readonly mediaTypes?: RegExp
  /** How to allow another site, on a route where a setting does. */
  readonly otherSiteAdvice?: string
}

export interface GuardRejection {
  readonly status: 400 | 403 | 415
  readonly code: 'FORBIDDEN' | 'BAD_REQUEST' | 'UNSUPPORTED_MEDIA_TYPE'
  readonly message: string
}

export function checkRequestGuard(request: HttpRequest, guard: RequestGuardOptions): GuardRejection | undefined {
  const { headers, method, encrypted = false } = request
  const refusal = checkCallerAddress(request, guard)
  if (refusal !== undefined) return refusal
  const host = headers['host']
  const name = host === undefined ? undefined : hostName(host)
  if (host === undefined || name === undefined) {
    return { status: 400, code: 'BAD_REQUEST', message: 'the Host header is missing or invalid' }
  }
  const { origin } = headers
  const takesAnyName = guard.anyName === true && origin === undefined
  if (!isOwnName(name, guard) && !takesAnyName) {
    return forbidden(
      `${name} is not a name of this node; use its IP address, or a host name from its listeners, advertised ` +
        'listeners or TLS certificate. Behind a proxy, pass the Host header on, and set http.public.url',
    )
  }
  // A plain HTTP request may have an HTTPS origin if a proxy terminates TLS, but the reverse is not valid.
  const isOwn = origin === undefined || origin === `https://${host}` || (!encrypted && origin === `http://${host}`)
  const site = headers['sec-fetch-site']
  const otherSite = guard.otherSiteAdvice === undefined ? OTHER_SITE : `${OTHER_SITE}; ${guard.otherSiteAdvice}`
  if (site !== undefined && site !== 'same-origin' && site !== 'none') return forbidden(otherSite)
  if (!isOwn && origin !== guard.publicUrl?.origin) {
    // A proxy may change the Host header, or drop its port. So trust a browser that declares the request same-origin,
    // unless the name is open to DNS rebinding.
    const originName = hostName(URL.parse(origin)?.host ?? '')
    const isVouchedFor = site === 'same-origin' && originName !== undefined && isOwnName(originName, guard)
    const advice = guard.otherSiteAdvice ?? "behind a proxy, set http.public.url to the console's address"
    if (!isVouchedFor) return forbidden(`${OTHER_SITE}; ${advice}`)
  }
  // Other cross-site methods need a CORS preflight, which is never granted.
  if (method !== 'POST' && method !== 'PATCH') return undefined
  const type = headers['content-type'] ?? ''
  if ((guard.mediaTypes ?? /^application\/json(\s*;|$)/i).test(type)) return undefined
  return { status: 415, code: 'UNSUPPORTED_MEDIA_TYPE', message: 'send JSON, with content-type: application/json' }
}

/**
 * The only check for a signed webhook. The others protect credentials that a browser sends by itself, and a signature is
 * none of those. So a webhook may arrive under any host name, such as a tunnel's.
 */
export function checkCallerAddress(
  { remoteHost }: HttpRequest,
  guard: RequestGuardOptions,
): GuardRejection | undefined {
  if (guard.access === 'all' || isLoopback(remoteHost)) return undefined
  return forbidden(
    'the API accepts only callers on the same machine, through a loopback address; set http.api=all to accept others',
  )
}

/**
 * The identity provider's site sends the browser to the callback, so the login's `state` takes the place of the
 * cross-site checks.
 */
export function checkCallbackGuard(request: HttpRequest, guard: RequestGuardOptions): GuardRejection | undefined {
  return checkRequestGuard({ ...request, headers: { host: request.headers['host'] } }, guard)
}

/**
 * Whether a proxy on this machine may have forwarded the request from another one. A public address of the console or a
 * proxy's header shows that, and no header can disprove it.
 */
export function isFromLocalProxy({ remoteHost, headers }: HttpRequest, publicUrl: URL | undefined): boolean {
  if (!isLoopback(remoteHost)) return false
  if (headers['forwarded'] !== undefined || (publicUrl && !isLoopback(hostName(publicUrl.host) ?? ''))) return true
  return namesOtherMachine(headers['x-forwarded-for']) || namesOtherMachine(headers['x-real-ip'])
}

const namesOtherMachine = (addresses: string | undefined): boolean =>
  addresses?.split(',').some((address) => !isLoopback(address.trim())) === true

const OTHER_SITE = 'cross-site requests are not allowed'

function forbidden(message: string): GuardRejection {
  return { status: 403, code: 'FORBIDDEN', message }
}

export function httpsConsoleUrl({ headers }: HttpRequest): string | undefined {
  const { host = '' } = headers
  return hostName(host) === undefined ? undefined : `https://${host}/`
}

/** The name in a Host header, without its port and brackets, in lower case. */
function hostName(host: string): string | undefined {
  const match = /^(?:\[([0-9a-f:.]+)\]|([^:[\]/@\s]+))(?::\d{1,5})?$/i.exec(host)
  return (match?.[1] ?? match?.[2])?.toLowerCase()
}

function isOwnName(name: string, { names, publicUrl, isCertified }: RequestGuardOptions): boolean {
  if (isAddress(name) || name === 'localhost') return true
  return names.has(name) || name === publicUrl?.hostname || isCertified?.(name) === true
}

/** IP addresses are safe from DNS rebinding. */
function isAddress(name: string): boolean {
  return name.includes(':') || /^\d{1,3}(\.\d{1,3}){3}$/.test(name)
}
