// The documented limits, each with an operation of any size. A limit that is a config is lowered in `LIMIT_CONFIGS` if its default is a
// large count.

import assert from 'node:assert/strict'
import { addAcls } from '#clients/client/admin/acls.ts'
import { alterConfig } from '#clients/client/admin/configs.ts'
import { alterQuotas } from '#clients/client/admin/quotas.ts'
import { Producer } from '#clients/client/producer/producer.ts'
import { createTopic, increasePartitionCount, listTopics } from '#clients/client/admin/topics.ts'
import { setPassword } from '#clients/client/admin/users.ts'
import { throwIfError } from '#clients/client/client-error.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { commitOffsets, NON_MEMBER_COMMITTER } from '#clients/client/consumer/group-offsets.ts'
import { Coordinator } from '#clients/client/coordinator.ts'
import { APIS } from '#foundation/protocol/apis.ts'
import type { AnyApi, RequestInputOf } from '#foundation/protocol/message.ts'
import { buildBatch } from '#foundation/records/build.ts'
import { type AclBinding, PatternType, Permission } from '#foundation/security/acls/acl-binding.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import { commitGroupOffset, writeBatch } from '#node/server/testing/linked.ts'
import type { RegistryClient } from '#node/server/testing/registry-client.ts'
import { initTransactionalProducer, runScriptedTransaction } from '#node/server/testing/transaction-script.ts'

export interface LimitWorld {
  readonly client: Cluster
  readonly registry: RegistryClient
}

export interface Limit {
  readonly what: string
  readonly max: number
  /** Does something of this size, and rejects if it is refused. It is called with `max`, and then with `max + 1`. */
  readonly attempt: (world: LimitWorld, size: number) => Promise<unknown>
  readonly refusal: RegExp
  /** Runs only with `EXHAUSTIVE_TESTS`. */
  readonly isExpensive?: true
}

/** Exists before the first limit is tried. */
export const PLACE = { topic: 't', partition: 0 }
export const STRING_MAX = 32_767
const MIB = 1024 * 1024
const TIMEOUT_MS = 10_000

export const LIMIT_CONFIGS = {
  'chronik.topics.max': '5',
  'chronik.partitions.max': '12',
  'chronik.acls.max': '5',
  'chronik.users.max': '3',
  'chronik.quotas.max': '4',
  'chronik.group.configs.max': '4',
  'chronik.schema.registry.versions.max': '2',
  'chronik.schema.registry.contexts.max': '2',
  'group.consumer.max.size': '2',
}

/** Three bytes in UTF-8, so that a limit in characters reaches its largest size in bytes. */
const wide = (length: number): string => '€'.repeat(length)
export const text = (length: number, letter = 'n'): string => letter.repeat(length)
const times = <T>(count: number, make: (i: number) => T): T[] => Array.from({ length: count }, (_, i) => make(i))

async function inTurn(count: number, act: (i: number) => Promise<unknown>): Promise<void> {
  for (let i = 0; i < count; i++) await act(i)
}

const addAcl = (client: Cluster, fields: Partial<AclBinding>): Promise<void> =>
  addAcls(client, [
    {
      resourceType: AclResource.group,
      resourceName: 'g',
      patternType: PatternType.literal,
      principal: 'User:a',
      host: '*',
      operation: AclOperation.read,
      permission: Permission.allow,
      ...fields,
    },
  ])

const setGroupConfig = (client: Cluster, name: string, configs = { 'share.auto.offset.reset': 'earliest' } as object) =>
  alterConfig(client, { type: 'group', name }, { ...configs })

function askCoordinator<Api extends AnyApi>(
  client: Cluster,
  api: Api,
  request: RequestInputOf<Api> & { groupId: string },
) {
  return new Coordinator(client, request.groupId).call({ timeoutMs: TIMEOUT_MS }, async (connection) => {
    const response = (await connection.request(api, () => request, { versionMax: api === APIS.JoinGroup ? 3 : 1 })) as {
      readonly errorCode: number
      readonly errorMessage?: string | null
    }
    throwIfError(response.errorCode, api.name, response.errorMessage)
  })
}

