// Decides whether a revocation or a logout covers a credential (decision 0159). Every port asks these functions. A
// revocation makes every node refuse the credentials that a user was issued up to that time.

import { X509Certificate } from 'node:crypto'
import type { Principal } from './principal.ts'

export interface Revocation {
  /** Credentials that were issued up to this time are refused. It is wall-clock time at the controller. */
  readonly notBeforeMs: number
  /** The principal that revoked the user. */
  readonly by: string
}

export interface NamedRevocation extends Revocation {
  readonly user: string
}

/** What a revocation has done, and what it has left. */
export interface RevocationReport {
  readonly revocation: NamedRevocation
  readonly hadPassword: boolean
  readonly delegationTokens: number
  /** The number of ACLs that still name the user. */
  readonly acls: number
  readonly warnings: string[]
  /** The user's names on other listeners, which were revoked too. */
  readonly otherNames: string[]
  /** True if the metadata has nothing of that user, so that the name may be mistyped. */
  readonly isUnknown: boolean
  /** OAuth tokens that are issued up to this long after the revocation are refused too. */
  readonly oauthSkewMs: number
}

/** By user name. */
export type Revocations = ReadonlyMap<string, Revocation>

export const CREDENTIAL_REVOKED = 'the user was revoked, and the credential is not known to be newer'

/** `issuedMs` is the earliest time at which the credential may have been issued, or undefined if that is unknown. */
export function isCredentialRevoked(revocations: Revocations, user: string, issuedMs: number | undefined): boolean {
  const revocation = revocations.get(user)
  return revocation !== undefined && (issuedMs === undefined || issuedMs <= revocation.notBeforeMs)
}

/** An OAuth token, or a session that was opened with one. */
export interface RevocableToken {
  readonly user: string
  /**
   * What other listeners of the provider call the user. A revocation of any of these names covers the token on every
   * listener.
   */
  readonly otherNames?: readonly string[] | undefined
  /** See `isCredentialRevoked`. */
  readonly issuedMs?: number | undefined
}

export function isTokenRevoked(revocations: Revocations, { user, otherNames = [], issuedMs }: RevocableToken): boolean {
  return [user, ...otherNames].some((name) => isCredentialRevoked(revocations, name, issuedMs))
}

/** A certificate counts as issued when its validity begins. `certificate` is in DER, and has passed a TLS handshake. */
export function isCertificateRevoked(revocations: Revocations, { name }: Principal, certificate: Uint8Array): boolean {
  if (!revocations.has(name)) return false
  return isCredentialRevoked(revocations, name, new X509Certificate(certificate).validFromDate.getTime())
}

export interface EndedSession {
  readonly id: string
  readonly expiresMs: number
}

/** The console sessions that one user has logged out of. */
export interface Logouts {
  readonly sessions: readonly EndedSession[]
  /** Stands for the sessions that no longer fit the list: every session that expires up to this time has ended. */
  readonly endedThroughMs: number
}

export function isLoggedOut(logouts: Logouts | undefined, { id, expiresMs }: EndedSession): boolean {
  return (
    logouts !== undefined &&
    (expiresMs <= logouts.endedThroughMs || logouts.sessions.some((session) => session.id === id))
  )
}
