// Our own readers and writers while their topic grows, is recreated or trimmed, or is restored from snapshots.

import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import { deleteRecordsBefore, deleteTopic, increasePartitionCount } from '#clients/client/admin/topics.ts'
import { Consumer } from '#clients/client/consumer/consumer.ts'
import { GroupConsumer } from '#clients/client/consumer/group-consumer.ts'
import { GroupMember } from '#clients/client/consumer/group-member.ts'
import { commitOffsets, fetchCommitted, NON_MEMBER_COMMITTER } from '#clients/client/consumer/group-offsets.ts'
import { Coordinator } from '#clients/client/coordinator.ts'
import { Producer } from '#clients/client/producer/producer.ts'
import { TransactionalProducer } from '#clients/client/transactions/transactional-producer.ts'
import { SimulatedCliRunner, type SimProcess } from '#commands/cli/testing/sim-commands.ts'
import { GroupSource } from '#commands/kafka-tools/consumer-source.ts'
import { partitionOfKey } from '#foundation/records/partitioner.ts'
import { handlers } from '#node/admin/api/handlers.ts'
import type { OperationResponse } from '#node/admin/api/operation.ts'
import { type Operations, operations } from '#node/admin/api/operations.ts'
import { QuotaMeter } from '#node/admin/api/quota-meter.ts'
import { offsetsText, parseOffsets } from '#node/admin/api/record-pages.ts'
import { plainResultOf, smallTailOptions } from '#node/admin/testing/direct-calls.ts'
import { AdminHttp } from '#node/server/admin/admin-http.ts'
import { ANONYMOUS } from '#foundation/security/identity/principal.ts'
import { HTTP_LISTENER } from '#node/admin/callers/credentials.ts'
import { LazyAdminKafkaClient, type LazyAdminKafkaClientOptions } from '#node/server/client/kafka-access.ts'
import { declareRollback, snapshotDisk } from '#node/server/testing/rollbacks.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'

const topic = 'orders'
const WAIT_MS = 60_000
const KEYS = Array.from({ length: 12 }, (_, i) => Buffer.from(`customer-${i}`))
const numbered = (name: string, from: number, to: number): string[] =>
  Array.from({ length: to - from }, (_, i) => `${name}-${from + i}`)

