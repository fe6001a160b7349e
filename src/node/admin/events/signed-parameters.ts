// The key and headers of a signed post. No signature covers the URL, so anyone with a captured post could repeat it with
// others. The topic therefore stores the parameters of its first signed post, and they apply to all later ones.

import {
  NO_WEBHOOK_PARAMETERS,
  WEBHOOK_PARAMETERS_CONFIG,
  webhookParametersProblem,
} from '#foundation/base/config/topic/webhook-configs.ts'
import { ApiError } from '../errors.ts'
import type { EventOptions } from './posted-events.ts'

export interface SignedParameters extends Omit<EventOptions, 'recordBytesMax'> {
  /** Whether a post may be a CloudEvent in binary mode, whose HTTP headers give the record's key and headers. */
  readonly cloudEvents: boolean
}

/** The canonical value of `WEBHOOK_PARAMETERS_CONFIG`. Throws ApiError. */
export function signedParametersText(parameters: SignedParameters): string {
  const { key, keyHeader, keyPointer, keyOptional, headers, cloudEvents } = parameters
  const text = Object.entries({ key, keyHeader, keyPointer, keyOptional, headers, cloudEvents })
    .filter(([, value]) => value !== undefined && value !== false)
    .map(([name, value]) => `${name}=${encodeURIComponent(value!).replaceAll('%2F', '/').replaceAll('%2C', ',')}`)
    .join('&')
  const problem = webhookParametersProblem(text)
  if (problem !== undefined) throw new ApiError('BAD_REQUEST', `the parameters of a signed post: ${problem}`)
  return text === '' ? NO_WEBHOOK_PARAMETERS : text
}

/**
 * Returns the parameters for a post that has `asked`, where `stored` is the topic's config. Throws ApiError if it has
 * others, or none: a replay may have stored them, and must not choose the keys of the real sender's events.
 */
export function signedParametersOf(stored: string, asked: SignedParameters): SignedParameters {
  if (stored === '') return asked
  const values = new URLSearchParams(stored)
  const parameters = {
    key: values.get('key') ?? undefined,
    keyHeader: values.get('keyHeader') ?? undefined,
    keyPointer: values.get('keyPointer') ?? undefined,
    keyOptional: values.get('keyOptional') === 'true',
    headers: values.get('headers') ?? undefined,
    cloudEvents: values.get('cloudEvents') === 'true',
  }
  const queryOf = (some: SignedParameters): string => signedParametersText({ ...some, cloudEvents: false })
  if (queryOf(asked) === queryOf(parameters) && (parameters.cloudEvents || !asked.cloudEvents)) return parameters
  throw new ApiError(
    'BAD_REQUEST',
    `this topic takes signed posts only with the parameters in its config ${WEBHOOK_PARAMETERS_CONFIG}, so nothing ` +
      `was stored; if the sender has changed, set that config to ${signedParametersText(asked)}`,
  )
}
