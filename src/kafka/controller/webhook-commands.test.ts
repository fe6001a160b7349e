import assert from 'node:assert/strict'
import { test } from 'node:test'
import { SIGNATURE_REQUIRED_CONFIG, WEBHOOK_PARAMETERS_CONFIG } from '#foundation/base/config/topic/webhook-configs.ts'
import { CHRONIK_FEATURE_NAME, FeatureLevel } from '#foundation/base/format-level.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { ResourceType } from './commands.ts'
import { UpgradeType } from './levels.ts'
import { encodeMetadataRecord, isSecretRecord, type MetadataRecord } from './metadata/metadata-records.ts'
import { applyRecord } from './metadata/metadata-state.ts'
import { LoglessController } from './testing/logless-controller.ts'

const ID = 'A'.repeat(21) + 'Q'
const SET = { topic: 'hooks', scheme: 'github', secret: 'x'.repeat(16), by: 'User:admin' } as const
const topic = { type: 'topic', id: ID, name: 'hooks', isInternal: false, assignments: [[]] } satisfies MetadataRecord

function controllerWith(level: number, ...records: MetadataRecord[]): LoglessController {
  const commands = new LoglessController()
  commands.state = records.reduce(applyRecord, applyRecord(commands.state, { type: 'level', level }))
  return commands
}

test('internal and schedule topics get no secret', async () => {
  const schedules = { type: 'topicConfig', topicId: ID, name: 'chronik.schedule.target.topic', value: 'other' } as const
  for (const records of [[{ ...topic, isInternal: true }], [topic, schedules]]) {
    const { errorCode } = await controllerWith(FeatureLevel.SAFE_DEFAULTS, ...records).setWebhook(SET)
    assert.equal(errorCode, ErrorCode.INVALID_REQUEST)
  }
})

test('a deleted topic leaves no secret behind, and a dump hides the record', async () => {
  const commands = controllerWith(FeatureLevel.SAFE_DEFAULTS, topic)
  await commands.setWebhook(SET)
  assert.equal(commands.state.webhooks.size, 1)
  assert.equal(applyRecord(commands.state, { type: 'topicDeleted', topicId: ID }).webhooks.size, 0)
  assert.ok(isSecretRecord(encodeMetadataRecord({ type: 'webhook', topicId: ID, webhook: null })))
})

test("a secret for GitHub raises max.message.bytes, but not over the topic's own", async () => {
  const name = 'max.message.bytes'
  const limitAfterSet = async (...records: MetadataRecord[]) => {
    const commands = controllerWith(FeatureLevel.SAFE_DEFAULTS, topic, ...records)
    await commands.setWebhook({ ...SET, scheme: 'github' })
    return commands.state.topics.get('hooks')!.configs.get(name)
  }
  assert.equal(await limitAfterSet(), String(26 * 2 ** 20))
  assert.equal(await limitAfterSet({ type: 'topicConfig', topicId: ID, name, value: '1000' }), '1000')
})

test("an upgrade marks the topics with an earlier secret, and a tool that replaces all configs can't open them", async () => {
  const commands = controllerWith(FeatureLevel.SAFE_DEFAULTS - 1, topic)
  const configs = () => Object.fromEntries(commands.state.topics.get('hooks')!.configs)
  await commands.setWebhook({ ...SET, scheme: 'stripe', secret: `whsec_${SET.secret}` })
  assert.deepEqual(configs(), {})
  const upgrade = { feature: CHRONIK_FEATURE_NAME, upgradeType: UpgradeType.upgrade }
  await commands.updateFeatures([{ ...upgrade, maxVersionLevel: FeatureLevel.SAFE_DEFAULTS }])
  assert.deepEqual(configs(), { [SIGNATURE_REQUIRED_CONFIG]: 'true' })
  for (const parameters of ['key=first', 'key=second'])
    await commands.pinWebhookParameters({ topic: 'hooks', parameters })
  const replaced = { resourceType: ResourceType.topic, resourceName: 'hooks', configs: [] }
  assert.equal((await commands.alterConfigs([replaced]))[0]!.errorCode, ErrorCode.NONE)
  assert.deepEqual(configs(), { [SIGNATURE_REQUIRED_CONFIG]: 'true', [WEBHOOK_PARAMETERS_CONFIG]: 'key=first' })
})
