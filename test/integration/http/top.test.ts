// Tests that HTTP callers are counted once and under their own principal, and which clients a caller sees.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { AclResource } from '#foundation/security/acls/acl-operations.ts'
import { userPrincipal } from '#foundation/security/identity/principal.ts'
import { ApiCaller } from '#node/admin/testing/call-api.ts'
import { Chronik } from '#node/server/chronik.ts'
import { TrafficMeter } from '#kafka/broker/traffic/traffic-meter.ts'
import { RateCounter } from '#foundation/base/metrics/rate-counter.ts'

test("produce, browse and receive count for their caller, who needs an ACL to see other users' clients", async (t) => {
  // Stop the counters' time, so that no traffic leaves the window on a slow machine.
  const inWindow = Reflect.get(RateCounter.prototype, 'inWindow')
  t.mock.method(TrafficMeter.prototype, 'currentSlot', () => 0)
  t.mock.method(RateCounter.prototype, 'inWindow', function (this: RateCounter) {
    return inWindow.call(this, 0)
  })
  let hasClusterAcls = true
  const node = await Chronik.start({
    authorizer: {
      allows: ({ principal }, _operation, resource) =>
        principal.type === 'Node' || hasClusterAcls || resource !== AclResource.cluster,
      allowsAny: () => true,
    },
    http: { host: '127.0.0.1', port: 0 },
    config: { 'offsets.topic.num.partitions': '1', 'share.coordinator.state.topic.num.partitions': '1' },
  })
  t.after(() => node.stop())
  const api = new ApiCaller(node.http)
  const params = { name: 'jobs' }
  await api.call('createTopic', { body: { ...params, partitions: 1 } })
  await api.call('produce', { params, body: { value: 'a' } })
  await api.partlyFailed('produceBatch', {
    params,
    body: { records: [{ value: 'b' }, { value: 'c' }, { value: 'refused', partition: 9 }] },
  })
  await api.call('records', { params })
  await api.call('receive', { params: { id: 'workers' }, body: { topic: 'jobs', limit: 2 } })
  const ana = { principal: userPrincipal('ana'), clientHost: '127.0.0.1', listener: 'HTTP' }
  node.traffic.ofCaller(ana).produced('jobs', { bytes: 1000, records: 10 })

  const clients = async (): Promise<string[]> => {
    const { producers, consumers, total, warnings } = await api.call('top', {})
    assert.deepEqual([total.recordsInPerSecond, total.recordsOutPerSecond], [0.3, 0.5])
    assert.equal(warnings.length, hasClusterAcls ? 0 : 1)
    return [...producers, ...consumers].map((row) => `${row.clientId} ${row.user} ${row.recordsPerSecond}`)
  }
  const own = ['chronik-http User:ANONYMOUS 0.3', 'chronik-http User:ANONYMOUS 0.5']
  assert.deepEqual(await clients(), ['chronik-http User:ana 1', ...own])
  hasClusterAcls = false
  assert.deepEqual(await clients(), own)
})
