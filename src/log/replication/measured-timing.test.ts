// Tests that election timeouts grow with disk latency and distance, and only then.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asNodeId } from '#foundation/base/brand.ts'
import { FakeClock } from '#foundation/env/testing/fake-clock.ts'
import { AdaptiveRaftTiming } from './measured-timing.ts'
import { DEFAULT_TIMING } from './options.ts'
import { PeerDistances } from './peer-distances.ts'
import { fixedDistances } from './testing/distances.ts'

const IDLE = {
  syncMs: () => 0,
  isDemoted: () => false,
  timerCount: () => 0,
  distances: fixedDistances(new FakeClock()),
}

test('a fast disk changes nothing, and a slow one extends every timeout that waits for votes', () => {
  let syncMs = 4
  const timing = new AdaptiveRaftTiming(DEFAULT_TIMING, { ...IDLE, syncMs: () => syncMs })
  const { rankStepMs, retryMs, claimMs, quorumMs, deferMs, transferMs } = DEFAULT_TIMING
  const all = () => [
    timing.rankStepMs,
    timing.retryMs,
    timing.claimMs,
    timing.quorumMs,
    timing.deferMs,
    timing.transferMs,
  ]
  assert.deepEqual(all(), [rankStepMs, retryMs, claimMs, quorumMs, deferMs, transferMs])
  syncMs = 400
  assert.deepEqual(all(), [1_000, 2_000, 2_000, quorumMs, deferMs, 2_000])
})

test('only a demoted node campaigns late', () => {
  const handicapMsOf = (isDemoted: boolean) =>
    new AdaptiveRaftTiming(DEFAULT_TIMING, { ...IDLE, isDemoted: () => isDemoted }).handicapMs
  assert.equal(handicapMsOf(false), 0)
  assert.ok(handicapMsOf(true) > 0)
})

test('a distant peer extends the timeouts that span round trips, but only while it is up', () => {
  let isUp = true
  const far = asNodeId(2)
  const distances = new PeerDistances({ clock: new FakeClock(), isUp: () => isUp })
  distances.update(new Map([[far, 400]]))
  const timing = new AdaptiveRaftTiming(DEFAULT_TIMING, { ...IDLE, distances })
  const all = () => [timing.distanceMsTo(far), timing.claimMs, timing.firstStepMs, timing.transferMs]
  assert.deepEqual(all(), [400, 1_200, 1_600, 2_000])
  isUp = false
  assert.deepEqual(all(), [0, 1_000, 1_000, 1_000])
})
