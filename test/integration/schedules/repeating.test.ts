// Repeating and deduplicated schedules on whole nodes in simulated time, as a client with nothing but headers uses them.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { alterConfig } from '#clients/client/admin/configs.ts'
import { listSchedules } from '#clients/client/admin/schedules.ts'
import type { ProducerRecord } from '#clients/client/producer/record-partitioner.ts'
import { rescheduleMissingCopies } from '#side-processes/restore/missing-copies.ts'
import {
  cancellationOf,
  deduplicatedOf,
  JOBS,
  produceAll,
  readCopies,
  SCHEDULED,
  scheduleConfigs,
  scheduleOf,
  scheduleWith,
} from '#node/server/testing/schedules.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'

async function start(configs: Record<string, string> = {}) {
  const cluster = await SimCluster.start({ nodes: 1, config: { 'log.cleaner.backoff.ms': '500' } })
  await cluster.create(JOBS)
  await cluster.create(SCHEDULED, { configs: { ...scheduleConfigs(), ...configs } })
  const client = cluster.client()
  const copies = (topic?: string, partition?: number) => cluster.settle(readCopies(client, topic, partition))
  return {
    cluster,
    client,
    copies,
    send: (...records: ProducerRecord[]) => cluster.settle(produceAll(client, ...records)),
    values: async (topic?: string) => (await copies(topic)).map(({ value }) => value),
    pause: (isPaused: boolean) =>
      cluster.settle(
        alterConfig(client, { type: 'topic', name: SCHEDULED }, { 'chronik.schedule.paused': `${isPaused}` }),
      ),
  }
}

test('an interval keeps its phase when it is written again, and its missed occurrences run once', async () => {
  const { cluster, client, send, copies, pause } = await start()
  const rule = scheduleWith('tick', { 'repeat-every': 4000 })
  await send(rule, scheduleOf('later', client.env.clock.nowMs() + 99_000))
  await cluster.pass(1000)
  await send(rule)
  await cluster.pass(4000)
  await pause(true)
  await cluster.pass(12_000)
  await send(rule)
  await pause(false)
  await cluster.pass(4000)
  const list = await cluster.settle(listSchedules(client, SCHEDULED, { onlyRepeating: true }))
  assert.deepEqual(
    [list.pending, list.repeating, list.schedules.map(({ repeat }) => repeat)],
    [2, 1, [{ everyMs: 4000, count: 3 }]],
  )
  await send(cancellationOf('tick'))
  await cluster.pass(5000)
  const times = (await copies()).map(({ headers }) => Number(headers['chronik-schedule-due']))
  assert.deepEqual(
    times.map((ms) => ms - times[0]!),
    [0, 4000, 8000, 20_000],
  )
})

test('a window outlasts compaction and a restart, counts against the limit, and then leaves nothing', async () => {
  const compaction = { 'segment.ms': '300', 'min.cleanable.dirty.ratio': '0.01' }
  const { cluster, send, values } = await start({ ...compaction, 'chronik.schedule.pending.max': '2' })
  await send(
    deduplicatedOf('first', 'a', 20_000),
    deduplicatedOf('same batch', 'a', 1),
    deduplicatedOf('other', 'b', 20_000),
  )
  await cluster.pass(1000)
  await assert.rejects(send(deduplicatedOf('too many', 'c', 1)), /more than 2 deduplication windows/)
  await send(deduplicatedOf('at the limit', 'a', 1))
  await cluster.pass(5000)
  assert.ok(!(await values(SCHEDULED)).includes('first'), 'the schedule is not compacted yet')
  cluster.kill(1)
  await cluster.boot(1)
  await send(deduplicatedOf('restarted', 'a', 1))
  await send({ ...scheduleWith('b', { 'deduplication-id': 'b' }), value: null }, deduplicatedOf('released', 'b', 1))
  await cluster.pass(16_000)
  await send(deduplicatedOf('room again', 'c', 1), deduplicatedOf('second window', 'a', 1))
  await cluster.pass(100)
  assert.deepEqual(await values(), ['first', 'other', 'released', 'room again', 'second window'])
})

test('a paused topic stays quiet while its windows end, and removes them once it is resumed', async () => {
  const { cluster, send, values, pause } = await start()
  await send(deduplicatedOf('first', 'a', 3000))
  await cluster.pass(500)
  await pause(true)
  const { length } = await values(SCHEDULED)
  await cluster.pass(10_000)
  assert.equal((await values(SCHEDULED)).length, length)
  await pause(false)
  await cluster.pass(3000)
  assert.equal((await values(SCHEDULED)).length, length + 1)
})

test('compaction neither ends the window of a cancelled schedule, nor reopens that of a pending one', async () => {
  const { cluster, client, send, values } = await start({
    'segment.ms': '300',
    'min.cleanable.dirty.ratio': '0.01',
    'delete.retention.ms': '0',
  })
  const delayed = { 'deduplication-ttl': 500_000, 'deliver-at': client.env.clock.nowMs() + 70_000 }
  await send(...['cancelled', 'released'].map((id) => scheduleWith(id, { ...delayed, 'deduplication-id': id })))
  await send(cancellationOf('cancelled'), { ...scheduleWith('any', { 'deduplication-id': 'released' }), value: null })
  for (let round = 0; round < 5; round++) {
    await cluster.pass(2000)
    await send(cancellationOf('filler'))
  }
  assert.ok(!(await values(SCHEDULED)).includes('cancelled'), 'the schedule is not compacted yet')
  cluster.kill(1)
  await cluster.boot(1)
  await send(deduplicatedOf('dropped', 'cancelled', 1), deduplicatedOf('added', 'released', 1))
  await cluster.pass(60_000)
  assert.deepEqual(await values(), ['added', 'released'])
})

test('a missing copy of an occurrence or of a deduplicated schedule is pending again, only once', async () => {
  const { cluster, client, send, pause } = await start()
  await send(scheduleWith('hourly', { 'repeat-every': 3_600_000 }), deduplicatedOf('unique', 'a', 60_000))
  await cluster.pass(100)
  await pause(true)
  for (const rescheduled of [2, 0]) {
    const result = await cluster.settle(rescheduleMissingCopies(client, { topic: SCHEDULED, partitions: 1 }, () => 0))
    assert.deepEqual(result, { rescheduled, problems: [], isComplete: true })
  }
  const { overdue, repeating } = await cluster.settle(listSchedules(client, SCHEDULED))
  assert.deepEqual({ overdue, repeating }, { overdue: 2, repeating: 1 })
})

test('keyless copies of two alternating targets use all partitions, and an ordinary topic refuses schedules', async () => {
  const { cluster, client, send, copies } = await start()
  const to = (target: string) => ({ ...scheduleOf('a', client.env.clock.nowMs()), topic: `${target}-scheduled` })
  for (const target of 'ab') {
    await cluster.create(target, { partitions: 2 })
    await cluster.create(`${target}-scheduled`, { configs: scheduleConfigs(target) })
  }
  for (const target of 'abab') {
    await send(to(target))
    await cluster.pass(50)
  }
  assert.deepEqual([(await copies('a', 0)).length, (await copies('b', 0)).length], [1, 1])
  await assert.rejects(send(to('automatic')), /automatic-scheduled is not a schedule topic/)
  await cluster.create('queue', { configs: { 'chronik.queue.enable': 'true' } })
  await assert.rejects(
    send({ ...scheduleWith('a', { 'repeat-every': 1000 }), topic: 'queue' }),
    /such as queue-scheduled/,
  )
  await assert.rejects(send({ ...scheduleWith('a', { timeout: '5s' }), topic: 'queue' }), /number of milliseconds/)
})
