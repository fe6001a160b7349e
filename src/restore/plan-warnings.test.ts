import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { EffectiveConfigs } from './effective-configs.ts'
import { restorePlanWarnings } from './plan-warnings.ts'

test('a renamed topic in mode schema gets a warning, because its subject keeps the old name', async () => {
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
    backup: { pieces: async () => new Map() },
    missing: [topic('orders', 'schema'), topic('raw-copy', 'raw'), topic('copy', 'schema')],
    effective: { isAssumed: () => false, valueOf: () => '-1' } as unknown as EffectiveConfigs,
    nodes: 1,
    nowMs: 0,
  })
  assert.deepEqual(warnings, [{ topic: 'copy', kind: 'renamed-table', formerName: 'orders' }])
})
