// Tests that a replica sends votes and acknowledgements only for durable state (law R2).

import { test } from 'node:test'
import assert from 'node:assert/strict'
import { asLeaderEpoch, asNodeId, asOffset } from '#foundation/base/brand.ts'
import type { Position } from '#foundation/base/position.ts'
import { DurableStateTracker, EMPTY_LOG_POSITION } from './durability.ts'
import { at } from './testing/single.ts'

const term = asLeaderEpoch
const hardState = { term: term(3), votedFor: asNodeId(1), suspect: false }

const durability = (log = at(2, 10)): DurableStateTracker =>
  new DurableStateTracker({ log, logStart: asOffset(0), hardState })

test('an acknowledged position is both durable and verified', () => {
  assert.deepEqual(durability().acknowledgeable(term(3), at(2, 4)), at(2, 4))
  assert.deepEqual(durability().acknowledgeable(term(3), at(3, 4)), at(2, 10))
  assert.equal(durability().acknowledgeable(term(4), at(2, 4)), undefined)
})

test('a truncation invalidates a durable position at or above it, but not one below', () => {
  const cases: readonly (readonly [Position, Position])[] = [
    [at(2, 11), at(2, 10)],
    [at(2, 10), EMPTY_LOG_POSITION],
    [at(2, 9), EMPTY_LOG_POSITION],
    [at(1, 12), EMPTY_LOG_POSITION],
  ]
  for (const [to, left] of cases) {
    const state = durability()
    state.truncate(to)
    assert.deepEqual(state.log, left)
  }
})

test('nothing of a replaced log counts as durable until storage reports again', () => {
  const state = durability()
  state.replaced()
  assert.deepEqual(state.log, EMPTY_LOG_POSITION)
  state.logReached(at(3, 20))
  assert.deepEqual(state.log, at(3, 20))
})

test('a durable vote counts only for its own term and candidate', () => {
  const state = durability()
  assert.equal(state.hasVoted(term(3), asNodeId(1)), true)
  assert.equal(state.hasVoted(term(3), asNodeId(2)), false)
  assert.equal(state.hasVoted(term(2), asNodeId(1)), false)
  assert.equal(state.hasVoted(term(4), asNodeId(1)), false)
})
