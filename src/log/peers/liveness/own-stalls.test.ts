import assert from 'node:assert/strict'
import { test } from 'node:test'
import { OwnStalls } from './own-stalls.ts'

test('the longest stall is remembered for 30 to 60 s', () => {
  const stalls = new OwnStalls(100)
  let nowMs = 7_000
  const tickFor = (ms: number, stepMs = 100): number => {
    for (const endMs = nowMs + ms; nowMs < endMs;) stalls.tick((nowMs += stepMs))
    return stalls.longestMs
  }
  assert.equal(tickFor(1_000), 0, 'the time before the first tick is no stall')
  assert.equal(tickFor(2_100, 2_100), 2_000)
  assert.equal(tickFor(600, 600), 2_000)
  assert.equal(tickFor(56_000), 2_000)
  assert.equal(tickFor(1_000), 0)
  assert.equal(tickFor(28_000), 0)
  assert.equal(tickFor(900, 900), 800)
  assert.equal(tickFor(30_000), 800)
  assert.equal(tickFor(1_000), 0)
})

test('a stall has just ended before the next tick, and for a while after it', () => {
  const stalls = new OwnStalls(100)
  stalls.tick(0)
  assert.equal(stalls.justEndedMs(3_100, 200), 3_000)
  for (const nowMs of [3_100, 3_200]) stalls.tick(nowMs)
  assert.equal(stalls.justEndedMs(3_299, 200), 3_000)
  assert.equal(stalls.justEndedMs(3_300, 200), 0)
})

test('a stall is repeated if a second one follows while it is remembered', () => {
  const stalls = new OwnStalls(100)
  let nowMs = 0
  const stallAfter = (calmMs: number, stallMs: number): number => {
    for (const endMs = nowMs + calmMs; nowMs < endMs;) stalls.tick((nowMs += 100))
    stalls.tick((nowMs += 100 + stallMs))
    return stalls.repeatedMs
  }
  assert.equal(stallAfter(1_000, 3_000), 0)
  assert.equal(stallAfter(1_000, 500), 500)
  assert.equal(stallAfter(1_000, 4_000), 3_000)
  assert.equal(stallAfter(30_000, 3_500), 3_500, 'across two periods')
  assert.equal(stallAfter(60_000, 9_000), 0)
})

test('a repeated stall is not forgotten at the next punctual tick', () => {
  const stalls = new OwnStalls(100)
  for (const nowMs of [0, 2_100, 3_700, 3_800]) stalls.tick(nowMs)
  assert.equal(stalls.repeatedMs, 1_500)
})
