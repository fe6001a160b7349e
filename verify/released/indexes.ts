// Writes and checks a queue with the key index of feature level 38, and the index of ids of level 39. Its first jobs are in the
// runs of both indexes, and the later changes only in the log.

import assert from 'node:assert/strict'
import { KEY_INDEX_CONFIG } from '#foundation/base/config/topic/key-index-configs.ts'
import { TopicKeyReader } from '#clients/keys/key-reader.ts'
import { KEY_INDEX_LIMITS } from '#kafka/key-index/ports.ts'
import { produceAll } from '#node/server/testing/schedules.ts'
import type { FixtureEndpoints } from './features.ts'
import { FEATURE_PREFIX } from './fixture.ts'
import { createQueue, DAY_MS, withClient, withQueue } from './job-clients.ts'

export const INDEXED_QUEUE = `${FEATURE_PREFIX}indexed`
/** A run stores a short key itself, and a long one as a digest. */
const LONG_KEY = 'a key of more than fifteen bytes'
/** Enough log for a run. Unlike as many keys, it takes next to no room in a fixture. */
const FILLER = { bytes: 1_000_000, count: Math.ceil(KEY_INDEX_LIMITS.tableLogBytes / 1_000_000) }
const RELEASED = 'released'
const IDS = {
  unique: { jobId: 'unique' },
  open: { deduplication: { id: 'open' } },
  timed: { deduplication: { id: 'timed', ttl: DAY_MS } },
  released: { deduplication: { id: RELEASED, ttl: DAY_MS } },
}

/** Runs before the nodes restart and the backup is taken. */
export async function writeIndexes(nodes: FixtureEndpoints, replicationFactor: number): Promise<void> {
  const { cluster } = nodes
  const topic = INDEXED_QUEUE
  await createQueue(cluster, topic, replicationFactor, { [KEY_INDEX_CONFIG]: 'true' })
  await withQueue(nodes, topic, async (queue) => {
    for (const key of [LONG_KEY, 'changed', 'deleted']) await queue.add('first', { key })
    for (const [key, ids] of Object.entries(IDS)) await queue.add('first', { key, ...ids })
    const filler = { topic, key: null, value: Buffer.alloc(FILLER.bytes, '.') }
    for (let i = 0; i < FILLER.count; i++) await produceAll(cluster, filler)
    await queue.add('second', { key: 'changed' })
    await produceAll(cluster, { topic, key: Buffer.from('deleted'), value: null })
    await queue.removeDeduplicationKey(RELEASED)
  })
}

/** Adds a job with each id again, and finds by its key whether it was stored. The ids stay as they are. */
export async function checkIndexes(nodes: FixtureEndpoints): Promise<void> {
  const { cluster, bootstrap } = nodes
  const again = `again at ${cluster.env.clock.nowMs()}`
  await withQueue(nodes, INDEXED_QUEUE, async (queue) => {
    for (const [key, ids] of Object.entries(IDS)) await queue.add(again, { key, ...ids })
    await queue.removeDeduplicationKey(RELEASED)
  })
  const taken = { unique: 'first', open: 'first', timed: 'first', released: again }
  const expected = { [LONG_KEY]: 'first', changed: 'second', deleted: undefined, absent: undefined, ...taken }
  await withClient(
    cluster,
    (env) => new TopicKeyReader(env, INDEXED_QUEUE, { bootstrap, encoding: 'json' }),
    async (reader) => {
      const found = Object.keys(expected).map(async (key) => [key, (await reader.get(key))?.value] as const)
      assert.deepEqual(Object.fromEntries(await Promise.all(found)), expected)
    },
  )
}
