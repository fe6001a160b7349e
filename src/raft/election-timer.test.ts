// When a replica without a leader tries for an election.

import { test } from 'node:test'
import assert from 'node:assert/strict'
import { asNodeId } from '../base/brand.ts'
import { TIMING } from './testing/test-node.ts'
import { ElectionTimer } from './election-timer.ts'

const { rankStepMs, firstStepMs, claimMs, retryMs } = TIMING
const voters = [1, 2, 3].map(asNodeId)
const timerOf = (voter: number, first?: { readonly up: ReadonlySet<number> }): ElectionTimer =>
  new ElectionTimer({
    self: asNodeId(voter),
    voters: () => voters,
    timing: TIMING,
    random: () => 0.5,
    isNew: () => first !== undefined,
    isExpected: (other) => first?.up.has(other) ?? true,
  })

test('the more elections got nowhere, the longer until the next, within bounds', () => {
  const timer = timerOf(1)
  const next = (): number => {
    timer.again(0)
    return timer.deadlineMs / retryMs
  }
  assert.deepEqual([next(), next(), next(), next(), next(), next()], [1, 2, 4, 8, 16, 16])
  timer.rest()
  assert.equal(next(), 1, 'there was a leader')
  assert.equal(next(), 2)
  timer.leaderLost(asNodeId(2), 0)
  assert.equal(next(), 1, 'there was one until now')
})

test('the rank of a leader that was lost is not waited for, until there is another leader', () => {
  const timer = timerOf(3)
  timer.leaderLost(asNodeId(1), 0)
  assert.equal(timer.deadlineMs, rankStepMs)
  timer.rest()
  timer.wait(0)
  assert.equal(timer.deadlineMs, 2 * rankStepMs)
})

test('a turn is counted from the loss of the leader; without one, what is due earlier stays', () => {
  const timer = timerOf(2)
  timer.expectClaim(0)
  timer.wait(claimMs - 1)
  assert.equal(timer.deadlineMs, claimMs)
  timer.leaderLost(asNodeId(3), claimMs - 1)
  assert.equal(timer.deadlineMs, claimMs - 1 + rankStepMs)
})

test('once a group has had a leader, an attempt waits its short turn, whoever goes meanwhile', () => {
  const timer = timerOf(2)
  timer.again(0)
  assert.equal(timer.deadlineMs, retryMs + rankStepMs)
  timer.again(0)
  timer.peerDown(5)
  assert.equal(timer.deadlineMs, 2 * retryMs + rankStepMs)
})

test('who is no voter comes after all of them', () => {
  const timer = timerOf(9)
  timer.wait(0)
  assert.equal(timer.deadlineMs, voters.length * rankStepMs)
})

test('in a new group those who come first are waited for while they are up, counted from the beginning', () => {
  const up = new Set<number>()
  const timer = timerOf(3, { up })
  timer.wait(0)
  assert.equal(timer.deadlineMs, 2 * rankStepMs)
  up.add(1)
  timer.wait(5)
  assert.equal(timer.deadlineMs, firstStepMs + rankStepMs)
  up.add(2)
  timer.wait(10)
  assert.equal(timer.deadlineMs, 2 * firstStepMs)
  up.delete(1)
  timer.peerDown(15)
  assert.equal(timer.deadlineMs, firstStepMs + rankStepMs)
  // Its own election got nowhere, as others had no replica yet: it need not wait so long again.
  timer.again(firstStepMs)
  timer.wait(firstStepMs)
  assert.equal(timer.deadlineMs, firstStepMs + 2 * rankStepMs)
  timer.peerDown(firstStepMs)
  assert.equal(timer.deadlineMs, firstStepMs + 2 * rankStepMs)
})

test('in a new group who has voted waits longer for what comes of it, unless the candidate goes', () => {
  const up = new Set([1])
  const timer = timerOf(2, { up })
  timer.wait(0)
  timer.again(0)
  assert.equal(timer.deadlineMs, retryMs + firstStepMs)
  up.delete(1)
  timer.peerDown(5)
  assert.equal(timer.deadlineMs, 5 + rankStepMs)
})

test('in a new group whose leader was lost the next ones take their turns from then on', () => {
  const timer = timerOf(3, { up: new Set([1, 2]) })
  timer.wait(0)
  timer.rest()
  timer.leaderLost(asNodeId(1), 10 * firstStepMs)
  assert.equal(timer.deadlineMs, 11 * firstStepMs)
})
