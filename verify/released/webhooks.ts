// Writes and checks the fixture data that needs feature level 34: a topic with a webhook secret, and with the previous
// secret of a rotation. From level 39, a second topic has lost its secret, but remembers that it needs signatures, their
// parameters, and the id of a delivery.

import assert from 'node:assert/strict'
import { createTopic } from '#clients/client/admin/topics.ts'
import { type EventPostReply, postEvents, signatureHeaders } from '#node/admin/testing/post-events.ts'
import { readCopies } from '#node/server/testing/schedules.ts'
import { consumeAllValues } from '#node/server/testing/transaction-script.ts'
import { type FixtureEndpoints, requestJson, waitForValues } from './features.ts'
import { FEATURE_PREFIX, type FixtureState } from './fixture.ts'

export const WEBHOOK_TOPIC = `${FEATURE_PREFIX}webhook`
export const DELIVERIES_TOPIC = `${FEATURE_PREFIX}deliveries`
const WEBHOOKS = '/api/v1/cluster/webhooks'
const SCHEME = 'github'
const SECRETS = {
  current: 'the current secret of a fixture',
  previous: 'the previous secret of a fixture',
  wrong: 'a secret that no fixture has',
}

/** The post is anonymous without a secret. Its body is also the id of its delivery. */
function send(
  { cluster, http }: FixtureEndpoints,
  topic: string,
  body: string,
  secret?: string,
): Promise<EventPostReply> {
  const { hostname: host, port } = new URL(`http://${http}`)
  const delivery = { atMs: cluster.env.clock.nowMs(), id: body }
  const headers = secret === undefined ? {} : signatureHeaders(SCHEME, secret, body, delivery)
  return postEvents({ host, port: Number(port) }, { topic, headers, body })
}

/** Posts the secret's name, signed with that secret, and returns the status. */
async function post(nodes: FixtureEndpoints, body: keyof typeof SECRETS): Promise<number> {
  return (await send(nodes, WEBHOOK_TOPIC, body, SECRETS[body])).status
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

/** Gives the topic a secret while it posts an event with each key. Returns how many records each post has stored. */
async function deliver(nodes: FixtureEndpoints, keys: readonly string[], options: object = {}): Promise<unknown[]> {
  const [topic, secret] = [DELIVERIES_TOPIC, SECRETS.current]
  await requestJson(nodes, `POST ${WEBHOOKS}/set`, { topic, scheme: SCHEME, secret, ...options })
  const replies = await Array.fromAsync(keys.values().map((key) => send(nodes, topic, JSON.stringify({ key }), secret)))
  await requestJson(nodes, `POST ${WEBHOOKS}/remove`, { topic })
  return replies.map(({ stored, text }) => stored ?? text)
}

/** Runs before the nodes restart and the backup is taken. */
export async function writeDeliveries(nodes: FixtureEndpoints, replicationFactor: number): Promise<void> {
  const configs = { 'chronik.webhook.deduplication.ms': '86400000' }
  await createTopic(nodes.cluster, { name: DELIVERIES_TOPIC, partitions: 1, replicationFactor, configs })
  assert.deepEqual(await deliver(nodes, ['0'], { parameters: 'keyPointer=/key' }), [1])
}

export async function checkDeliveries(nodes: FixtureEndpoints): Promise<void> {
  const keys = async () => (await readCopies(nodes.cluster, DELIVERIES_TOPIC)).map(({ key }) => key)
  const before = await keys()
  const next = String(before.length)
  assert.equal((await send(nodes, DELIVERIES_TOPIC, 'anonymous')).status, 401)
  assert.deepEqual(await deliver(nodes, ['0', next]), [0, 1])
  assert.deepEqual(await keys(), [...before, next])
}
