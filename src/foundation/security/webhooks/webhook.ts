// A topic's *webhook*: the secrets with which a sender that can't log in signs its posts to that topic's events route
// (decision 0222). A *scheme* is one provider's way to sign a request.

/** A scheme is stored as its index, so only append to this list. */
export const WEBHOOK_SCHEMES = ['github', 'stripe', 'standard'] as const
export type WebhookScheme = (typeof WEBHOOK_SCHEMES)[number]

export interface WebhookSecret {
  /** As the provider shows it. Verifying an HMAC takes the key itself, so a hash of it would not do. */
  readonly text: string
  readonly createdMs: number
  /** The principal that set it. */
  readonly by: string
}

export interface Webhook {
  readonly scheme: WebhookScheme
  readonly current: WebhookSecret
  /** The secret that a rotation has replaced. It may have expired. */
  readonly previous: (WebhookSecret & { readonly expiresMs: number }) | null
}

export const WEBHOOK_SECRET_LENGTH = { min: 16, max: 256 } as const
export const WEBHOOK_OVERLAP_MS = { default: 24 * 3_600_000, max: 30 * 24 * 3_600_000 } as const

export const WEBHOOK_SECRET_PREFIX = 'whsec_'
const STANDARD_KEY_BYTES_MIN = 16

export const livePreviousSecretOf = ({ previous }: Webhook, nowMs: number): Webhook['previous'] =>
  previous !== null && nowMs < previous.expiresMs ? previous : null

/** The secrets that are accepted now, the current one first. */
export function liveSecretsOf(webhook: Webhook, nowMs: number): readonly WebhookSecret[] {
  const previous = livePreviousSecretOf(webhook, nowMs)
  return previous === null ? [webhook.current] : [webhook.current, previous]
}

/** Returns why the text can't be a secret of the scheme, without quoting it. */
export function webhookSecretProblem(scheme: WebhookScheme, secret: string): string | undefined {
  const { min, max } = WEBHOOK_SECRET_LENGTH
  if (secret.length < min || secret.length > max) return `A webhook secret has ${min} to ${max} characters.`
  if (/\p{Cc}/u.test(secret) || !secret.isWellFormed()) return 'A webhook secret is one line of text.'
  if (scheme === 'stripe' && !secret.startsWith(WEBHOOK_SECRET_PREFIX)) {
    return `Give the signing secret of the Stripe endpoint, which begins with ${WEBHOOK_SECRET_PREFIX}, and not an API key.`
  }
  if (scheme !== 'standard') return undefined
  const [, digits = ''] = /^([A-Za-z0-9+/]+)={0,2}$/.exec(withoutSecretPrefix(secret)) ?? []
  return (digits.length * 3) / 4 >= STANDARD_KEY_BYTES_MIN
    ? undefined
    : `A secret of Standard Webhooks is ${WEBHOOK_SECRET_PREFIX} and the base64 of at least ${STANDARD_KEY_BYTES_MIN} bytes.`
}

export const withoutSecretPrefix = (secret: string): string =>
  secret.startsWith(WEBHOOK_SECRET_PREFIX) ? secret.slice(WEBHOOK_SECRET_PREFIX.length) : secret

/** GitHub sends no payload above 25 MB. Those of the other senders fit the default limits. */
export const GITHUB_BODY_BYTES_MAX = 25 * 1024 * 1024