const joinConsumerGroup = (client: Cluster, groupId: string, fields: object) =>
  askCoordinator(client, APIS.ConsumerGroupHeartbeat, {
    groupId,
    memberId: 'member',
    memberEpoch: 0,
    rebalanceTimeoutMs: TIMEOUT_MS,
    subscribedTopicNames: ['t'],
    topicPartitions: [],
    ...fields,
  })

/** Topic names that take `bytes` in all, with one byte for the length of each. */
const namesOfBytes = (bytes: number): string[] =>
  times(Math.ceil(bytes / 200), (i) => String(i).padEnd(Math.min(200, bytes - i * 200) - 1, 'n'))

/** A value with which `writeBatch` builds a batch of `bytes`. */
function valueForBatchOf(bytes: number): string {
  const overhead = buildBatch([{ key: Buffer.from('n'), value: Buffer.alloc(bytes), timestampMs: 0 }]).length - bytes
  const close = bytes - overhead
  const size = buildBatch([{ key: Buffer.from('n'), value: Buffer.alloc(close), timestampMs: 0 }]).length
  return text(close + bytes - size)
}

async function callRegistry({ registry }: LimitWorld, line: string, body: object): Promise<void> {
  const { status, json } = await registry.begin(line, body)
  assert.ok(status < 500, `status ${status}`)
  if (status >= 300) throw new Error(String(json['message']))
}

const register = (world: LimitWorld, subject: string, body: object = { schema: '"int"' }): Promise<void> =>
  callRegistry(world, `POST /subjects/${encodeURIComponent(subject)}/versions`, body)

const avroRecord = (name: string, fields: readonly object[] = [], doc = ''): string =>
  JSON.stringify({ type: 'record', name, doc, fields })

const userTopics = async (client: Cluster) => (await listTopics(client)).filter(({ internal }) => !internal)

const TOPIC_LIMITS: readonly Limit[] = [
  {
    what: 'characters of a topic name',
    max: 249,
    attempt: async ({ client }, size) => {
      await createTopic(client, { name: text(size), partitions: 1 })
      await writeBatch(client, { topic: text(size), partition: 0 }, ['a'])
    },
    refusal: /INVALID_TOPIC_EXCEPTION.*over 249/,
  },
  {
    what: 'max.message.bytes',
    max: 1_048_588,
    attempt: ({ client }, size) => writeBatch(client, PLACE, [valueForBatchOf(size)]),
    refusal: /MESSAGE_TOO_LARGE/,
  },
  {
    what: 'bytes of a decompressed batch',
    max: 64 * MIB,
    // The record's key, lengths and deltas take 14 bytes.
    attempt: ({ client }, size) => writeBatch(client, PLACE, [text(size - 14)], { codec: 'zstd' }),
    refusal: /MESSAGE_TOO_LARGE|INVALID_RECORD/,
    isExpensive: true,
  },
  {
    what: 'bytes of a decompressed batch of jobs',
    max: 2 * MIB,
    attempt: async ({ client }, size) => {
      const [topic, configs] = ['jobs', { 'chronik.queue.enable': 'true' }]
      if (size === 2 * MIB) await createTopic(client, { name: topic, partitions: 1, configs })
      await writeBatch(client, { topic, partition: 0 }, [text(size - 14)], { codec: 'zstd' })
    },
    refusal: /MESSAGE_TOO_LARGE/,
  },
  {
    what: 'bytes of a decompressed batch with schema ids',
    max: 2 * MIB,
    attempt: async ({ client }, size) => {
      const [topic, configs] = ['checked-keys', { 'confluent.key.schema.validation': 'true' }]
      if (size === 2 * MIB) await createTopic(client, { name: topic, partitions: 1, configs })
      // A null key needs no schema id.
      const producer = new Producer(client, { codec: 'zstd' })
      await producer.send({ topic, key: null, value: Buffer.alloc(size - 13) }).finally(() => producer.abort())
    },
    refusal: /MESSAGE_TOO_LARGE|decompresses to more/,
  },
  {
    what: 'max.decompressed.message.bytes',
    max: 512,
    attempt: async ({ client }, size) => {
      const setLimit = (value: string | null) =>
        alterConfig(client, { type: 'topic', name: PLACE.topic }, { 'max.decompressed.message.bytes': value })
      await setLimit('512')
      try {
        // The record's key, lengths and deltas take 8 bytes.
        await writeBatch(client, PLACE, [text(size - 8)], { codec: 'gzip' })
      } finally {
        await setLimit(null)
      }
    },
    refusal: /INVALID_RECORD/,
  },
  {
    what: 'chronik.topics.max',
    max: 5,
    attempt: async ({ client }, size) =>
      inTurn(size - (await userTopics(client)).length, (i) =>
        createTopic(client, { name: `more-${size}-${i}`, partitions: 1 }),
      ),
    refusal: /POLICY_VIOLATION.*chronik\.topics\.max/,
  },
  {
    what: 'chronik.partitions.max',
    max: 12,
    attempt: async ({ client }, size) =>
      increasePartitionCount(client, 't', size - (await userTopics(client)).length + 1),
    refusal: /POLICY_VIOLATION.*chronik\.partitions\.max/,
  },
]

