// The workload that fills a fixture's nodes with every kind of persistent state, through the Kafka protocol.

import { waitFor } from '../../harness/wait.ts'
import { alterConfig } from '#clients/client/admin/configs.ts'
import { compareTopicPartitions, deleteGroup, describeGroup, listAllGroups } from '#clients/client/admin/groups.ts'
import { createTopic, deleteRecordsBefore, deleteTopic, increasePartitionCount } from '#clients/client/admin/topics.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { Coordinator } from '#clients/client/coordinator.ts'
import { GroupConsumer } from '#clients/client/consumer/group-consumer.ts'
import { fetchCommitted } from '#clients/client/consumer/group-offsets.ts'
import type { Producer } from '#clients/client/producer/producer.ts'
import { CODECS } from '#foundation/records/codecs.ts'
import { sleep } from '#commands/testbed/processes/process.ts'
import { type FixtureGroup, isFeatureGroup } from './fixture.ts'
import type { ProduceRecorder } from './notes.ts'
import { readAll } from './read-all.ts'

const WAIT_MS_MAX = 300_000

const COMPACTED = 'latest'
export const MULTI_PARTITION_TOPIC = 'orders.v1'
const LONE = 'lone'
const LARGE = 'large'
/** Large enough to bypass the journal. */
const LARGE_BYTES = 300_000
const KEYS = 8
/** The brokers' default limits for session timeouts. */
const SESSION_MS_MIN = 6_000
const SESSION_MS_MAX = 1_800_000

const bytes = (text: string): Uint8Array => Buffer.from(text)

/** Creates topics of every kind with some records, changes configs, and deletes some data. */
export async function fillTopics(cluster: Cluster, notes: ProduceRecorder, nodes: readonly number[]): Promise<void> {
  const everywhere = { partitions: 1, replicationFactor: nodes.length }
  await createTopic(cluster, { ...everywhere, name: MULTI_PARTITION_TOPIC, partitions: 2 })
  await increasePartitionCount(cluster, MULTI_PARTITION_TOPIC, 3)
  const stamped = { 'message.timestamp.type': 'LogAppendTime' }
  await createTopic(cluster, { name: LONE, partitions: 3, replicationFactor: 1, configs: stamped })
  await createTopic(cluster, { ...everywhere, name: LARGE })
  const compact = {
    'cleanup.policy': 'compact',
    'segment.bytes': '4096',
    'index.interval.bytes': '500',
    'min.cleanable.dirty.ratio': '0.01',
  }
  await createTopic(cluster, { ...everywhere, name: COMPACTED, configs: compact })
  for (const name of ['shortened', 'again', 'gone']) {
    await createTopic(cluster, { ...everywhere, name })
    await notes.sendBatch(name, ['one', 'two', 'three'])
  }
  await deleteRecordsBefore(cluster, [{ topic: 'shortened', partition: 0, offset: -1 }])
  for (const name of ['again', 'gone']) {
    await deleteTopic(cluster, name)
    notes.forget(name)
  }
  await createTopic(cluster, { ...everywhere, name: 'again' })
  await notes.sendBatch('again', ['another one'])
  await changeConfigs(cluster, nodes)
  await writeAllForms(notes)
  await writeKeys(notes, 6)
}

async function changeConfigs(cluster: Cluster, nodes: readonly number[]): Promise<void> {
  const topic = { type: 'topic', name: MULTI_PARTITION_TOPIC } as const
  await alterConfig(cluster, topic, { 'retention.ms': '86400000', 'segment.bytes': '1048576' })
  await alterConfig(cluster, topic, { 'segment.bytes': null, 'max.message.bytes': '2000000' })
  await alterConfig(cluster, { type: 'broker', name: '' }, { 'log.retention.hours': '100' })
  const last = String(nodes.at(-1))
  await alterConfig(cluster, { type: 'broker', name: last }, { 'log.index.interval.bytes': '2048' })
}

/** Writes with every codec, and with keys, values and headers that are null, empty, short, long or binary. */
async function writeAllForms(notes: ProduceRecorder): Promise<void> {
  const binary = Uint8Array.from({ length: 256 }, (_, i) => i)
  const forms = [null, bytes(''), bytes('some text'), bytes('long '.repeat(50)), binary]
  for (const codec of CODECS) {
    const producer = notes.producer({ codec })
    const sent = forms.map((value, i) =>
      notes.send(producer, {
        topic: MULTI_PARTITION_TOPIC,
        partition: CODECS.indexOf(codec) % 3,
        key: forms[(i + 1) % forms.length] ?? null,
        value,
        headers: i % 2 === 0 ? [] : [{ key: bytes(codec), value }],
        timestampMs: Date.now() - 60_000 + i,
      }),
    )
    await Promise.all(sent)
    await producer.close()
  }
}

