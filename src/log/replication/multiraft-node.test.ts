// Tests one node among scripted peers: frame handling, liveness and leadership claims, disk health, and the scheduling of its groups.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asLeaderEpoch, asLogId, asNodeId, asOffset } from '#foundation/base/brand.ts'
import { buildBatch } from '#foundation/records/build.ts'
import { CallError } from '#log/peers/rpc.ts'
import { FrameKind } from '#log/peers/frame-kinds.ts'
import { Transport } from '#log/peers/transport/transport.ts'
import { DEFAULT_TIMING } from './options.ts'
import { appendEntrySize, putAppend } from './batched/entry-codec.ts'
import { encodeGroupId } from './group/group-id.ts'
import { at } from './testing/fake-log.ts'
import { GROUP, ScriptedCluster } from './testing/scripted-cluster.ts'
import { voterSetOf } from '#log/peers/liveness/testing/voters.ts'

const [one, two, three] = [asNodeId(1), asNodeId(2), asNodeId(3)]
const term = asLeaderEpoch

/** The formation status of a node with an empty directory. */
const EMPTY = Buffer.from(
  JSON.stringify({
    version: 1,
    peers: '1@n1:9192,2@n2:9192,3@n3:9192',
    formed: null,
    lost: false,
    whole: false,
    replaced: [],
    asks: null,
  }),
)

/** Exposes a promise's result or error as `value` once it has settled. */
function follow<T>(promise: Promise<T>): { value: T | Error | undefined } {
  const followed: { value: T | Error | undefined } = { value: undefined }
  promise.then(
    (value) => (followed.value = value),
    (error: Error) => (followed.value = error),
  )
  return followed
}

// Frames

test('R6: a node with another directory is a different replica, so its group messages are ignored', async () => {
  const cluster = await ScriptedCluster.start()
  const group = await cluster.open(GROUP, [2, 1, 3])
  const higher = { kind: 'higher-term', term: term(7) } as const
  cluster.peer(2).obliging = false
  cluster.peer(3).obliging = false
  cluster.peer(3).host.kill()
  await cluster.until(() => !cluster.node.cluster.isUp(three))
  await cluster.peer(3).start('another')
  await cluster.until(() => cluster.node.cluster.isUp(three))
  cluster.peer(3).say(GROUP, higher)
  await cluster.pass(100)
  assert.equal(group.raft.term, 0)
  cluster.peer(2).say(GROUP, higher)
  await cluster.pass(100)
  assert.equal(group.raft.term, 7)
})

test('a sender is deferred for a group that is not open yet, and notified once it is', async () => {
  const cluster = await ScriptedCluster.start()
  const append = { kind: 'append', term: term(1), prev: at(-1, 0), starts: [], batches: [] } as const
  const rest = { commit: at(-1, 0), logStart: asOffset(0), probe: true, round: 0 }
  cluster.peer(2).say(GROUP, { ...append, ...rest })
  await cluster.until(() => cluster.peer(2).count('deferred') === 1)
  assert.ok(!cluster.peer(2).frames.includes(FrameKind.GROUP_HERE))
  await cluster.open()
  await cluster.until(() => cluster.peer(2).frames.includes(FrameKind.GROUP_HERE))
})

test('the leader is told to start over when a replica is shut and opened again', async () => {
  const cluster = await ScriptedCluster.start()
  const group = await cluster.open(GROUP, [2, 1, 3])
  const append = { kind: 'append', term: term(1), prev: at(-1, 0), starts: [], batches: [] } as const
  cluster.peer(2).say(GROUP, { ...append, commit: at(-1, 0), logStart: asOffset(0), probe: true, round: 0 })
  await cluster.until(() => group.raft.leader === two)
  cluster.node.shut(GROUP)
  await cluster.open(GROUP, [2, 1, 3])
  await cluster.until(() => cluster.peer(2).frames.includes(FrameKind.GROUP_HERE))
  assert.equal(cluster.peer(2).count('deferred'), 1)
})

test('a candidate that asked too early asks again as soon as the peer has the group', async () => {
  const cluster = await ScriptedCluster.start()
  for (const peer of cluster.peers) peer.obliging = false
  await cluster.open()
  await cluster.pass(4_000)
  const before = cluster.peer(2).count('pre-vote')
  const sinceMs = cluster.simulation.nowMs
  cluster.peer(2).send(FrameKind.GROUP_HERE, 0, 7, ...Buffer.from(GROUP))
  await cluster.until(() => cluster.peer(2).count('pre-vote') > before)
  assert.ok(cluster.simulation.nowMs - sinceMs < 30)
})

