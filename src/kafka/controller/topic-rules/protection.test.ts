// Tests that the controller refuses every way to delete more of a protected topic, and nothing else.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asNodeId } from '#foundation/base/brand.ts'
import { PROTECTED_DEFAULTS_CONFIG, PROTECTION_CONFIG } from '#foundation/base/config/topic/deletion-protection.ts'
import { DELETION_RULES } from '#foundation/base/config/topic/deletion-risks.ts'
import { resolveTopicConfigs } from '#foundation/base/config/resolve.ts'
import { topicConfigs } from '#foundation/base/config/topic/topic-configs.ts'
import { Prng } from '#foundation/env/sim/prng.ts'
import { errorName } from '#foundation/protocol/error-codes.ts'
import { type CommandResult, ConfigOperation, ResourceType } from '../commands.ts'
import { applyRecord } from '../metadata/metadata-state.ts'
import { LoglessController } from '../testing/logless-controller.ts'

type Texts = Readonly<Record<string, string | null>>

const ON = { [PROTECTION_CONFIG]: 'true' }
const TOPIC = { resourceType: ResourceType.topic, resourceName: 'a' }
const DEFAULTS = { resourceType: ResourceType.broker, resourceName: '' }
const NODE = { resourceType: ResourceType.broker, resourceName: '2' }
const REFUSED = 'POLICY_VIOLATION'
const COMPACT = { 'cleanup.policy': 'compact' }

const entriesOf = (texts: Texts) => Object.entries(texts).map(([name, value]) => ({ name, value }))
const errorsOf = (results: readonly CommandResult[]): string =>
  results.map(({ errorCode }) => errorName(errorCode)).join()

/** Stores `overrides` without any check, because some need an object store or a warehouse. */
async function clusterWith(overrides: Texts, staticConfigs = {}) {
  const controller = new LoglessController(staticConfigs)
  const broker = { nodeId: asNodeId(2), rack: null, endpoints: [] } as never
  const create = (name: string, configs: Texts) =>
    controller.createTopics([
      { name, numPartitions: 1, replicationFactor: 1, assignments: [], configs: entriesOf(configs) },
    ])
  const topicId = (await create('a', {}))[0]!.topicId
  for (const entry of entriesOf(overrides)) {
    controller.state = applyRecord(controller.state, { type: 'topicConfig', topicId, ...entry })
  }
  const withNode = () =>
    (controller.state = { ...controller.state, brokers: controller.state.brokers.with('2', broker) })
  const alter = async (...changes: (readonly [typeof TOPIC | typeof NODE, Texts, number?])[]) => {
    if (changes.some(([resource]) => resource === NODE)) withNode()
    const resources = changes.map(([resource, texts, operation = ConfigOperation.set]) => ({
      ...resource,
      configs: entriesOf(texts).map((one) => ({
        ...one,
        configOperation: one.value === null ? ConfigOperation.delete : operation,
      })),
    }))
    return errorsOf(await controller.incrementalAlterConfigs(resources))
  }
  return {
    controller,
    create,
    alter,
    replace: async (texts: Texts, resource: typeof TOPIC | typeof NODE = TOPIC) =>
      errorsOf(await controller.alterConfigs([{ ...resource, configs: entriesOf(texts) }])),
    overrides: (name = 'a') => Object.fromEntries(controller.state.topics.get(name)!.configs),
  }
}

/** For each config with a deletion rule: a value that keeps more than the built-in default or as much, and one that deletes more. */
const DESTRUCTIVE: Readonly<Record<string, readonly [keeps: string, deletes: string, others?: Texts]>> = {
  'cleanup.policy': ['', 'compact'],
  'retention.ms': ['-1', '9223372036854775807'],
  'retention.bytes': ['-5', '1000'],
  'delete.retention.ms': ['99999999999', '5', COMPACT],
  'min.compaction.lag.ms': ['50', '5', COMPACT],
  'max.compaction.lag.ms': ['9223372036854775807', '9223372036854775806', COMPACT],
  'message.timestamp.type': ['LogAppendTime', 'CreateTime'],
  'remote.storage.enable': ['true', ' FALSE', { 'remote.log.delete.on.disable': 'true' }],
  'chronik.iceberg.mode': ['raw', 'off'],
  'chronik.iceberg.hold.ms': ['99999999999', '5', { 'chronik.iceberg.mode': 'raw' }],
  'chronik.iceberg.retention.ms': ['-1', '5'],
  'chronik.iceberg.snapshot.retention.ms': ['99999999999', '5'],
  'chronik.queue.enable': ['TRUE', 'false'],
}

