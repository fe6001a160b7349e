// Writes and checks a push endpoint of a fixture of feature level 39: a delivered record, one that awaits a retry, a dead letter,
// and the endpoint's last error. The topic's last record has the `webhook-id`s of the failed requests, which must never change.

import assert from 'node:assert/strict'
import { mkdtempDisposableSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { PushReceiver } from '../../harness/push-process.ts'
import { PUSH_ERRORS_TOPIC } from '#foundation/base/features/push-terms.ts'
import { consumeAllValues } from '#node/server/testing/transaction-script.ts'
import { pushDeadLetterTopicOf, pushGroupOf } from '#side-processes/push/endpoint-settings.ts'
import { type FixtureEndpoints, produceValue, requestJson, until, untilCreated, waitForValues } from './features.ts'
import { FEATURE_PREFIX } from './fixture.ts'
import { actOnRetry, createQueue } from './job-clients.ts'

export const PUSHED_TOPIC = `${FEATURE_PREFIX}pushed`
const ENDPOINT = 'fixture'
const OF_GROUP = { group: pushGroupOf(ENDPOINT), topic: PUSHED_TOPIC }
const ERROR = 'the endpoint responded with status 500'

/** Runs `chronik push run` until it has sent `count` bodies and `then` has ended. Returns the `webhook-id` of each body. */
async function push(
  { bootstrap }: FixtureEndpoints,
  { count, failing = [] }: { readonly count: number; readonly failing?: readonly string[] },
  then?: () => Promise<void>,
): Promise<Record<string, unknown>> {
  const ids: Record<string, unknown> = {}
  using directory = mkdtempDisposableSync(path.join(tmpdir(), 'chronik-fixture-push-'))
  using receiver = await PushReceiver.start(({ headers }, body, response) => {
    ids[body] = headers['webhook-id']
    response.writeHead(failing.includes(body) ? 500 : 200).end()
  })
  const pusher = receiver.startPusher(directory.path, bootstrap, {
    [ENDPOINT]: { topic: PUSHED_TOPIC, backoff: '24h' },
  })
  try {
    await pusher.until(`${count} requests`, () => Object.keys(ids).length >= count, { timeoutMs: 60_000, pollMs: 50 })
    await then?.()
  } finally {
    await pusher.stop()
  }
  return ids
}

/** Runs before the nodes restart and the backup is taken. */
export async function writePushEndpoint(nodes: FixtureEndpoints, replicationFactor: number): Promise<void> {
  const { cluster } = nodes
  await createQueue(cluster, PUSHED_TOPIC, replicationFactor)
  for (const value of ['retrying', 'dead', 'delivered']) await produceValue(cluster, PUSHED_TOPIC, value)
  const { retrying, dead } = await push(nodes, { count: 3, failing: ['retrying', 'dead'] }, async () => {
    await untilCreated(cluster, PUSH_ERRORS_TOPIC)
    await until(cluster, 'the last error', async () =>
      (await consumeAllValues(cluster, PUSH_ERRORS_TOPIC)).includes(ERROR),
    )
  })
  await actOnRetry(nodes, 'give-up', { ...OF_GROUP, offset: 1 })
  await waitForValues(cluster, pushDeadLetterTopicOf(PUSHED_TOPIC, ENDPOINT), ['dead'])
  await produceValue(cluster, PUSHED_TOPIC, JSON.stringify({ retrying, dead }))
}

/** On the last start from a fixture, and after a restore: sends everything that was not delivered. */
export async function resumePushEndpoint(nodes: FixtureEndpoints): Promise<void> {
  const error = await requestJson(nodes, `GET /api/v1/topics/${PUSH_ERRORS_TOPIC}/keys/${ENDPOINT}`)
  assert.ok(JSON.stringify(error).includes(ERROR))
  const noted = (await consumeAllValues(nodes.cluster, PUSHED_TOPIC)).at(-1)!
  await actOnRetry(nodes, 'retry', { ...OF_GROUP, offset: 0 })
  await requestJson(nodes, `POST /api/v1/groups/${OF_GROUP.group}/redrive`, { execute: true })
  const { [noted]: _, ...ids } = await push(nodes, { count: 3 })
  assert.deepEqual(ids, JSON.parse(noted))
}
