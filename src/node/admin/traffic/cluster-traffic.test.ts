// Tests which peers are asked for their traffic, and the size limit of a report.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asNodeId } from '#foundation/base/brand.ts'
import { NodeTimers } from '#foundation/env/node/node-clock.ts'
import { FakeClock } from '#foundation/env/testing/fake-clock.ts'
import { ANONYMOUS } from '#foundation/security/identity/principal.ts'
import { TrafficMeter } from '#kafka/broker/traffic/traffic-meter.ts'
import type { Partition } from '#kafka/partition/partition.ts'
import { ClusterTraffic, type ClusterTrafficParts } from './cluster-traffic.ts'
import { LIST_BYTES_MAX, reportTraffic, TRAFFIC_RPC } from './traffic-report.ts'

test('a peer that is down is not asked, and a long list keeps its busiest rows', async (t) => {
  t.mock.method(TRAFFIC_RPC, 'serve', () => {})
  const { mock } = t.mock.method(TRAFFIC_RPC, 'tryCall', () => Promise.resolve(undefined))
  const env = { clock: new FakeClock(), timers: new NodeTimers() }
  const meter = new TrafficMeter(env.clock, 2 ** 30)
  const partitions = Array.from({ length: 10_000 }, (_, index) => ({ topic: index < 5 ? 'quiet' : 'busy', index }))
  for (const partition of partitions) {
    meter.countFetched(partition as Partition, partition.index + 1, 1, { principal: ANONYMOUS, clientId: 'reader' })
  }
  const parts = {
    env,
    nodeId: asNodeId(1),
    admin: { view: () => ({ nodes: [1, 2, 3, 4].map((nodeId) => ({ nodeId })) }) },
    broker: { traffic: meter, partitions: { all: () => partitions } },
    peers: { isUp: (node: number) => node !== 4 },
  } as unknown as ClusterTrafficParts
  const traffic = new ClusterTraffic(parts)
  const request = { topic: null, sort: 'bytes', limit: 2, showsTopic: () => true, showsUser: () => true } as const

  const ranking = await traffic.rank(request)
  assert.deepEqual(
    ranking.missingNodes.map(({ nodeId, reason }) => `${nodeId} ${reason}`),
    ['2 no-response', '3 no-response', '4 down'],
  )
  assert.deepEqual(
    mock.calls.map((call) => call.arguments[1]),
    [2, 3],
  )
  assert.deepEqual(
    ranking.partitions.map(({ partition }) => partition),
    [9999, 9998],
  )
  assert.deepEqual([ranking.total.recordsOutPerSecond, ranking.isApproximate], [1000, false])
  assert.ok(JSON.stringify((await reportTraffic(env, parts.broker, request)).partitions.rows).length <= LIST_BYTES_MAX)
  assert.ok((await traffic.rank({ ...request, showsTopic: (topic) => topic === 'quiet' })).isApproximate)
  assert.equal((await traffic.rank({ ...request, topic: 'quiet' })).partitions[0]?.partition, 4)
})
