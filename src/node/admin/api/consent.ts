// A change that deletes records or moves keys needs the caller's consent, as it needs --yes on the command line.

import * as z from 'zod/mini'
import { ApiError } from '../errors.ts'
import { withDescription } from './fields.ts'

export const consentField = withDescription(
  'Makes the change even if it would be refused with `CONSENT_REQUIRED`.',
  z.optional(z.boolean()),
)

export const consentRequiredError = (warnings: readonly string[]): ApiError =>
  new ApiError('CONSENT_REQUIRED', `${warnings.join('. ')}. Nothing was changed, because that needs "consent": true`)
