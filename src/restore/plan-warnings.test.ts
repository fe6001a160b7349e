import assert from 'node:assert/strict'
import { test } from 'node:test'
import { EMPTY_METADATA } from '../controller/metadata/metadata-state.ts'
import { type AclBinding, PatternType } from '../security/acl-binding.ts'
import { AclResource } from '../security/acl-operations.ts'
import type { EffectiveConfigs } from './effective-configs.ts'
import { restorePlanWarnings } from './plan-warnings.ts'
import type { TopicImage } from '../controller/metadata/metadata-image.ts'

test('warnings name a renamed topic whose Iceberg subject or ACLs change, and a queue without its dead letters', async () => {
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
    metadata: { topicsById: EMPTY_METADATA.topicsById.with('other', { name: 'dlq.orders' } as TopicImage) },
    acls: [{ resourceType: AclResource.topic, patternType: PatternType.prefixed, resourceName: 'raw-' } as AclBinding],
    topics: [
      topic('orders', 'schema'),
      topic('raw-copy', 'raw'),
      topic('copy', 'schema'),
      { ...topic('jobs', 'off'), configs: { 'chronik.queue.enable': 'true' } },
    ],
    effective: { isAssumed: () => false, valueOf: () => '-1' } as unknown as EffectiveConfigs,
    nodes: 1,
    nowMs: 0,
  })
  assert.deepEqual(warnings, [
    { topic: 'raw-copy', kind: 'renamed-acls', formerName: 'orders' },
    { topic: 'copy', kind: 'renamed-table', formerName: 'orders' },
    { topic: 'jobs', kind: 'without-dead-letters', deadLetterTopic: 'dlq.orders' },
  ])
})
