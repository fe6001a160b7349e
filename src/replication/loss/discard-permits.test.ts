// Tests when a leader's permit to discard a log ends (law R5).

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asNodeId } from '../../base/brand.ts'
import { FakeClock } from '../../env/testing/fake-clock.ts'
import { RaftGroupHarness } from '../testing/group-harness.ts'
import { DiscardPermits } from './discard-permits.ts'

const permitsOf = (leader: RaftGroupHarness, timers = new FakeClock()): DiscardPermits =>
  new DiscardPermits({
    timers,
    calls: { handle: () => {}, call: () => assert.fail('a call') },
    groupOf: () => leader.group,
    handOver: () => assert.fail('a transfer'),
    closing: new AbortController().signal,
    failed: assert.ifError,
  })

for (const wasSuspect of [false, true]) {
  test(`R5: the permit of a ${wasSuspect ? 'suspect' : 'trusted replica'} lasts until it has recovered from using it`, () => {
    const leader = new RaftGroupHarness().established()
    const permits = permitsOf(leader)
    const request = (from: number) => permits.request(leader.group, asNodeId(from), { verifiesLog: false })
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
