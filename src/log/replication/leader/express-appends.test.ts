// Tests on which lane a leader sends the appends of quiet and of bulk clients.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asNodeId, asOffset } from '#foundation/base/brand.ts'
import { at } from '../testing/fake-log.ts'
import { RaftGroupHarness } from '../testing/group-harness.ts'
import { EXPRESS_APPEND_BYTES_MAX, EXPRESS_BYTES_MAX } from './express-budget.ts'
import { DATA_MS_MIN } from './follower-lane.ts'

/** Writes and pumps, and returns the lanes of the records that node 2 is sent. */
function lanesOf(group: RaftGroupHarness, writer: 'quiet' | 'bulk' | 'nobody', bytes = 100): string[] {
  group.isClientQuiet = writer === 'quiet'
  if (writer !== 'nobody') group.write(bytes)
  group.group.pump()
  const sent = group.takeSent().filter(({ to }) => to === 2)
  return sent.flatMap(({ lane, message }) =>
    message.kind === 'append' && (message.probe || message.batches.length > 0) ? lane : [],
  )
}

for (const batches of [false, true]) {
  test(`a bulk append leaves the control lane at once, and the partition returns later (batched frames: ${batches})`, () => {
    const group = new RaftGroupHarness().established()
    group.batches = batches
    assert.deepEqual(lanesOf(group, 'quiet'), ['control'])
    assert.deepEqual(lanesOf(group, 'quiet'), ['control'])
    assert.deepEqual(lanesOf(group, 'bulk'), ['data'])
    group.ack(2, { durable: at(2, 9) })
    assert.deepEqual(lanesOf(group, 'quiet'), ['data'])
    group.nowMs += DATA_MS_MIN
    assert.deepEqual(lanesOf(group, 'quiet'), [])
    group.ack(2, { durable: at(2, 10) })
    assert.deepEqual(lanesOf(group, 'nobody'), ['control'])
  })
}

/** A leader whose second quiet append waits for node 2 to acknowledge the first, which took the data lane. */
function waitingToChangeLanes(): RaftGroupHarness {
  const group = new RaftGroupHarness().established()
  const release = group.express.take(asNodeId(2), EXPRESS_BYTES_MAX)
  assert.deepEqual(lanesOf(group, 'quiet'), ['data'])
  release()
  assert.deepEqual(lanesOf(group, 'quiet'), [])
  return group
}

test('a follower that acknowledges nothing gets the records once the others have committed them', () => {
  const group = waitingToChangeLanes()
  group.log.sync()
  group.ack(3)
  assert.deepEqual(lanesOf(group, 'nobody'), ['data'])
})

test('a follower that acknowledges nothing learns of a new log start', () => {
  const group = waitingToChangeLanes()
  void group.group.advanceLogStart(asOffset(6))
  assert.deepEqual(lanesOf(group, 'nobody'), ['data'])
})

test('a large append of a quiet client takes the data lane', () => {
  const group = new RaftGroupHarness().established()
  assert.deepEqual(lanesOf(group, 'quiet', 2 * EXPRESS_APPEND_BYTES_MAX), ['data'])
})

test('beyond its share of the budget, a partition streams on the data lane', () => {
  const group = new RaftGroupHarness().established()
  const lanes = Array.from({ length: 20 }, () => lanesOf(group, 'quiet', EXPRESS_APPEND_BYTES_MAX / 4)).flat()
  assert.deepEqual(lanes, [...Array(4).fill('control'), ...Array(16).fill('data')])
})

test('an acknowledgement or the loss of the follower returns the budget', () => {
  const follower = asNodeId(2)
  for (const end of [
    (group: RaftGroupHarness) => group.ack(2),
    ({ group }: RaftGroupHarness) => group.peerDown(follower),
  ]) {
    const group = new RaftGroupHarness().established()
    group.express.take(follower, EXPRESS_BYTES_MAX - 1)
    assert.deepEqual(lanesOf(group, 'quiet'), ['control'])
    assert.equal(group.express.hasRoom(follower), false)
    end(group)
    assert.equal(group.express.hasRoom(follower), true)
  }
})

test('a probe does not wait for express appends, which may be lost', () => {
  const group = new RaftGroupHarness().established()
  assert.deepEqual(lanesOf(group, 'quiet'), ['control'])
  group.group.peerOpened(asNodeId(2))
  assert.deepEqual(lanesOf(group, 'nobody'), ['data'])
})

test('a large frame that was built for one follower does not take the control lane of another', () => {
  const group = new RaftGroupHarness().established()
  group.express.take(asNodeId(2), EXPRESS_BYTES_MAX)
  group.isClientQuiet = true
  for (let i = 0; i < 2; i++) group.write(0.75 * EXPRESS_APPEND_BYTES_MAX)
  group.group.pump()
  const appends = group
    .takeSent()
    .flatMap(({ to, lane, message }) =>
      message.kind === 'append' ? `${message.batches.length} to ${to} on ${lane}` : [],
    )
  assert.deepEqual(appends.slice(0, 2), ['2 to 2 on data', '1 to 3 on control'])
})
