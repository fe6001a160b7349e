// The interface to the system's Kerberos library, through the client's side of GSS-API (RFC 2743). As on the server's
// side (`gssapi.ts`), the security context of a login travels as bytes, so an abandoned login leaves nothing to free.

/** Whose tickets a client presents, and where they come from. The empty string means unset. */
export interface KerberosIdentity {
  /** If unset, the principal of the ticket cache. A keytab needs it. */
  readonly principal: string
  readonly keytab: string
  /** With a keytab too, the ticket cache is tried first. */
  readonly usesTicketCache: boolean
  /** If unset, KRB5CCNAME or the default of krb5.conf applies. */
  readonly ticketCache: string
}

/** Names the principal `service/host`. */
export interface KerberosTarget {
  readonly service: string
  readonly host: string
}

export type GssClientRequest =
  /** Yields the first token of a login with mutual authentication. */
  | { readonly kind: 'start'; readonly identity: KerberosIdentity; readonly target: KerberosTarget }
  /** Yields the only token of a login without mutual authentication. */
  | { readonly kind: 'present'; readonly identity: KerberosIdentity; readonly target: KerberosTarget }
  /** Verifies the server's response to the first token. */
  | {
      readonly kind: 'verify'
      readonly context: Uint8Array
      readonly target: KerberosTarget
      readonly bytes: Uint8Array
    }
  /** Yields a message with its signature, or without it after verifying it. */
  | { readonly kind: 'wrap' | 'unwrap'; readonly context: Uint8Array; readonly bytes: Uint8Array }

export interface GssClientResult {
  readonly kind: 'done'
  readonly bytes: Uint8Array
  /** For the login's next request. It contains the session key. */
  readonly context: Uint8Array
}

export interface GssClientFailure {
  readonly kind: 'failed'
  readonly why: string
  /** `unavailable`: no KDC has responded. `unknown-target`: the KDC has no such service principal. */
  readonly cause: 'unavailable' | 'unknown-target' | 'other'
}

export type GssClientResponse = GssClientResult | GssClientFailure

/** Never rejects. */
export type GssClient = (request: GssClientRequest) => Promise<GssClientResponse>
