import assert from 'node:assert/strict'
import { test } from 'node:test'
import { resolveBrokerConfigs } from '../../base/config/resolve.ts'
import { Simulation } from '../../env/sim/simulation.ts'
import { ListenerSaslRegistry } from './listener-logins.ts'

const GROUPS = { 'chronik.oauth.groups.claim': 'groups' }
const DELEGATION_TOKENS = { 'delegation.token.secret.key': 'a long and random key' }

/** Starts two OAUTHBEARER listeners, and returns the warnings about Deny ACLs. */
function warningsOf(more: Readonly<Record<string, string>>): string[] {
  const lines: string[] = []
  const env = new Simulation(1, { log: (line) => lines.push(line) }).host('node').boot()
  const texts = { 'sasl.enabled.mechanisms': 'OAUTHBEARER', 'sasl.oauthbearer.jwks.endpoint.url': 'https://id/keys' }
  const layers = { staticBroker: new Map(Object.entries({ ...texts, ...more })) }
  const configs = resolveBrokerConfigs(layers)
  const registry = new ListenerSaslRegistry(env, { brokerConfigs: () => configs, brokerConfigLayers: () => layers })
  for (const listener of ['INSIDE', 'OUTSIDE']) registry.add(listener)
  registry.start()
  registry.close()
  return lines.filter((line) => line.includes("group's Deny"))
}

test('a node warns if a listener ignores the groups that another one reads', () => {
  assert.deepEqual(warningsOf(GROUPS), [])
  const warnings = warningsOf({ 'listener.name.inside.chronik.oauth.groups.claim': 'groups' })
  assert.equal(warnings.length, 1)
  assert.match(warnings[0]!, /by choosing the listener.*OUTSIDE/)
})

test('a node warns if it has both groups and delegation tokens', () => {
  assert.deepEqual(warningsOf(DELEGATION_TOKENS), [])
  const warnings = warningsOf({ ...GROUPS, ...DELEGATION_TOKENS })
  assert.equal(warnings.length, 1)
  assert.match(warnings[0]!, /does not apply to delegation tokens/)
})