/** In a cluster, node 2 has the only replica of the topic's partition 0. */
async function site(t: TestContext, nodes = 1, partitions = 1) {
  const apis = new Map<number, LazyAdminKafkaClient>()
  // Simulated nodes have no HTTP port, and the operations on records use none of the parts that are missing here.
  t.mock.method(AdminHttp.prototype, 'serve', (parts: Parameters<AdminHttp['serve']>[0]) => {
    const options = { ...parts, watching: {}, tails: smallTailOptions() } as unknown as LazyAdminKafkaClientOptions
    apis.set(options.nodeId, new LazyAdminKafkaClient(options))
  })
  const config = {
    'offsets.topic.num.partitions': '1',
    'transaction.state.log.num.partitions': '1',
    'share.coordinator.state.topic.num.partitions': '1',
    'group.initial.rebalance.delay.ms': '0',
  }
  const cluster = await SimCluster.start({ nodes, config })
  const victim = Math.min(nodes, 2)
  const create = (count: number) =>
    cluster.create(topic, { assignments: Array.from({ length: count }, () => [victim]) })
  await create(partitions)
  let hosts = 0
  const client = () => cluster.client(cluster.simulation.host(`program-${++hosts}`).boot())
  const settle = <T>(promise: Promise<T>): Promise<T> => cluster.settle(promise, WAIT_MS)
  const call = async <Name extends 'records' | 'produce'>(name: Name, input: object, node = 1) => {
    const handle = handlers[name] as (...args: unknown[]) => Promise<unknown>
    const meter = new QuotaMeter(undefined, ANONYMOUS, operations[name].quota)
    const requester = { principal: ANONYMOUS, clientHost: '', listener: HTTP_LISTENER }
    const { context } = apis.get(node)!.context.onBehalfOf!(requester, undefined)
    const response = handle({ params: { name: topic }, ...input }, context, () => true, undefined, meter)
    return operations[name].answer.parse(plainResultOf(await settle(response))) as OperationResponse<Operations[Name]>
  }
  let turn = 0
  return {
    cluster,
    client,
    settle,
    call,
    chronik: new SimulatedCliRunner(cluster),
    /** Asks the nodes in turn. */
    read: async (query: object) => {
      const page = await call(
        'records',
        { query: operations.records.query.parse({ limit: 500, ...query }) },
        1 + (turn++ % nodes),
      )
      const values = page.records.map(({ value }) => (value as { text: string }).text)
      return {
        ...page,
        values,
        gaps: page.gaps?.map((gap) => [gap.partition, gap.reason, gap.offset, gap.resumedAt, gap.missed]),
      }
    },
    write: async (values: readonly string[], partition = 0, to = topic) => {
      const producer = new Producer(client())
      await settle(
        Promise.all(
          values.map((value) => producer.send({ topic: to, partition, key: null, value: Buffer.from(value) })),
        ),
      )
    },
    grow: async (count: number) => {
      await settle(increasePartitionCount(client(), topic, count))
      await cluster.until('all nodes know it', () =>
        cluster.up.every((id) => cluster.node(id).admin.partitionCount(topic) === count),
      )
    },
    recreate: async (count: number) => {
      await settle(deleteTopic(client(), topic))
      await create(count)
    },
    trim: (offset: number) => settle(deleteRecordsBefore(client(), [{ topic, partition: 0, offset }])),
    snapshot: () => {
      const revert = snapshotDisk(cluster, victim)
      return async () => {
        const before = cluster.partition(1, topic).leaderEpoch
        revert()
        declareRollback(cluster, victim)
        await cluster.boot(victim)
        const isLed = () => cluster.leaderOf(topic) === victim && cluster.partition(1, topic).leaderEpoch !== before
        await cluster.until('the partition resumes', isLed, WAIT_MS)
      }
    },
    /** Asserts that the command prints exactly these values next, in any order. */
    prints: async (process: SimProcess, values: readonly string[]) => {
      const lines = (): string[] => process.out.join('').split('\n').slice(0, -1)
      await cluster.simulation.run({
        untilMs: cluster.simulation.nowMs + WAIT_MS,
        until: () => lines().length >= values.length,
      })
      await cluster.pass(2_000)
      assert.deepEqual(lines().toSorted(), values.toSorted(), process.said.join('\n'))
      ;(process.out as string[]).length = 0
    },
  }
}

test('a cursor reads added partitions on any node, unless its reader has named the partitions', async (t) => {
  const { read, write, grow } = await site(t, 3)
  await write(['old'])
  const [all, pinned, listed] = [await read({}), await read({ partition: 0 }), await read({ from: '0:1' })]
  await grow(2)
  await write(['added'], 1)
  const next = await read({ from: all.next })
  assert.deepEqual([next.values, next.gaps, offsetsText(parseOffsets(next.next))], [['added'], undefined, '0:1,1:1'])
  assert.deepEqual((await read({ from: next.next })).values, [])
  for (const from of [pinned.next, '0:1']) {
    const { values, gaps } = await read({ from })
    assert.deepEqual([values, gaps], [[], undefined])
  }
  const told = await read({ from: listed.next })
  assert.deepEqual([told.values, told.gaps], [[], [[1, 'unlisted', 0, null, { from: 0, to: null }]]])
  assert.equal((await read({ from: told.next })).gaps, undefined)
})

