// Delegation tokens (KIP-48) let their holder authenticate as the owner for a limited time, without the owner's
// password. A token's secret is derived from its id and a key that only the nodes have, so the secret is never stored.

import { createHmac } from 'node:crypto'
import type { Principal } from './principal.ts'
import {
  deriveScramCredential,
  scramSaltFrom,
  saltPassword,
  SCRAM_ITERATIONS,
  type ScramCredential,
  type ScramMechanism,
} from '../sasl/scram-credential.ts'

export interface DelegationToken {
  readonly id: string
  /** The principal that the token authenticates as. */
  readonly owner: Principal
  /** The principal that requested the token. */
  readonly requester: Principal
  /** The principals that may renew and expire the token, besides the owner. */
  readonly renewers: readonly Principal[]
  /** The issue time. All of a token's times are wall-clock milliseconds. */
  readonly madeMs: number
  /** The expiry time, unless the token is renewed. */
  readonly expiresMs: number
  /** The end of the token's maximum lifetime, beyond which it cannot be renewed. */
  readonly endsMs: number
}

export const isSamePrincipal = (a: Principal, b: Principal): boolean => a.type === b.type && a.name === b.name

type TokenParties = Pick<DelegationToken, 'owner' | 'requester' | 'renewers'>

export const partiesOfToken = ({ owner, requester, renewers }: TokenParties): Principal[] => [
  owner,
  requester,
  ...renewers,
]

/** Whether the principal is the owner or a renewer, and so may describe, renew and expire the token without an ACL. */
export const isTokenOwnerOrRenewer = ({ owner, renewers }: DelegationToken, somebody: Principal): boolean =>
  [owner, ...renewers].some((principal) => isSamePrincipal(principal, somebody))

/** Derives a token's HMAC, the secret that its holder presents, as Kafka does. */
export function tokenSecret(key: string, id: string): Uint8Array {
  return new Uint8Array(createHmac('sha512', key).update(id, 'utf8').digest())
}

/**
 * Derives a delegation token's SCRAM credential, which takes a millisecond or more. The SCRAM password is the token's
 * HMAC in base64, as Kafka's tools print it.
 */
export function tokenCredential(mechanism: ScramMechanism, secret: Uint8Array): ScramCredential {
  const password = Buffer.from(secret).toString('base64')
  const salt = scramSaltFrom(createHmac('sha512', secret).update(`salt ${mechanism}`).digest())
  const options = { salt, iterations: SCRAM_ITERATIONS.min }
  return deriveScramCredential(mechanism, saltPassword(mechanism, password, options), options)
}
