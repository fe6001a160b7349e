import assert from 'node:assert/strict'
import { test } from 'node:test'
import { EMPTY_METADATA } from '#kafka/controller/metadata/metadata-state.ts'
import { type AclBinding, PatternType } from '#foundation/security/acls/acl-binding.ts'
import { AclResource } from '#foundation/security/acls/acl-operations.ts'
import { chooseTopics } from './chosen-topics.ts'
import type { EffectiveConfigs } from './effective-configs.ts'
import { restorePlanWarnings } from './plan-warnings.ts'
import type { TopicImage } from '#kafka/controller/metadata/metadata-image.ts'

const backedUp = Object.entries({
  jobs: { 'chronik.queue.enable': 'true', 'chronik.queue.dead.letter.topic': 'dlq.jobs' },
  later: { 'chronik.schedule.target.topic': 'jobs' },
  'dlq.jobs': {},
  'dlq.jobs-redriven': {},
  other: {},
}).reduce((all, [name, own]) => {
  const topic = { name, id: name, isInternal: false, partitions: [], configs: new Map(Object.entries(own)) }
  return all.with(name, topic as unknown as TopicImage)
}, EMPTY_METADATA.topics)

test('warnings name a renamed topic whose Iceberg subject or ACLs change, and a queue without its companions', async () => {
  const topic = (name: string, mode: string) => ({
    name,
    formerName: 'orders',
    formerId: 'id',
    formerReplicationFactor: 1,
    partitions: 1,
    replicationFactor: 1,
    configs: { 'chronik.iceberg.mode': mode },
  })
  const warnings = await restorePlanWarnings({
    backup: { partitions: async () => new Map(), restoredBytes: async () => new Map(), topicDefaults: undefined },
    metadata: { ...EMPTY_METADATA, topics: backedUp },
    present: new Set(['dlq.jobs-redriven']),
    acls: [{ resourceType: AclResource.topic, patternType: PatternType.prefixed, resourceName: 'raw-' } as AclBinding],
    topics: [
      topic('orders', 'schema'),
      topic('raw-copy', 'raw'),
      topic('copy', 'schema'),
      { ...topic('jobs', 'off'), formerName: 'jobs', configs: { 'chronik.queue.enable': 'true' } },
    ],
    effective: { isAssumed: () => false, valueOf: () => '-1' } as unknown as EffectiveConfigs,
    shareGroups: new Map(),
    nodes: 1,
    nowMs: 0,
  })
  assert.deepEqual(warnings, [
    { topic: 'raw-copy', kind: 'renamed-acls', formerName: 'orders' },
    { topic: 'copy', kind: 'renamed-table', formerName: 'orders' },
    {
      topic: 'jobs',
      kind: 'without-companion',
      companion: { topic: 'dlq.jobs', role: 'dead-letter', owner: 'jobs' },
      isRenamed: false,
    },
    {
      topic: 'jobs',
      kind: 'without-companion',
      companion: { topic: 'later', role: 'schedule', owner: 'jobs' },
      isRenamed: false,
    },
  ])
})

test('companions are restored on request, and follow the new name of their queue, with a warning', async () => {
  const choice = { topics: ['jobs'], renames: new Map([['jobs', 'old']]), includesCompanions: true }
  const { chosen, problems } = chooseTopics({ ...EMPTY_METADATA, topics: backedUp }, choice, 1)
  const configs = Object.fromEntries(chosen.map(({ name, configs: own }) => [name, own]))
  assert.deepEqual([Object.keys(configs).toSorted(), problems], [['dlq.old', 'dlq.old-redriven', 'later', 'old'], []])
  assert.equal(configs['later']!['chronik.schedule.target.topic'], 'old')
  assert.equal(configs['old']!['chronik.queue.dead.letter.topic'], 'dlq.old')
  const warnings = await restorePlanWarnings({
    backup: { partitions: async () => new Map(), restoredBytes: async () => new Map(), topicDefaults: undefined },
    metadata: { ...EMPTY_METADATA, topics: backedUp },
    present: new Set(),
    acls: [],
    topics: chosen,
    effective: { isAssumed: () => false, valueOf: () => '-1' } as unknown as EffectiveConfigs,
    shareGroups: new Map(),
    nodes: 1,
    nowMs: 0,
  })
  assert.deepEqual(warnings, [{ topic: 'old', kind: 'renamed-queue', formerName: 'jobs', deadLetterTopic: 'dlq.old' }])
})