test('a protected topic without an Iceberg table may lower the hold, which keeps nothing there', async () => {
  const { alter } = await clusterWith(ON)
  assert.equal(await alter([TOPIC, { 'chronik.iceberg.hold.ms': '5' }]), 'NONE')
})

test('every change in the table is refused on a protected topic, also through a default, and allowed on another', async () => {
  assert.deepEqual(Object.keys(DESTRUCTIVE).toSorted(), [...DELETION_RULES.keys()].toSorted())
  for (const name of DELETION_RULES.keys()) {
    const [keeps, deletes, others = {}] = DESTRUCTIVE[name]!
    for (const protection of [ON, {}]) {
      const expected = protection === ON ? REFUSED : 'NONE'
      const base = { ...others, ...protection }
      const fresh = () => clusterWith({ ...base, [name]: keeps })
      assert.equal(await (await fresh()).alter([TOPIC, { [name]: deletes }]), expected, name)
      assert.equal(await (await fresh()).replace({ ...base, [name]: deletes }), expected, name)
      if (
        DELETION_RULES.get(name)!.deletes(
          keeps.toLowerCase() === 'true' ? 'true' : keeps,
          topicConfigs[name].defaultText,
        )
      ) {
        assert.equal(await (await fresh()).alter([TOPIC, { [name]: null }]), expected, name)
        assert.equal(await (await fresh()).replace(base), expected, name)
      }
      const synonym = topicConfigs[name].synonyms[0]?.name
      for (const resource of synonym === undefined ? [] : [DEFAULTS, NODE]) {
        const { alter } = await clusterWith(base)
        assert.equal(await alter([DEFAULTS, { [synonym!]: keeps }]), 'NONE', name)
        assert.equal(await alter([resource, { [synonym!]: deletes }]), expected, name)
      }
    }
  }
})

test('appending, subtracting, and removing a default are judged by their result', async () => {
  const { alter, replace } = await clusterWith(ON)
  assert.equal(await alter([TOPIC, COMPACT, ConfigOperation.append]), REFUSED)
  assert.equal(await alter([DEFAULTS, { 'log.cleanup.policy': 'compact' }, ConfigOperation.append]), REFUSED)
  assert.equal(await alter([DEFAULTS, { 'log.retention.ms': '-1' }]), 'NONE')
  assert.equal(await alter([DEFAULTS, { 'log.retention.ms': null }]), REFUSED)
  assert.equal(await replace({}, DEFAULTS), REFUSED)
  assert.equal(await alter([TOPIC, { 'cleanup.policy': 'delete' }, ConfigOperation.subtract]), 'NONE')
  // Without the policy delete, retention has no effect.
  assert.equal(await alter([DEFAULTS, { 'log.retention.ms': '1' }]), 'NONE')
  assert.equal(await alter([TOPIC, { 'cleanup.policy': 'delete' }, ConfigOperation.append]), REFUSED)
})

test('two changes that are harmless alone are refused together, in one request or in two pending ones', async () => {
  const reset = [TOPIC, { 'retention.ms': null }] as const
  for (const resource of [DEFAULTS, NODE]) {
    const lower = [resource, { 'log.retention.ms': '1' }] as const
    for (const [first, second] of [
      [reset, lower],
      [lower, reset],
    ] as const) {
      const fresh = () => clusterWith({ ...ON, 'retention.ms': '5000' })
      assert.equal(await (await fresh()).alter(first, second), `NONE,${REFUSED}`)
      const { alter } = await fresh()
      assert.deepEqual(await Promise.all([alter(first), alter(second)]), ['NONE', REFUSED])
    }
  }
})

test('only a request that names nothing else removes the protection', async () => {
  const { controller, alter, replace, overrides } = await clusterWith({ ...ON, 'segment.ms': '9' })
  const off = { [PROTECTION_CONFIG]: 'false' }
  const { id } = controller.state.topics.get('a')!
  for (const key of [{ name: 'a' }, { id }])
    assert.equal(errorsOf(await controller.deleteTopics([key as never])), REFUSED)
  assert.equal(await replace({ 'segment.ms': '8' }), 'NONE')
  assert.deepEqual(overrides(), { ...ON, 'segment.ms': '8' })
  assert.equal(await replace(off), REFUSED)
  assert.equal(await alter([TOPIC, { ...off, 'retention.ms': '1' }]), REFUSED)
  assert.equal(await alter([TOPIC, { 'segment.ms': '10', 'retention.ms': '-1' }]), 'NONE')
  assert.deepEqual(overrides(), { ...ON, 'segment.ms': '10', 'retention.ms': '-1' })
  assert.equal(await alter([TOPIC, { [PROTECTION_CONFIG]: null }]), 'NONE')
  assert.equal(errorsOf(await controller.deleteTopics([{ name: 'a', id: undefined }])), 'NONE')
  const other = await clusterWith(ON)
  assert.equal(await other.alter([TOPIC, off], [DEFAULTS, { 'log.retention.ms': '1' }]), `NONE,${REFUSED}`)
})

