// Tests disk replacement: what peers record and report when a node returns with an empty disk, and when that disk takes over (law R6).

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asNodeId } from '#foundation/base/brand.ts'
import { FakeClock } from '#foundation/env/testing/fake-clock.ts'
import { FakeLogger } from '#foundation/env/testing/fake-logger.ts'
import { ClusterFormation, PlaceTaken, type FormedCluster } from './formation.ts'
import { decodeFormationStatus, encodeFormationStatus, type FormationStatus } from './formation-status.ts'

const FORMED: FormedCluster = {
  clusterId: 'c',
  voters: [1, 2, 3].map((id) => ({ nodeId: asNodeId(id), directoryId: `d${id}` })),
}

const STATUS: FormationStatus = {
  version: 1,
  peers: '',
  lost: false,
  formed: { clusterId: 'c', voters: FORMED.voters.map((v) => [v.nodeId, v.directoryId]) },
  whole: true,
  replaced: [],
  asks: null,
}

/** Node 1. */
class Node {
  readonly replaced = new Map<string, string>()
  readonly said: { readonly to: number; readonly status: FormationStatus }[] = []
  readonly log = new FakeLogger('warn')
  readonly successors: string[] = []
  readonly places: unknown[] = []
  whole = true
  noteFails = false
  placeFails = false
  readonly #time = new FakeClock()
  readonly formation: ClusterFormation

  constructor(options: { formed?: FormedCluster; directory?: string; present?: string } = {}) {
    const { formed, directory = 'd1', present = directory } = options

    const current = (voter: string): string => this.replaced.get(voter) ?? voter
    const accept = async (ids: readonly string[]): Promise<void> => {
      await Promise.resolve()
      if (this.noteFails) throw new Error('no room')
      for (const id of ids) this.replaced.set(id.slice(0, id.indexOf('+')), id)
    }
    const { replaced } = this
    this.formation = new ClusterFormation({
      timers: this.#time,
      log: this.log,
      self: { nodeId: asNodeId(1), directoryId: directory, advertisedId: present },
      peers: [1, 2, 3].map((id) => ({ nodeId: asNodeId(id), host: 'h', port: id })),
      formed,
      lostDirectory: 'd1',
      store: {
        replacedDirectories: {
          get all() {
            return [...replaced.values()]
          },
          current,
          accept,
        },
        replaceLostDirectory: async (...place) => {
          this.places.push(place)
          if (this.placeFails) throw new Error('no room')
        },
      },
      isWhole: () => this.whole,
      onReplaced: (by) => this.successors.push(by),
      newClusterId: () => assert.fail('there is a cluster'),
      send: (to, body) => this.said.push({ to, status: decodeFormationStatus(body) }) > 0,
      adopt: () => assert.fail('its directory is not that of the cluster'),
    })
  }

  /** Delivers a status and returns the node's replies, once all pending work has finished. */
  async hear(from: number, status: Partial<FormationStatus>, directoryId = `d${from}`): Promise<unknown[]> {
    this.said.length = 0
    const identity = { nodeId: asNodeId(from), directoryId, bootId: 'b' }
    this.formation.receive(identity, encodeFormationStatus({ ...STATUS, ...status }))
    await new Promise((resolve) => setImmediate(resolve))
    return this.said.map(({ to, status: { replaced } }) => [to, ...replaced])
  }

  tick(): void {
    this.#time.fireNext()
  }
}

/** Returns the promise's outcome, or undefined if it has not settled. */
function byNow(outcome: Promise<unknown>): Promise<unknown> {
  return Promise.race([outcome, new Promise((resolve) => setImmediate(resolve))])
}

test('a replacement disk is recorded durably before it is acknowledged, and is logged once', async () => {
  const node = new Node({ formed: FORMED })
  const asks = { formed: null, asks: 'd2+1.new' }
  assert.deepEqual(await node.hear(2, asks, 'new'), [[2], [2, 'd2+1.new']])
  assert.deepEqual(node.log.messages, ['a replacement disk is taking the place of a lost one'])
  await node.hear(2, asks, 'new')
  assert.equal(node.log.messages.length, 1)
  node.noteFails = true
  assert.deepEqual(await node.hear(3, { formed: null, asks: 'd3+1.new' }, 'new'), [[3, 'd2+1.new']])
  assert.equal(node.log.messages.length, 3)
})

test('a node cannot replace another node, or speak for a directory that is not its own', async () => {
  const node = new Node({ formed: FORMED })
  for (const asks of ['d3+1.new', 'd1+1.new', 'd2+1.other', 'd2']) {
    assert.deepEqual(await node.hear(2, { formed: null, asks }, 'new'), [[2]], asks)
  }
  assert.equal(node.replaced.size, 0)
})