const GROUP_LIMITS: readonly Limit[] = [
  {
    what: 'bytes of a group id',
    max: STRING_MAX,
    attempt: ({ client }, size) => commitGroupOffset(client, text(size), PLACE, 1),
    refusal: /string of 32768 bytes/,
  },
  {
    what: 'offsets in one commit of the longest group id, whose records may take 16 MiB',
    max: 511,
    attempt: ({ client }, size) => {
      const offsets = times(size, () => ({ ...PLACE, offset: size }))
      return commitOffsets(
        new Coordinator(client, text(STRING_MAX, 'm')),
        text(STRING_MAX, 'm'),
        offsets,
        NON_MEMBER_COMMITTER,
        TIMEOUT_MS,
      )
    },
    refusal: /INVALID_COMMIT_OFFSET_SIZE/,
    isExpensive: true,
  },
  {
    what: 'offset.metadata.max.bytes',
    max: 4096,
    attempt: ({ client }, size) =>
      commitOffsets(
        new Coordinator(client, 'g'),
        'g',
        [{ ...PLACE, offset: 1, metadata: text(size) }],
        NON_MEMBER_COMMITTER,
        TIMEOUT_MS,
      ),
    refusal: /OFFSET_METADATA_TOO_LARGE/,
  },
  {
    what: 'group.max.session.timeout.ms',
    max: 1_800_000,
    attempt: ({ client }, size) =>
      askCoordinator(client, APIS.JoinGroup, {
        groupId: `classic-${size}`,
        sessionTimeoutMs: size,
        rebalanceTimeoutMs: TIMEOUT_MS,
        memberId: '',
        protocolType: 'consumer',
        protocols: [{ name: 'range', metadata: new Uint8Array(0) }],
      }),
    refusal: /INVALID_SESSION_TIMEOUT/,
  },
  {
    what: "bytes of a member's subscription",
    max: MIB,
    attempt: ({ client }, size) =>
      joinConsumerGroup(client, `names-${size}`, { subscribedTopicNames: namesOfBytes(size) }),
    refusal: /exceed 1048576 bytes/,
    isExpensive: true,
  },
  {
    what: 'characters of a subscription pattern',
    max: 8_000,
    attempt: ({ client }, size) => joinConsumerGroup(client, `pattern-${size}`, { subscribedTopicRegex: text(size) }),
    refusal: /INVALID_REGULAR_EXPRESSION/,
    isExpensive: true,
  },
  {
    what: 'group.consumer.max.size',
    max: 2,
    attempt: ({ client }, size) =>
      inTurn(size, (i) => joinConsumerGroup(client, 'full', { memberId: text(STRING_MAX, `${size - 1 - i}`) })),
    refusal: /GROUP_MAX_SIZE_REACHED/,
  },
  {
    what: 'bytes of a share group id',
    max: 1_000,
    attempt: ({ client }, size) =>
      askCoordinator(client, APIS.ShareGroupHeartbeat, {
        groupId: text(size, 's'),
        memberId: 'member',
        memberEpoch: 0,
        subscribedTopicNames: [text(249)],
      }),
    refusal: /at most 1000 bytes/,
  },
  {
    what: 'characters of the id of a group with configs',
    max: 1_000,
    attempt: ({ client }, size) => setGroupConfig(client, wide(size)),
    refusal: /at most 1000 characters/,
  },
  {
    what: "characters of a dead-letter topic's name",
    max: 249,
    attempt: ({ client }, size) =>
      setGroupConfig(client, 'queue', { 'errors.deadletterqueue.topic.name': 'dlq.'.padEnd(size, 'n') }),
    refusal: /over 249/,
  },
  {
    what: 'chronik.group.configs.max',
    max: 4,
    attempt: ({ client }, size) => inTurn(size - 2, (i) => setGroupConfig(client, `configured-${i}`)),
    refusal: /chronik\.group\.configs\.max/,
  },
]