test('a cursor starts over in a recreated topic that has fewer partitions and is trimmed, and says so once', async (t) => {
  const { read, write, recreate, trim } = await site(t, 3, 2)
  await write(numbered('old', 0, 3))
  const before = await read({ latest: 1 })
  await recreate(1)
  await write(numbered('new', 0, 6))
  await trim(1)
  const after = await read({ from: before.next })
  assert.deepEqual(after.values, numbered('new', 1, 6))
  assert.deepEqual(after.gaps, [
    [0, 'recreated', 3, 0, { from: 3, to: null }],
    [0, 'trimmed', 0, 1, { from: 0, to: 1 }],
    [1, 'recreated', 0, null, { from: 0, to: null }],
  ])
  assert.equal((await read({ from: after.next })).gaps, undefined)
  const older = await read({ before: before.older })
  assert.deepEqual([older.values, older.older, older.gaps], [[], null, [[0, 'recreated', 2, null, { from: 0, to: 2 }]]])
})

test('a plain cursor is used as it is, and told of deleted records and of an offset beyond the end', async (t) => {
  const { read, write, trim } = await site(t)
  await write(numbered('old', 0, 5))
  const { older } = await read({ latest: 3 })
  await trim(3)
  const trimmed = await read({ from: '0:1' })
  assert.deepEqual([trimmed.values, trimmed.gaps], [['old-3', 'old-4'], [[0, 'trimmed', 1, 3, { from: 1, to: 3 }]]])
  assert.deepEqual((await read({ before: older })).gaps, [[0, 'trimmed', 2, null, { from: 0, to: 2 }]])
  assert.equal((await read({ offset: 0 })).gaps, undefined)
  const ahead = await read({ from: '0:6' })
  assert.deepEqual(ahead.gaps, [[0, 'unverified', 6, 6, null]])
  const waiting = await read({ from: ahead.next })
  await write(['new-5', 'new-6'])
  assert.deepEqual([waiting.gaps, (await read({ from: waiting.next })).values], [undefined, ['new-6']])
})

for (const nodes of [1, 3]) {
  test(`a cursor and consume get the records of a newer snapshot after an older one, on ${nodes} of 3 nodes`, async (t) => {
    const { read, write, snapshot, chronik, prints } = await site(t, nodes)
    await write(numbered('a', 0, 20))
    const restoreOlder = snapshot()
    await write(numbered('a', 20, 50))
    const restoreNewer = snapshot()
    const early = chronik.start(`consume ${topic}`)
    await prints(early, numbered('a', 0, 50))
    const first = await read({})
    await restoreOlder()
    await write(numbered('b', 20, 60))
    await prints(early, numbered('b', 20, 60))
    const second = await read({ from: first.next })
    assert.deepEqual([second.values, second.gaps], [numbered('b', 20, 60), [[0, 'lost', 50, 20, null]]])
    const late = chronik.start(`consume ${topic} --from -1`)
    await prints(late, ['b-59'])
    const fresh = await read({ latest: 1 })
    await restoreNewer()
    await write(numbered('c', 50, 70))
    const expected = [...numbered('a', 20, 50), ...numbered('c', 50, 70)]
    for (const { next } of [second, fresh]) {
      const third = await read({ from: next })
      assert.deepEqual([third.values, third.gaps], [expected, [[0, 'lost', 60, 20, null]]])
    }
    assert.deepEqual((await read({ before: fresh.older })).values, numbered('a', 0, 20))
    for (const process of [early, late]) {
      await prints(process, expected)
      assert.match(process.said.at(-1)!, /lost its records from offset 20 on; going back there from offset 60/)
    }
  })
}

test('a cursor that is too large for every history still notices a newer snapshot, and names the offsets in doubt', async (t) => {
  const count = 150
  const { cluster, client, settle, read, snapshot } = await site(t, 1, count)
  /** Partition i gets i + 1 records, so that no two have the same history. */
  const writeAll = async (): Promise<void> => {
    await cluster.until('all are led', () =>
      cluster
        .node(1)
        .admin.partitionsOf(topic)
        .every(({ leader }) => leader !== null),
    )
    const producer = new Producer(client())
    const partitions = Array.from({ length: count }, (_, i) => Array.from({ length: i + 1 }, () => i)).flat()
    await settle(
      Promise.all(partitions.map((partition) => producer.send({ topic, partition, key: null, value: KEYS[0]! }))),
    )
  }
  await writeAll()
  const restoreOlder = snapshot()
  await writeAll()
  const restoreNewer = snapshot()
  await restoreOlder()
  await writeAll()
  const { next } = await read({ latest: 1 })
  assert.ok(next.length < offsetsText(parseOffsets(next)).length + 100, next)
  assert.equal((await read({ from: next })).gaps, undefined)
  await restoreNewer()
  await writeAll()
  const ends = Array.from({ length: count }, (_, i) => 2 * (i + 1))
  assert.deepEqual(
    (await read({ from: next })).gaps,
    ends.map((end, i) => [i, 'lost', end, end, { from: 0, to: end }]),
  )
})

