// Which pauses between a group's runs become its schedule.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { learnSchedule } from './habits.ts'

const MINUTE = 60_000

/** The usual pause after each of the pauses. The first run lasts `firstRun`, and the others one advance. */
function usualPausesAfter(pauses: readonly number[], firstRun = 0): number[] {
  let nowMs = firstRun * MINUTE
  let schedule = learnSchedule(learnSchedule(undefined, 0, true), nowMs, true)
  return pauses.map((pause) => {
    schedule = learnSchedule({ ...schedule, hasStopped: true }, (nowMs += pause * MINUTE), true)
    return schedule.usualPauseMs / MINUTE
  })
}

test('two similar pauses make a first schedule, or a faster one', () => {
  assert.deepEqual(usualPausesAfter([60, 62, 20, 20]), [0, 60, 60, 20])
})

test('two extra runs do not keep a job from its schedule', () => {
  assert.deepEqual(usualPausesAfter([60, 60, 30, 30, 60, 60]), [0, 60, 60, 30, 30, 60])
})

test('similar outages of a job are no schedule, but five pauses are', () => {
  assert.deepEqual(usualPausesAfter([20, 20, 180, 190, 180, 180, 180]), [0, 20, 20, 20, 20, 20, 180])
})

test('two similar outages of a group that ran all the time are no schedule', () => {
  assert.deepEqual(usualPausesAfter([240, 250], 120), [0, 0])
})