test('a follower that lacked the group is sent the log as soon as it has the group', async () => {
  const cluster = await ScriptedCluster.start()
  const group = await cluster.leading()
  const third = cluster.peer(3)
  third.obliging = false
  group.append(buildBatch([{ key: null, value: null, timestampMs: 1 }]), undefined)
  await cluster.until(() => group.raft.commit.offset === 1)
  const before = third.count('append')
  third.say(GROUP, { kind: 'deferred', term: group.raft.term })
  await cluster.pass(5)
  third.send(FrameKind.GROUP_HERE, 0, 7, ...Buffer.from(GROUP))
  await cluster.until(() => third.count('append') > before, 50)
})

test('a group message does not bring a down node up, so its leader steps down in time', async () => {
  const cluster = await ScriptedCluster.start()
  const group = await cluster.leading()
  cluster.peer(3).host.kill()
  cluster.peer(2).liveness.close()
  await cluster.until(() => !cluster.node.cluster.isUp(two) && !cluster.node.cluster.isUp(three))
  cluster.peer(2).send(FrameKind.GROUP_HERE, 0, 7, ...Buffer.from(GROUP))
  await cluster.until(() => group.raft.role !== 'leader', 2 * DEFAULT_TIMING.quorumMs)
})

test('a group is durable once it is open', async () => {
  const cluster = await ScriptedCluster.start()
  await cluster.open()
  cluster.host.powerCut()
  await cluster.startNode()
  assert.ok(cluster.store.get(GROUP) !== undefined)
})

test('a waiting peer is notified of a group only once the group is durable', async () => {
  const cluster = await ScriptedCluster.start()
  cluster.peer(2).say(GROUP, { kind: 'pre-vote', term: term(1), end: at(-1, 0) })
  await cluster.pass(50)
  cluster.host.stallDisk(500)
  const opened = follow(cluster.opening())
  await cluster.pass(400)
  assert.deepEqual([opened.value, cluster.peer(2).frames.includes(FrameKind.GROUP_HERE)], [undefined, false])
  await cluster.until(() => cluster.peer(2).frames.includes(FrameKind.GROUP_HERE))
})

test('R6: the status of a process that went down does not form a cluster', async () => {
  const cluster = await ScriptedCluster.start()
  const { node } = cluster
  let formed = 0
  const run = follow(cluster.form({ adopt: () => Promise.resolve(void formed++) }))
  cluster.peer(2).send(FrameKind.FORMATION, ...EMPTY)
  await cluster.until(() => cluster.peer(3).frames.includes(FrameKind.FORMATION))
  cluster.peer(2).host.kill()
  await cluster.until(() => !node.cluster.isUp(two))
  cluster.peer(3).send(FrameKind.FORMATION, ...EMPTY)
  await cluster.pass(500)
  assert.deepEqual([formed, run.value], [0, undefined])
  await cluster.peer(2).start()
  await cluster.until(() => node.cluster.isUp(two))
  cluster.peer(2).send(FrameKind.FORMATION, ...EMPTY)
  await cluster.until(() => run.value !== undefined)
  assert.equal(formed, 1)
})

test('R6: a lost directory that reappears is rejected once it has been replaced', async () => {
  const cluster = await ScriptedCluster.start()
  for (const peer of cluster.peers) peer.obliging = false
  const third = cluster.peer(3)
  const voters = [1, 2, 3].map((id) => ({ nodeId: asNodeId(id), directoryId: `d${id}` }))
  const adopt = (): never => assert.fail('it is formed')
  await cluster.form({ adopt, formed: { clusterId: 'c', voters } })
  const group = await cluster.open(GROUP, [2, 1, 3])
  await cluster.simulation.settle(cluster.store.replacedDirectories.accept(['d3+1.new']))
  const comesWith = async (directoryId: string): Promise<void> => {
    third.host.kill()
    await cluster.until(() => !cluster.node.cluster.isUp(three))
    third.frames.length = 0
    await third.start(directoryId)
    await cluster.pass(2_000)
    third.say(GROUP, { kind: 'higher-term', term: term(7) })
    await cluster.pass(100)
  }
  await comesWith('d3')
  assert.deepEqual([cluster.node.cluster.isUp(three), group.raft.term], [false, 0])
  assert.deepEqual(third.frames, [FrameKind.FORMATION], 'it was told why')
  third.send(FrameKind.FORMATION, ...EMPTY)
  await cluster.until(() => third.frames.length === 2)
  await comesWith('d3+1.new')
  assert.deepEqual([cluster.node.cluster.isUp(three), group.raft.term], [true, 7])
})

