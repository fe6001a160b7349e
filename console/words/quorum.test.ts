// Tests that the cluster health summary is correct for any set of live nodes.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { ClusterStatus, PartitionTotals } from '../api/types.ts'
import { clusterProblems, summarizeHealth } from './quorum.ts'

function cluster(
  up: readonly boolean[],
  partitions: Partial<PartitionTotals> = {},
  leader: number | null = 1,
  spareNodes = up.filter(Boolean).length - Math.floor(up.length / 2) - 1,
): ClusterStatus {
  return {
    spareNodes: Math.max(0, spareNodes),
    clusterId: 'c',
    nodeId: 1,
    controller: { leader, epoch: 1 },
    nodes: up.map((isUp, i) => ({
      nodeId: i + 1,
      up: isUp,
      draining: false,
      rack: null,
      kafka: {},
      raft: null,
      http: null,
      bootId: null,
      leaders: 0,
      replicas: 0,
      behind: 0,
    })),
    partitions: { topics: 1, total: 3, underReplicated: 0, underMinInSync: 0, offline: 0, ...partitions },
  }
}

const said = (status: ClusterStatus): string => {
  const { mood, headline, detail } = summarizeHealth(status)
  return `${mood}: ${headline}. ${detail}`
}

test('the summary says what further failures would do', () => {
  const [up, down] = [true, false]
  assert.equal(
    said(cluster([up, up, up])),
    'good: 3 of 3 nodes are up. Writes are accepted. One node can fail without stopping them.',
  )
  assert.equal(
    said(cluster([up, down, up])),
    'warn: 2 of 3 nodes are up. Writes are accepted. One more node failure would stop them.',
  )
  assert.equal(
    said(cluster([up, down, down])),
    'bad: Only 1 of 3 nodes is up. The cluster has no quorum and accepts no writes. It recovers automatically when 2 nodes are up.',
  )
  assert.match(said(cluster([up, up, up, up, up])), /Two nodes can fail/)
  assert.match(said(cluster([up, up, up, up, down])), /^warn.*One more node can fail/)
  assert.match(said(cluster([up, up, up], {}, 1, 0)), /One more node failure would stop writes to some topics/)
  assert.match(said(cluster([up])), /^good: The node is up\. .*no redundancy/)
})

test('the summary does not hide leaderless partitions', () => {
  assert.match(said(cluster([true, true, true], { offline: 2 })), /^bad.* 2 of 3 partitions are offline/)
  assert.match(said(cluster([true, true, true], {}, null)), /^warn.*controller election/)
})

test('each problem states its cause or consequence', () => {
  assert.deepEqual(clusterProblems(cluster([true, true, true])), [])
  const [first = '', second = ''] = clusterProblems(
    cluster([true, false, true], { underReplicated: 3, underMinInSync: 1 }),
  )
  assert.match(first, /^1 partition rejects writes with acks=all/)
  assert.match(second, /^3 partitions are under-replicated: node 2 is down/)
  assert.match(clusterProblems(cluster([true, true], { underReplicated: 1 }))[0] ?? '', /catching up/)
  const [both = ''] = clusterProblems(cluster([true, false, false], { underReplicated: 3 }))
  assert.match(both, /node 2 and node 3 are down/)
})

test('only metadata voters count towards the quorum', () => {
  const withLearners = (up: readonly boolean[]): ClusterStatus => {
    const status = cluster(up)
    const nodes = status.nodes.map((node) => ({ ...node, role: node.nodeId <= 3 ? 'voter' : 'learner' }) as const)
    return { ...status, nodes }
  }
  assert.match(summarizeHealth(withLearners([true, true, false, false])).detail, /^Writes are accepted/)
  assert.match(
    summarizeHealth(withLearners([true, false, false, true, true])).detail,
    /no quorum.* 2 of its voters \(node 1, 2, 3\) are up/,
  )
})

test('with shards, the summary counts machines', () => {
  const sharded = (up: readonly boolean[], spare: number): string => {
    const status = cluster(up, {}, 1, spare)
    const nodes = status.nodes.map((node, i) => ({
      ...node,
      machine: String(1 + (i % 3)),
      role: i < 3 ? ('voter' as const) : ('learner' as const),
    }))
    return said({ ...status, nodes })
  }
  assert.match(sharded([true, true, true, true, true, true], 1), /^good: 3 of 3 machines.*One machine can fail/)
  assert.match(sharded([true, true, false, true, true, false], 0), /^warn: 2 of 3 machines/)
  assert.match(sharded([true, true, true, true, true, false], 0), /^warn: 5 of 6 shards/)
})

test('damage is named with its node, partition and offsets', () => {
  const status = cluster([true])
  const ranges = [{ topic: 't', partition: 2, from: 5, to: 8, state: 'unrepairable' as const }]
  const nodes = [{ ...status.nodes[0]!, damage: { replicas: 1, ranges, hasMore: false } }]
  assert.deepEqual(clusterProblems({ ...status, nodes }), [
    'Offsets 5 to 7 of t-2 are damaged on node 1: no replica can supply them.',
  ])
})

test('partitions with two replicas are a problem although all nodes are up', () => {
  assert.match(
    clusterProblems(cluster([true, true, true], { twoReplicas: 12 })).join(),
    /^12 partitions have two replicas/,
  )
})

test('a cluster in several racks is a warning unless it survives the loss of each', () => {
  const moodOf = (...verdicts: boolean[]): string => {
    const none = { offline: 0, underMinInSync: 0, topics: [], topicCount: 0 }
    const racks = verdicts.map((survives, i) => ({ ...none, rack: `r${i}`, survives, losesController: !survives }))
    return summarizeHealth({ ...cluster([true, true, true]), survival: { racks, misplaced: { user: 0, internal: 0 } } })
      .mood
  }
  assert.deepEqual([moodOf(true, true, true), moodOf(true, false), moodOf(false)], ['good', 'warn', 'good'])
})