/** Overwrites the same keys until more than a segment is filled. The last round writes tombstones for some of them. */
async function writeKeys(notes: ProduceRecorder, rounds: number): Promise<void> {
  const producer = notes.producer()
  for (let round = 0; round < rounds; round++) {
    for (let key = 0; key < KEYS; key++) {
      const isDeleted = round === rounds - 1 && key % 3 === 0
      await notes.send(producer, {
        topic: COMPACTED,
        partition: 0,
        key: bytes(`key ${key}`),
        value: isDeleted ? null : bytes(`round ${round} `.padEnd(200, '.')),
      })
    }
  }
  await producer.close()
}

/** Resolves when the first segments of the compacted topic have been compacted. */
export async function untilCompacted(cluster: Cluster): Promise<void> {
  const isCompacted = async (): Promise<boolean> => {
    const [first] = await readAll(cluster, [{ topic: COMPACTED, partition: 0 }])
    return first !== undefined && first.offset > 0
  }
  await waitFor('compaction', WAIT_MS_MAX, isCompacted, 200)
}

/** Produces small records, and occasionally a large one, until `signal` aborts. Resolves once each is acknowledged or abandoned. */
export async function produceUntilAborted(notes: ProduceRecorder, signal: AbortSignal): Promise<void> {
  const producer: Producer = notes.producer({ lingerMs: 0, batchBytes: 4096 })
  const sent: Promise<void>[] = []
  const send = (topic: string, partition: number, key: string | null, value: string): void => {
    const record = { topic, partition, key: key === null ? null : bytes(key), value: bytes(value) }
    sent.push(notes.send(producer, record))
  }
  for (let i = 0; !signal.aborted; i++) {
    send(MULTI_PARTITION_TOPIC, i % 3, null, `order ${i}`)
    send(LONE, i % 3, `${i}`, `line ${i}`)
    if (i % 2 === 0) send(COMPACTED, 0, `late key ${i % KEYS}`, `load ${i}`)
    if (i % 40 === 10) send(LARGE, 0, null, `large ${i} `.padEnd(LARGE_BYTES, '.'))
    await sleep(60)
  }
  await Promise.all(sent)
}

/** Creates an empty group, a deleted group, and a group with a live member, which the caller must close. */
export async function createFixtureGroups(
  cluster: Cluster,
): Promise<{ readonly groups: readonly FixtureGroup[]; readonly member: GroupConsumer }> {
  const open = async (groupId: string, sessionTimeoutMs: number): Promise<GroupConsumer> => {
    const consumer = new GroupConsumer(cluster, {
      groupId,
      topics: [MULTI_PARTITION_TOPIC],
      startAt: 'beginning',
      autoCommitMs: undefined,
      sessionTimeoutMs,
    })
    await consumer.poll(5_000)
    const offsets = consumer.assignment.map((place) => ({ ...place, offset: place.partition + 1 }))
    await consumer.commit(offsets)
    return consumer
  }
  for (const groupId of ['left', 'deleted']) {
    await (await open(groupId, SESSION_MS_MIN)).close()
    // Wait for the group to become empty. If the coordinator fails over and misses the LeaveGroup, that takes until the session expires.
    await waitFor(
      'an empty group',
      WAIT_MS_MAX,
      async () => (await describeGroup(cluster, groupId)).state === 'Empty',
      200,
    )
  }
  await deleteGroup(cluster, 'deleted')
  const member = await open('living', SESSION_MS_MAX)
  const groups: FixtureGroup[] = []
  for (const { groupId } of await listAllGroups(cluster)) {
    if (isFeatureGroup(groupId)) continue
    const found = await fetchCommitted(new Coordinator(cluster, groupId), groupId, null, 10_000)
    const offsets = found
      .map(({ topic, partition, offset }) => ({ topic, partition, offset }))
      .toSorted(compareTopicPartitions)
    const { memberId, generation: generationId } = member
    const living = groupId === 'living' ? { member: { memberId, generationId } } : {}
    groups.push({ groupId, offsets, ...living })
  }
  return { groups, member }
}