test("a rejected peer is sent this node's status, including whether it is intact", () => {
  const node = new Node({ formed: FORMED })
  node.formation.turnAway(asNodeId(3))
  node.whole = false
  node.formation.turnAway(asNodeId(3))
  assert.deepEqual(
    node.said.map(({ to, status }) => [to, status.whole]),
    [
      [3, true],
      [3, false],
    ],
  )
})

test('a replaced directory is notified of its successor, and the successor is not', async () => {
  const old = new Node({ formed: FORMED })
  await old.hear(2, { replaced: ['d3+1.x'] })
  assert.deepEqual(old.successors, [])
  await old.hear(2, { replaced: ['d3+1.x', 'd1+1.new'] })
  assert.deepEqual(old.successors, ['d1+1.new'])
  const present = new Node({ formed: FORMED, present: 'd1+1.new' })
  await present.hear(2, { replaced: ['d1+1.new'] })
  assert.deepEqual(present.successors, [])
})

test('a replacement disk asks all peers, and takes over once they have recorded it', async () => {
  const node = new Node({ directory: 'new' })
  const outcome = node.formation.run().catch((error: unknown) => error)
  await node.hear(2, {})
  assert.match(node.formation.waitsFor ?? '', /missing: 3/)
  await node.hear(3, {})
  assert.match(node.formation.waitsFor ?? '', /record the replacement; missing: 2, 3/)
  node.tick()
  assert.deepEqual(
    node.said.map(({ to, status }) => [to, status.asks, status.whole]),
    [
      [2, 'd1+1.new', false],
      [3, 'd1+1.new', false],
    ],
  )
  await node.hear(2, { replaced: ['d1+1.new'], whole: false })
  assert.match(node.formation.waitsFor ?? '', /only 1 of 3 is/)
  node.tick()
  assert.deepEqual(
    node.said.map(({ status }) => status.asks),
    ['d1+1.new', 'd1+1.new'],
    'it goes on asking',
  )
  await node.hear(2, { replaced: ['d1+1.new'] })
  assert.deepEqual(node.places, [])
  // Further statuses must not trigger a second takeover.
  const last = { replaced: ['d1+1.new'] }
  await Promise.all([node.hear(3, last), node.hear(3, last)])
  assert.deepEqual(node.places, [['d1+1.new', ['d1+1.new', 'd1+1.new']]])
  assert.equal(node.formation.waitsFor, undefined)
  assert.ok((await byNow(outcome)) instanceof PlaceTaken)
})

test('without an intact majority the operator is told, and the new disk asks only once the loss is accepted', async () => {
  const node = new Node({ directory: 'new' })
  const outcome = node.formation.run().catch((error: unknown) => error)
  await node.hear(2, { whole: false })
  assert.equal(node.formation.lacksMajority, false, 'node 3 is yet to be heard')
  await node.hear(3, {})
  assert.equal(node.formation.lacksMajority, true)
  node.formation.acceptLoss()
  assert.equal(node.formation.lacksMajority, false)
  assert.match(node.formation.waitsFor ?? '', /record the replacement; missing: 2, 3/)
  for (const from of [2, 3]) await node.hear(from, { whole: false, replaced: ['d1+1.new'] })
  assert.ok((await byNow(outcome)) instanceof PlaceTaken)
})

test('R6: even with accepted loss every peer must acknowledge, or a silent one would still accept the old disk', async () => {
  const node = new Node({ directory: 'new' })
  const outcome = assert.rejects(node.formation.run(), /stopped/)
  node.formation.acceptLoss()
  await node.hear(2, { whole: false, replaced: ['d1+1.new'] })
  assert.match(node.formation.waitsFor ?? '', /missing: 3/)
  assert.deepEqual(node.places, [])
  node.formation.close()
  await outcome
})

test('a rejected replacement disk does not wait', async () => {
  const node = new Node({ directory: 'new' })
  const outcome = assert.rejects(node.formation.run(), /\(d1\+1\.other.*--lost-directory other:/)
  const replaced = ['d1+1.other']
  for (const from of [2, 3]) await node.hear(from, { replaced })
  await outcome
  assert.equal(node.formation.waitsFor, undefined)
})

test('a replacement disk that cannot persist its identity fails with the reason', async () => {
  const node = new Node({ directory: 'new' })
  node.placeFails = true
  const outcome = node.formation.run().catch(String)
  for (const from of [2, 3]) await node.hear(from, { replaced: ['d1+1.new'] })
  assert.match(String(await byNow(outcome)), /the new disk failed: Error: no room/)
})
