// Tests the shutdown order of nodes that are signalled at nearly the same time, however their messages interleave.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { asNodeId, type NodeId } from '#foundation/base/brand.ts'
import { CallError, type RawRpcHandler } from './rpc.ts'
import { machineShutdownPosition, ShutdownSequencer } from './stop-order.ts'

/** Nodes whose RPCs are delivered under the test's control. */
class Nodes {
  readonly ids: readonly NodeId[]
  readonly orders = new Map<NodeId, ShutdownSequencer>()
  readonly boots = new Map<NodeId, number>()
  readonly down = new Set<NodeId>()
  /** The nodes whose lag no other node has reported yet. */
  readonly unreported = new Set<NodeId>()
  readonly #handlers = new Map<NodeId, RawRpcHandler>()
  /** Messages in flight: first a request, then its response. */
  readonly waiting: (() => Promise<void>)[] = []

  constructor(count: number) {
    this.ids = Array.from({ length: count }, (_, i) => asNodeId(i + 1))
    for (const id of this.ids) this.boot(id)
  }

  boot(id: NodeId): ShutdownSequencer {
    this.down.delete(id)
    this.boots.set(id, (this.boots.get(id) ?? 0) + 1)
    const order = new ShutdownSequencer({
      nodeId: id,
      peers: () => this.ids.filter((peer) => peer !== id),
      calls: {
        handle: (_, handler) => void this.#handlers.set(id, handler),
        call: (to, _, body) =>
          new Promise((resolve, reject) => {
            const handler = this.#handlers.get(to)
            if (handler === undefined || this.down.has(to)) return reject(new CallError('gone'))
            this.waiting.push(async () => {
              const answer = await handler(id, body)
              this.waiting.push(() => Promise.resolve(resolve(answer)))
            })
          }),
      },
      isUp: (peer) => !this.down.has(peer),
      hasReportedOn: (peer) => !this.unreported.has(peer),
      bootIdOf: (peer) => (this.down.has(peer) ? undefined : `${this.boots.get(peer)}`),
    })
    this.orders.set(id, order)
    for (const other of this.orders.values()) if (other !== order) other.peerUp(id)
    return order
  }

  order(id: number): ShutdownSequencer {
    return this.orders.get(asNodeId(id))!
  }

  /** Delivers all messages in flight, in order. */
  async deliver(): Promise<void> {
    for (;;) {
      await new Promise(setImmediate)
      const next = this.waiting.shift()
      if (next === undefined) return
      await next()
    }
  }

  async told(...ids: readonly number[]): Promise<void> {
    for (const id of ids) this.order(id).begin()
    const exchanges = ids.map((id) => this.order(id).exchange())
    await this.deliver()
    await Promise.all(exchanges)
  }
}

const [one, two, three] = [asNodeId(1), asNodeId(2), asNodeId(3)]

test('the node signalled first stops first, and the lower id wins if neither knows of the other', async () => {
  const nodes = new Nodes(3)
  await nodes.told(3, 2)
  assert.equal(nodes.order(3).goesFirst(two), true)
  assert.equal(nodes.order(2).goesFirst(three), false)
  await nodes.told(1)
  assert.deepEqual(
    [two, three].map((id) => nodes.order(1).goesFirst(id)),
    [true, true],
  )
  assert.equal(nodes.order(2).goesFirst(one), false)
  assert.deepEqual(
    [one, three].map((id) => nodes.order(2).isStopRequested(id)),
    [true, true],
  )
})

test('a node takes a turn above every turn that it has seen, and keeps it if it is signalled again', async () => {
  const nodes = new Nodes(3)
  await nodes.told(2)
  // Node 3 reports last, and has no turn.
  await Promise.all([nodes.order(3).exchange(), nodes.deliver()])
  assert.equal(nodes.order(1).isStopRequested(three), false)
  assert.equal(nodes.order(1).begin(), 2)
  await nodes.told(1)
  await nodes.told(3)
  assert.equal(nodes.order(1).begin(), 2)
})

test('a postponed node stops after those that it was ahead of, and never moves ahead again', async () => {
  const nodes = new Nodes(2)
  await nodes.told(1)
  await nodes.told(2)
  const views = (): boolean[] => [nodes.order(1).goesFirst(two), nodes.order(2).goesFirst(one)]
  assert.deepEqual(views(), [false, true])
  for (const turn of [machineShutdownPosition([1, 2], 0), 1]) {
    nodes.order(1).postpone(turn)
    await nodes.told(1)
    assert.deepEqual(views(), [true, false])
  }
})

test('a node that has decided to leave always goes first', async () => {
  const nodes = new Nodes(2)
  nodes.order(2).leave()
  await nodes.told(1)
  assert.deepEqual([nodes.order(1).goesFirst(two), nodes.order(1).isStopRequested(two)], [true, true])
})

test('a node that has not responded is treated as stopping', async () => {
  const nodes = new Nodes(3)
  assert.equal(nodes.order(1).goesFirst(three), true)
  await nodes.told(1)
  assert.equal(nodes.order(1).goesFirst(three), false)
})

