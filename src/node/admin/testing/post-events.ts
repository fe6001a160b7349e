// Test support: posts a raw body to a topic's events route, and signs one as each provider does.

import type { NetAddress } from '#foundation/env/network.ts'
import { exchange } from '#foundation/env/node/http/http-exchange.ts'
import { hmacSha256 } from '#foundation/security/crypto/mac.ts'
import type { WebhookScheme } from '#foundation/security/webhooks/webhook.ts'
import { API_PATH } from '../api-path.ts'

export interface EventPost {
  readonly topic: string
  readonly query?: string
  readonly headers?: Readonly<Record<string, string>>
  readonly body: string | Uint8Array
}

export interface EventPostReply {
  readonly status: number
  readonly text: string
  readonly stored?: number
  readonly records?: readonly { readonly partition: number; readonly offset: number }[]
  readonly error?: { readonly code: string; readonly message: string; readonly [field: string]: unknown }
}

/** Unlike `fetch`, it adds no header but Host and User-Agent, and can replace those. Fails with NetError. */
export async function postEvents(to: NetAddress, post: EventPost, timeoutMs = 60_000): Promise<EventPostReply> {
  const bytes = Buffer.from(post.body)
  const { status, body } = await exchange({
    ...to,
    tls: undefined,
    method: 'POST',
    path: `${API_PATH}/topics/${post.topic}/events?${post.query ?? ''}`,
    headers: { ...post.headers, 'content-length': bytes.length },
    body: {
      bytes: bytes.length,
      async *pieces() {
        yield await Promise.resolve(bytes)
      },
    },
    timeoutMs,
    bytesMax: 4 * 1024 * 1024,
  })
  const text = Buffer.from(body).toString()
  return { status, text, ...(JSON.parse(text) as object) }
}

/** The suite `webhooks` signs with the providers' own libraries instead. */
export function signatureHeaders(
  scheme: WebhookScheme,
  secret: string,
  body: string | Uint8Array,
  { atMs, id = 'delivery-1' }: { readonly atMs: number; readonly id?: string },
): Record<string, string> {
  const mac = (key: string | Buffer, preamble: string) =>
    Buffer.from(hmacSha256(Buffer.from(key), [Buffer.from(preamble), Buffer.from(body)]))
  const seconds = String(Math.floor(atMs / 1000))
  if (scheme === 'github') {
    return { 'x-hub-signature-256': `sha256=${mac(secret, '').toString('hex')}`, 'x-github-delivery': id }
  }
  if (scheme === 'stripe')
    return { 'stripe-signature': `t=${seconds},v1=${mac(secret, `${seconds}.`).toString('hex')}` }
  const signature = mac(Buffer.from(secret.replace('whsec_', ''), 'base64'), `${id}.${seconds}.`).toString('base64')
  return { 'webhook-id': id, 'webhook-timestamp': seconds, 'webhook-signature': `v1,${signature}` }
}
