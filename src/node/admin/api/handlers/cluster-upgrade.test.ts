import assert from 'node:assert/strict'
import { test } from 'node:test'
import { FeatureLevel } from '#foundation/base/format-level.ts'
import { clusterHandlers } from './cluster.ts'

test('the upgrade that ends an inherited reach says so', async () => {
  const image = { features: new Map(), brokerConfigs: new Map(), accessRules: { size: 1 } }
  const value = { before: FeatureLevel.SAFE_DEFAULTS - 1, level: FeatureLevel.SAFE_DEFAULTS }
  const context = {
    admin: { upgrade: () => Promise.resolve({ ok: true, value }) },
    controller: { image, aclReach: 'direct' },
  }
  const args = [{ body: { dryRun: true } }, context] as unknown as Parameters<typeof clusterHandlers.upgrade>
  assert.match(JSON.stringify(await clusterHandlers.upgrade(...args)), /strict instead of direct/)
})
