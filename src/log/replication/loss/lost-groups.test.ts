// Tests the detection of lost groups, which have no majority of intact replicas.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asLogId, asNodeId, type LogId, type NodeId } from '#foundation/base/brand.ts'
import { VoterSet } from '#foundation/base/voter-set.ts'
import { CallError, type RawRpcHandler } from '#log/peers/rpc.ts'
import { encodeRaftConfiguration } from '../group/descriptor.ts'
import { QuorumLossDetector } from './lost-groups.ts'
import { FakeLog } from '../testing/fake-log.ts'

/** Maps a group name to its voters, and to the voters that may have lost data. */
type Groups = Readonly<Record<string, readonly [voters: readonly number[], suspects: readonly number[]]>>

/** Returns the lost groups as node 1 sees them. `failing` maps nodes to the error with which calls to them fail. */
async function lostIn(groups: Groups, failing: ReadonlyMap<number, Error> = new Map()) {
  const handlers = new Map<NodeId, RawRpcHandler>()
  const asked = new Map<NodeId, unknown>()
  const replicaOn = (node: number, id: string): FakeLog | undefined => {
    const [voters, suspects] = groups[id]!
    if (!voters.includes(node)) return undefined
    const descriptor = encodeRaftConfiguration({
      voters: voters.map((voter) => ({ nodeId: asNodeId(voter), directoryId: 'd' })),
    })
    const log = new FakeLog({ suspect: suspects.includes(node) }, () => {})
    return Object.assign(log, { id: asLogId(id), descriptor })
  }
  const [one] = [1, 2, 3, 4, 5].map((node) => {
    return new QuorumLossDetector({
      nodeId: asNodeId(node),
      store: { get: (id: LogId) => replicaOn(node, id) },
      calls: {
        handle: (_, handler) => handlers.set(asNodeId(node), handler),
        call: async (to, _, body) => {
          asked.set(to, JSON.parse(Buffer.from(body).toString()))
          const failure = failing.get(to)
          if (failure !== undefined) throw failure
          return handlers.get(to)!(asNodeId(node), body)
        },
      },
    })
  })
  const own = Object.keys(groups).flatMap((id) => replicaOn(1, id) ?? [])
  const lost = await one!.among(own.filter(({ hardState }) => hardState.suspect))
  return { lost: [...lost], asked: Object.fromEntries(asked) }
}

test('a group is lost once fewer than a majority of its voters are intact', async () => {
  const { lost, asked } = await lostIn({
    'one of three': [[1, 2, 3], [1]],
    'two of three': [
      [1, 2, 3],
      [1, 3],
    ],
    'one of four': [[1, 2, 3, 4], [1]],
    'two of four': [
      [1, 2, 3, 4],
      [1, 4],
    ],
    'two of five': [
      [1, 2, 3, 4, 5],
      [1, 2],
    ],
    'three of five': [
      [1, 2, 3, 4, 5],
      [1, 2, 5],
    ],
  })
  assert.deepEqual(lost, ['two of three', 'two of four', 'three of five'])
  assert.deepEqual(asked[5], ['two of five', 'three of five'], 'each is asked for its own groups')
})

test('a node that does not respond counts as intact, and an unexpected error is thrown', async () => {
  const groups: Groups = {
    g: [
      [1, 2, 3],
      [1, 2],
    ],
  }
  const silent = new Map([[2, new CallError('no connection')]])
  assert.deepEqual((await lostIn(groups, silent)).lost, [])
  await assert.rejects(lostIn(groups, new Map([[3, new TypeError('a mistake')]])), TypeError)
})

test('a log without a Raft configuration is judged only if the metadata knows its voters', async () => {
  const detector = new QuorumLossDetector({
    nodeId: asNodeId(1),
    store: { get: () => undefined },
    calls: { handle: () => {}, call: () => assert.fail('no other node is a voter') },
  })
  const logs = [{ id: asLogId('g'), descriptor: new Uint8Array() }]
  assert.deepEqual([...(await detector.among(logs))], [])
  const alone = new VoterSet([{ nodeId: asNodeId(1), directoryId: 'd' }])
  assert.deepEqual([...(await detector.among(logs, () => alone))], ['g'])
})
