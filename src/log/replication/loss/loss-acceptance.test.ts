// Tests accepting data loss across several nodes (decision 0023): the requests, which nodes are notified, and that two concurrent
// runs let no more replicas vote again than a single run would.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asLeaderEpoch, asLogId, asNodeId, asOffset, type NodeId, type Offset } from '#foundation/base/brand.ts'
import type { Position } from '#foundation/base/position.ts'
import type { Voter } from '#foundation/base/voter.ts'
import { Prng } from '#foundation/env/sim/prng.ts'
import { CallError, type RawRpcHandler } from '#log/peers/rpc.ts'
import type { LossOrder } from '#log/raft/accepted-loss.ts'
import type { RaftGroup } from '../group/group.ts'
import { LossAcceptance } from './loss-acceptance.ts'
import { RpcMethodId } from '#log/peers/methods.ts'

const GROUP = asLogId('g')
const IDS = [1, 2, 3, 4, 5].map(asNodeId)
const GROUPS = new Map([[GROUP, IDS]])
/** The write latency of a slow disk, which delays the response to ACCEPT_LOSS. */
const WRITE_MS = 3_000

/**
 * Nodes whose RPCs have random delays. Node 1 holds ten records, and the others have lost theirs. With `late`, records still arrive
 * at the others, so that no two callers reach the same verdict, and some calls fail.
 */
class Nodes {
  readonly suspects = new Set<NodeId>(IDS.slice(1))
  /** Nodes whose logs are incomplete after a reset. */
  readonly incomplete = new Set<NodeId>()
  readonly silent = new Set<NodeId>()
  /** Nodes that send malformed responses. */
  readonly garbled = new Set<NodeId>()
  /** Nodes whose replicas currently refuse to accept the loss. */
  readonly busy = new Set<NodeId>()
  /** Nodes that are waiting with replacement disks. */
  readonly newDisks = new Set<NodeId>()
  /** The nodes that were told to accept the loss. */
  readonly ordered: NodeId[] = []
  /** The voters with which a node was told to begin an epoch. */
  readonly reconfigured = new Map<NodeId, readonly Voter[]>()
  readonly floors = new Map<NodeId, Position>()
  /** Nothing becomes durable until this promise resolves. */
  disks = Promise.resolve()
  /** The longest wait for an unresponsive node. */
  waitedMs = 0
  late = false
  /** Each node's `LossAcceptance`. Replacing one simulates a restart, which forgets earlier requests. */
  readonly acceptances = new Map<NodeId, LossAcceptance>()
  readonly #handlers = new Map<string, RawRpcHandler>()
  readonly #chance: Prng

  constructor(seed = 1) {
    this.#chance = new Prng(`losses ${seed}`)
    for (const id of IDS) this.start(id)
  }

