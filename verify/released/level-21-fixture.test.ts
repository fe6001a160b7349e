// A data directory of feature level 21 must always open. It holds a schedule topic with a delivered, a cancelled and a pending
// schedule. `CHRONIK_WRITE_FIXTURE=1` writes the fixture if it is missing.

import assert from 'node:assert/strict'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { test } from 'node:test'
import { FeatureLevel } from '#foundation/base/format-level.ts'
import { rescheduleMissingCopies } from '#side-processes/restore/missing-copies.ts'
import {
  cancellationOf,
  JOBS,
  produceAll,
  readCopies,
  SCHEDULED,
  scheduleConfigs,
  scheduleOf,
} from '#node/server/testing/schedules.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { packSimHostDisk, unpackSimHostDisk } from './host-files.ts'

const FIXTURE = path.join(import.meta.dirname, 'level-fixtures', 'level-21-schedules')
const NODE = { nodes: 1, bounds: { storage: { journalFileBytes: 1 << 20 } } }
/** An upper bound on the simulated time that writing the fixture takes. */
const WRITING_MS = 10_000

async function write(): Promise<void> {
  const cluster = SimCluster.off(NODE)
  cluster.levels.set(1, { min: FeatureLevel.FIRST, max: FeatureLevel.SCHEDULES })
  await cluster.boot(1)
  await cluster.create(JOBS)
  await cluster.create(SCHEDULED, { configs: scheduleConfigs() })
  const client = cluster.client()
  const nowMs = client.env.clock.nowMs()
  const later = ['cancelled', 'pending'].map((id) => scheduleOf(id, nowMs + WRITING_MS))
  await cluster.settle(produceAll(client, scheduleOf('delivered', nowMs), ...later, cancellationOf('cancelled')))
  await cluster.pass(100)
  await cluster.stop(1)
  writeFileSync(FIXTURE, packSimHostDisk(cluster.host(1)))
}

test('a directory of level 21 delivers its pending schedule, and no other', async () => {
  if (!existsSync(FIXTURE) && process.env['CHRONIK_WRITE_FIXTURE'] !== undefined) await write()
  const cluster = SimCluster.off({ ...NODE, seed: 2 })
  await cluster.pass(2 * WRITING_MS)
  unpackSimHostDisk(cluster.host(1), readFileSync(FIXTURE))
  await cluster.boot(1)
  await cluster.pass(500)
  const client = cluster.client()
  assert.deepEqual(
    (await cluster.settle(readCopies(client))).map(({ value }) => value),
    ['delivered', 'pending'],
  )
  const missing = await cluster.settle(rescheduleMissingCopies(client, { topic: SCHEDULED, partitions: 1 }, () => 0))
  assert.deepEqual(
    missing,
    { rescheduled: 2, problems: [], isComplete: true },
    'the stored tombstone names its copy, like the new one',
  )
})
