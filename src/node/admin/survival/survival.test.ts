// Tests the prediction of a loss, and the sentences of the status, for replicas in every state.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asLogId, asNodeId } from '#foundation/base/brand.ts'
import {
  nodeSurvivalSentence,
  rackSurvivalSentences,
  survivalWarnings,
} from '#foundation/base/features/survival-text.ts'
import { NodeTimers } from '#foundation/env/node/node-clock.ts'
import { FakeClock } from '#foundation/env/testing/fake-clock.ts'
import { PASS_LIMITS } from '#foundation/env/turns.ts'
import { visibleStatus } from '../api/visible.ts'
import type { PartitionView } from '../cluster-admin.ts'
import { computeClusterStatus } from '../cluster-status.ts'
import { FakeCluster } from '../testing/fake-cluster.ts'
import { ELECTION_GRACE_MS } from './election-grace.ts'
import type { ReplicaReport } from './survey-types.ts'
import { computeWhatIf } from './what-if.ts'

const timers = new NodeTimers()

/** One letter for each node's rack; a capital if the node is down. */
function inRacks(layout: string): FakeCluster {
  const cluster = new FakeCluster()
  const [model] = cluster.nodes.splice(0)
  cluster.nodes.push(
    ...Array.from(layout, (rack, i) => ({ ...model!, nodeId: i + 1, rack: rack.toLowerCase(), up: rack >= 'a' })),
  )
  return cluster
}

const on = (...replicas: number[]): Partial<PartitionView> => ({ replicas, isr: replicas, minInSync: 1 })
const whatIf = (admin: FakeCluster, ...lost: number[]) => computeWhatIf({ admin, timers }, new Set(lost), () => true)

async function said(cluster: FakeCluster, mayDescribe = true): Promise<string> {
  const status = visibleStatus(await computeClusterStatus(cluster, timers), () => mayDescribe)
  return [nodeSurvivalSentence(status), ...rackSurvivalSentences(status), ...survivalWarnings(status.survival)].join(
    ' ',
  )
}

/** The names of the consequences for the first topic. */
async function consequences(cluster: FakeCluster, lost: number[]): Promise<string> {
  const { topics } = await whatIf(cluster, ...lost)
  const found = Object.entries(topics[0] ?? {}).filter(([, list]) => Array.isArray(list) && list.length > 0)
  return found.map(([name]) => name).join(' ')
}

test('the consequences for a partition follow from its voters and their state', async () => {
  const cases: [Partial<PartitionView>, number[], string][] = [
    [on(1, 2, 3), [1, 4], ''],
    [on(1, 2, 3), [1, 2], 'offline mayLoseRecords'],
    [on(1, 2, 3, 4), [1, 2], 'offline'],
    [on(1), [1], 'offline losesAllReplicas'],
    [on(1, 2, 5), [1], 'offline'],
    [{ isr: [1, 2] }, [1], 'offline'],
    [{ isr: [1, 2] }, [3], ''],
    [{ isr: [1] }, [1], 'offline mayLoseRecords unknownRecords'],
    [{ minInSync: 3 }, [1], 'underMinInSync'],
    [{ leader: null, isr: [1] }, [4], 'alreadyOffline'],
    [{ ...on(1, 2, 3), reassignment: { voters: [1], target: [1, 2, 3] } }, [1], 'offline losesAllReplicas'],
  ]
  for (const [partition, lost, expected] of cases) {
    const cluster = inRacks('abcaB').addTopic('t', partition)
    assert.equal(await consequences(cluster, lost), expected, JSON.stringify([partition, lost]))
  }
})

const LOGS = [asLogId('id-of-t-0')]
const own = (fault: string, logs: typeof LOGS | null = LOGS): Partial<ReplicaReport> => ({
  replicas: [{ fault, logs }],
})
const follower = (
  id: number,
  lagging: typeof LOGS | null,
  lacksCommit: typeof LOGS | null,
): Partial<ReplicaReport> => ({ followers: [{ nodeId: asNodeId(id), lagging, unconfirmed: [], lacksCommit }] })

