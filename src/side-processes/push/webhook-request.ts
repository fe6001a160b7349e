// Turns a record into the request of a Standard Webhook.

import type { ConsumedRecord } from '#clients/client/consumer/fetched-batch.ts'
import { REDRIVEN_FROM_HEADER } from '#foundation/base/features/queue-terms.ts'
import { idempotencyKeyOf } from '#foundation/records/idempotency-key.ts'
import { standardWebhookHeaders } from '#foundation/security/webhooks/webhook-signatures.ts'
import { type EndpointSettings, pushDeadLetterTopicOf } from './endpoint-settings.ts'

const MEDIA_TYPE = /^[\w.+-]{1,127}\/[\w.+-]{1,127}(?: *;[ -~]{0,255})?$/
const NO_BYTES = new Uint8Array(0)

export interface WebhookRequest {
  readonly headers: Readonly<Record<string, string>>
  readonly body: Uint8Array
}

/** `keys` are the HMAC keys of the endpoint's secrets. Every attempt for a record has the same id. */
export function webhookRequestOf(
  record: ConsumedRecord,
  { name, keys }: { readonly name: string; readonly keys: readonly Uint8Array[] },
  nowMs: number,
): WebhookRequest {
  const body = record.value ?? NO_BYTES
  const id = `${name}_${idempotencyKeyOf(record.partition, record)}`
  const contentType = headerTextOf(record, 'content-type') ?? ''
  const headers = standardWebhookHeaders(keys, { id, nowMs, body })
  return {
    headers: { ...headers, 'content-type': MEDIA_TYPE.test(contentType) ? contentType : 'application/json' },
    body,
  }
}

/** A redrive appends to the topic, so every endpoint reads the record again. Only the one where it failed wants it. */
export function isRedrivenForOther(record: ConsumedRecord, { topic, name }: EndpointSettings): boolean {
  const source = headerTextOf(record, REDRIVEN_FROM_HEADER)?.split('/')[0]
  const prefix = pushDeadLetterTopicOf(topic, '')
  return source?.startsWith(prefix) === true && /^[\w-]+$/.test(source.slice(prefix.length)) && source !== prefix + name
}

function headerTextOf({ headers }: ConsumedRecord, name: string): string | undefined {
  const value = headers.findLast(
    ({ key }) => key.length === name.length && Buffer.from(key).toString().toLowerCase() === name,
  )?.value
  return value === undefined || value === null ? undefined : Buffer.from(value).toString('latin1')
}
