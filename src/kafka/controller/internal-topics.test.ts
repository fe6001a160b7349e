import assert from 'node:assert/strict'
import { test } from 'node:test'
import { errorName } from '#foundation/protocol/error-codes.ts'
import type { ConfigEntryJson } from './create-topics.ts'
import { findInternalTopic, SHARE_STATE_TOPIC } from './internal-topics.ts'
import { TRANSACTIONS_TOPIC } from './metadata/metadata-image.ts'
import { openController } from './testing/controller-double.ts'

const topic = (name: string, configs: ConfigEntryJson[] = []) => ({
  name,
  configs,
  assignments: [],
  numPartitions: 1,
  replicationFactor: 1,
})

test('internal topics are created with the configs that their coordinators need', async () => {
  const { controller } = await openController()
  const refused = await controller.createTopics([
    topic(TRANSACTIONS_TOPIC, [{ name: 'cleanup.policy', value: 'delete' }]),
    topic(SHARE_STATE_TOPIC, [{ name: 'retention.ms', value: '1000' }]),
  ])
  assert.deepEqual(
    refused.map(({ errorCode }) => errorName(errorCode)),
    ['INVALID_CONFIG', 'INVALID_CONFIG'],
  )
  // This name differs from the internal one only in '.' and '_'.
  await controller.createTopics([topic('__transaction.state')])
  await controller.autoCreateTopics([TRANSACTIONS_TOPIC, SHARE_STATE_TOPIC])
  const configsOf = (name: string) => controller.topicConfigs(findInternalTopic(controller.image, name)!)
  assert.deepEqual(configsOf(TRANSACTIONS_TOPIC)['cleanup.policy'], ['compact'])
  const share = configsOf(SHARE_STATE_TOPIC)
  assert.deepEqual([share['cleanup.policy'], share['retention.ms']], [['delete'], -1])
  assert.equal(findInternalTopic(controller.image, '__transaction.state'), undefined)
})

test("Kafka's features cannot be changed", async () => {
  const { controller } = await openController()
  const set = async (maxVersionLevel: number) => {
    const update = { feature: 'transaction.version', maxVersionLevel, upgradeType: 1 }
    return errorName((await controller.updateFeatures([update])).errorCode)
  }
  assert.deepEqual([await set(2), await set(1)], ['NONE', 'INVALID_UPDATE_VERSION'])
  assert.equal(controller.image.features.has('transaction.version'), false)
})
