// Tests that a Deny on a queue covers its dead letters for as long as they exist.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { FORMER_SOURCES_MAX } from '#foundation/base/config/topic/former-sources.ts'
import { PatternType, Permission } from '#foundation/security/acls/acl-binding.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import { deniedSourceOf } from '#foundation/security/acls/copied-topics.ts'
import { type CommandResult, ConfigOperation, ResourceType } from '../commands.ts'
import { companionTopicsIn } from '../metadata/companions-of-image.ts'
import { LoglessController } from '../testing/logless-controller.ts'
import { formerSourceRecords } from './former-sources.ts'

type Texts = Readonly<Record<string, string | null>>

/** The name and the values in this file are a stored format. */
const FORMER = 'chronik.former.sources'
const TAKES = 'errors.deadletterqueue.group.enable'
const LETTERS = { [TAKES]: 'true' }
const queueWith = (letters: string) => ({ 'chronik.queue.enable': 'true', 'chronik.queue.dead.letter.topic': letters })
const entriesOf = (texts: Texts) => Object.entries(texts).map(([name, value]) => ({ name, value }))

async function succeeds(request: Promise<readonly CommandResult[]>): Promise<void> {
  for (const { errorCode, errorMessage } of await request) assert.equal(errorCode, 0, errorMessage ?? '')
}

/** Bob may read `*`, but not `hr`. */
async function start(topics: Record<string, Texts> = {}) {
  const controller = new LoglessController()
  const who = { principal: 'User:bob', host: '10.0.0.1' }
  const acl = (permission: keyof typeof Permission, resourceName: string): void => {
    const accessRules = controller.state.accessRules.with({
      ...who,
      permission: Permission[permission],
      operation: AclOperation.read,
      resourceType: AclResource.topic,
      resourceName,
      patternType: PatternType.literal,
    })
    controller.state = { ...controller.state, accessRules }
  }
  const create = (name: string, configs: Texts) =>
    succeeds(
      controller.createTopics([
        { name, numPartitions: 1, replicationFactor: 1, assignments: [], configs: entriesOf(configs) },
      ]),
    )
  for (const [name, configs] of Object.entries({ hr: queueWith('dlq.failed'), 'dlq.failed': LETTERS, ...topics }))
    await create(name, configs)
  acl('allow', '*')
  acl('deny', 'hr')
  return {
    controller,
    acl,
    create,
    remove: (name: string) => succeeds(controller.deleteTopics([{ name }])),
    alter: (resourceName: string, texts: Texts, resourceType: number = ResourceType.topic) => {
      const configs = entriesOf(texts).map((one) => ({
        ...one,
        configOperation: one.value === null ? ConfigOperation.delete : ConfigOperation.set,
      }))
      return succeeds(controller.incrementalAlterConfigs([{ resourceType, resourceName, configs }]))
    },
    recorded: (name = 'dlq.failed') => controller.state.topics.get(name)?.configs.get(FORMER),
    deniedFor: (name = 'dlq.failed') => {
      const access = { rules: controller.state.accessRules, allowsUnruled: false, who }
      return deniedSourceOf(access, companionTopicsIn(controller.state), AclOperation.read, name)
    },
  }
}

type Started = Awaited<ReturnType<typeof start>>

test('the Deny outlasts the queue and its configs, and an explicit grant stands', async () => {
  for (const untie of [
    ({ remove }: Started) => remove('hr'),
    ({ alter }: Started) => alter('hr', { 'chronik.queue.dead.letter.topic': 'dlq.new' }),
    ({ alter }: Started) => alter('hr', { 'chronik.queue.enable': 'false' }),
    ({ alter }: Started) => alter('dlq.failed', { [TAKES]: null }).then(() => alter('hr', queueWith('dlq.new'))),
  ]) {
    const cluster = await start()
    await untie(cluster)
    assert.equal(cluster.deniedFor(), 'hr')
    assert.deepEqual(companionTopicsIn(cluster.controller.state).companionsOf('hr'), [])
    cluster.acl('allow', 'dlq.failed')
    assert.equal(cluster.deniedFor(), undefined)
  }
})

test("it also outlasts a topic's opt-in, a group's list, the prefix, and a queue in between", async () => {
  const { alter, remove, create, recorded, deniedFor } = await start({
    'dlq.hr': LETTERS,
    'dlq.group': LETTERS,
    'dlq.last': LETTERS,
  })
  await alter('dlq.failed', queueWith('dlq.last'))
  await remove('hr')
  assert.equal(recorded('dlq.hr'), undefined)
  await alter('dlq.hr', { [TAKES]: 'false' })
  await remove('dlq.failed')
  for (const list of ['hr:dlq.group', null])
    await alter('g', { 'chronik.share.dead.letter.topics': list }, ResourceType.group)
  await create('dead.hr', LETTERS)
  for (const prefix of ['dead.', null])
    await alter('', { 'errors.deadletterqueue.topic.name.prefix': prefix }, ResourceType.broker)
  for (const name of ['dlq.hr', 'dlq.last', 'dlq.group', 'dead.hr']) assert.equal(deniedFor(name), 'hr', name)
})

test('only a request that names the config ends the cover', async () => {
  const { controller, alter, remove, recorded, deniedFor } = await start()
  await remove('hr')
  const replacing = { resourceType: ResourceType.topic, resourceName: 'dlq.failed', configs: entriesOf(LETTERS) }
  await succeeds(controller.alterConfigs([replacing]))
  assert.equal(recorded(), 'hr')
  await alter('dlq.failed', { [FORMER]: null, [TAKES]: null })
  assert.equal(deniedFor(), undefined)
  await alter('dlq.failed', { [FORMER]: 'old,hr' })
  assert.equal(deniedFor(), 'hr')
})

test('nothing is recorded for a source without ACLs', async () => {
  const { controller, remove, recorded } = await start()
  controller.state = { ...controller.state, accessRules: new LoglessController().state.accessRules }
  await remove('hr')
  assert.equal(recorded(), undefined)
})

test('a full list drops a source without a Deny, and otherwise reports the one that it leaves out', async () => {
  const others = Array.from({ length: FORMER_SOURCES_MAX - 1 }, (_, i) => `q${i}`)
  const { controller, acl, create, remove, recorded } = await start({
    'dlq.failed': { ...LETTERS, [FORMER]: ['hr', ...others].join() },
  })
  for (const name of ['next', 'last']) await create(name, queueWith('dlq.failed'))
  await remove('next')
  const full = ['hr', ...others.slice(1), 'next']
  assert.equal(recorded(), full.join())
  for (const name of [...full.slice(1), 'last']) acl('deny', name)
  const reported: unknown[] = []
  const topicId = controller.state.topics.get('last')!.id
  const [record] = formerSourceRecords(controller.state, [{ type: 'topicDeleted', topicId }], {
    brokerLayers: { staticBroker: new Map() },
    bounds: { refused: (_what, _setting, _max, fields) => void reported.push(fields?.['sources']) },
  })
  assert.deepEqual([record?.type === 'topicConfig' && record.value, reported], [full.join(), ['last']])
})
