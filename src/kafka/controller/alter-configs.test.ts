// Tests AlterConfigs and IncrementalAlterConfigs: changes, rejections and defaults.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { errorName } from '#foundation/protocol/error-codes.ts'
import { ConfigOperation, ResourceType } from './commands.ts'
import { openController } from './testing/controller-double.ts'

type Rig = Awaited<ReturnType<typeof openController>>

async function createTopic({ controller }: Rig, configs: Record<string, string>): Promise<void> {
  const [created] = await controller.createTopics([
    {
      name: 'a',
      numPartitions: -1,
      replicationFactor: -1,
      assignments: [],
      configs: Object.entries(configs).map(([name, value]) => ({ name, value })),
    },
  ])
  assert.equal(created?.errorCode, 0)
}

test('configs are replaced as a whole or changed incrementally', async () => {
  const rig = await openController()
  await createTopic(rig, { 'retention.ms': '5', 'segment.ms': '6' })
  const current = () => Object.fromEntries(rig.controller.image.topics.get('a')?.configs ?? [])
  const a = { resourceType: ResourceType.topic, resourceName: 'a' }
  const replace = (name: string, value: string | null) =>
    rig.controller.alterConfigs([{ ...a, configs: [{ name, value }] }])
  assert.equal((await replace('retention.ms', 'soon'))[0]?.errorCode, 40)
  assert.equal((await replace('retention.bytes', '99'))[0]?.errorCode, 0)
  assert.deepEqual(current(), { 'retention.bytes': '99' })
  const change = async (name: string, configOperation: number, value: string | null) => {
    const [result] = await rig.controller.incrementalAlterConfigs([
      { ...a, configs: [{ name, configOperation, value }] },
    ])
    return result && errorName(result.errorCode)
  }
  assert.equal(await change('segment.ms', ConfigOperation.set, '8'), 'NONE')
  assert.equal(await change('retention.bytes', ConfigOperation.delete, null), 'NONE')
  assert.deepEqual(current(), { 'segment.ms': '8' })
  assert.equal(await change('segment.ms', ConfigOperation.append, '8'), 'INVALID_CONFIG')
  assert.equal(await change('cleanup.policy', ConfigOperation.append, 'shred'), 'INVALID_CONFIG')
  assert.equal(await change('cleanup.policy', ConfigOperation.append, 'delete'), 'NONE')
  assert.equal(await change('segment.ms', ConfigOperation.set, null), 'INVALID_REQUEST')
  assert.equal(await change('segment.ms', 9, '1'), 'INVALID_REQUEST')
  assert.equal(await change('nonsense', ConfigOperation.set, '1'), 'INVALID_CONFIG')
  const [unknown] = await rig.controller.alterConfigs([{ ...a, resourceName: 'b', configs: [] }])
  assert.equal(unknown && errorName(unknown.errorCode), 'UNKNOWN_TOPIC_OR_PARTITION')
  const twice = await rig.controller.alterConfigs([
    { ...a, configs: [] },
    { ...a, configs: [] },
  ])
  assert.deepEqual(
    twice.map((result) => result.errorCode),
    [42, 42],
  )
})

test('deleting an unknown or unset config is not an error, and the rest of the request is applied', async () => {
  const rig = await openController()
  await createTopic(rig, {})
  const unset = (name: string) => ({ name, configOperation: ConfigOperation.delete, value: null })
  const set = (name: string, value: string) => ({ name, configOperation: ConfigOperation.set, value })
  const results = await rig.controller.incrementalAlterConfigs([
    {
      resourceType: ResourceType.topic,
      resourceName: 'a',
      configs: [unset('confluent.tier.enable'), unset('file.delete.delay.ms'), set('retention.ms', '5')],
    },
    {
      resourceType: ResourceType.broker,
      resourceName: '',
      configs: [unset('num.io.threads'), set('log.cleaner.backoff.ms', '7')],
    },
  ])
  assert.deepEqual(
    results.map(({ errorCode }) => errorCode),
    [0, 0],
  )
  assert.deepEqual([...(rig.controller.image.topics.get('a')?.configs ?? [])], [['retention.ms', '5']])
  assert.equal(rig.controller.brokerConfigs()['log.cleaner.backoff.ms'], 7)
})

test('dynamic broker configs provide the defaults of topics', async () => {
  const rig = await openController({ staticConfigs: { 'log.retention.ms': '1000' } })
  await createTopic(rig, {})
  const retention = () => {
    const one = rig.controller.image.topics.get('a')
    return one && rig.controller.topicConfigs(one)['retention.ms']
  }
  assert.equal(retention(), 1000)
  const all = { resourceType: ResourceType.broker, resourceName: '' }
  const set = (name: string, value: string) =>
    rig.controller.incrementalAlterConfigs([{ ...all, configs: [{ name, configOperation: 0, value }] }])
  assert.equal((await set('log.retention.ms', '2000'))[0]?.errorCode, 0)
  assert.equal(retention(), 2000)
  assert.match((await set('num.partitions', '2'))[0]?.errorMessage ?? '', /while the broker runs/)
  assert.equal((await set('log.retention.ms', 'x'))[0]?.errorCode, 40)
})

test('a negative retention size and a record size limit are stored as given', async () => {
  const rig = await openController()
  const configs = { 'retention.bytes': '-5', 'max.decompressed.message.bytes': '512' }
  await createTopic(rig, configs)
  assert.deepEqual(Object.fromEntries(rig.controller.image.topics.get('a')!.configs), configs)
})