test("the consequences of losing node 1 follow from the nodes' reports, and are never safe for lack of one", async () => {
  const UNKNOWN_OUTAGE = 'offline unknownAvailability'
  const cases: [Record<number, Partial<ReplicaReport> | null>, string][] = [
    [{ 3: { faults: ['full'] } }, 'offline'],
    [{ 3: { faults: ['hung'] } }, 'offline'],
    [{ 3: { faults: ['slow'] } }, UNKNOWN_OUTAGE],
    [{ 3: { faults: ['stopping'] } }, UNKNOWN_OUTAGE],
    [{ 3: { faults: ['of a later version'] } }, UNKNOWN_OUTAGE],
    [{ 3: null }, UNKNOWN_OUTAGE],
    [{ 1: null }, 'mayLoseRecords unknownRecords'],
    [{ 1: { faults: ['full', 'hung'] } }, ''],
    [{ 3: { faults: ['unreadable'] } }, ''],
    [{ 2: { faults: ['stale'] }, 3: { faults: ['unreadable'] } }, UNKNOWN_OUTAGE],
    [{ 2: { faults: ['stale'] }, 3: { faults: ['stale'] } }, 'offline'],
    [{ 3: { unreachable: [asNodeId(2)] } }, 'offline'],
    [{ 3: { unreachable: [asNodeId(1)] } }, ''],
    [{ 3: own('damaged') }, 'offline'],
    [{ 3: own('damaged', []) }, ''],
    [{ 3: own('damaged', null) }, UNKNOWN_OUTAGE],
    [{ 1: follower(3, LOGS, LOGS) }, 'offline'],
    [{ 1: follower(3, null, null) }, UNKNOWN_OUTAGE],
    [{ 1: follower(3, [], null) }, ''],
    [{ 1: follower(2, [], LOGS), 3: own('suspect') }, 'offline mayLoseRecords'],
    [{ 2: own('corrupt'), 3: own('corrupt') }, 'mayLoseRecords'],
    [{ 2: { voters: [{ log: LOGS[0]!, sets: [[1, 2, 3].map(asNodeId), [1, 4].map(asNodeId)] }] } }, 'offline'],
  ]
  for (const [reports, expected] of cases) {
    const cluster = inRacks('abca').addTopic('t', {})
    for (const [id, report] of Object.entries(reports)) cluster.reports.set(Number(id), report)
    assert.equal(await consequences(cluster, [1]), expected, JSON.stringify(reports))
  }
})

test('the records of a partition without a leader are never reported as safe', async () => {
  const cluster = inRacks('abc').addTopic('t', { leader: null })
  for (const id of [2, 3]) cluster.reports.set(id, own('suspect'))
  assert.equal(await consequences(cluster, [1]), 'alreadyOffline mayLoseRecords')
  const alone = inRacks('aBC').addTopic('t', { leader: null })
  assert.equal(await consequences(alone, [1]), 'alreadyOffline mayLoseRecords unknownRecords')
})

test('the status names the replicas that do not count, and the metadata log counts on a full disk', async () => {
  const cluster = inRacks('aaa').addTopic('t', {}, {})
  cluster.reports.set(3, { faults: ['full'] })
  assert.match(
    await said(cluster),
    /^The loss of 1 node can stop writes\..* 2 replicas on node 3 do not count: the disk is full\.$/,
  )
  assert.equal((await whatIf(cluster, 1)).metadata.offline, false)
  cluster.reports.set(2, { faults: ['full'] })
  assert.match(await said(cluster), /^The cluster is failing now: it has 2 partitions that cannot store records\./)
})

test('a leader vouches for the last other copy only in a report that covers the partition', async () => {
  const cluster = inRacks('abC').addTopic('t', { isr: [1, 2] })
  assert.equal(await consequences(cluster, [1]), 'offline')
  cluster.survey = { leadsAsReported: () => false }
  assert.equal(await consequences(cluster, [1]), 'offline mayLoseRecords unknownRecords')
})

test('a node that lacks metadata gives no assurance', async () => {
  const cluster = inRacks('abc')
  cluster.survey = { isMetadataCurrent: false }
  const { staysOnline, metadata } = await whatIf(cluster, 1)
  assert.deepEqual([staysOnline, metadata.unknownAvailability, metadata.unknownRecords], [false, true, true])
})

