import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { test } from 'node:test'
import { asLeaderEpoch, asNodeId, asOffset } from '#foundation/base/brand.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { metadataImageForBackup } from '../metadata/backup-image.ts'
import { METADATA_LOG_ID, OFFSETS_TOPIC, TRANSACTIONS_TOPIC } from '../metadata/metadata-image.ts'
import { decodeMetadataSnapshot, encodeMetadataSnapshot, recordsOfSnapshot } from '../metadata/metadata-snapshot.ts'
import { placeReplicas, type PlacementNode } from '../placement.ts'
import { ABANDON_MOVE_AFTER_DOWN_MS } from './driver.ts'
import { planEvacuation } from './evacuation.ts'
import {
  addingReplicas,
  replicaHoldersOf,
  initialMembership,
  membershipOf,
  nodeIdsOf,
  removingReplicas,
} from './membership.ts'
import { chooseMetadataVoters } from './metadata-quorum.ts'
import { ReassignmentTestCluster, voterOn } from './testing/reassignment-test-cluster.ts'

const sorted = (ids: readonly number[]): number[] => ids.toSorted((a, b) => a - b)

async function withTopic(nodes: number, replicas: readonly number[]) {
  const cluster = await ReassignmentTestCluster.open(nodes)
  await cluster.finish()
  await cluster.create('t', [replicas])
  const holders = (): number[] => sorted(nodeIdsOf(replicaHoldersOf(membershipOf(cluster.partition('t')))))
  return { cluster, id: cluster.idOf('t'), holders }
}

const leave = (cluster: ReassignmentTestCluster, id: number) =>
  cluster.settle(cluster.controller.changeMember({ kind: 'leave', nodeId: asNodeId(id) }))

test('one replica is swapped per step, the preferred leader last, and a new controller resumes', async () => {
  const { cluster, id } = await withTopic(5, [1, 2, 3])
  await cluster.reassign('t', [5, 4, 3])
  const moving = cluster.partition('t')
  assert.deepEqual(
    [moving.replicas, addingReplicas(moving), removingReplicas(moving)],
    [
      [5, 4, 3, 1, 2],
      [5, 4],
      [1, 2],
    ],
  )
  assert.deepEqual(cluster.stepOf(id), [1, 3, 5])
  await cluster.restart()
  await cluster.report(id)
  assert.deepEqual(cluster.stepOf(id), [3, 4, 5])
  await cluster.report(id)
  assert.deepEqual([cluster.partition('t').replicas, cluster.image.reassignments.size], [[5, 4, 3], 0])
  assert.deepEqual(membershipOf(cluster.partition('t')).initial, [1, 2, 3].map(voterOn))
  await cluster.reassign('t', [3, 4, 5])
  assert.deepEqual([cluster.partition('t').replicas, cluster.image.reassignments.size], [[3, 4, 5], 0])
})

test('one voter and three are one step apart', async () => {
  const { cluster, id } = await withTopic(3, [2])
  await cluster.reassign('t', [1, 2, 3])
  assert.deepEqual(cluster.stepOf(id), [1, 2, 3])
  await cluster.report(id)
  await cluster.reassign('t', [3])
  assert.deepEqual(cluster.stepOf(id), [3])
})

test('a cancelled step keeps its new replica until the leader confirms, and is undone if the group completed it', async () => {
  const { cluster, id, holders } = await withTopic(4, [1, 2, 3])
  await cluster.reassign('t', [1, 2, 4])
  const stepId = membershipOf(cluster.partition('t')).reassignment!.step!.id
  await cluster.reassign('t', null)
  await cluster.report(id, { voters: [1, 2, 3], stepId })
  assert.deepEqual(
    [cluster.stepOf(id), holders()],
    [
      [1, 2, 3],
      [1, 2, 3, 4],
    ],
  )
  await cluster.report(id, { voters: [1, 2, 4], stepId })
  assert.deepEqual(nodeIdsOf(membershipOf(cluster.partition('t')).voters), [1, 2, 4])
  await cluster.finish()
  assert.deepEqual(
    [cluster.partition('t').replicas, holders()],
    [
      [1, 2, 3],
      [1, 2, 3],
    ],
  )
  assert.equal((await cluster.reassign('t', null)).errorCode, ErrorCode.NO_REASSIGNMENT_IN_PROGRESS)
})

