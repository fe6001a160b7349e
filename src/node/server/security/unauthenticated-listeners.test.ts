// Tests that HTTP callers may skip authentication only if they could also reach a Kafka listener that requires none.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { SecurityProtocol } from '#foundation/security/security-protocol.ts'
import { guardsMetrics, unauthenticatedHostPredicate } from './unauthenticated-listeners.ts'

const LOCAL = '127.0.0.1'
const ELSEWHERE = '10.0.0.9'

/** Returns whether a local caller and a remote caller are accepted. */
function lets(
  config: Readonly<Record<string, string>>,
  ...listeners: readonly (readonly [SecurityProtocol, host: string])[]
): readonly boolean[] {
  const given = listeners.map(([securityProtocol, host], i) => {
    return { name: `L${i}`, securityProtocol, host, port: 9092 }
  })
  const rule = unauthenticatedHostPredicate(given, new Map(Object.entries(config)))
  return [rule(LOCAL), rule(ELSEWHERE)]
}

test('a caller must authenticate if every listener that it can reach requires authentication', () => {
  assert.deepEqual(lets({}, ['PLAINTEXT', '0.0.0.0']), [true, true])
  assert.deepEqual(lets({}, ['PLAINTEXT', LOCAL]), [true, false])
  assert.deepEqual(lets({}, ['SASL_SSL', '0.0.0.0']), [false, false])
  assert.deepEqual(lets({}, ['SASL_SSL', '0.0.0.0'], ['PLAINTEXT', LOCAL]), [true, false])
  assert.deepEqual(lets({}, ['SSL', '10.0.0.1']), [true, true])
  const required = { 'ssl.client.auth': 'required' }
  assert.deepEqual(lets(required, ['SSL', '10.0.0.1']), [false, false])
  // A per-listener config does not affect other listeners.
  const own = { ...required, 'listener.name.l1.ssl.client.auth': 'requested' }
  assert.deepEqual(lets(own, ['SSL', '10.0.0.1'], ['SSL', LOCAL]), [true, false])
})

test('/metrics needs a login on a node with ACLs or any authentication, unless http.metrics says otherwise', () => {
  const open = { name: 'OPEN', host: LOCAL, port: 9092 }
  const sasl = { ...open, name: 'SASL', securityProtocol: 'SASL_PLAINTEXT' } as const
  const [none, acls] = [new Map<string, string>(), new Map([['authorizer.class.name', 'any']])]
  assert.equal(guardsMetrics({ listeners: [open] }, none), false)
  assert.equal(guardsMetrics({ listeners: [open] }, acls), true)
  assert.equal(guardsMetrics({ listeners: [open, sasl] }, none), true)
  assert.equal(guardsMetrics({ listeners: [open], httpToken: 't' }, none), true)
  assert.equal(guardsMetrics({ listeners: [sasl], httpMetrics: 'all' }, acls), false)
  assert.equal(guardsMetrics({ listeners: [open], httpMetrics: 'rights' }, none), true)
})
