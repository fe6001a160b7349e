// Tests that the series about peers do not grow with the square of a large cluster.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asNodeId } from '#foundation/base/brand.ts'
import { Metrics } from '#foundation/base/metrics/registry.ts'
import { declarePeerMetrics, type PeerMetricsOptions } from './peer-metrics.ts'

/** As node 1 sees machines of 16 shards, of which machine 17 is down. */
function seriesOf(machines: number): (name: string) => { count: number; sum: number } {
  const nodes = Array.from({ length: 16 * machines }, (_, i) => ({
    nodeId: asNodeId(i + 1),
    machine: i % 16 === 0 ? null : String(i + 1 - (i % 16)),
    raft: `host:${9192 + (i % 16)}`,
  }))
  const byId = new Map(nodes.map((node) => [node.nodeId, node]))
  const isUp = (peer: number): boolean => peer < 17 || peer > 32
  const metrics = new Metrics()
  declarePeerMetrics(metrics, {
    nodeId: asNodeId(1),
    cluster: { peers: [...byId.keys()].slice(1), encryptsWith: (peer) => isUp(peer) || undefined },
    host: { isUp },
    controller: { image: { members: byId, brokers: byId } as unknown as PeerMetricsOptions['controller']['image'] },
  })
  return (name) => ({ count: [...metrics.series(name)].filter(Boolean).length, sum: metrics.sum(name) })
}

test('up to 64 nodes, every peer has series', () => {
  const series = seriesOf(4)
  assert.deepEqual(series('chronik_peer_up'), { count: 63, sum: 47 })
  assert.deepEqual(series('chronik_peer_encrypted'), { count: 47, sum: 47 })
})

test('beyond, the cell and the unreachable peers have series, and so has each machine', () => {
  const series = seriesOf(16)
  assert.deepEqual(series('chronik_peer_up'), { count: 14 + 16, sum: 14 })
  assert.deepEqual(series('chronik_peer_encrypted'), { count: 14, sum: 14 })
  assert.deepEqual(series('chronik_machine_unreachable_shards'), { count: 16, sum: 16 })
})