test('the static defaults are recorded for as long as the protection lasts, and no client changes them', async () => {
  const staticConfigs = { 'log.retention.hours': '720', 'log.cleanup.policy': 'compact,delete', 'num.partitions': '2' }
  const { create, alter, replace, overrides } = await clusterWith({}, staticConfigs)
  const recorded = { ...ON, [PROTECTED_DEFAULTS_CONFIG]: 'log.retention.hours=720;log.cleanup.policy=compact,delete' }
  await create('b', ON)
  assert.deepEqual(overrides('b'), recorded)
  assert.equal(errorsOf(await create('c', recorded)), 'INVALID_CONFIG')
  assert.equal(await alter([TOPIC, ON]), 'NONE')
  assert.equal(await alter([TOPIC, { [PROTECTED_DEFAULTS_CONFIG]: 'log.retention.ms=1' }]), 'INVALID_CONFIG')
  // A topic operator whose file names the protection deletes this one, with every change that it makes.
  assert.equal(await alter([TOPIC, { [PROTECTED_DEFAULTS_CONFIG]: null }]), 'NONE')
  assert.equal(await replace(ON), 'NONE')
  assert.deepEqual(overrides(), recorded)
  assert.equal(await alter([DEFAULTS, { 'log.retention.ms': String(700 * 3_600_000) }]), REFUSED)
  assert.equal(await alter([TOPIC, { [PROTECTION_CONFIG]: null }]), 'NONE')
  assert.deepEqual(overrides(), {})
})

test('protection begins when a restore ends', async () => {
  const { alter } = await clusterWith({ ...ON, 'chronik.restoring': 'true' })
  assert.equal(await alter([TOPIC, { 'retention.ms': '9' }]), 'NONE')
  assert.equal(await alter([TOPIC, { 'chronik.restoring': null }]), 'NONE')
  assert.equal(await alter([TOPIC, { 'retention.ms': '8' }]), REFUSED)
  assert.equal(await alter([TOPIC, { 'chronik.restoring': 'true' }]), 'INVALID_CONFIG')
})

/** Sends random requests, and returns whether one made a node keep less of the topic. It judges without the deletion rules. */
async function doRandomRequestsShorten(seed: number, overrides: Texts): Promise<boolean> {
  const chance = new Prng(`protection ${seed}`)
  const { controller, alter, replace } = await clusterWith(overrides)
  const keptOnNodes = (): number[] =>
    ['1', '2'].flatMap((node) => {
      const { brokerConfigs, topics } = controller.state
      const config = resolveTopicConfigs({
        topic: topics.get('a')!.configs,
        dynamicBroker: brokerConfigs.get(node) ?? new Map(),
        dynamicDefaultBroker: brokerConfigs.get('') ?? new Map(),
        staticBroker: new Map(),
      })
      const expires = config['cleanup.policy'].includes('delete') && config['retention.ms'] >= 0
      return [expires ? config['retention.ms'] : Infinity, Number(!config['cleanup.policy'].includes('compact'))]
    })
  const changeOf = (resource: typeof TOPIC | typeof NODE): Texts => {
    const prefix = resource === TOPIC ? '' : 'log.'
    const name = chance.pick(['cleanup.policy', 'retention.ms', resource === TOPIC ? 'segment.ms' : 'retention.hours'])
    const values = name === 'cleanup.policy' ? ['', 'delete', 'compact'] : ['1', '200', '999999999']
    return { [`${prefix}${name}`]: chance.pick([null, ...values]) }
  }
  for (let step = 0; step < 25; step++) {
    const before = keptOnNodes()
    const resources = [TOPIC, DEFAULTS, NODE]
    resources.push(...resources.splice(0, chance.below(3)))
    if (step % 5 === 4)
      await replace({ ...changeOf(resources[0]!), ...(resources[0] === TOPIC && overrides) }, resources[0])
    else await alter(...resources.map((resource) => [resource, changeOf(resource)] as const))
    if (keptOnNodes().some((kept, i) => kept < before[i]!)) return true
  }
  return false
}

test('no sequence of requests makes a node keep less of a protected topic', async () => {
  for (let seed = 1; seed <= (process.env['EXHAUSTIVE_TESTS'] === undefined ? 5 : 300); seed++) {
    assert.equal(await doRandomRequestsShorten(seed, ON), false, `seed ${seed}`)
  }
  assert.equal(await doRandomRequestsShorten(1, {}), true, 'the search finds a loss without the protection')
})