test('a configuration that no step asked for is adopted, and a stale report is ignored', async () => {
  const { cluster, id } = await withTopic(4, [1, 2, 3])
  await cluster.report(id, { voters: [4, 2, 1], epoch: 50 })
  await cluster.report(id, { voters: [1, 2, 3], epoch: 49 })
  await cluster.report(id, { voters: [1, 2, 3], epoch: 50 })
  assert.deepEqual(cluster.partition('t').replicas, [1, 2, 4])
})

test('only a few partitions per node move at a time, and those without a majority block no others', async () => {
  const cluster = await ReassignmentTestCluster.open(3, { 'chronik.reassignment.partitions.per.node.max': '2' })
  await cluster.finish()
  await cluster.create('t', [[2], [2], [1], [1], [1]])
  for (const index of [0, 1, 2, 3, 4]) await cluster.reassign('t', [3], index)
  const stepping = () => [0, 1, 2, 3, 4].filter((i) => cluster.stepOf(cluster.idOf('t', i)))
  assert.deepEqual(stepping(), [0, 1])
  cluster.down.add(2)
  await cluster.pass(600)
  assert.equal(stepping().length, 4)
  await cluster.settle(cluster.controller.deleteTopics([{ name: 't' }]))
  assert.equal(cluster.image.reassignments.size, 0)
})

