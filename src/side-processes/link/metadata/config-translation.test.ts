import assert from 'node:assert/strict'
import { test } from 'node:test'
import { topicDefaultsFromBroker } from '#side-processes/cluster-reader/topic-defaults.ts'
import { LONG_MAX_TEXT } from '#foundation/base/config/definition.ts'
import type { ConfigOrigin } from '#clients/client/admin/configs.ts'
import { translateConfigs, type TranslatedTopicConfigs } from './config-translation.ts'

type Texts = Readonly<Record<string, string>>

function translate(
  source: ConfigOrigin,
  configs: Texts,
  broker: Texts = {},
  hasTieredStorage = false,
): TranslatedTopicConfigs {
  const entries = Object.entries(configs).map(([name, value]) => ({ name, value, source }))
  const defaults = [{}, broker].map((node) => topicDefaultsFromBroker(new Map(Object.entries(node)), true))
  const translation = translateConfigs(entries, { defaults, hasTieredStorage })
  if (typeof translation === 'string') throw new Error(translation)
  return translation
}

test('an inherited value becomes an override if any destination node has a different default', () => {
  const week = { 'retention.ms': '604800000' }
  assert.deepEqual(translate('built in', week).configs, {})
  assert.deepEqual(translate('built in', week, { 'log.retention.hours': '1' }).configs, week)
  assert.deepEqual(translate('topic', week).configs, week)
  const tuned = { 'segment.ms': '1000', 'min.insync.replicas': '2' }
  assert.deepEqual(translate('file or flags', tuned).configs, tuned)
  assert.deepEqual(translate('built in', { 'min.insync.replicas': '1' }, { 'min.insync.replicas': '2' }).configs, {})
})

test('configs that do not apply are reported if they were set explicitly', () => {
  const foreign = { 'unclean.leader.election.enable': 'true', 'vendor.x': '1', 'segment.bytes': '14' }
  const { configs, dropped } = translate('topic', { ...foreign, 'leader.replication.throttled.replicas': '0:1' })
  assert.deepEqual([configs, dropped.map((text) => text.split('=')[0])], [{}, Object.keys(foreign)])
  assert.deepEqual(translate('built in', foreign), { configs: {}, dropped: [] })
  assert.throws(() => translate('topic', { 'message.format.version': '0.10.2-IV0' }), /older than 0\.11/)
})

test('the old timestamp limit is used for the new ones that are unset', () => {
  const [before, after] = ['message.timestamp.before.max.ms', 'message.timestamp.after.max.ms'] as const
  const given = { 'message.timestamp.difference.max.ms': '5', [before]: LONG_MAX_TEXT, [after]: '7' }
  assert.deepEqual(translate('topic', given).configs, { [before]: '5', [after]: '7' })
})

test('tiering is kept only if the destination has tiered storage', () => {
  const tiered = { 'remote.storage.enable': 'true', 'local.retention.ms': '1000' }
  assert.deepEqual(translate('topic', tiered, {}, true), { configs: tiered, dropped: [] })
  const { configs, dropped } = translate('topic', tiered)
  assert.deepEqual(configs, {})
  assert.match(dropped.join(), /its disks must hold all records/)
})

test('a compacting default that the topic ignores does not become an override', () => {
  const inherited = { 'cleanup.policy': 'compact' }
  assert.deepEqual(translate('file or flags', inherited).configs, inherited)
  for (const own of [{ 'chronik.share.ordering': 'key' }, { 'chronik.queue.enable': 'true' }])
    assert.deepEqual(translate('file or flags', { ...inherited, ...own }).configs, { ...own, 'cleanup.policy': '' })
})