/** Each broker config bounds the group config of nearly the same name. */
const GROUP_CONFIG_LIMITS: readonly Limit[] = Object.entries({
  'group.consumer.max.session.timeout.ms': 60_000,
  'group.consumer.max.heartbeat.interval.ms': 15_000,
  'group.consumer.max.assignment.interval.ms': 15_000,
  'group.share.max.session.timeout.ms': 60_000,
  'group.share.max.heartbeat.interval.ms': 15_000,
  'group.share.max.assignment.interval.ms': 15_000,
  'group.share.max.record.lock.duration.ms': 60_000,
  'group.share.max.delivery.count.limit': 10,
  'group.share.max.partition.max.record.locks': 4_000,
  'group.streams.max.session.timeout.ms': 60_000,
  'group.streams.max.heartbeat.interval.ms': 15_000,
  'group.streams.max.assignment.interval.ms': 15_000,
  'group.streams.max.standby.replicas': 2,
  'group.streams.max.warmup.replicas': 20,
}).map(([what, max]) => ({
  what,
  max,
  attempt: ({ client }, size) =>
    setGroupConfig(client, 'queue', {
      [what.replace(/^group\.(\w+)\.max/, what.endsWith('replicas') ? '$1.num' : '$1')]: String(size),
    }),
  refusal: new RegExp(`INVALID_CONFIG.*${max}`),
}))

const TRANSACTION_LIMITS: readonly Limit[] = [
  {
    what: 'bytes of a transactional id',
    max: STRING_MAX,
    attempt: async ({ client }, size) => {
      const producer = await initTransactionalProducer(client, text(size))
      await runScriptedTransaction(producer, { topic: text(249), values: ['b'], end: 'open' })
      await producer.sendOffsets(text(size, 'g'), [{ topic: text(249), partition: 0, offset: 1 }])
      await producer.commit()
    },
    refusal: /string of 32768 bytes/,
  },
  {
    what: 'transaction.max.timeout.ms',
    max: 900_000,
    attempt: ({ client }, size) => initTransactionalProducer(client, `slow-${size}`, { transactionTimeoutMs: size }),
    refusal: /INVALID_TRANSACTION_TIMEOUT/,
  },
]

