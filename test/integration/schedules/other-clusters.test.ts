// Schedule topics in a restored cluster and at the end of a cluster link.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { alterConfig } from '#clients/client/admin/configs.ts'
import { listSchedules } from '#clients/client/admin/schedules.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import type { PromotionRefused } from '#side-processes/link/link-types.ts'
import { REDELIVERY_HEADER } from '#foundation/records/delivery-receipt.ts'
import { failover, promote } from '#side-processes/link/promotion.ts'
import { BackedUpCluster } from '#node/server/testing/backed-up.ts'
import { copyBackupStore, newRestoreRun } from '#node/server/testing/restored.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { LinkedClusters } from '#node/server/testing/linked.ts'
import {
  cancellationOf,
  JOBS,
  produceAll,
  readCopies,
  SCHEDULED,
  scheduleConfigs,
  scheduleOf,
  scheduleWith,
} from '#node/server/testing/schedules.ts'

const valuesIn = async (client: Cluster, topic = JOBS) => (await readCopies(client, topic)).map(({ value }) => value)

test('a linked schedule topic delivers only after its promotion, and a failover delivers the missing copies again', async () => {
  const pair = await LinkedClusters.start()
  const { source, from, to, settle } = pair
  await source.create(JOBS)
  await source.create(SCHEDULED, { configs: scheduleConfigs() })
  const inMs = (ms: number) => from.env.clock.nowMs() + ms
  await settle(produceAll(from, scheduleOf('copied', inMs(0)), scheduleOf('missing', inMs(6000))))
  await settle(produceAll(from, scheduleOf('pending', inMs(14_000))))
  await pair.linkFor(5000)
  // This link copies the tombstone of the second schedule, but not its copy.
  const { host } = pair.link({ includesTopic: (name) => name === SCHEDULED })
  await source.pass(8000)
  host.kill()
  await source.pass(3000)
  assert.deepEqual(await settle(valuesIn(from)), ['copied', 'missing', 'pending'])
  const { partitions, overdue } = await settle(listSchedules(to, SCHEDULED))
  assert.deepEqual([partitions[0]?.state, overdue], ['linked', 1])
  await assert.rejects(settle(promote(pair.process())), ({ obstacles }: PromotionRefused) =>
    obstacles.some(({ message }) => message.includes('still delivers its schedules in the source')),
  )
  const { problems } = await settle(failover(pair.process()))
  assert.deepEqual(
    problems.map(({ message }) => message),
    ['1 delivered schedule is pending again, because the copy was missing'],
  )
  await source.pass(2000)
  assert.deepEqual((await settle(failover(pair.process()))).problems, [])
  await source.pass(2000)
  assert.deepEqual((await settle(valuesIn(to))).toSorted(), ['copied', 'missing', 'pending'])
})

test('a failover delivers a skipped occurrence if the copy that waited is missing, and goes on skipping otherwise', async () => {
  const pair = await LinkedClusters.start({ config: { 'share.coordinator.state.topic.num.partitions': '1' } })
  const { source, from, to, settle } = pair
  await source.create(JOBS)
  await source.create(SCHEDULED, { configs: scheduleConfigs() })
  const rule = { 'repeat-every': 1000, 'repeat-skip-if-waiting': 'true' }
  await settle(produceAll(from, scheduleWith('copied', rule)))
  await pair.linkFor(5000)
  const ending = { ...rule, 'repeat-end': from.env.clock.nowMs() + 2500 }
  await settle(produceAll(from, scheduleWith('ended', ending), scheduleWith('missing', rule)))
  const { host } = pair.link({ includesTopic: (name) => name === SCHEDULED })
  await source.pass(6000)
  host.kill()
  assert.deepEqual((await settle(valuesIn(from))).toSorted(), ['copied', 'ended', 'missing'])
  const { problems } = await settle(failover(pair.process()))
  await source.pass(4000)
  assert.deepEqual((await settle(valuesIn(to))).toSorted(), ['copied', 'ended', 'missing'])
  assert.deepEqual(
    problems.map(({ message }) => message),
    ['2 delivered schedules are pending again, because the copy was missing'],
  )
})

