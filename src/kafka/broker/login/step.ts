// The result of processing one SASL token from a client.

import type { HiddenGroups } from '#foundation/security/identity/principal.ts'

/** `goes-on`: the client must send another token. `proven`: it is authenticated, and `groups` are its user groups. */
export type SaslStepResult =
  | { readonly kind: 'goes-on'; readonly token: Uint8Array }
  | {
      readonly kind: 'proven'
      readonly token: Uint8Array
      readonly user: string
      readonly groups?: readonly string[] | undefined
      /** The user's groups that this credential does not show, but whose Deny ACLs still apply. */
      readonly hidden?: HiddenGroups
      /** True if the client used a delegation token. */
      readonly isByToken?: true
      /** Wall-clock expiry time. Absent if the credential does not expire. */
      readonly expiresMs?: number
      /** Returns whether the credential is still valid. Absent if it cannot be revoked during the session. */
      readonly counts?: () => boolean
    }
  /** `isUnchecked` means that the credential could not be checked, so the client may retry. */
  | { readonly kind: 'refused'; readonly why: string; readonly isUnchecked?: true }

export type SaslSuccess = Extract<SaslStepResult, { kind: 'proven' }>

/** The state of one login with a mechanism that takes several tokens. */
export interface SaslExchange {
  step(token: Uint8Array): Promise<SaslStepResult>
}

export type SaslExchangeFactory = (clientHost: string) => SaslExchange

export const EMPTY_SASL_TOKEN = new Uint8Array(0)
