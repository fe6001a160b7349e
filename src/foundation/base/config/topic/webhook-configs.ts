// What a topic remembers of its webhook apart from the secret (decision 0222). As configs, these reach a restored, linked
// or exported copy of the topic, which the secret does not.

import { DEDUPLICATION_TTL_MS_MAX } from '../../features/unique-job-terms.ts'
import { booleanConfig, longConfig, stringConfig } from '../definition.ts'

export const SIGNATURE_REQUIRED_CONFIG = 'chronik.webhook.signature.required'
export const WEBHOOK_PARAMETERS_CONFIG = 'chronik.webhook.parameters'

/** The value of `WEBHOOK_PARAMETERS_CONFIG` that asks for no key and no headers. */
export const NO_WEBHOOK_PARAMETERS = 'none'
export const WEBHOOK_PARAMETERS_LENGTH_MAX = 4_000

const KEY_PARAMETERS = ['key', 'keyHeader', 'keyPointer']
const FLAGS = ['keyOptional', 'cloudEvents', 'fromUrl']
const PARAMETERS = [...KEY_PARAMETERS, 'headers', ...FLAGS]

export function webhookParametersProblem(text: string): string | undefined {
  if (text.length > WEBHOOK_PARAMETERS_LENGTH_MAX) return `give at most ${WEBHOOK_PARAMETERS_LENGTH_MAX} characters`
  if (text === NO_WEBHOOK_PARAMETERS) return undefined
  const parameters = new URLSearchParams(text)
  for (const [name, value] of parameters) {
    if (!PARAMETERS.includes(name)) return `${name} is none of ${PARAMETERS.join(', ')}`
    if (parameters.getAll(name).length > 1) return `give ${name} only once`
    if (FLAGS.includes(name) && value !== 'true' && value !== 'false') return `${name} is true or false`
  }
  const keys = KEY_PARAMETERS.filter((name) => parameters.has(name))
  return keys.length > 1 ? `${keys.join(' and ')} exclude each other` : undefined
}

export const webhookTopicConfigs = {
  'chronik.webhook.signature.required': booleanConfig({
    default: false,
    documentation:
      "Whether the topic's events route refuses posts that are neither signed nor authenticated, also while the topic " +
      'has no webhook secret. Setting a secret turns it on.',
  }),
  'chronik.webhook.parameters': stringConfig({
    default: '',
    refuse: webhookParametersProblem,
    documentation:
      'The key and headers of signed posts, as a query string such as `keyPointer=/customer`, or `none`. If it is ' +
      'empty, the next signed post sets it.',
  }),
  'chronik.webhook.deduplication.ms': longConfig({
    default: 0,
    min: 0,
    max: DEDUPLICATION_TTL_MS_MAX,
    documentation:
      'For this long after a signed delivery, or until its record is deleted, the events route acknowledges further ' +
      'deliveries with its `webhook-id` without storing them. With 0, it stores all.',
  }),
}