const SECURITY_LIMITS: readonly Limit[] = [
  ...(['resourceName', 'principal', 'host'] as const).map((field): Limit => ({
    what: `characters of an ACL's ${field}`,
    max: 1_000,
    attempt: ({ client }, size) => addAcl(client, { [field]: `User:${wide(size - 5)}` }),
    refusal: /at most 1000 characters/,
  })),
  {
    what: 'chronik.acls.max',
    max: 5,
    attempt: ({ client }, size) => inTurn(size - 3, (i) => addAcl(client, { resourceName: `g${i}` })),
    refusal: /POLICY_VIOLATION.*chronik\.acls\.max/,
  },
  {
    what: 'characters of a user name',
    max: 1_000,
    attempt: ({ client }, size) => setPassword(client, wide(size), wide(1_000)),
    refusal: /1000/,
  },
  {
    what: 'chronik.users.max',
    max: 3,
    attempt: ({ client }, size) => inTurn(size - 1, (i) => setPassword(client, `user-${size - 2 - i}`, 'secret')),
    refusal: /chronik\.users\.max/,
  },
  ...(['user', 'client-id'] as const).map((type): Limit => ({
    what: `characters of a quota's ${type}`,
    max: 1_000,
    attempt: ({ client }, size) => alterQuotas(client, { [type]: wide(size) }, { producer_byte_rate: 1e9 }),
    refusal: /at most 1000 characters/,
  })),
  {
    what: 'chronik.quotas.max',
    max: 4,
    attempt: ({ client }, size) =>
      inTurn(size - 2, (i) => alterQuotas(client, { user: `user-${i}` }, { producer_byte_rate: 1e9 })),
    refusal: /chronik\.quotas\.max/,
  },
]

const REGISTRY_LIMITS: readonly Limit[] = [
  {
    what: 'characters of a subject name',
    max: 512,
    attempt: (world, size) => register(world, `:.${text(254)}:${wide(size)}`),
    refusal: /up to 512 characters/,
  },
  {
    what: 'chronik.schema.registry.contexts.max',
    max: 2,
    attempt: (world, size) => inTurn(size - 1, (i) => register(world, `:.context-${i}:s`)),
    refusal: /chronik\.schema\.registry\.contexts\.max/,
  },
  {
    what: 'chronik.schema.registry.versions.max',
    max: 2,
    attempt: (world, size) =>
      inTurn(size, (i) =>
        register(world, 'versions', { schema: avroRecord('R', [{ name: `f${i}`, type: 'int', default: 0 }]) }),
      ),
    refusal: /chronik\.schema\.registry\.versions\.max/,
  },
  {
    what: 'nesting depth of a schema',
    max: 200,
    attempt: (world, size) =>
      register(world, `deep-${size}`, { schema: `${'{"type":"array","items":'.repeat(size)}"int"${'}'.repeat(size)}` }),
    refusal: /200/,
  },
  {
    what: "characters of a schema's metadata",
    max: 65_536,
    attempt: (world, size) =>
      register(world, `metadata-${size}`, {
        schema: '"int"',
        metadata: { properties: { a: wide(size - '{"properties":{"a":""}}'.length) } },
      }),
    refusal: /exceeds 65536 characters/,
  },
  {
    what: 'bytes of a schema',
    max: MIB,
    attempt: (world, size) =>
      register(world, `large-${size}`, { schema: avroRecord('R', [], text(size - avroRecord('R').length)) }),
    refusal: /1048576|1 MiB/,
  },
  {
    what: 'references of a schema',
    max: 500,
    attempt: async (world, size) => {
      if (size === 500) await inTurn(size + 1, (i) => register(world, `part-${i}`, { schema: avroRecord(`P${i}`) }))
      const fields = times(size, (i) => ({ name: `f${i}`, type: `P${i}` }))
      const references = times(size, (i) => ({ name: `P${i}`, subject: `part-${i}`, version: 1 }))
      await register(world, `whole-${size}`, { schema: avroRecord('Whole', fields), references })
    },
    refusal: /500/,
  },
]

/** In the order in which they run. A limit on a count includes what the rows before it have created. */
export const LIMITS: readonly Limit[] = [
  ...TOPIC_LIMITS,
  ...GROUP_LIMITS,
  ...GROUP_CONFIG_LIMITS,
  ...TRANSACTION_LIMITS,
  ...SECURITY_LIMITS,
  ...REGISTRY_LIMITS.map((limit): Limit => ({ ...limit, isExpensive: true })),
]