test('R5: a replica that may predate journal damage is suspect, unless it has taken part since', async () => {
  const cluster = await ScriptedCluster.start()
  await cluster.leading()
  cluster.node.shut(GROUP)
  const fresh = await cluster.open(asLogId('group-1'), [2, 1, 3])
  assert.ok(!fresh.raft.suspect)
  Object.defineProperty(cluster.store, 'suspect', { value: true })
  assert.ok(!(await cluster.open()).raft.suspect)
  assert.ok((await cluster.open(asLogId('group-2'))).raft.suspect)
})

// Liveness and leadership

test('R8: a leadership is claimed, and withdrawn at once when the group is shut', async () => {
  const cluster = await ScriptedCluster.start()
  const group = await cluster.leading()
  await cluster.until(() => cluster.peer(2).heard.includes(`claims ${group.raft.term}`))
  cluster.node.shut(GROUP)
  await cluster.until(() => cluster.peer(2).heard.at(-1) === 'claims nothing', 90)
})

test('R8: a stale claim is told the higher epoch at once; R9: a peer without the group confirms no read', async () => {
  const cluster = await ScriptedCluster.start()
  const [second] = cluster.peers
  const group = await cluster.open(GROUP, [2, 1, 3])
  second!.obliging = false
  second!.epoch = term(3)
  second!.liveness.claim(GROUP, term(3))
  await cluster.until(() => group.raft.leader === 2)
  const confirm = (): Promise<boolean> =>
    cluster.simulation.settle(second!.liveness.confirm(GROUP, voterSetOf([one, two]), term(3)))
  assert.equal(await confirm(), true)
  cluster.node.shut(GROUP)
  assert.equal(await confirm(), false)
  await cluster.open(GROUP, [2, 1, 3])
  assert.equal(await confirm(), true)
  cluster.peer(3).say(GROUP, { kind: 'higher-term', term: term(5) })
  await cluster.until(() => second!.heard.includes('knows 5'), 90)
  assert.equal(await confirm(), false)
})

test('R9: an isolated leader confirms no read, and a standalone node always does', async () => {
  const cluster = await ScriptedCluster.start()
  const group = await cluster.leading()
  assert.equal(await cluster.simulation.settle(group.confirm()), true)
  cluster.partition()
  assert.equal(await cluster.simulation.settle(group.confirm()), false)
  await cluster.until(() => group.raft.role !== 'leader')
  const alone = await ScriptedCluster.start(1)
  const own = await alone.leading()
  assert.equal(await alone.simulation.settle(own.confirm()), true)
})

test("leaderOf returns the highest claimed epoch, and never one below the local replica's", async () => {
  const cluster = await ScriptedCluster.start()
  const { node } = cluster
  const claims = async (id: number, epoch: number): Promise<void> => {
    cluster.peer(id).epoch = undefined
    cluster.peer(id).liveness.claim(GROUP, term(epoch))
    await cluster.pass(150)
  }
  assert.equal(node.leaderOf(GROUP), undefined)
  await claims(2, 2)
  assert.deepEqual(node.leaderOf(GROUP), { nodeId: 2, epoch: 2 })
  await claims(3, 3)
  assert.deepEqual(node.leaderOf(GROUP), { nodeId: 3, epoch: 3 })
  await claims(2, 4)
  assert.deepEqual(node.leaderOf(GROUP), { nodeId: 2, epoch: 4 })
  const group = await cluster.open()
  await cluster.until(() => group.raft.leader === 2)
  assert.deepEqual(node.leaderOf(GROUP), { nodeId: 2, epoch: 4 })
  cluster.peer(3).say(GROUP, { kind: 'higher-term', term: term(9) })
  await cluster.until(() => group.raft.term === 9)
  assert.equal(node.leaderOf(GROUP), undefined)
})

test('a leader names itself', async () => {
  const cluster = await ScriptedCluster.start()
  const group = await cluster.leading()
  assert.deepEqual(cluster.node.leaderOf(GROUP), { nodeId: 1, epoch: group.raft.term })
})