test('a damaged replica does not count, and changing metadata voters need both majorities', async () => {
  const cluster = inRacks('abcab').addTopic('t', {}, {})
  cluster.reports.set(2, own('damaged', [asLogId('id-of-t-1')]))
  assert.deepEqual((await whatIf(cluster, 1)).topics[0]!.offline, [1])
  assert.ok((await whatIf(cluster, 2, 4)).staysOnline)
  cluster.metadataQuorum = () => ({
    sets: [
      [1, 2, 3],
      [1, 2, 4],
    ],
    inSync: [1, 2, 3, 4],
  })
  const { staysOnline, metadata } = await whatIf(cluster, 2, 4)
  assert.deepEqual(
    [staysOnline, metadata],
    [false, { offline: true, mayLoseRecords: true, unknownAvailability: false, unknownRecords: false }],
  )
})

test('the status says what the cluster survives, and what would help', async () => {
  const cases: [string, Partial<PartitionView>, RegExp][] = [
    ['abcab', on(1, 2, 3, 4, 5), /^Survives the loss of any 2 nodes\. Survives the loss of any 1 rack\.$/],
    ['abcab', on(1, 2, 5), /any 1 node\. Does NOT .* rack b: 1 partition of t would go offline\. To repair this/],
    ['abc', { minInSync: 3 }, /^The loss of 1 node can stop writes.*would refuse acks=all\. Check the replication/],
    ['abC', {}, /1 more node.* rack a: .* rack b: [^:]*no controller\. Replicas that are down/],
    ['abcaab', {}, /rack a: there would be no controller\. .*unless chronik.rack.repair.enable is false\.$/],
    ['aaabc', on(1, 2, 3, 4, 5), /any 2 nodes\. Does NOT .* rack a: .*but not both\. .*priority=rack on every node\.$/],
    ['aba', {}, /rack a: .*Add a third rack\.$/],
    ['aaa', {}, /All nodes are in rack a/],
    ['abc', { leader: null }, /^The cluster is failing now: it has 1 partition offline\..*offline already/],
  ]
  for (const [layout, partition, expected] of cases)
    assert.match(await said(inRacks(layout).addTopic('t', partition)), expected)
})

test('the status says how to choose two nodes over a rack, and warns of internal topics with one replica', async () => {
  const cluster = inRacks('abcaa').addTopic('t', {})
  for (const at of [3, 4]) cluster.nodes[at] = { ...cluster.nodes[at]!, role: 'learner' }
  assert.match(await said(cluster), /any 1 rack\. These racks .*priority=nodes on every node\.$/)
  const pair = inRacks('aa').addTopic('__consumer_offsets', on(1), on(2))
  assert.match(await said(pair), /2 partitions of internal topics have one replica/)
})

test('the status names five topics, and none that the caller may not describe', async () => {
  const cluster = inRacks('abc')
  for (const name of 'tuvwxyz') cluster.addTopic(name, on(1))
  assert.match(await said(cluster), /7 partitions of t, u, v, w, x and 2 more topics would/)
  assert.match(await said(cluster, false), /7 partitions of 7 topics would/)
})

test('a prediction for many partitions yields to the event loop', async (t) => {
  const soon = t.mock.method(timers, 'soon')
  await whatIf(inRacks('abc').addTopic('t', ...Array.from({ length: 3 * PASS_LIMITS.items }, () => ({}))), 1)
  assert.equal(soon.mock.callCount(), 3)
})

test('a leader move is no outage, but a lasting lack of a leader is', async () => {
  const time = new FakeClock()
  const admin = inRacks('abc').addTopic('t', { leader: null }, { leader: null }, {})
  const report = computeWhatIf({ admin, timers: time }, new Set([1]), () => true)
  await time.settle()
  admin.addTopic('t', {}, { leader: null }, { leader: null })
  await time.advance(ELECTION_GRACE_MS)
  assert.deepEqual((await report).topics[0]!.alreadyOffline, [1])
})
