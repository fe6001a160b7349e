// Tests which topics can be tiered and with which configs: Kafka's rules and this cluster's prerequisites.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { localRetentionOf } from '#foundation/base/config/topic/tiered-topics.ts'
import { errorName } from '#foundation/protocol/error-codes.ts'
import { type CommandResult, ConfigOperation, ResourceType } from './commands.ts'
import { openController } from './testing/controller-double.ts'

type Configs = Readonly<Record<string, string | null>>

const inText = ([result]: readonly CommandResult[]): string =>
  `${errorName(result!.errorCode)} ${result!.errorMessage ?? ''}`.trim()

const WITH_STORE = { staticConfigs: { 'chronik.object.store': 'file:///objects' } }

async function open(options: Parameters<typeof openController>[0] = WITH_STORE) {
  const { controller } = await openController(options)
  const create = async (name: string, configs: Configs): Promise<string> => {
    const asked = { name, numPartitions: 1, replicationFactor: 1, assignments: [] }
    const given = Object.entries(configs).map(([key, value]) => ({ name: key, value }))
    return inText(await controller.createTopics([{ ...asked, configs: given }]))
  }
  /** A null value deletes the config. */
  const alter = async (resourceName: string, changes: Configs): Promise<string> => {
    const configs = Object.entries(changes).map(([name, value]) => ({
      name,
      value,
      configOperation: value === null ? ConfigOperation.delete : ConfigOperation.set,
    }))
    const resource = { resourceType: ResourceType.topic, resourceName, configs }
    return inText(await controller.incrementalAlterConfigs([resource]))
  }
  return { controller, create, alter }
}

const TIERED = { 'remote.storage.enable': 'true' }

test('tiering can be enabled at creation or later', async () => {
  const { create, alter } = await open()
  assert.equal(await create('a', { ...TIERED, 'local.retention.ms': '1000' }), 'NONE')
  assert.equal(await create('b', { 'local.retention.bytes': '5' }), 'NONE')
  assert.equal(await alter('b', { 'remote.storage.enable': 'TRUE' }), 'NONE')
})

test('without a bucket, the error says what to do', async () => {
  const without = await open({})
  assert.match(await without.create('a', TIERED), /^INVALID_CONFIG .*chronik\.object\.store/)
  assert.equal(await without.create('a', { 'remote.storage.enable': 'false' }), 'NONE')
  assert.match(await without.alter('a', TIERED), /^INVALID_CONFIG .*chronik\.object\.store/)
})

test('compacted topics and internal topics cannot be tiered', async () => {
  const { create, alter } = await open()
  const compacted = { 'cleanup.policy': 'compact,delete' }
  assert.match(await create('a', { ...TIERED, ...compacted }), /^INVALID_CONFIG .*compacted/)
  assert.equal(await create('a', compacted), 'NONE')
  assert.match(await alter('a', TIERED), /compacted/)
  assert.equal(await alter('a', { ...TIERED, 'cleanup.policy': null }), 'NONE')
  assert.match(await alter('a', compacted), /compacted/)
  assert.match(await create('__consumer_offsets', TIERED), /internal topics/)
  assert.equal(await create('__consumer_offsets', {}), 'NONE')
  assert.match(await alter('__consumer_offsets', TIERED), /internal topics/)
})

test('a tiered topic is not compacted when that becomes the default', async () => {
  const { create, controller } = await open()
  assert.equal(await create('a', TIERED), 'NONE')
  assert.equal(await create('b', {}), 'NONE')
  const configs = [{ name: 'log.cleanup.policy', value: 'compact,delete' }]
  await controller.alterConfigs([{ resourceType: ResourceType.broker, resourceName: '', configs }])
  const policyOf = (name: string): readonly string[] =>
    controller.topicConfigs(controller.image.topics.get(name)!)['cleanup.policy']
  assert.deepEqual([policyOf('a'), policyOf('b')], [['delete'], ['compact', 'delete']])
})

test('local retention cannot exceed total retention, whichever of the two changes', async () => {
  const { create, alter, controller } = await open()
  assert.equal(await create('a', { 'retention.ms': '1000', 'local.retention.ms': '2000' }), 'NONE')
  assert.match(await alter('a', TIERED), /^INVALID_CONFIG .*\(2000\) and retention.ms \(1000\)/)
  assert.equal(await alter('a', { ...TIERED, 'local.retention.ms': '500' }), 'NONE')
  assert.match(await alter('a', { 'retention.ms': '499' }), /\(500\) and retention.ms \(499\)/)
  assert.match(await alter('a', { 'local.retention.ms': '-1' }), /\(-1\) and retention.ms/)
  assert.equal(await alter('a', { 'retention.ms': '-1', 'local.retention.ms': '-1' }), 'NONE')
  assert.match(await alter('a', { 'retention.ms': null }), /\(-1\) and retention.ms \(604800000\)/)
  assert.equal(await alter('a', { 'local.retention.bytes': '5' }), 'NONE')
  assert.match(await alter('a', { 'retention.bytes': '4' }), /\(5\) and retention.bytes \(4\)/)
  const configs = [{ name: 'log.retention.ms', value: '300' }]
  await controller.alterConfigs([{ resourceType: ResourceType.broker, resourceName: '', configs }])
  const resources = (value: string) => [
    {
      resourceType: ResourceType.topic,
      resourceName: 'a',
      configs: [
        { name: 'remote.storage.enable', value: 'true' },
        { name: 'local.retention.ms', value },
      ],
    },
  ]
  assert.match(inText(await controller.alterConfigs(resources('301'))), /retention.ms \(300\)/)
  assert.equal(inText(await controller.alterConfigs(resources('300'))), 'NONE')
})

test('disabling tiering needs remote.log.delete.on.disable, and disabling copying needs full local retention', async () => {
  const { create, alter } = await open()
  assert.equal(await create('a', { ...TIERED, 'local.retention.ms': '5' }), 'NONE')
  assert.match(await alter('a', { 'remote.log.copy.disable': 'true' }), /must be equal/)
  const noCopies = { 'remote.log.copy.disable': 'true', 'local.retention.ms': '-2' }
  assert.equal(await alter('a', noCopies), 'NONE')
  for (const off of ['false', null]) {
    const refused = await alter('a', { 'remote.storage.enable': off })
    assert.match(refused, /^INVALID_CONFIG .*remote.log.delete.on.disable=true/)
  }
  const off = { 'remote.storage.enable': 'false', 'remote.log.delete.on.disable': 'true' }
  assert.equal(await alter('a', off), 'NONE')
  assert.equal(await alter('a', TIERED), 'NONE')
})

test("a replica uses the topic's local retention, capped at its total retention", () => {
  const of = (local: number, total: number): number =>
    localRetentionOf({
      'local.retention.ms': local,
      'retention.ms': total,
      'local.retention.bytes': local,
      'retention.bytes': total,
    }).ms
  assert.deepEqual([of(-2, 7), of(-2, -1), of(5, 7), of(7, 5), of(5, -1)], [7, -1, 5, 5, 5])
  assert.deepEqual([of(-1, 7), of(-1, -1), of(0, 7)], [7, -1, 0])
})
