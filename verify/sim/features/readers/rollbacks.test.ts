// Takes the HTTP cursor and a paused consumer through chains of events that are longer than the seeds' pairs.

import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import { deleteRecordsBefore } from '#clients/client/admin/topics.ts'
import { Consumer } from '#clients/client/consumer/consumer.ts'
import { TopicFollower } from '#clients/client/consumer/topic-follower.ts'
import { Producer } from '#clients/client/producer/producer.ts'
import { positionNotes } from '#commands/cli/notes/position-notes.ts'
import { sleepFor } from '#foundation/env/retry.ts'
import { createPartitions } from '#foundation/protocol/messages/create-partitions.ts'
import { ApiError } from '#node/admin/errors.ts'
import type { DataLossAdmin } from '#node/admin/loss-admin.ts'
import { AdminHttp } from '#node/server/admin/admin-http.ts'
import { acceptAllDataLoss, acceptLossAtStartup } from '#node/server/testing/lost-disks.ts'
import { declareRollback, snapshotDisk } from '#node/server/testing/rollbacks.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { replaceMethod } from '../../world/replace.ts'
import { NodeApis } from './drivers/node-apis.ts'
import { textOf, TOPIC } from './fetch.ts'

const valuesOf = (name: string, count: number): string[] => Array.from({ length: count }, (_, i) => `${name}${i}`)

/** Partition 0 is on node 1, and has two records. The readers look only when they are told to. */
async function start(t: TestContext, nodes = 1) {
  const cluster = SimCluster.off({ nodes })
  const { timers } = cluster.simulation.host('timers').boot()
  const apis = new NodeApis({ instrument: (undo) => t.after(undo), sleep: (ms) => sleepFor(timers, ms) })
  await cluster.boot(...cluster.ids)
  await cluster.create(TOPIC, { assignments: [[1]] })
  const operator = () => {
    cluster.simulation.host('program').kill()
    return cluster.client()
  }
  const notes: string[] = []
  const readerHost = cluster.simulation.host('reader')
  const client = cluster.client(readerHost.boot())
  const consumer = new Consumer(client, { onOutOfRange: 'beginning', ...positionNotes((line) => notes.push(line)) })
  const follower = new TopicFollower(client, consumer, [TOPIC])
  let next: string | undefined
  const site = {
    cluster,
    async page(query: Record<string, string>) {
      const page = await cluster.settle(apis.call(cluster.host(1), 'records', { query }))
      if (page instanceof ApiError) throw page
      return { ...page, gaps: page.gaps ?? [] }
    },
    async write(partition: number, name: string, count: number) {
      const producer = new Producer(operator(), { lingerMs: 0 })
      const send = (value: string) => producer.send({ topic: TOPIC, partition, key: null, value: Buffer.from(value) })
      await cluster.settle(Promise.all(valuesOf(name, count).map(send)), 60_000)
    },
    async addPartition(node = 1) {
      const topics = [{ name: TOPIC, count: 2, assignments: [{ brokerIds: [node] }] }]
      const admin = await cluster.connect(1)
      const { results } = await cluster.settle(
        admin.send(createPartitions, 3, { topics, timeoutMs: 5_000, validateOnly: false }),
      )
      assert.equal(results[0]?.errorCode, 0)
      admin.close()
      await cluster.pass(2_000)
    },
    trim: (offset: number) => cluster.settle(deleteRecordsBefore(operator(), [{ topic: TOPIC, partition: 0, offset }])),
    /** Returns the function that restores it. */
    snapshot(ids = cluster.ids) {
      const reverts = ids.map((id) => snapshotDisk(cluster, id))
      return async () => {
        for (const revert of reverts) revert()
        for (const id of ids) declareRollback(cluster, id)
        if (ids.length === 1) await cluster.boot(...ids)
        else {
          let starting: DataLossAdmin | undefined
          t.after(
            replaceMethod(AdminHttp.prototype, 'serveLossApi', (_self, original, args) => {
              starting ??= args[0]
              return original(...args)
            }),
          )
          const booted = cluster.begin(...ids)
          await cluster.until('a node offers to accept the loss', () => starting !== undefined)
          await acceptLossAtStartup(cluster, starting!)
          await booted
          await acceptAllDataLoss(cluster, 1)
        }
        await cluster.pass(10_000)
      }
    },
    /** Polls only the consumer. */
    async poll() {
      readerHost.resume()
      const records = []
      for (let i = 0; i < 12; i++) records.push(...(await cluster.settle(follower.poll(500))))
      readerHost.pause()
      return records
    },
    /** What each reader gets from one partition, and what it reports there. */
    async read(partition = 1) {
      const page = await site.page(next === undefined ? { offset: '0' } : { from: next })
      next = page.next
      const records = await site.poll()
      const isHere = (at: { readonly partition: number }): boolean => at.partition === partition
      const values = page.records.filter(isHere).map(({ value }) => (value as { text: string }).text)
      assert.deepEqual(
        records.filter(isHere).map(({ value }) => textOf(value)),
        values,
        'both read the same',
      )
      const said = notes.splice(0).filter((line) => line.includes(`${TOPIC}-${partition}`))
      return { values, gaps: page.gaps.filter(isHere), said, next }
    },
    async expectQuiet() {
      const { values, gaps, said } = await site.read()
      assert.deepEqual([values, gaps, said], [[], [], []])
    },
  }
  await site.write(0, 'a', 2)
  await cluster.pass(2_000)
  return site
}