test('bad targets are refused, and so is any target below the feature level', async () => {
  const { cluster } = await withTopic(4, [1, 2])
  for (const nodeId of [asNodeId(3), asNodeId(4)]) {
    await cluster.settle(cluster.controller.changeMember({ kind: 'setMachine', nodeId, machine: 'm' }))
  }
  await leave(cluster, 2)
  for (const replicas of [[], [1, 1], [1, 9], [1, -1], [1, 2], [3, 4], null]) {
    assert.equal(
      (await cluster.reassign('t', replicas)).errorCode,
      ErrorCode.INVALID_REPLICA_ASSIGNMENT,
      String(replicas),
    )
  }
  assert.equal((await cluster.reassign('t', [1], 1)).errorCode, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
  const asked = [{ topic: 't', partition: 0, replicas: [1] }]
  const [fixed] = await cluster.settle(
    cluster.controller.alterReassignments(asked, { allowReplicationFactorChange: false }),
  )
  assert.equal(fixed!.errorCode, ErrorCode.INVALID_REPLICATION_FACTOR)
})

test('a dead node that leaves is replaced, and so is a replacement that dies', async () => {
  const { cluster, id } = await withTopic(5, [3, 1, 2])
  cluster.down.add(3)
  const preview = () => planEvacuation(cluster.controller, [asNodeId(3)], (node) => !cluster.down.has(node))
  assert.deepEqual(preview().moves, [{ topic: 't', partition: 0, from: [3, 1, 2], to: [4, 1, 2] }])
  cluster.down.add(2)
  assert.equal(preview().refusals[0]?.kind, 'no-majority')
  cluster.down.delete(2)
  await leave(cluster, 3)
  assert.deepEqual(cluster.stepOf(id), [1, 2, 4])
  cluster.down.add(4)
  await cluster.pass(ABANDON_MOVE_AFTER_DOWN_MS - 1_000)
  assert.deepEqual(cluster.stepOf(id), [1, 2, 4])
  await cluster.pass(3_000)
  assert.deepEqual(cluster.stepOf(id), [1, 2, 3])
  await cluster.finish()
  assert.deepEqual(cluster.partition('t').replicas, [5, 1, 2])
})

test('the metadata quorum and the internal topics follow a cluster from 1 to 5 nodes and back to 3', async () => {
  const cluster = await ReassignmentTestCluster.open(1, { 'offsets.topic.num.partitions': '3' })
  await cluster.settle(cluster.controller.autoCreateTopics([OFFSETS_TOPIC]))
  const sizes = async () => {
    await cluster.finish()
    const voters = sorted(nodeIdsOf(cluster.image.metadataGroup?.voters ?? [voterOn(1)]))
    return [voters, sorted(cluster.partition(OFFSETS_TOPIC, 2).replicas)].map((ids) => ids.join(''))
  }
  await cluster.add(2)
  assert.deepEqual(await sizes(), ['1', '1'])
  await cluster.add(3)
  assert.deepEqual(cluster.stepOf(METADATA_LOG_ID), [1, 2, 3])
  assert.deepEqual(await sizes(), ['123', '123'])
  assert.equal(new Set([0, 1, 2].map((i) => cluster.partition(OFFSETS_TOPIC, i).replicas[0])).size, 3)
  assert.equal((await cluster.reassign(OFFSETS_TOPIC, [1])).errorCode, ErrorCode.INVALID_REPLICATION_FACTOR)
  for (const id of [4, 5]) await cluster.add(id)
  assert.deepEqual(await sizes(), ['12345', '12345'])
  for (const id of [1, 2]) assert.equal((await leave(cluster, id)).errorMessage, null)
  assert.deepEqual(await sizes(), ['345', '345'])
})

test('on two machines, a new internal topic has two replicas, and an older one gets them once a topic has', async () => {
  const cluster = await ReassignmentTestCluster.open(1, { 'offsets.topic.num.partitions': '1' })
  await cluster.settle(cluster.controller.autoCreateTopics([OFFSETS_TOPIC]))
  await cluster.add(2)
  await cluster.settle(cluster.controller.autoCreateTopics([TRANSACTIONS_TOPIC]))
  const factors = async () => {
    await cluster.finish()
    return [OFFSETS_TOPIC, TRANSACTIONS_TOPIC].map((topic) => cluster.partition(topic).replicas.length)
  }
  assert.deepEqual(await factors(), [1, 2])
  await cluster.create('t', [[1, 2]])
  assert.deepEqual(await factors(), [2, 2])
  assert.equal((await cluster.reassign(OFFSETS_TOPIC, [1])).errorCode, ErrorCode.INVALID_REPLICATION_FACTOR)
})

const nodesOf = (text: string): PlacementNode[] =>
  text
    .split(' ')
    .map((node, i) => ({
      nodeId: asNodeId(i + 1),
      rack: node[0]!,
      up: !node.endsWith('-'),
      machine: /\d/.exec(node)?.[0] ?? null,
    }))

/** A node that is down is dead, unless it is `restarting`. Voters that `nodes` lacks are leaving rack a. */
function chooseVoters(
  nodes: string,
  voters: readonly number[],
  { widestFactor = 3, restarting = 0, drained = 0 } = {},
) {
  const all = nodesOf(nodes).map((node) => ({ ...node, isDraining: node.nodeId === drained }))
  const chosen = chooseMetadataVoters(initialMembership(voters.map(voterOn)), {
    nodes: all,
    locate: (ids) => ids.map((nodeId) => all[nodeId - 1] ?? { nodeId, rack: 'a', up: true }),
    isGone: (nodeId) => nodeId !== restarting && all[nodeId - 1]?.up === false,
    controllerId: asNodeId(1),
    priority: 'current',
    widestFactor: () => widestFactor,
    repairsRacks: true,
  })
  return sorted(chosen)
}

test('metadata voters spread over racks and machines, and grow only with nodes that are up', () => {
  // Each node is written as its rack, optionally its machine, and '-' if it is down.
  const cases: readonly (readonly [string, number[], number[]])[] = [
    ['a a b c', [1, 2, 3], [1, 3, 4]],
    ['a a b c-', [1, 2, 3], [1, 2, 3]],
    ['a1 a1 a2 a3', [1], [1, 3, 4]],
    ['a1 a1 a2', [1], [1]],
    ['a a a b b c c', [1, 2, 3, 4, 6], [1, 2, 4, 5, 6]],
    ['a b c a a', [1, 2, 3], [1, 2, 3]],
    ['a b c a a b-', [1, 2, 3], [1, 2, 3]],
    ['a a a a a-', [1, 2, 3], [1, 2, 3]],
    ['a a a-', [1, 2, 9], [1, 2, 3]],
    ['a a a a a-', [1, 2, 3, 4, 9], [1, 2, 3]],
    ['a a- a a a a a', [1, 2, 3, 4, 5, 6, 7], [1, 3, 4, 5, 6]],
  ]
  for (const [nodes, voters, expected] of cases) {
    assert.deepEqual([chooseVoters(nodes, voters), chooseVoters(nodes, expected)], [expected, expected], nodes)
  }
})

test('R7: the choice of the metadata voters gives up nothing that they survive', () => {
  const seven = [1, 2, 3, 4, 5, 6, 7]
  assert.deepEqual(chooseVoters('a a a b c', [1, 2, 3, 4, 5]), [1, 2, 3, 4, 5])
  assert.deepEqual(chooseVoters('a a a a a a a a', seven, { widestFactor: 7 }), seven)
  // Five voters would include both nodes that are down, and survive no further failure.
  assert.deepEqual(chooseVoters('a a a b b c- d-', seven), seven)
  assert.deepEqual(chooseVoters('a a b c', [1, 2, 3], { drained: 4 }), [1, 2, 3])
  // Two founders, while a third node has joined but not yet registered.
  assert.deepEqual(chooseVoters('a a', [1, 2]), [1, 2])
  assert.deepEqual(chooseVoters('a a b c a-', [1, 2, 3, 4, 9], { restarting: 5 }), [1, 2, 3, 4, 5])
})

test('placement never puts two replicas on one machine', () => {
  const nodes = nodesOf('a1 a1 a2 a2 a3- a3-')
  const placed = placeReplicas(nodes, { from: 0, count: 24, replicationFactor: 3 })
  assert.ok(placed.ok)
  for (const ids of placed.assignments) assert.equal(new Set(ids.map((id) => nodes[id - 1]!.machine)).size, 3)
  assert.equal(placeReplicas(nodes, { from: 0, count: 1, replicationFactor: 4 }).ok, false)
})

test('snapshots keep reassignments, and a backup sees only their targets', async () => {
  const { cluster, id } = await withTopic(5, [1, 2, 3])
  await cluster.reassign('t', [4, 5, 2])
  await cluster.report(id, { epoch: 70 })
  await cluster.reassign('t', [3, 4])
  const { image } = cluster
  const again = decodeMetadataSnapshot(encodeMetadataSnapshot(image), image.offset)
  assert.deepEqual(
    [[...again.topics], [...again.reassignments], again.metadataGroup],
    [[...image.topics], [...image.reassignments], image.metadataGroup],
  )

  const forBackup = encodeMetadataSnapshot(metadataImageForBackup(image))
  assert.deepEqual(decodeMetadataSnapshot(forBackup, image.offset).topics.get('t')!.partitions[0]!.replicas, [3, 4])
  assert.deepEqual(
    recordsOfSnapshot(forBackup).filter(({ type }) => /Voters|member/.test(type)),
    [],
  )

  const fixture = new URL('../fixtures/metadata-snapshot-reassignments.bin', import.meta.url)
  if (process.env['CHRONIK_WRITE_FIXTURE'] === 'reassignments') writeFileSync(fixture, encodeMetadataSnapshot(image))
  const stored = decodeMetadataSnapshot(readFileSync(fixture), asOffset(0))
  const { reassignment, ...recorded } = membershipOf(stored.topics.get('t')!.partitions[0]!)
  assert.deepEqual(recorded, {
    initial: [1, 2, 3].map(voterOn),
    voters: [1, 2, 4].map(voterOn),
    epoch: asLeaderEpoch(70),
    startOffset: 7,
  })
  const { target, original, step, superseded } = reassignment!
  assert.deepEqual([target, original, step!.voters, superseded].map(nodeIdsOf), [[3, 4], [1, 2, 3], [1, 2, 4], [5]])
  assert.deepEqual([stored.metadataGroup!.initial.length, stored.metadataGroup!.voters.length], [1, 5])
})

test('replicas that come to share a machine after a removal are moved apart', async () => {
  const { cluster, holders } = await withTopic(5, [1, 2, 3])
  await leave(cluster, 5)
  await cluster.finish()
  await cluster.settle(cluster.controller.changeMember({ kind: 'setMachine', nodeId: asNodeId(3), machine: '2' }))
  await cluster.finish()
  assert.deepEqual(holders(), [1, 2, 4])
})

for (const state of ['demoted', 'draining']) {
  test(`the replicas of a leaving node avoid a ${state} node`, async () => {
    const { cluster, holders } = await withTopic(5, [1, 2, 3])
    if (state === 'demoted') cluster.demoted.add(4)
    else await cluster.settle(cluster.controller.setDraining(asNodeId(4), true))
    await leave(cluster, 3)
    await cluster.finish()
    assert.deepEqual(holders(), [1, 2, 5])
  })
}
