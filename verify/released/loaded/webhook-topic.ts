// A topic that a loaded upgrade creates with the released build: it has a webhook secret, validates its values, and
// is ordered by key.

import assert from 'node:assert/strict'
import { postEvents, signatureHeaders } from '#node/admin/testing/post-events.ts'
import type { Site } from './site.ts'

const TOPIC = 'payments'
const SCHEME = 'github'
const SCHEMA = '{"required": ["amount"]}'
const CONFIGS = {
  'chronik.value.schema.subject': `${TOPIC}-value`,
  'chronik.value.payload.validation': 'reject',
  'chronik.share.ordering': 'key',
}

/** Returns the webhook secret. */
export async function createWebhookTopic(site: Site, program: string): Promise<string> {
  await site.run(program, `schema register ${TOPIC}-value - --type json`, SCHEMA)
  const configs = Object.entries(CONFIGS).map(([name, value]) => `--config ${name}=${value}`)
  await site.run(program, `topic create ${TOPIC} --partitions 1 ${configs.join(' ')}`)
  return (await site.run(program, `webhook set ${TOPIC} --scheme ${SCHEME} --generate`)).trim()
}

export async function checkWebhookTopic(site: Site, secret: string): Promise<void> {
  const address = { host: '127.0.0.1', port: site.nodes.httpPort(1) }
  const errorOfPost = async (key: string, body: string): Promise<string | undefined> => {
    const headers = signatureHeaders(SCHEME, key, body, { atMs: Date.now() })
    return (await postEvents(address, { topic: TOPIC, headers, body })).error?.code
  }
  assert.equal(await errorOfPost(secret, '{"amount": 1}'), undefined)
  assert.equal(await errorOfPost('another secret', '{"amount": 1}'), 'UNAUTHORIZED')
  assert.equal(await errorOfPost(secret, '{}'), 'INVALID_RECORD')
  const { configs } = await site.get<{ configs: { name: string; value: string }[] }>(`/api/v1/topics/${TOPIC}/configs`)
  assert.partialDeepStrictEqual(Object.fromEntries(configs.map(({ name, value }) => [name, value])), CONFIGS)
}