  start(id: NodeId): void {
    const group = {
      lossState: () => ({
        term: asLeaderEpoch(3),
        suspect: this.suspects.has(id),
        led: false,
        isIncomplete: this.incomplete.has(id),
        end: { epoch: asLeaderEpoch(3), offset: this.#endOf(id) },
      }),
      acceptLoss: ({ voters, floor }: LossOrder) => {
        if (floor !== undefined) this.floors.set(id, floor)
        this.ordered.push(id)
        if (this.busy.has(id)) return false
        if (voters !== undefined) this.reconfigured.set(id, voters)
        return this.suspects.delete(id) || voters !== undefined
      },
    }
    const { newDisks } = this
    const formation = {
      get lacksMajority() {
        return newDisks.has(id)
      },
      acceptLoss: () => void newDisks.delete(id),
    }
    const acceptance = new LossAcceptance({
      nodeId: id,
      nodes: () => IDS,
      random: this.#chance,
      calls: {
        handle: (method, handler) => this.#handlers.set(`${id} ${method}`, handler),
        call: (to, method, body, withinMs) => this.#call({ from: id, to, method, withinMs }, body),
      },
      groupOf: () =>
        ({
          get lossState() {
            return group.lossState()
          },
          acceptLoss: group.acceptLoss,
        }) as unknown as RaftGroup,
      flush: () => this.disks.then(() => this.#wait()),
      formation,
    })
    this.acceptances.set(id, acceptance)
  }

  #endOf(id: NodeId): Offset {
    if (id === 1) return asOffset(10)
    return asOffset(this.late ? this.#chance.below(10) : 0)
  }

  async #wait(): Promise<void> {
    for (let turns = this.#chance.below(12); turns > 0; turns--) await Promise.resolve()
  }

  async #call(
    { from, to, method, withinMs }: Record<'from' | 'to', NodeId> & Record<'method' | 'withinMs', number>,
    body: Uint8Array,
  ): Promise<Uint8Array> {
    await this.#wait()
    if (from === to) throw new CallError('no node is connected with itself')
    if (this.silent.has(to)) this.waitedMs = Math.max(this.waitedMs, withinMs)
    if (this.silent.has(to) || (this.late && this.#chance.chance(0.1))) throw new CallError('silent')
    const answer = await this.#handlers.get(`${to} ${method}`)!(from, body)
    await this.#wait()
    if (method === RpcMethodId.ACCEPT_LOSS && withinMs < WRITE_MS) throw new CallError('too late')
    return this.garbled.has(to) ? new Uint8Array(1) : answer
  }
}

test('exactly a majority can vote afterwards', async () => {
  const nodes = new Nodes()
  const verdicts = await nodes.acceptances.get(IDS[0]!)!.accept(GROUPS)
  assert.deepEqual(verdicts.get(GROUP), { kind: 'lost', clear: [2, 3], term: 1_000_000 })
  assert.deepEqual([...nodes.suspects], [4, 5])
  const again = await nodes.acceptances.get(IDS[3]!)!.accept(GROUPS)
  assert.equal(again.get(GROUP)?.kind, 'electable')
  assert.deepEqual([...nodes.suspects], [4, 5])
})

test('R16: a node accepts its own loss only if its fenced query finds the other replica intact', async () => {
  const nodes = new Nodes()
  const acceptOwn = async (other: NodeId): Promise<string | undefined> => {
    const groups = new Map([[GROUP, [other, IDS[1]!]]])
    return (await nodes.acceptances.get(IDS[1]!)!.accept(groups, { isOwnOnly: true })).get(GROUP)?.kind
  }
  assert.deepEqual([await acceptOwn(IDS[2]!), [...nodes.suspects]], ['unsure', [2, 3, 4, 5]])
  nodes.incomplete.add(IDS[0]!)
  assert.equal(await acceptOwn(IDS[0]!), 'unsure')
  assert.deepEqual(nodes.ordered, [])
  nodes.incomplete.clear()
  assert.deepEqual([await acceptOwn(IDS[0]!), [...nodes.suspects]], ['lost', [3, 4, 5]])
})

test('concurrent acceptances never clear more than a majority, however their messages interleave', async () => {
  let refused = 0
  const seeds = process.env['EXHAUSTIVE_TESTS'] === undefined ? 100 : 500
  for (let seed = 0; seed < seeds; seed++) {
    const nodes = new Nodes(seed)
    nodes.late = true
    const accepts = IDS.slice(0, 3).map(async (id, i) => {
      for (let turns = i * (seed % 20); turns > 0; turns--) await Promise.resolve()
      return nodes.acceptances.get(id)!.accept(GROUPS)
    })
    const restarts = [3, 4].map(async (i) => {
      for (let turns = (seed * i) % 60; turns > 0; turns--) await Promise.resolve()
      nodes.start(IDS[i]!)
    })
    await Promise.all(restarts)
    for (const verdicts of await Promise.all(accepts)) {
      if (verdicts.get(GROUP)?.kind !== 'lost') refused++
    }
    assert.ok(nodes.suspects.size >= 2, `seed ${seed}: only ${[...nodes.suspects].join()} left`)
  }
  assert.ok(refused > 0)
})

test('an unresponsive voter prevents the acceptance, after a short timeout', async () => {
  const nodes = new Nodes()
  nodes.silent.add(IDS[4]!)
  const one = nodes.acceptances.get(IDS[0]!)!
  const verdict = (await one.accept(GROUPS)).get(GROUP)
  assert.deepEqual(verdict, { kind: 'unheard', nodes: [5], enough: false })
  assert.deepEqual((await one.look(GROUPS)).silent, [5])
  assert.equal(nodes.suspects.size, 4)
  assert.equal(nodes.waitedMs, 1_000)
})

test('the result is unsure if a replica cannot be cleared, and the next attempt succeeds', async () => {
  const nodes = new Nodes()
  const one = nodes.acceptances.get(IDS[0]!)!
  nodes.busy.add(IDS[2]!)
  assert.deepEqual((await one.accept(GROUPS)).get(GROUP), { kind: 'unsure' })
  nodes.busy.clear()
  const { clear } = { clear: [], ...(await one.accept(GROUPS)).get(GROUP) }
  assert.deepEqual([clear, [...nodes.suspects]], [[3], [4, 5]])
})

test('an acceptance is not reported before it is durable', async () => {
  const nodes = new Nodes()
  const disks = Promise.withResolvers<void>()
  nodes.disks = disks.promise
  let isAccepted = false
  const accepted = nodes.acceptances
    .get(IDS[0]!)!
    .accept(GROUPS)
    .then(() => (isAccepted = true))
  await new Promise((resolve) => setImmediate(resolve))
  assert.deepEqual([[...nodes.suspects], isAccepted], [[4, 5], false])
  disks.resolve()
  await accepted
})

test('a restarted node that forgot earlier acceptances can still accept a loss', async () => {
  const nodes = new Nodes()
  for (let i = 0; i < 3; i++) await nodes.acceptances.get(IDS[1]!)!.accept(GROUPS)
  nodes.start(IDS[0]!)
  for (const id of IDS.slice(1)) nodes.suspects.add(id)
  const verdicts = await nodes.acceptances.get(IDS[0]!)!.accept(GROUPS)
  assert.equal(verdicts.get(GROUP)?.kind, 'lost')
})

test('for a group on only some nodes, a majority of those nodes can vote afterwards', async () => {
  const nodes = new Nodes()
  const some = new Map([[GROUP, [1, 4, 5].map(asNodeId)]])
  const verdicts = await nodes.acceptances.get(IDS[1]!)!.accept(some)
  assert.deepEqual(verdicts.get(GROUP), { kind: 'lost', clear: [4], term: 1_000_000 })
  assert.deepEqual([...nodes.suspects], [2, 3, 5])
})

test('R5: every node is asked about a group whose voters may have changed, and a longer log elsewhere takes over', async () => {
  const voters = IDS.slice(2)
  const [fixed, moved] = [new Nodes(), new Nodes()]
  await fixed.acceptances.get(IDS[1]!)!.accept(new Map([[GROUP, voters]]))
  assert.deepEqual([[...fixed.suspects], [...fixed.reconfigured]], [[2, 5], []])
  const known = { initial: voters, recorded: undefined, holders: voters }
  const verdicts = await moved.acceptances.get(IDS[1]!)!.accept(new Map([[GROUP, known]]))
  assert.deepEqual(verdicts.get(GROUP), { kind: 'lost', clear: [1], term: 1_000_000 })
  assert.deepEqual([...moved.reconfigured], [[1, []]])
})

const PAIR = IDS.slice(0, 2)
const RECORDED = { epoch: asLeaderEpoch(3), voters: PAIR.map((nodeId) => ({ nodeId, directoryId: 'd' })) }
/** A group whose voters have changed, so that node 2 needs a floor. */
const MOVED_PAIR = new Map([[GROUP, { initial: PAIR, recorded: RECORDED, holders: PAIR }]])

test('R5.12: a node gives its own replica a floor, although no peer has reported a build', async () => {
  const nodes = new Nodes()
  const verdicts = await nodes.acceptances.get(IDS[1]!)!.accept(MOVED_PAIR)
  assert.equal(verdicts.get(GROUP)?.kind, 'lost')
  assert.deepEqual([...nodes.floors], [[2, { epoch: 3, offset: 10 }]])
})

test('R5.12: an order with a floor reaches its replica', async () => {
  const nodes = new Nodes()
  assert.equal((await nodes.acceptances.get(IDS[0]!)!.accept(MOVED_PAIR)).get(GROUP)?.kind, 'lost')
  assert.deepEqual([...nodes.floors], [[2, { epoch: 3, offset: 10 }]])
})

test("a failure of the node's own disk is not treated as an unresponsive node", async () => {
  const nodes = new Nodes()
  nodes.disks = Promise.reject(new Error('EIO'))
  const failure = assert.rejects(nodes.disks)
  await assert.rejects(nodes.acceptances.get(IDS[1]!)!.accept(GROUPS), /EIO/)
  await failure
})

test('replacement disks without an intact majority are listed, and accepted one by one', async () => {
  const nodes = new Nodes()
  const one = nodes.acceptances.get(IDS[0]!)!
  for (const id of [3, 4, 5].map(asNodeId)) nodes.newDisks.add(id)
  assert.deepEqual((await one.look(GROUPS)).newDisks, [3, 4, 5])
  nodes.silent.add(IDS[4]!)
  const told = [await one.acceptNewDisk(IDS[4]!), await one.acceptNewDisk(IDS[3]!)]
  assert.deepEqual(
    [told, [...nodes.newDisks]],
    [
      [false, true],
      [3, 5],
    ],
  )
})

test('a malformed response is not treated as an unresponsive node', async () => {
  const nodes = new Nodes()
  nodes.garbled.add(IDS[4]!)
  await assert.rejects(nodes.acceptances.get(IDS[0]!)!.look(GROUPS), /node 5 sent a malformed LOSSES response/)
})
