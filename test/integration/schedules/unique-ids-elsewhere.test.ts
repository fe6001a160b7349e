// Unique ids in a restored cluster, and after a link's failover.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { alterConfig } from '#clients/client/admin/configs.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { resetShareOffsets } from '#clients/client/share/admin-share-offsets.ts'
import { failover } from '#side-processes/link/promotion.ts'
import { BackedUpCluster } from '#node/server/testing/backed-up.ts'
import { LinkedClusters } from '#node/server/testing/linked.ts'
import { copyBackupStore, newRestoreRun } from '#node/server/testing/restored.ts'
import {
  JOBS,
  produceAll,
  readCopies,
  SCHEDULED,
  scheduleConfigs,
  scheduleWith,
} from '#node/server/testing/schedules.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'

const config = { 'share.coordinator.state.topic.num.partitions': '1', 'offsets.topic.num.partitions': '1' }
const IDS = ['finished', 'copied', 'missing']
const valuesIn = async (client: Cluster, topic = JOBS) => (await readCopies(client, topic)).map(({ value }) => value)
const jobOf = (id: string, name = id) => scheduleWith(name, { 'deduplication-id': id, 'deduplication-job-id': id })
const again = (name: string) => IDS.map((id) => jobOf(id, `${id} ${name}`))
const finishBelow = (client: Cluster, offset: number, topic = JOBS) =>
  resetShareOffsets(client, 'workers', [{ topic, partition: 0, offset }])

test('after a failover, an id is taken exactly while its job is unfinished, also if its copy was missing', async () => {
  const pair = await LinkedClusters.start({ config })
  const { source, from, to, settle } = pair
  await source.create(JOBS)
  await source.create(SCHEDULED, { configs: scheduleConfigs() })
  await settle(produceAll(from, jobOf('finished'), jobOf('copied')))
  await source.pass(100)
  await settle(finishBelow(from, 1))
  await pair.linkFor(15_000)
  await settle(produceAll(from, jobOf('missing')))
  const { host } = pair.link({ includesTopic: (name) => name === SCHEDULED })
  await source.pass(6000)
  host.kill()
  await settle(failover(pair.process()))
  await settle(produceAll(to, ...again('again')))
  await source.pass(5000)
  await settle(produceAll(to, ...again('dropped')))
  await settle(finishBelow(to, 4))
  await settle(produceAll(to, ...again('last')))
  await source.pass(100)
  assert.deepEqual(await settle(valuesIn(to)), [...IDS, 'finished again', ...IDS.map((id) => `${id} last`)])
})

test('after a restore under another name, an id follows its job to another offset', async () => {
  const old = await SimCluster.start({ nodes: 1, config })
  await old.create(JOBS)
  await old.create(SCHEDULED, { configs: scheduleConfigs() })
  const backedUp = await BackedUpCluster.of(old)
  await old.settle(produceAll(backedUp.client(), jobOf('finished'), jobOf('copied')))
  await old.pass(100)
  await old.settle(backedUp.backup().once(), 15_000)
  await old.settle(produceAll(backedUp.client(), jobOf('missing')))
  await old.pass(100)
  // The second run can't read the target.
  const partly = backedUp.client()
  const leaderOf = partly.leaderOf.bind(partly)
  partly.leaderOf = (topic, partition) => (topic === JOBS ? undefined : leaderOf(topic, partition))
  await assert.rejects(old.settle(backedUp.backup({ cluster: partly, fetchTimeoutMs: 5000 }).once(), 120_000), /jobs-0/)
  const copy = await copyBackupStore(backedUp)

  const cluster = await SimCluster.start({ nodes: 1, config })
  await cluster.pass(130_000)
  const run = await newRestoreRun(cluster, copy, {
    renames: new Map([
      [JOBS, 'renamed'],
      [SCHEDULED, SCHEDULED],
    ]),
  })
  await cluster.settle(run.run(await cluster.settle(run.plan())), 60_000)
  const client = cluster.client()
  await cluster.settle(produceAll(client, { topic: 'renamed', key: null, value: Buffer.from('other') }))
  await cluster.settle(finishBelow(client, 1, 'renamed'))
  await cluster.settle(produceAll(client, ...again('again')))
  await cluster.settle(alterConfig(client, { type: 'topic', name: SCHEDULED }, { 'chronik.schedule.paused': null }))
  await cluster.pass(5000)
  await cluster.settle(finishBelow(client, 3, 'renamed'))
  await cluster.settle(produceAll(client, ...again('last')))
  await cluster.pass(100)
  assert.deepEqual(await cluster.settle(valuesIn(client, 'renamed')), [
    'finished',
    'copied',
    'other',
    'missing',
    'finished again',
    'copied last',
  ])
})
