// The key and headers of a signed post. No signature covers the URL, so anyone with a captured post could repeat it with
// others. The topic therefore stores them: those that were set with its secret, or else those of its first signed post.

import {
  NO_WEBHOOK_PARAMETERS,
  WEBHOOK_PARAMETERS_CONFIG,
  webhookParametersProblem,
} from '#foundation/base/config/topic/webhook-configs.ts'
import { ApiError } from '../errors.ts'
import type { EventOptions } from './posted-events.ts'

export interface SignedParameters extends Omit<EventOptions, 'recordBytesMax'> {
  /** Whether a post may be a CloudEvent in binary or batch mode, whose HTTP headers shape the records. */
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

/** The same for parameters that a post has brought. They are marked, because that post may be a replay. */
export function pinnedParametersText(parameters: SignedParameters): string {
  const text = signedParametersText(parameters)
  return text === NO_WEBHOOK_PARAMETERS ? text : `${text}&fromUrl=true`
}

/**
 * Returns the parameters for a post that has `asked`, where `stored` is the topic's config. Throws ApiError if it has
 * others. It may have none, unless a post has stored them, because a replay must not choose the real sender's keys.
 */
export function signedParametersOf(stored: string, asked: SignedParameters): SignedParameters {
  if (stored === '') return asked
  const parameters = storedParametersOf(stored)
  const queryOf = (some: SignedParameters): string => signedParametersText({ ...some, cloudEvents: false })
  const isLeftToTopic =
    queryOf(asked) === NO_WEBHOOK_PARAMETERS && new URLSearchParams(stored).get('fromUrl') !== 'true'
  const isSame = isLeftToTopic || queryOf(asked) === queryOf(parameters)
  if (isSame && (parameters.cloudEvents || !asked.cloudEvents)) return parameters
  throw new ApiError(
    'BAD_REQUEST',
    `this topic takes signed posts only with the parameters in its config ${WEBHOOK_PARAMETERS_CONFIG}, so nothing ` +
      `was stored; if the sender has changed, set that config to ${signedParametersText(asked)}`,
  )
}

export function storedParametersOf(stored: string): SignedParameters {
  const values = new URLSearchParams(stored)
  return {
    key: values.get('key') ?? undefined,
    keyHeader: values.get('keyHeader') ?? undefined,
    keyPointer: values.get('keyPointer') ?? undefined,
    keyOptional: values.get('keyOptional') === 'true',
    headers: values.get('headers') ?? undefined,
    cloudEvents: values.get('cloudEvents') === 'true',
  }
}