test('each node reports which peers it reaches, which is unknown until it has responded', async () => {
  const nodes = new Nodes(3)
  assert.equal(nodes.order(1).reaches(two, three), undefined)
  await nodes.told(1)
  assert.equal(nodes.order(1).reaches(two, three), true)
  nodes.down.add(three)
  await nodes.told(1)
  assert.equal(nodes.order(1).reaches(two, three), false)
  nodes.boot(two)
  assert.equal(nodes.order(1).reaches(two, three), undefined)
})

test('a peer counts as reached only once its lag has been reported', async () => {
  const nodes = new Nodes(3)
  nodes.unreported.add(three)
  await nodes.told(1)
  assert.equal(nodes.order(1).reaches(two, three), false)
})

test('a report survives a reconnection, but says nothing of a new process, even before that is up', async () => {
  const nodes = new Nodes(3)
  await nodes.told(1)
  const order = nodes.order(1)
  order.peerUp(two)
  assert.deepEqual([order.goesFirst(two), order.reaches(two, three)], [false, true])
  nodes.boots.set(two, 2)
  assert.deepEqual([order.goesFirst(two), order.reaches(two, three)], [true, undefined])
})

test("a process's report stays valid until a new process runs on that node", async () => {
  const nodes = new Nodes(3)
  await nodes.told(2)
  await nodes.told(1)
  nodes.down.add(two)
  assert.equal(nodes.order(1).isStopRequested(two), true)
  nodes.boot(two)
  assert.deepEqual([nodes.order(1).isStopRequested(two), nodes.order(1).goesFirst(two)], [false, true])
  await nodes.told(1)
  assert.equal(nodes.order(1).goesFirst(two), false)
  // Node 2 already knows node 1's position in the shutdown order, so node 2 takes a later position.
  await nodes.told(2)
  assert.equal(nodes.order(1).goesFirst(two), false)
  assert.equal(nodes.order(2).goesFirst(one), true)
})

test('all nodes agree on one order, however their messages interleave', async () => {
  const steps = fc.array(fc.tuple(fc.constantFrom('tell', 'ask', 'deliver'), fc.nat(100)), { maxLength: 60 })
  await fc.assert(
    fc.property(steps, async (script) => {
      const nodes = new Nodes(4)
      const told = new Set<NodeId>()
      /** For each node that has heard from all others, the peers that it expects to stop first. */
      const without = new Map<NodeId, ReadonlySet<NodeId>>()
      const ask = async (id: NodeId): Promise<void> => {
        const order = nodes.order(id)
        await order.exchange()
        if (!without.has(id)) {
          without.set(id, new Set(nodes.ids.filter((peer) => peer !== id && order.goesFirst(peer))))
        }
      }
      for (const [what, at] of script) {
        const id = nodes.ids[at % nodes.ids.length]!
        if (what === 'tell' || (what === 'ask' && told.has(id))) {
          told.add(id)
          nodes.order(id).begin()
          void ask(id)
        } else if (nodes.waiting.length > 0) {
          await nodes.waiting.splice(at % nodes.waiting.length, 1)[0]!()
        }
        await new Promise(setImmediate)
      }
      await nodes.deliver()
      assert.equal(without.size, told.size)
      const ranks = [...without.values()].map((first) => first.size).toSorted()
      assert.deepEqual(
        ranks,
        ranks.map((_, rank) => rank),
      )
    }),
    { numRuns: 100 },
  )
})

test('the wire format of the STOPPING RPC is stable', async () => {
  // The encoded `reaches` field, listing node 2.
  const reaches = '0100' + '05' + '02' + '00000002'
  const [one, two] = [asNodeId(1), asNodeId(2)]
  const sent: string[] = []
  let handler: RawRpcHandler | undefined
  const order = new ShutdownSequencer({
    nodeId: one,
    peers: () => [two],
    calls: {
      handle: (_, handle) => void (handler = handle),
      call: (_, _method, body) => {
        sent.push(Buffer.from(body).toString('hex'))
        return Promise.reject(new CallError('gone'))
      },
    },
    isUp: () => true,
    bootIdOf: () => 'boot',
  })
  const answer = await handler!(two, Buffer.from('0000' + '0000000000000007' + '01' + '00', 'hex'))
  assert.equal(Buffer.from(answer).toString('hex'), '0000' + '0000000000000000' + '00' + reaches)
  assert.equal(order.isStopRequested(two), true)
  order.begin()
  await order.exchange()
  order.leave()
  await order.exchange()
  assert.deepEqual(sent, ['0000' + '0000000000000008' + '00' + reaches, '0000' + '0000000000000008' + '01' + reaches])
})

test('a node knows of its own stop once it has taken a turn, or leaves without one', () => {
  const nodes = new Nodes(3)
  nodes.order(1).begin()
  nodes.order(2).leave()
  assert.deepEqual(
    [1, 2, 3].map((id) => nodes.order(id).isOwnStopRequested),
    [true, true, false],
  )
})