for (const options of ['', ' --group g', ' --regex']) {
  test(`consume --from end${options} reads added and recreated partitions from their beginning`, async (t) => {
    const { cluster, write, grow, recreate, chronik, prints } = await site(t)
    await write(['before'])
    const process = chronik.start(`consume ${topic} --from end${options}`)
    await cluster.pass(3_000)
    await grow(2)
    await write(['added'], 1)
    await write(numbered('old', 1, 3))
    await prints(process, ['added', 'old-1', 'old-2'])
    for (const count of [2, 1, 3]) {
      await recreate(count)
      const values = Array.from({ length: count }, (_, partition) => numbered(`${count}/${partition}`, 0, 4 + count))
      for (const [partition, some] of values.entries()) await write(some, partition)
      await prints(process, values.flat())
    }
    assert.match(
      process.said.join('\n'),
      /orders was deleted and created again; any records of the old partition 0 from offset 3/,
    )
  })
}

test('consume stays on a named partition, and a pattern takes in a new topic', async (t) => {
  const { cluster, write, grow, chronik, prints } = await site(t)
  const [pinned, pattern] = [
    chronik.start(`consume ${topic} --partition 0`),
    chronik.start('consume --regex ord.* --from end'),
  ]
  await cluster.pass(1_000)
  await grow(2)
  await write(['added'], 1)
  await write(['matching'], 0, 'ordinals')
  await write(['other'], 0, 'payments')
  await write(['first'])
  await prints(pattern, ['added', 'matching', 'first'])
  await prints(pinned, ['first'])
})

test('consume --until-end fails if its topic is recreated', async (t) => {
  const { cluster, write, recreate, chronik } = await site(t)
  const large = (name: string) => numbered(name.repeat(400_000), 0, 9)
  await write(large('a'))
  const blocked = Promise.withResolvers<void>()
  const process = chronik.start(`consume ${topic} --until-end`, { onWrite: () => blocked.promise })
  await cluster.until('it prints', () => process.out.length > 0)
  await recreate(1)
  await write(large('b'))
  blocked.resolve()
  const { code, out, said } = await process.result()
  assert.deepEqual([code, out.includes('b')], [1, false])
  assert.match(said, /deleted and created again before its end/)
})

test('consume --share gets the records of added and recreated partitions', async (t) => {
  const { cluster, write, grow, recreate, chronik, prints } = await site(t)
  const process = chronik.start(`consume ${topic} --share workers`)
  await cluster.pass(12_000)
  await grow(2)
  await write(['added'], 1)
  await write(['old'])
  await prints(process, ['added', 'old'])
  await recreate(1)
  await write(numbered('new', 0, 3))
  await prints(process, numbered('new', 0, 3))
})

test('consume --share goes on when a rollback has removed its group', async (t) => {
  const { cluster, write, snapshot, chronik, prints } = await site(t)
  const restore = snapshot()
  const process = chronik.start(`consume ${topic} --share workers`)
  await cluster.pass(12_000)
  await restore()
  await cluster.pass(30_000)
  await write(['after'])
  await prints(process, ['after'])
})

