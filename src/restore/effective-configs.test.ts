// A restored topic keeps the retention that was in effect.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { topicDefaultsFromBroker } from '../backup/topic-defaults.ts'
import { EffectiveConfigs } from './effective-configs.ts'

test('a cluster-wide retention that the old nodes overrode does not reach the restored topic', () => {
  const unlimited = topicDefaultsFromBroker(new Map([['log.retention.ms', '-1']]), true)
  const brokerConfigs = new Map([['', new Map([['log.retention.ms', '1000']])]])
  const effective = new EffectiveConfigs(unlimited, { brokerConfigs }, [unlimited])
  assert.deepEqual(effective.pinned({ configs: {} }), { 'retention.ms': '-1' })
})
