// A restored topic keeps the retention that was in effect.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { topicDefaultsFromBroker } from '#side-processes/cluster-reader/topic-defaults.ts'
import { PROTECTED_DEFAULTS_CONFIG, PROTECTION_CONFIG } from '#foundation/base/config/topic/deletion-protection.ts'
import type { MetadataImage, TopicImage } from '#kafka/controller/metadata/metadata-image.ts'
import { EffectiveConfigs } from './effective-configs.ts'

test('a cluster-wide retention that the old nodes overrode does not reach the restored topic', () => {
  const unlimited = topicDefaultsFromBroker(new Map([['log.retention.ms', '-1']]), true)
  const brokerConfigs = new Map([['', new Map([['log.retention.ms', '1000']])]])
  const effective = new EffectiveConfigs(unlimited, { brokerConfigs, topicsById: new Map() }, [unlimited])
  assert.deepEqual(effective.pinned({ configs: {}, formerId: 'id' }), { 'retention.ms': '-1' })
})

test('a protected topic keeps its recorded defaults, and not the static ones that never applied to it', () => {
  const defaultsOf = (broker: Record<string, string>) => topicDefaultsFromBroker(new Map(Object.entries(broker)), true)
  const harmful = defaultsOf({
    'log.retention.ms': '1000',
    'log.retention.bytes': '1',
    'log.cleanup.policy': 'compact,delete',
  })
  const builtIn = defaultsOf({})
  const pinned = (recorded: string, ofNodes: typeof builtIn | undefined, target = builtIn) => {
    const configs = new Map([
      [PROTECTION_CONFIG, 'true'],
      [PROTECTED_DEFAULTS_CONFIG, recorded],
    ])
    const topicsById = new Map([['id', { configs } as Partial<TopicImage>]]) as unknown as MetadataImage['topicsById']
    // The old protection counts, even if --topic-config leaves the restored topic without one.
    return new EffectiveConfigs(ofNodes, { brokerConfigs: new Map(), topicsById }, [target]).pinned({
      configs: {},
      formerId: 'id',
    })
  }
  assert.deepEqual(pinned('', harmful), {})
  assert.deepEqual(pinned('log.retention.hours=720', harmful), { 'retention.ms': '2592000000' })
  assert.deepEqual(pinned('', harmful, harmful), {
    'cleanup.policy': 'delete',
    'retention.ms': '604800000',
    'retention.bytes': '-1',
  })
  assert.deepEqual(pinned('', defaultsOf({ 'log.retention.ms': '-1' })), { 'retention.ms': '-1' })
  assert.deepEqual(pinned('log.cleanup.policy=compact', builtIn), { 'cleanup.policy': '' })
  assert.deepEqual(pinned('log.cleanup.policy=compact;log.cleaner.min.compaction.lag.ms=9', undefined), {
    'cleanup.policy': 'compact',
    'retention.ms': '-1',
    'min.compaction.lag.ms': '9',
  })
})

test('a topic that ignored a compacting default is restored without compaction', () => {
  const compacting = topicDefaultsFromBroker(new Map([['log.cleanup.policy', 'compact']]), true)
  const metadata = { brokerConfigs: new Map(), topicsById: new Map() }
  const into = (target: typeof compacting) => new EffectiveConfigs(compacting, metadata, [target])
  for (const configs of [{ 'chronik.share.ordering': 'key' }, { 'chronik.queue.enable': 'true' }]) {
    const topic = { configs, formerId: 'id' }
    assert.deepEqual([into(compacting).valueOf(topic, 'cleanup.policy'), into(compacting).pinned(topic)], ['', {}])
    assert.deepEqual(into(topicDefaultsFromBroker(new Map(), true)).pinned(topic), { 'cleanup.policy': '' })
  }
})
