// Tests on which lane a leader sends the appends of quiet and of bulk clients.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asNodeId } from '../../base/brand.ts'
import { at } from '../testing/fake-log.ts'
import { RaftGroupHarness } from '../testing/group-harness.ts'
import { EXPRESS_APPEND_BYTES_MAX, EXPRESS_BYTES_MAX } from './express-budget.ts'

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
  test(`a partition changes lanes only with nothing in flight (batched frames: ${batches})`, () => {
    const group = new RaftGroupHarness().established()
    group.batches = batches
    assert.deepEqual(lanesOf(group, 'quiet'), ['control'])
    assert.deepEqual(lanesOf(group, 'quiet'), ['control'])
    assert.deepEqual(lanesOf(group, 'bulk'), [])
    group.ack(2, { durable: at(2, 8) })
    assert.deepEqual(lanesOf(group, 'nobody'), ['data'])
    // The bulk append is still in flight.
    assert.deepEqual(lanesOf(group, 'quiet'), ['data'])
    group.ack(2, { durable: at(2, 9) })
    assert.deepEqual(lanesOf(group, 'quiet'), [])
    group.ack(2, { durable: at(2, 10) })
    assert.deepEqual(lanesOf(group, 'nobody'), ['control'])
  })
}

test('a large append of a quiet client takes the data lane', () => {
  const group = new RaftGroupHarness().established()
  assert.deepEqual(lanesOf(group, 'quiet', 2 * EXPRESS_APPEND_BYTES_MAX), ['data'])
})

test('express appends stop at their limit, and a lost follower returns its bytes', () => {
  const group = new RaftGroupHarness().established()
  const lanes = Array.from({ length: 20 }, () => lanesOf(group, 'quiet', EXPRESS_BYTES_MAX / 8)).flat()
  assert.deepEqual(lanes, Array(8).fill('control'))
  assert.equal(group.express.hasRoom(asNodeId(2)), false)
  group.group.peerDown(asNodeId(2))
  assert.equal(group.express.hasRoom(asNodeId(2)), true)
})

test('a partition takes the data lane while others have used up the express budget', () => {
  const group = new RaftGroupHarness().established()
  group.express.take(asNodeId(2), EXPRESS_BYTES_MAX)
  assert.deepEqual(lanesOf(group, 'quiet'), ['data'])
})

test('a probe does not wait for express appends, which may be lost', () => {
  const group = new RaftGroupHarness().established()
  assert.deepEqual(lanesOf(group, 'quiet'), ['control'])
  group.group.peerOpened(asNodeId(2))
  assert.deepEqual(lanesOf(group, 'nobody'), ['data'])
})