test('calls to a dead process fail, and its reports of lagging followers and disk health are forgotten', async () => {
  const cluster = await ScriptedCluster.start()
  const { node } = cluster
  cluster.peer(2).liveness.claim(GROUP, term(1))
  cluster.peer(2).liveness.setStatus(Uint8Array.of(1, 1))
  const lagging = [FrameKind.LAGGING, 0, 0, 0, 1, 0, 7, ...Buffer.from(GROUP), 0, 1, 0, 0, 0, 3]
  cluster.peer(2).send(...lagging)
  await cluster.pass(200)
  assert.deepEqual(node.isr.inSync(GROUP, [one, two, three]), [1, 2])
  assert.ok(!node.cluster.isLeaderEligible(two))
  assert.ok(node.cluster.isLeaderEligible(three))
  const call = follow(node.cluster.calls.call(two, 99, new Uint8Array(), 60_000))
  await cluster.pass(10)
  cluster.peer(2).host.kill()
  await cluster.until(() => call.value instanceof CallError)
  assert.ok(!node.cluster.isLeaderEligible(two))
  await cluster.peer(2).start()
  await cluster.until(() => node.cluster.isUp(two))
  cluster.peer(2).liveness.claim(GROUP, term(1))
  await cluster.pass(200)
  assert.deepEqual(node.isr.inSync(GROUP, [one, two, three]), [1, 2, 3])
  assert.ok(node.cluster.isLeaderEligible(two))
})

test('a call to a silent node fails when the node is declared down', async () => {
  const cluster = await ScriptedCluster.start()
  const call = follow(cluster.node.cluster.calls.call(two, 99, new Uint8Array(), 60_000))
  cluster.partition()
  await cluster.until(() => call.value instanceof CallError, 3_000)
})

test('a node that comes up is sent the lagging followers', async () => {
  const cluster = await ScriptedCluster.start()
  await cluster.pass(100)
  assert.ok(cluster.peer(2).frames.includes(FrameKind.LAGGING))
})

// Disk health

test('R8: a node whose disk stalls transfers its leaderships, and takes no new ones until the disk responds', async () => {
  const cluster = await ScriptedCluster.start()
  const group = await cluster.leading()
  assert.ok(cluster.node.cluster.isLeaderEligible(one))
  cluster.host.stallDisk(3_000)
  group.append(buildBatch([{ key: null, value: null, timestampMs: 1 }]), undefined)
  await cluster.until(() => cluster.peer(2).count('timeout-now') > 0, 2_500)
  assert.ok(!cluster.node.cluster.isLeaderEligible(one))
  await cluster.pass(5_000)
  await cluster.until(() => cluster.node.cluster.isLeaderEligible(one))
})

test('R8: a node that is about to stop does not campaign, with old groups or with new ones', async () => {
  const cluster = await ScriptedCluster.start()
  for (const peer of cluster.peers) peer.obliging = false
  await cluster.open()
  await cluster.simulation.settle(cluster.node.leave(0))
  await cluster.open(asLogId('group-1'))
  cluster.peer(2).messages.length = 0
  await cluster.pass(3_000)
  assert.equal(cluster.peer(2).count('pre-vote'), 0)
})

test('a node that stops waits for a successor, unless all others that are up stop too', async (t) => {
  const cases = [
    { told: [], down: [], waits: true },
    { told: [3], down: [], waits: true },
    { told: [2, 3], down: [], waits: false },
    { told: [2], down: [3], waits: false },
  ]
  for (const { told, down, waits } of cases) {
    const cluster = await ScriptedCluster.start()
    await cluster.leading()
    for (const id of down) cluster.peer(id).host.kill()
    await cluster.pass(100)
    const isTold = (peer: number): boolean => told.some((id) => id === peer)
    t.mock.method(cluster.node.cluster.stopOrder, 'isStopRequested', isTold)
    const beforeMs = cluster.simulation.nowMs
    await cluster.simulation.settle(cluster.node.leave(100))
    assert.equal(cluster.simulation.nowMs > beforeMs, waits, `${told.join()} are told`)
  }
})

test('a leader that must be healed transfers its leadership', async () => {
  const cluster = await ScriptedCluster.start()
  const group = await cluster.leading()
  group.needSnapshot()
  await cluster.until(() => cluster.peer(2).count('timeout-now') > 0, 2_500)
})

