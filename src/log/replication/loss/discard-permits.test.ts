// Tests when a leader's permit to discard a log ends (law R5).

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asLeaderEpoch, asNodeId, type NodeId } from '#foundation/base/brand.ts'
import { FakeClock } from '#foundation/env/testing/fake-clock.ts'
import { RaftGroupHarness } from '../testing/group-harness.ts'
import { DiscardPermits, type DiscardPermitsOptions } from './discard-permits.ts'

const permitsOf = (
  leader: RaftGroupHarness,
  timers = new FakeClock(),
  changes: Partial<DiscardPermitsOptions> = {},
): DiscardPermits =>
  new DiscardPermits({
    timers,
    groupOf: () => leader.group,
    handOver: () => assert.fail('a transfer'),
    closing: new AbortController().signal,
    failed: assert.ifError,
    ...changes,
  })

const [two, three, four] = [asNodeId(2), asNodeId(3), asNodeId(4)]

/** Has the leader verify its log, so that the next requests need not wait for that. */
async function verifiedPermitsOf(
  leader: RaftGroupHarness,
  changes: Partial<DiscardPermitsOptions> = {},
): Promise<DiscardPermits> {
  const time = new FakeClock()
  const permits = permitsOf(leader, time, changes)
  assert.equal(permits.request(leader.group, two), 'verifying')
  await time.settle()
  return permits
}

for (const wasSuspect of [false, true]) {
  test(`R5: the permit of a ${wasSuspect ? 'suspect' : 'trusted replica'} lasts until it has recovered from using it`, async () => {
    const leader = new RaftGroupHarness().established()
    const permits = await verifiedPermitsOf(leader)
    const request = (from: number) => permits.request(leader.group, asNodeId(from))
    leader.ack(2, { suspect: wasSuspect })
    assert.equal(request(2), 'granted')
    leader.ack(2)
    assert.equal(request(3), 'refused')
    leader.ack(2, { suspect: true })
    assert.equal(request(3), 'refused')
    leader.ack(2)
    assert.equal(request(3), 'granted')
  })
}

test('R5: a leader whose disk has decayed grants no permit', async () => {
  for (const isIntact of [false, true]) {
    const leader = new RaftGroupHarness().established()
    leader.log.verify = () => Promise.resolve(isIntact)
    const time = new FakeClock()
    const permits = permitsOf(leader, time)
    assert.equal(permits.request(leader.group, asNodeId(3)), 'verifying')
    await time.settle()
    assert.equal(permits.request(leader.group, asNodeId(3)), isIntact ? 'granted' : 'verifying')
  }
})

test('R5: a voter that always lags must only reach the commit position at which a permit was requested', async () => {
  const leader = new RaftGroupHarness({ voters: 5, up: [2, 3, 4, 5] }).established()
  const time = new FakeClock()
  const permits = permitsOf(leader, time)
  const commitMore = (): void => {
    leader.write()
    leader.sync()
    for (const node of [2, 3]) leader.ack(node)
  }
  const ask = async ({ catchesUp }: { readonly catchesUp: boolean }) => {
    const answer = permits.answer(leader.group.id, leader.raft.term, asNodeId(5))
    const durable = leader.raft.commit
    commitMore()
    if (catchesUp) leader.ack(4, { durable })
    await time.advance(2_000)
    return answer
  }
  leader.ack(4)
  commitMore()
  assert.equal(await ask({ catchesUp: true }), 'verifying')
  assert.equal(await ask({ catchesUp: false }), 'refused')
  assert.equal(await ask({ catchesUp: true }), 'granted')
})

test('R5: the other voters must also reach what the caller has acknowledged, because that can still commit', async () => {
  const leader = new RaftGroupHarness().established()
  const time = new FakeClock()
  const permits = permitsOf(leader, time)
  const ask = async () => {
    const answer = permits.answer(leader.group.id, leader.raft.term, asNodeId(3))
    leader.sync()
    await time.advance(2_000)
    return answer
  }
  assert.equal(await ask(), 'verifying')
  // The leader's own fsync is the slower one, and completes a majority with the caller.
  leader.write()
  leader.ack(3, { durable: leader.log.end })
  assert.equal(await ask(), 'refused')
  assert.deepEqual(leader.raft.commit, leader.log.end)
  leader.ack(2)
  assert.equal(await ask(), 'granted')
})

test('R5: a leader that is damaged, or lacks its snapshot, grants no permit', () => {
  const [damaged, lacking] = [new RaftGroupHarness().established(), new RaftGroupHarness().established()]
  damaged.log.damaged(2, 4)
  lacking.group.needSnapshot()
  for (const leader of [damaged, lacking]) {
    assert.deepEqual([leader.raft.role, permitsOf(leader).request(leader.group, two)], ['leader', 'refused'])
  }
})

test("R5: a verification of the leader's log counts for 10 s", async () => {
  const leader = new RaftGroupHarness().established()
  const time = new FakeClock()
  const permits = permitsOf(leader, time)
  const requestAfter = async (ms: number) => {
    await time.advance(ms)
    return permits.request(leader.group, three)
  }
  assert.deepEqual([await requestAfter(0), await requestAfter(9_999)], ['verifying', 'granted'])
  assert.equal(await requestAfter(1), 'verifying')
})

test('R5: a request is refused if it is from another term, or the replica was replaced while it waited', async () => {
  const leader = new RaftGroupHarness().established()
  const time = new FakeClock()
  let present = leader
  const permits = permitsOf(leader, time, { groupOf: () => present.group })
  assert.equal(await permits.answer(leader.group.id, asLeaderEpoch(1), three), 'refused')
  leader.write()
  leader.ack(3)
  const answer = permits.answer(leader.group.id, leader.raft.term, three)
  leader.ack(2)
  present = new RaftGroupHarness()
  await time.advance(50)
  assert.equal(await answer, 'refused')
})

test('a request does not wait for a voter that is down', async () => {
  const leader = new RaftGroupHarness().established()
  const time = new FakeClock()
  leader.goesDown(2)
  const answer = permitsOf(leader, time).answer(leader.group.id, leader.raft.term, three)
  assert.equal(time.timerCount, 0)
  assert.equal(await answer, 'refused')
})

test('R5: a leader ends its term if an unused permit keeps blocking another replica', async () => {
  const leader = new RaftGroupHarness().established()
  let handedOver = 0
  const permits = await verifiedPermitsOf(leader, { handOver: () => handedOver++ })
  permits.request(leader.group, two)
  for (let i = 0; i < 60; i++) assert.equal(permits.request(leader.group, three), 'refused')
  assert.equal(handedOver, 1)
})

test("R5: a learner's lag blocks no permit, and its own permit ends when it is removed", async () => {
  const leader = new RaftGroupHarness().established()
  const request = (permits: DiscardPermits, from: NodeId) => permits.request(leader.group, from)
  leader.group.peers.setStandingLearners([{ nodeId: four, directoryId: 'd4' }])
  assert.equal(request(await verifiedPermitsOf(leader), two), 'granted')
  const permits = await verifiedPermitsOf(leader)
  assert.deepEqual([request(permits, four), request(permits, two)], ['granted', 'refused'])
  leader.group.peers.setStandingLearners([])
  assert.equal(request(permits, two), 'granted')
})
