// A change that does harm beyond what it names needs the caller's consent, as it needs a flag on the command line.

import * as z from 'zod/mini'
import { CONSENT_ADVICE } from '../api-path.ts'
import { ApiError } from '../errors.ts'
import { withDescription } from './fields.ts'

export const consentField = withDescription(
  'Makes the change even if it would be refused with `CONSENT_REQUIRED`.',
  z.optional(z.boolean()),
)

/** For a DELETE, which has no body. */
export const consentQuery = z.strictObject({ consent: consentField })

/** Throws ApiError if there is a harm. Call it for a request without `consent`. */
export function refuseHarms(...harms: readonly (string | undefined)[]): void {
  const text = harms.filter((harm) => harm !== undefined).join('. ')
  if (text !== '') throw new ApiError('CONSENT_REQUIRED', `Nothing was changed: ${text}.${CONSENT_ADVICE}`)
}
