import assert from 'node:assert/strict'
import { test } from 'node:test'
import { FeatureLevel } from '#foundation/base/format-level.ts'
import { clusterHandlers } from './cluster.ts'

const staticBroker = new Map([
  ['listener.security.protocol.map', 'IN:SASL_SSL'],
  ['sasl.oauthbearer.jwks.endpoint.url', 'https://id/keys'],
  ['chronik.oauth.groups.claim', 'groups'],
])

async function upgradeFrom(before: number, dryRun: boolean): Promise<string> {
  const here = {
    admin: { upgrade: () => Promise.resolve({ ok: true, value: { before, level: FeatureLevel.REVOCATIONS } }) },
    controller: {
      brokerConfigLayers: () => ({ staticBroker }),
      image: { accessRules: { groupsWithDeny: new Set(['guests']) } },
    },
  }
  const args = [{ body: { dryRun } }, here] as unknown as Parameters<typeof clusterHandlers.upgrade>
  return JSON.stringify(await clusterHandlers.upgrade(...args))
}

test("the upgrade that applies a group's Deny to tokens without groups warns of it, also in a dry run", async () => {
  for (const dryRun of [true, false]) {
    assert.match(await upgradeFrom(FeatureLevel.REVOCATIONS - 1, dryRun), /"warnings":.*omitted\.when\.empty/)
  }
  assert.doesNotMatch(await upgradeFrom(FeatureLevel.REVOCATIONS, false), /warnings/)
})

test('the upgrade that ends an inherited reach says so', async () => {
  const image = { features: new Map(), brokerConfigs: new Map(), accessRules: { size: 1 } }
  const value = { before: FeatureLevel.SAFE_DEFAULTS - 1, level: FeatureLevel.SAFE_DEFAULTS }
  const here = {
    admin: { upgrade: () => Promise.resolve({ ok: true, value }) },
    controller: { image, aclReach: 'direct' },
  }
  const args = [{ body: { dryRun: true } }, here] as unknown as Parameters<typeof clusterHandlers.upgrade>
  assert.match(JSON.stringify(await clusterHandlers.upgrade(...args)), /strict instead of direct/)
})