type Site = Awaited<ReturnType<typeof start>>

async function expectRestart(site: Site, from: number, expected: readonly string[]): Promise<void> {
  const { values, gaps, said } = await site.read()
  assert.deepEqual(values, expected)
  assert.deepEqual(
    gaps.map(({ reason, offset, resumedAt, missed }) => [reason, offset, resumedAt, missed]),
    [['lost', from, 0, null]],
  )
  assert.deepEqual(said, [`${TOPIC}-1 has lost its records from offset 0 on; going back there from offset ${from}`])
  await site.expectQuiet()
}

test('a partition that is added again after a rollback is read from its beginning, each time', async (t) => {
  const site = await start(t)
  const restores = [site.snapshot(), site.snapshot()]
  await site.addPartition()
  await site.write(1, 'b', 3)
  await site.read()
  for (const [i, restore] of restores.entries()) {
    const pinned = await site.page({ partition: '1', offset: '0' })
    await restore()
    await site.addPartition()
    await site.write(1, `c${i}`, 4 + i)
    await expectRestart(site, 3 + i, valuesOf(`c${i}`, 4 + i))
    assert.equal((await site.page({ from: pinned.next })).records.length, 4 + i)
  }
  // A partition that is newer than one rollback survives a restart and the next rollback.
  site.cluster.kill(1)
  await site.cluster.boot(1)
  await site.expectQuiet()
  await site.snapshot()()
  await site.expectQuiet()
})

test('a partition that was added again is recognized after a further rollback', async (t) => {
  const site = await start(t)
  const restore = site.snapshot()
  await site.addPartition()
  await site.write(1, 'b', 3)
  await site.read()
  await restore()
  await site.addPartition()
  await site.write(1, 'c', 5)
  await site.cluster.pass(2_000)
  await site.snapshot()()
  await expectRestart(site, 3, valuesOf('c', 5))
})

test('a partition that may have been added again on another node is reported once', async (t) => {
  const site = await start(t, 3)
  const restore = site.snapshot()
  await site.addPartition(2)
  await site.write(1, 'b', 3)
  await site.read()
  await restore()
  await site.addPartition(2)
  // The consumer doubts all offsets below its position, so it gets no further records until it has learnt of the rollback.
  await site.write(1, 'c', 3)
  assert.deepEqual(await site.poll(), [])
  await site.write(1, 'd', 2)
  const { values, gaps, said } = await site.read()
  assert.deepEqual([values, gaps.map(({ missed }) => missed)], [['d0', 'd1'], [{ from: 0, to: 3 }]])
  assert.equal(said.length, 1)
  assert.match(said[0]!, /offsets 0 to 2 may now hold/)
  await site.expectQuiet()
})

test("the rollback of partition 0's node alone casts no doubt on other nodes' partitions", async (t) => {
  const site = await start(t, 3)
  await site.addPartition(2)
  const restore = site.snapshot([1])
  await site.write(1, 'b', 3)
  await site.read()
  await restore()
  await site.expectQuiet()
})

for (const nodes of [1, 3]) {
  test(`a newer snapshot brings back a partition that the older one lacks (${nodes} nodes)`, async (t) => {
    const site = await start(t, nodes)
    const restoreOlder = site.snapshot([1])
    await site.addPartition()
    await site.write(1, 'b', 3)
    await site.cluster.pass(2_000)
    const restoreNewer = site.snapshot([1])
    await restoreOlder()
    if (nodes === 1) await site.addPartition()
    await site.write(1, 'c', 5)
    await site.read()
    await restoreNewer()
    await site.write(1, 'd', 4)
    await expectRestart(site, 5, [...valuesOf('b', 3), ...valuesOf('d', 4)])
  })
}

test('an edited cursor is reported as unverified, and a plain one is not', async (t) => {
  const site = await start(t)
  await site.addPartition()
  await site.write(1, 'b', 3)
  const { next } = await site.page({ offset: '0' })
  const edited = await site.page({ from: next.replace('1:3', '1:2') })
  assert.equal(edited.records.length, 1)
  assert.deepEqual(
    edited.gaps.map(({ partition, reason }) => `${partition} ${reason}`),
    ['0 unverified', '1 unverified'],
  )
  for (const from of [edited.next, '0:2,1:2', '0:1,1:1,0:2,1:2']) assert.deepEqual((await site.page({ from })).gaps, [])
})

test('after a rollback and a trim, no report says that deleted offsets hold records', async (t) => {
  const site = await start(t)
  const restore = site.snapshot()
  await site.write(0, 'b', 3)
  await site.read(0)
  await restore()
  await site.write(0, 'c', 6)
  await site.trim(4)
  await site.cluster.stop(1)
  await site.cluster.boot(1)
  const { values, gaps, said } = await site.read(0)
  assert.deepEqual(values, valuesOf('c', 6).slice(2))
  for (const text of [gaps.map(({ message }) => message).join(), said.join()]) {
    assert.doesNotMatch(text, /may now hold/)
    assert.match(text, /records that have since been deleted may not have been read/)
  }
})
