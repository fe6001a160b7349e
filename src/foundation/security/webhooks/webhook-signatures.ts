// Reads and verifies the signatures of GitHub, Stripe and Standard Webhooks. Each is an HMAC-SHA256 of the body as it
// was sent, after a preamble that holds the time and the delivery id if the scheme signs them.

import { equalMacs, hmacSha256 } from '../crypto/mac.ts'
import { WEBHOOK_SCHEMES, type WebhookScheme, withoutSecretPrefix } from './webhook.ts'

/** Keyed by lower-case name. Each character of a value is one byte. */
type Headers = Readonly<Record<string, string | undefined>>

/** What a request's headers say about its signature. */
export interface WebhookSignature {
  readonly scheme: WebhookScheme
  /** The signed text before the body. */
  readonly preamble: string
  /** One must match. A sender that is rotating its secret sends several. Empty if the headers are malformed. */
  readonly macs: readonly Uint8Array[]
  /** Absent for GitHub, which signs no time. */
  readonly signedAtMs?: number
}

/** The default of Stripe's libraries, and the limit of those of Standard Webhooks. */
export const WEBHOOK_TOLERANCE_MS = 5 * 60_000

/** Svix sends the headers of Standard Webhooks under its own name. */
export const WEBHOOK_SIGNATURE_HEADERS: Readonly<Record<WebhookScheme, readonly string[]>> = {
  github: ['x-hub-signature-256'],
  stripe: ['stripe-signature'],
  standard: ['webhook-signature', 'svix-signature'],
}

/** Bounds the work for an unverified request. */
const SIGNATURE_PARTS_MAX = 32
const SECONDS = /^\d{1,12}$/
/**
 * Standard Webhooks joins the id, the time and the body with dots. If an id could end in a time or contain one, a
 * replay could move the signed time into the id, and take a later one from the body.
 */
const TIME_IN_ID = /\.\d{10,12}(?:\.|$)/

export const webhookSchemeOf = (headers: Headers): WebhookScheme | undefined =>
  WEBHOOK_SCHEMES.find((scheme) => WEBHOOK_SIGNATURE_HEADERS[scheme].some((name) => headers[name] !== undefined))

/** One of the three headers of Standard Webhooks, from the same family as the signature. */
export const standardWebhookHeader = (headers: Headers, part: 'id' | 'timestamp' | 'signature'): string | undefined =>
  headers[`${headers['webhook-signature'] === undefined ? 'svix' : 'webhook'}-${part}`]

export function readWebhookSignature(scheme: WebhookScheme, headers: Headers): WebhookSignature {
  const malformed = { scheme, preamble: '', macs: [] }
  if (scheme === 'github') {
    return { scheme, preamble: '', macs: hexMacs(valuesAfter('sha256=', [headers['x-hub-signature-256'] ?? ''])) }
  }
  if (scheme === 'stripe') {
    const parts = (headers['stripe-signature'] ?? '').split(',', SIGNATURE_PARTS_MAX).map((part) => part.trim())
    const [time = '', ...otherTimes] = valuesAfter('t=', parts)
    if (!SECONDS.test(time) || otherTimes.length > 0) return malformed
    // Only v1 counts, so that nobody can downgrade a request to another version.
    return { scheme, preamble: `${time}.`, macs: hexMacs(valuesAfter('v1=', parts)), signedAtMs: Number(time) * 1000 }
  }
  const id = standardWebhookHeader(headers, 'id') ?? ''
  const time = standardWebhookHeader(headers, 'timestamp') ?? ''
  if (id === '' || TIME_IN_ID.test(id) || !SECONDS.test(time)) return malformed
  const parts = (standardWebhookHeader(headers, 'signature') ?? '').split(' ', SIGNATURE_PARTS_MAX)
  const macs = valuesAfter('v1,', parts)
    .filter((text) => /^[A-Za-z0-9+/]{43}=$/.test(text))
    .map((text) => Buffer.from(text, 'base64'))
  return { scheme, preamble: `${id}.${time}.`, macs, signedAtMs: Number(time) * 1000 }
}

/** The HMAC key. Stripe's secrets have the same prefix as those of Standard Webhooks, but are not decoded. */
export const webhookKeyOf = (scheme: WebhookScheme, secret: string): Uint8Array =>
  scheme === 'standard' ? Buffer.from(withoutSecretPrefix(secret), 'base64') : Buffer.from(secret)

/** Its time depends on neither the key nor the place at which a wrong signature differs. */
export function isSignedWith(key: Uint8Array, { preamble, macs }: WebhookSignature, body: Uint8Array): boolean {
  const expected = hmacSha256(key, [Buffer.from(preamble, 'latin1'), body])
  return macs.some((mac) => equalMacs(mac, expected))
}

/** The headers that sign a delivery of Standard Webhooks, with each of the keys. */
export function standardWebhookHeaders(
  keys: readonly Uint8Array[],
  { id, nowMs, body }: { readonly id: string; readonly nowMs: number; readonly body: Uint8Array },
): Record<string, string> {
  const time = String(Math.floor(nowMs / 1000))
  const signed = [Buffer.from(`${id}.${time}.`, 'latin1'), body]
  const signatures = keys.map((key) => `v1,${hmacSha256(key, signed).toBase64()}`)
  return { 'webhook-id': id, 'webhook-timestamp': time, 'webhook-signature': signatures.join(' ') }
}

/** Standard Webhooks' endpoint verification. Its key is derived, so a response is no signature of a delivery. */
export function challengeResponseOf(key: Uint8Array, challenge: string): string {
  const verificationKey = hmacSha256(key, [Buffer.from('wev-v1')])
  return `v1,${hmacSha256(verificationKey, [Buffer.from(challenge, 'latin1')]).toBase64()}`
}

/** A time in the future is refused too, because such a request could be replayed until then. */
export const isSignatureFresh = ({ signedAtMs }: WebhookSignature, nowMs: number): boolean =>
  signedAtMs === undefined || Math.abs(Math.floor(nowMs / 1000) * 1000 - signedAtMs) <= WEBHOOK_TOLERANCE_MS

const valuesAfter = (label: string, parts: readonly string[]): string[] =>
  parts.filter((part) => part.startsWith(label)).map((part) => part.slice(label.length))

const hexMacs = (texts: readonly string[]): Uint8Array[] =>
  texts.filter((text) => /^[0-9a-f]{64}$/i.test(text)).map((text) => Buffer.from(text, 'hex'))