test('a restored schedule topic is paused, follows its renamed target, and has its missing copies pending again', async () => {
  const old = await SimCluster.start({ nodes: 1 })
  await old.create(JOBS)
  await old.create(SCHEDULED, { configs: scheduleConfigs() })
  const backedUp = await BackedUpCluster.of(old)
  const inMs = (ms: number) => backedUp.nowMs + ms
  const records = [
    scheduleOf('copied', inMs(0)),
    scheduleOf('missing', inMs(20_000)),
    scheduleOf('pending', inMs(200_000)),
  ]
  await old.settle(produceAll(backedUp.client(), ...records))
  await old.pass(100)
  await old.settle(backedUp.backup().once(), 15_000)
  await old.pass(20_000)
  // The second run can't read the target.
  const partly = backedUp.client()
  const leaderOf = partly.leaderOf.bind(partly)
  partly.leaderOf = (topic, partition) => (topic === JOBS ? undefined : leaderOf(topic, partition))
  await assert.rejects(old.settle(backedUp.backup({ cluster: partly, fetchTimeoutMs: 5000 }).once(), 120_000), /jobs-0/)
  const copy = await copyBackupStore(backedUp)

  const cluster = await SimCluster.start({ nodes: 1 })
  await cluster.pass(200_000 + 1000)
  const run = await newRestoreRun(cluster, copy, {
    renames: new Map([
      [JOBS, 'renamed'],
      [SCHEDULED, SCHEDULED],
    ]),
  })
  const { schedules } = await cluster.settle(run.run(await cluster.settle(run.plan())), 60_000)
  assert.deepEqual(schedules, [
    'jobs-scheduled is paused; to deliver its schedules to renamed, ' +
      'run "chronik topic alter jobs-scheduled --reset-config chronik.schedule.paused"',
    'jobs-scheduled: 1 delivered schedule is pending again, because the copy was missing',
  ])
  const client = cluster.client()
  await cluster.pass(3000)
  assert.deepEqual(await cluster.settle(valuesIn(client, 'renamed')), ['copied'])
  await cluster.settle(alterConfig(client, { type: 'topic', name: SCHEDULED }, { 'chronik.schedule.paused': null }))
  await cluster.pass(1500)
  assert.deepEqual(await cluster.settle(valuesIn(client, 'renamed')), ['copied', 'missing', 'pending'])
})

test('a schedule that is appended again never replaces a newer one', async () => {
  const cluster = await SimCluster.start({ nodes: 1 })
  await cluster.create(SCHEDULED, { configs: scheduleConfigs() })
  const client = cluster.client()
  const newer = scheduleOf('a', client.env.clock.nowMs() + 60_000)
  await cluster.settle(produceAll(client, newer))
  const again = { ...newer, headers: [...newer.headers, REDELIVERY_HEADER] }
  await assert.rejects(cluster.settle(produceAll(client, again)), /its id has been used again/)
})

test('a failover pauses a schedule topic whose link has missed tombstones', async () => {
  const pair = await LinkedClusters.start({ config: { 'log.cleaner.backoff.ms': '200' } })
  const { source, from, to, settle } = pair
  const compaction = { 'segment.ms': '200', 'delete.retention.ms': '500', 'min.cleanable.dirty.ratio': '0' }
  await source.create(JOBS)
  await source.create(SCHEDULED, { configs: { ...scheduleConfigs(), ...compaction } })
  const dueMs = from.env.clock.nowMs() + 30_000
  await settle(produceAll(from, scheduleOf('cancelled', dueMs)))
  await pair.linkFor(5000)
  for (const record of [
    cancellationOf('cancelled'),
    ...['a', 'b', 'c'].map((id) => scheduleOf(id, dueMs + 3_600_000)),
  ]) {
    await settle(produceAll(from, record))
    await source.pass(2000)
  }
  await pair.linkFor(20_000)
  const { problems } = await settle(failover(pair.process()))
  assert.match(problems.at(-1)?.message ?? '', /it is paused, because it may hold schedules that were cancelled/)
  await source.pass(3000)
  assert.deepEqual(await settle(valuesIn(to)), [])
  assert.equal((await settle(listSchedules(to, SCHEDULED))).overdue, 1)
})

test('a schedule topic can be promoted after compaction has removed its delivered schedules', async () => {
  const pair = await LinkedClusters.start({
    config: { 'log.cleaner.backoff.ms': '200', 'log.retention.check.interval.ms': '200' },
  })
  const { source, from, settle } = pair
  const compaction = { 'segment.ms': '200', 'delete.retention.ms': '8000', 'min.cleanable.dirty.ratio': '0' }
  await source.create(JOBS)
  await source.create(SCHEDULED, { configs: { ...scheduleConfigs(), ...compaction } })
  await settle(produceAll(from, scheduleOf('a', from.env.clock.nowMs())))
  await pair.linkFor(12_000)
  await settle(alterConfig(from, { type: 'topic', name: SCHEDULED }, { 'chronik.schedule.paused': 'true' }))
  assert.equal((await settle(promote(pair.process({ timeoutMs: 20_000 })))).promoted.length, 2)
})