test('a classic member joins again if its topic was missing only while it assigned the partitions', async (t) => {
  const { client, settle, write, recreate } = await site(t)
  const member = new GroupConsumer(client(), { groupId: 'g', topics: [topic], startAt: 'beginning', metadataMs: 500 })
  const join = t.mock.method(GroupMember.prototype, 'join', async function (this: GroupMember) {
    join.mock.restore()
    await this.join()
    return []
  })
  await settle(member.poll(0))
  await recreate(1)
  await write(['new'])
  const offsets: number[] = []
  for (let polls = 0; polls < 10; polls++) offsets.push(...(await settle(member.poll(500))).map(({ offset }) => offset))
  assert.deepEqual(offsets, [0])
})

test('consume --group commits before it joins again for an added partition', async (t) => {
  const { cluster, write, grow, chronik, prints } = await site(t)
  const process = chronik.start(`consume ${topic} --group readers --from beginning`)
  const values = numbered('record', 0, 40)
  for (const [i, value] of values.entries()) {
    await write([value])
    await cluster.pass(350)
    if (i % 15 === 5) await grow(2 + Math.floor(i / 15))
  }
  await prints(process, values)
})

for (const protocol of ['classic', 'consumer'] as const) {
  test(`a ${protocol} member commits no position of a deleted topic for its successor`, async (t) => {
    const { client, settle, write, recreate } = await site(t)
    await write(numbered('old', 0, 3))
    const member = new GroupConsumer(client(), {
      groupId: 'g',
      topics: [topic],
      protocol,
      startAt: 'beginning',
      autoCommitMs: undefined,
    })
    while (member.consumed()[0]?.offset !== 3) await settle(member.poll(500))
    const stale = member.uncommitted()
    await recreate(1)
    await write(numbered('new', 0, 5))
    await settle(member.tryCommit())
    const producer = new TransactionalProducer(client(), { transactionalId: 'copier' })
    await settle(producer.init().then(() => producer.begin()))
    await assert.rejects(settle(producer.sendOffsets('g', member.consumed())), { error: 'UNKNOWN_TOPIC_ID' })
    assert.deepEqual(await settle(fetchCommitted(new Coordinator(client(), 'g'), 'g', null, WAIT_MS)), [])
    const offsets: number[] = []
    for (let polls = 0; polls < 40; polls++)
      offsets.push(...(await settle(member.poll(500))).map(({ offset }) => offset))
    assert.deepEqual(offsets, [0, 1, 2, 3, 4])
    await assert.rejects(settle(member.commit(stale)), { error: 'UNKNOWN_TOPIC_ID' })
  })
}

test('a commit keeps the partitions of a deleted topic apart from those of its successor', async (t) => {
  const { client, settle, recreate } = await site(t, 1, 2)
  const topicIdNow = async () => (await settle(client().refresh([topic]))).topics[0]!.topicId
  const deleted = { topic, partition: 1, offset: 6, topicId: await topicIdNow() }
  await recreate(2)
  const offsets = [{ topic, partition: 0, offset: 0, topicId: await topicIdNow() }, deleted]
  const coordinator = new Coordinator(client(), 'g')
  const refusal = { error: 'UNKNOWN_TOPIC_ID', message: /in orders-1/ }
  await assert.rejects(settle(commitOffsets(coordinator, 'g', offsets, NON_MEMBER_COMMITTER, WAIT_MS)), refusal)
  assert.deepEqual(await settle(fetchCommitted(coordinator, 'g', [deleted], WAIT_MS)), [])
  const producer = new TransactionalProducer(client(), { transactionalId: 'copier' })
  await settle(producer.init().then(() => producer.begin()))
  await assert.rejects(settle(producer.sendOffsets('g', offsets)), refusal)
})

test('consume starts over in a partition that a rollback has removed, once it is added again', async (t) => {
  const { cluster, read, write, grow, snapshot, chronik, prints } = await site(t)
  const restore = snapshot()
  await grow(2)
  await write(numbered('lost', 0, 2), 1)
  const process = chronik.start(`consume ${topic}`)
  await prints(process, numbered('lost', 0, 2))
  const before = await read({})
  await restore()
  const after = await read({ from: before.next })
  assert.deepEqual(after.gaps, [[1, 'lost', 2, null, { from: 2, to: null }]])
  await cluster.pass(1_000)
  await grow(2)
  await write(numbered('new', 0, 4), 1)
  await prints(process, numbered('new', 0, 4))
  assert.deepEqual((await read({ from: after.next })).values, numbered('new', 0, 4))
})