test('a damaged replica is repaired from its leader', async () => {
  const cluster = await ScriptedCluster.start()
  const group = await cluster.open(GROUP, [2, 1, 3])
  cluster.peer(2).epoch = term(1)
  cluster.peer(2).liveness.claim(GROUP, term(1))
  await cluster.until(() => group.raft.leader === 2)
  group.needSnapshot()
  await cluster.until(() => cluster.peer(2).frames.includes(FrameKind.CALL))
})

test('each entry of a batched frame reaches its group, unless that is closed or knows another directory', async () => {
  const cluster = await ScriptedCluster.start()
  const [open, closed] = [await cluster.open(), await cluster.open(asLogId('closed'))]
  cluster.node.shut(closed.id)
  const sendAppends = (epoch: number): Promise<unknown> => {
    const fields = { term: term(epoch), commit: at(epoch, 0), logStart: asOffset(0), round: 0 }
    const entries = [closed.id, open.id].map(encodeGroupId).flatMap((key) => {
      const bytes = new Uint8Array(appendEntrySize(key, 0))
      putAppend({ bytes, at: 0 }, key, fields, { from: asOffset(0), chunks: [], bytes: 0 })
      return [...bytes]
    })
    cluster.peer(2).send(FrameKind.GROUP_BATCH, ...entries)
    return cluster.pass(50)
  }
  await sendAppends(50)
  assert.deepEqual([open.raft.term, cluster.peer(2).count('deferred')], [50, 1])
  cluster.peer(2).host.kill()
  await cluster.until(() => !cluster.node.cluster.isUp(two))
  await cluster.peer(2).start('other')
  await cluster.until(() => cluster.node.cluster.isUp(two))
  await sendAppends(90)
  assert.deepEqual([open.raft.term < 90, cluster.peer(2).count('deferred')], [true, 2])
})

test('both lanes are flushed after a pump, so an append does not wait for another turn', async (t) => {
  const cluster = await ScriptedCluster.start()
  const group = await cluster.leading()
  const { mock } = t.mock.method(Transport.prototype, 'flush')
  group.append(buildBatch([{ key: null, value: null, timestampMs: 1 }]), undefined)
  await cluster.until(() => group.raft.followers.get(two)?.next.offset === 1)
  assert.deepEqual(
    mock.calls.slice(0, 2).flatMap((call) => call.arguments),
    ['control', 'data'],
  )
})

// Time

test('many groups stagger their elections, so that heartbeats get through', async () => {
  const cluster = await ScriptedCluster.start()
  for (const peer of cluster.peers) peer.obliging = false
  cluster.partition()
  await cluster.until(() => !cluster.node.cluster.isUp(two) && !cluster.node.cluster.isUp(three))
  const opening = Array.from({ length: 150 }, (_, i) => cluster.opening(asLogId(`group-${i}`)))
  await cluster.simulation.settle(Promise.all(opening))
  await cluster.pass(5_000)
  // Wait until the connection has closed. Otherwise it would deliver all queued vote requests at once when the network partition ends.
  await cluster.until(() => cluster.node.cluster.bootIdOf(two) === undefined)
  cluster.peer(2).messages.length = 0
  cluster.simulation.network.heal()
  await cluster.until(() => new Set(cluster.peer(2).messages.map(({ group }) => group)).size === 150)
  const latest = cluster.peer(2).messages.toReversed()
  const firsts = new Map(latest.map(({ group, atMs }) => [group, atMs]))
  const times = [...firsts.values()].toSorted((a, b) => a - b)
  const ms = times.at(-1)! - times[0]!
  assert.ok(ms > 15 && ms < 100, `${ms} ms`)
  assert.ok(times.filter((atMs) => atMs < times[0]! + 8).length <= 64)
})

test('a node whose groups are idle runs no group timers', async () => {
  const cluster = await ScriptedCluster.start(1)
  await cluster.leading()
  await cluster.pass(5_000)
  const { events } = cluster.simulation
  await cluster.pass(10_000)
  assert.ok(cluster.simulation.events - events < 100)
})

test('a closed node takes part in nothing, and closing is idempotent', async () => {
  const cluster = await ScriptedCluster.start()
  const group = await cluster.leading()
  const closed = cluster.node.close()
  cluster.peer(2).say(GROUP, { kind: 'higher-term', term: term(9) })
  await cluster.simulation.settle(Promise.all([closed, cluster.node.close()]))
  await cluster.pass(2_000)
  assert.equal(cluster.node.get(GROUP), undefined)
  assert.ok(group.raft.term < 9)
  await assert.rejects(() => cluster.opening(), /closed node/)
})
