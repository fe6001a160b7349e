// How Chronik's commands authenticate to the HTTP port with a Kerberos ticket (decision 0218). Each request has
//
//   Authorization: Chronik-Kerberos TOKEN.SIGNED
//
// Both parts are in base64url. TOKEN is the first GSS-API token for the principal of a Kafka listener, and is valid once.
// SIGNED is the node's fingerprint, wrapped with the token's session key. Without it, a token that was recorded on a Kafka
// connection would be accepted by another node with the same principal.

import type { HttpRequest } from '#foundation/env/http.ts'

const SCHEME = 'Chronik-Kerberos'

export interface SignedTicket {
  readonly token: Uint8Array
  readonly signed: Uint8Array
}

export type TicketVerdict =
  | { readonly kind: 'proven'; readonly user: string }
  /** `isUnchecked` marks a refusal that does not prove the ticket invalid. */
  | { readonly kind: 'refused'; readonly why: string; readonly isUnchecked?: boolean }

export interface TicketVerifier {
  /** The principal for which callers need a ticket. */
  readonly principal: string
  verify(ticket: SignedTicket, expectedMessage: Uint8Array, clientHost: string): Promise<TicketVerdict>
}

/**
 * A Kafka broker reads the first byte of a wrapped message as the chosen security layers (RFC 4752). It is 0, so that
 * whoever receives the header can't use its two parts to log in to a broker.
 */
export const ticketMessageFor = (fingerprint: string): Uint8Array => Buffer.from(`\0${SCHEME} ${fingerprint}`)

export function ticketAuthorization({ token, signed }: SignedTicket): string {
  return `${SCHEME} ${[token, signed].map((bytes) => Buffer.from(bytes).toString('base64url')).join('.')}`
}

/** Undefined if the request has no such header. A malformed one yields a ticket that does not verify. */
export function signedTicketOf({ headers }: Pick<HttpRequest, 'headers'>): SignedTicket | undefined {
  const [scheme, text = ''] = (headers['authorization'] ?? '').split(' ')
  if (scheme?.toLowerCase() !== SCHEME.toLowerCase()) return undefined
  const [token = '', signed = ''] = text.split('.')
  // The copies have no pooled buffer behind them, which would be sent to the library's thread too.
  const decode = (part: string): Uint8Array => new Uint8Array(Buffer.from(part, 'base64url'))
  return { token: decode(token), signed: decode(signed) }
}