test("Kafka's console consumer reads a topic that matches later from its beginning, and keeps its other positions", async (t) => {
  const { cluster, client, settle, write } = await site(t)
  await write(['before'])
  const source = new GroupSource(client(), {
    groupId: 'g',
    topics: /^ord/,
    protocol: 'classic',
    startAt: 'end',
    commits: false,
  })
  const receive = async (): Promise<string[]> => {
    const values: string[] = []
    for (let polls = 0; polls < 10; polls++) {
      values.push(...(await settle(source.poll(500))).map(({ value }) => Buffer.from(value!).toString()))
    }
    return values.toSorted()
  }
  assert.deepEqual(await receive(), [])
  await write(['matching'], 0, 'ordinals')
  await write(['meanwhile'])
  await cluster.pass(1_000)
  assert.deepEqual(await receive(), ['matching', 'meanwhile'])
})

test('running producers hash keys by the new partition count', async (t) => {
  const { cluster, client, settle, call, grow, recreate } = await site(t, 3, 2)
  const [idle, busy] = [new Producer(client()), new Producer(client())]
  const transactional = new TransactionalProducer(client(), { transactionalId: 'writer' })
  await settle(transactional.init())
  const sendAll = (producer: Pick<Producer, 'send'>) =>
    settle(Promise.all(KEYS.map((key) => producer.send({ topic, key, value: key }))))
  const check = async (count: number): Promise<void> => {
    const assertPlaced = (results: readonly { partition: number }[], who: string): void =>
      assert.deepEqual(
        results.map(({ partition }) => partition),
        KEYS.map((key) => partitionOfKey(key, count)),
        `${who} with ${count}`,
      )
    const posted = []
    for (const key of KEYS)
      posted.push(await call('produce', { body: operations.produce.body.parse({ key: String(key), value: 'v' }) }))
    assertPlaced(posted, 'HTTP')
    if (count === 3) assertPlaced(await sendAll(busy), 'a producer that has not heard of the new topic')
    for (let i = 0; i < 10; i++) await sendAll(busy).then(() => cluster.pass(100))
    assertPlaced(await sendAll(busy), 'a busy producer')
    assertPlaced(await sendAll(idle), 'an idle producer')
    await settle(transactional.begin())
    assertPlaced(await sendAll(transactional), 'a transaction')
    await settle(transactional.commit())
  }
  await check(2)
  await grow(6)
  await check(6)
  await sendAll(busy)
  await recreate(3)
  await check(3)
})

test("a producer does not wait for its earlier sequence numbers under a recreated topic's second leader", async () => {
  const cluster = await SimCluster.start()
  const producer = new Producer(cluster.client(cluster.simulation.host('writer').boot()))
  const send = () => cluster.settle(producer.send({ topic, key: KEYS[0]!, value: null }), 5_000)
  await cluster.create(topic, { replicas: 3 })
  await send()
  await cluster.settle(deleteTopic(cluster.client(), topic))
  await cluster.create(topic, { replicas: 3 })
  await cluster.pass(2_000)
  assert.ok((await cluster.settle(cluster.node(1).admin.transferLeader({ topic, partition: 0 }))).ok)
  assert.equal((await send()).offset, 0)
})

test('a partition that the topic lacks does not keep a consumer from starting in the others', async () => {
  const cluster = await SimCluster.start({ nodes: 1 })
  await cluster.create(topic)
  await cluster.writeEach(topic, ['a'])
  const consumer = new Consumer(cluster.client())
  consumer.assign([0, 1].map((partition) => ({ topic, partition, from: 'beginning' })))
  assert.equal((await cluster.settle(consumer.poll(5_000))).length, 1)
  consumer.close()
})
