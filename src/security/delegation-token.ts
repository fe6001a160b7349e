// Delegation tokens (KIP-48): somebody gives others a token by which they log in under the same name, for a while, without the password.
// Its secret follows from its id and a key that only the nodes have, so nothing of it is written down.

import { createHmac } from 'node:crypto'
import type { Principal } from './principal.ts'
import {
  credentialOf,
  saltOf,
  saltPassword,
  SCRAM_ITERATIONS,
  type ScramCredential,
  type ScramMechanism,
} from './sasl/scram-credential.ts'

export interface DelegationToken {
  readonly id: string
  /** Under whose name it logs in. */
  readonly owner: Principal
  /** Who had it made. */
  readonly requester: Principal
  /** Who may renew it and end it, beside the owner. */
  readonly renewers: readonly Principal[]
  /** By the wall clock, as all of its times. */
  readonly madeMs: number
  /** It is good until then, unless it is renewed. */
  readonly expiresMs: number
  /** It can't be renewed beyond. */
  readonly endsMs: number
}

export const isSamePrincipal = (a: Principal, b: Principal): boolean => a.type === b.type && a.name === b.name

/** Who may see it, renew it and end it without a further right. */
export const belongsTo = ({ owner, renewers }: DelegationToken, somebody: Principal): boolean =>
  [owner, ...renewers].some((one) => isSamePrincipal(one, somebody))

/** What a client shows that has the token: as Kafka computes it. */
export function tokenSecret(key: string, id: string): Uint8Array {
  return new Uint8Array(createHmac('sha512', key).update(id, 'utf8').digest())
}

/** Takes a millisecond or more. The password is the secret in base64, as Kafka's tools print it. */
export function tokenCredential(mechanism: ScramMechanism, secret: Uint8Array): ScramCredential {
  const password = Buffer.from(secret).toString('base64')
  const salt = saltOf(createHmac('sha512', secret).update(`salt ${mechanism}`).digest())
  const options = { salt, iterations: SCRAM_ITERATIONS.min }
  return credentialOf(mechanism, saltPassword(mechanism, password, options), options)
}
