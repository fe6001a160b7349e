// Writes and checks the fixture data that needs feature level 34: a topic with a webhook secret, and with the previous
// secret of a rotation.

import assert from 'node:assert/strict'
import { createTopic } from '#clients/client/admin/topics.ts'
import { postEvents, signatureHeaders } from '#node/admin/testing/post-events.ts'
import { consumeAllValues } from '#node/server/testing/transaction-script.ts'
import { type FixtureEndpoints, requestJson, waitForValues } from './features.ts'
import { FEATURE_PREFIX, type FixtureState } from './fixture.ts'

export const WEBHOOK_TOPIC = `${FEATURE_PREFIX}webhook`
const WEBHOOKS = '/api/v1/cluster/webhooks'
const SCHEME = 'github'
const SECRETS = {
  current: 'the current secret of a fixture',
  previous: 'the previous secret of a fixture',
  wrong: 'a secret that no fixture has',
}

/** Posts the secret's name, signed with that secret, and returns the status. */
async function post({ cluster, http }: FixtureEndpoints, body: keyof typeof SECRETS): Promise<number> {
  const { hostname: host, port } = new URL(`http://${http}`)
  const headers = signatureHeaders(SCHEME, SECRETS[body], body, { atMs: cluster.env.clock.nowMs() })
  return (await postEvents({ host, port: Number(port) }, { topic: WEBHOOK_TOPIC, headers, body })).status
}

/** Runs before the nodes restart and the backup is taken. The previous secret stays valid for a day. */
export async function writeWebhook(nodes: FixtureEndpoints, replicationFactor: number): Promise<void> {
  const topic = WEBHOOK_TOPIC
  await createTopic(nodes.cluster, { name: topic, partitions: 1, replicationFactor })
  await requestJson(nodes, `POST ${WEBHOOKS}/set`, { topic, scheme: SCHEME, secret: SECRETS.previous })
  await requestJson(nodes, `POST ${WEBHOOKS}/rotate`, { topic, secret: SECRETS.current })
  assert.equal(await post(nodes, 'current'), 201)
}

/** Feature level 37 adds configs to a topic that has a secret. */
export function withFinalizedWebhook(state: FixtureState): FixtureState {
  const added = { 'chronik.webhook.parameters': 'none', 'chronik.webhook.signature.required': 'true' }
  const topics = state.topics.map((topic) =>
    topic.name === WEBHOOK_TOPIC ? { ...topic, configs: { ...added, ...topic.configs } } : topic,
  )
  return { ...state, topics }
}

/** A restore brings back the topic's records, but no secret. */
export async function checkWebhook(nodes: FixtureEndpoints, from: 'disk' | 'backup'): Promise<void> {
  const before = await consumeAllValues(nodes.cluster, WEBHOOK_TOPIC)
  assert.equal(before[0], 'current')
  const statuses = [await post(nodes, 'wrong'), await post(nodes, 'previous'), await post(nodes, 'current')]
  assert.deepEqual(statuses, from === 'disk' ? [401, 201, 201] : [401, 401, 401])
  await waitForValues(nodes.cluster, WEBHOOK_TOPIC, from === 'disk' ? [...before, 'previous', 'current'] : before)
  const listed = await requestJson(nodes, `GET ${WEBHOOKS}`)
  if (from === 'disk') assert.partialDeepStrictEqual(listed, { webhooks: [{ topic: WEBHOOK_TOPIC, scheme: SCHEME }] })
  else assert.deepEqual(listed, { webhooks: [] })
}
