// Sends a Kerberos ticket to the HTTP API, if the address says that it accepts one from this caller. A token is valid
// once, so each request gets its own (`kerberos-callers.ts`).

import { IDENTITY_PATH } from '#node/admin/api-path.ts'
import { ticketAuthorization, ticketMessageFor } from '#node/admin/callers/kerberos-callers.ts'
import { messageOfError } from '#foundation/base/error-text.ts'
import { Failure } from '#foundation/base/failure.ts'
import type { Address } from '#foundation/base/parse-options.ts'
import { escapeControlCharacters } from '#foundation/base/text/visible-text.ts'
import { tryParseJson } from '#foundation/base/try-parse.ts'
import { ClientError } from '#clients/client/client-error.ts'
import type { KerberosLogin } from '#clients/client/kerberos-login.ts'
import { NetError } from '#foundation/env/network.ts'
import type { AdminCliContext } from './admin-client.ts'
import { type HeaderSource, NoCredential } from './http-route.ts'

/** `checkPlaintext` throws unless plain HTTP to the address is allowed. */
export function kerberosHeaderSource(
  { callHttp }: Pick<AdminCliContext, 'callHttp'>,
  login: KerberosLogin,
  checkPlaintext: (address: Address) => void,
): HeaderSource {
  return async (address, { tls, timeoutMs }) => {
    const { status, body } = await callHttp(address, { method: 'GET', path: IDENTITY_PATH, tls, timeoutMs })
    // This code tells the caller that its own request was not sent.
    if (status >= 500) throw new NetError('ECONNREFUSED', `the node is not ready (HTTP status ${status})`)
    const { fingerprint, kerberosPrincipal } = (tryParseJson(body) ?? {}) as Record<string, unknown>
    // The HTTP address is often an IP address, so the node names the host. It can't choose another service.
    const host = /^[^/@]+\/([^/@]+)(@|$)/.exec(typeof kerberosPrincipal === 'string' ? kerberosPrincipal : '')?.[1]
    if (host === undefined || typeof fingerprint !== 'string') return {}
    if (tls === undefined) checkPlaintext(address)
    const ticket = await login.sign(host, ticketMessageFor(fingerprint)).catch((cause: unknown) => {
      const message = escapeControlCharacters(messageOfError(cause))
      throw cause instanceof ClientError ? new Failure(message, { cause }) : new NoCredential(message)
    })
    return { authorization: ticketAuthorization(ticket) }
  }
}
