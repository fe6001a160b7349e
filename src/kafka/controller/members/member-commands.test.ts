// The decisions on joins and removals, and the records that they write.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asNodeId, asOffset } from '#foundation/base/brand.ts'
import { resolveBrokerConfigs } from '#foundation/base/config/resolve.ts'
import { SUPPORTED_FEATURE_LEVELS } from '#foundation/base/format-level.ts'
import { bootstrapMetadataRecords } from '../forming.ts'
import { decodeMetadataRecord, encodeMetadataRecord, type MetadataRecord } from '../metadata/metadata-records.ts'
import { decodeMetadataSnapshot, encodeMetadataSnapshot } from '../metadata/metadata-snapshot.ts'
import { applyMetadata, EMPTY_METADATA } from '../metadata/metadata-state.ts'
import { decideMemberChange, type MemberJoinChange, type MemberChange } from './member-commands.ts'
import { MEMBERS_MAX } from './member-image.ts'

const id = asNodeId
const broker = resolveBrokerConfigs({ staticBroker: new Map() })

/** A cluster founded by nodes 1 to 3. */
class Cluster {
  voters = [1, 2, 3].map(id)
  state = EMPTY_METADATA

  constructor() {
    const founders = this.voters.map((nodeId) => ({ nodeId, directoryId: `d${nodeId}` }))
    this.apply(bootstrapMetadataRecords('c', founders, SUPPORTED_FEATURE_LEVELS.max))
  }

  apply(records: readonly MetadataRecord[]): void {
    this.state = applyMetadata(this.state, records, asOffset(this.state.offset + 1))
  }

  /** The node id, or the error message. */
  change(change: MemberChange): string {
    const { changes, response } = decideMemberChange(this.state, change, { founders: this.voters, broker })
    this.apply(changes)
    return response.errorMessage ?? String(response.nodeId)
  }

  join(directoryId: string, fields: Partial<MemberJoinChange> = {}): string {
    return this.change({
      kind: 'join',
      nodeId: null,
      directoryId,
      raft: `${directoryId}:9192`,
      machine: null,
      levels: SUPPORTED_FEATURE_LEVELS,
      listenerNames: [],
      usedIds: [],
      ...fields,
    })
  }
}

test('a directory gets one id, and the ids and directories of removed nodes are never reused', () => {
  const cluster = new Cluster()
  assert.deepEqual([cluster.join('a'), cluster.join('a'), cluster.join('b')], ['4', '4', '5'])
  assert.match(cluster.join('a', { nodeId: id(9) }), /admitted as node 4, not as node 9/)
  assert.match(cluster.join('x', { raft: 'A:9192' }), /is the address of node 4/)
  assert.match(cluster.join('x', { nodeId: id(2) }), /belongs to another node/)
  assert.match(cluster.change({ kind: 'remove', nodeId: id(5) }), /not marked as leaving/)
  for (const kind of ['leave', 'remove', 'remove', 'leave'] as const) {
    assert.equal(cluster.change({ kind, nodeId: id(5) }), '5')
  }
  assert.match(cluster.join('b'), /node 5, which has been removed/)
  assert.match(cluster.join('x', { nodeId: id(5) }), /belongs to a removed node/)
  assert.equal(cluster.join('x', { raft: 'b:9192' }), '6')
  assert.equal(cluster.join('y', { usedIds: [id(7)] }), '8')
  for (let i = cluster.state.members.size; i < MEMBERS_MAX; i++) cluster.join(`n${i}`)
  assert.match(cluster.join('z'), /has 256 nodes, which is the limit/)
  assert.equal(cluster.join('a'), '4')
})

test('the first shard of a machine joins only if there is room for the others', () => {
  const cluster = new Cluster()
  assert.match(
    cluster.join('a', { joinsWith: 253 }),
    /3 of at most 256 nodes.* no room for 254 shards.*--shards 253 or fewer/,
  )
  assert.equal(cluster.state.members.size, 3)
  assert.equal(cluster.join('a', { joinsWith: 252 }), '4')
  assert.equal(cluster.join('a', { joinsWith: 252 }), '4')
})

test('a node leaves only if its replicas fit elsewhere, and is removed only when nothing depends on it', () => {
  const cluster = new Cluster()
  const topic = { name: 't', id: 'kX3tPq9WQ0mZr5uYf2bN1A', isInternal: false, configs: new Map() }
  cluster.apply([{ type: 'topic', ...topic, assignments: [[id(1), id(2)]] }])
  const [leave, stay, remove] = (['leave', 'stay', 'remove'] as const).map(
    (kind) => (node: number) => cluster.change({ kind, nodeId: id(node) }),
  )
  assert.equal(leave!(3), '3')
  assert.match(leave!(2), /1 node would remain, fewer than the replication factor of 1 topic\./)
  assert.match(remove!(3), /still a metadata voter/)
  assert.deepEqual([stay!(3), leave!(2)], ['3', '2'])
  cluster.voters = [id(1), id(3)]
  assert.match(remove!(2), /still holds a replica of t-0/)
  cluster.apply([{ type: 'topicDeleted', topicId: topic.id }])
  assert.equal(remove!(2), '2')
  assert.deepEqual([...cluster.state.brokers.keys()].toSorted(), ['1', '3'])
})

test('the first shard of a machine leaves and is removed last', () => {
  const cluster = new Cluster()
  assert.deepEqual([cluster.join('a'), cluster.join('b', { machine: '4' })], ['4', '5'])
  const change = (kind: 'leave' | 'remove', node: number) => cluster.change({ kind, nodeId: id(node) })
  assert.match(change('leave', 4), /also runs node 5.*remove 4 --machine/)
  assert.deepEqual([change('leave', 5), change('leave', 4)], ['5', '4'])
  assert.match(change('remove', 4), /still has further shards/)
  assert.deepEqual([change('remove', 5), change('remove', 4)], ['5', '4'])
})

test('a snapshot keeps members, their marks and removed ids', () => {
  const cluster = new Cluster()
  for (const directory of ['a', 'b']) cluster.join(directory)
  cluster.change({ kind: 'setMachine', nodeId: id(1), machine: 'm' })
  for (const node of [2, 5]) cluster.change({ kind: 'leave', nodeId: id(node) })
  cluster.change({ kind: 'remove', nodeId: id(5) })
  const { members, removedMembers, offset } = cluster.state
  const restored = decodeMetadataSnapshot(encodeMetadataSnapshot(cluster.state), offset)
  assert.deepEqual([restored.members, restored.removedMembers], [members, removedMembers])
})

test('member records have exactly these bytes', () => {
  const node = { nodeId: id(4), directoryId: 'd' }
  const records: Record<string, MetadataRecord> = {
    '0020000000000004026404613a31026d0100': { type: 'member', ...node, raft: 'a:1', machine: 'm', leaving: true },
    '0021000000000004026400': { type: 'memberRemoved', ...node },
  }
  for (const [hex, record] of Object.entries(records)) {
    assert.equal(Buffer.from(encodeMetadataRecord(record)).toString('hex'), hex)
    assert.deepEqual(decodeMetadataRecord(Buffer.from(hex, 'hex')), record)
  }
})
