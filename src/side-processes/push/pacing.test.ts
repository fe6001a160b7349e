import assert from 'node:assert/strict'
import { test } from 'node:test'
import { askedPauseMsOf, EndpointPacing } from './pacing.ts'

test('slots grow with successes, and five failures in a row leave one, with growing pauses', () => {
  const pacing = new EndpointPacing(4)
  assert.equal(pacing.slotsAt(0), 1)
  for (let i = 0; i < 9; i++) pacing.succeeded()
  for (let i = 0; i < 4; i++) pacing.failed(0)
  assert.deepEqual([pacing.slotsAt(0), pacing.isFailing], [4, false])
  // Only the first of these counts, because the others were in flight.
  for (let i = 0; i < 3; i++) pacing.failed(0)
  assert.deepEqual([pacing.slotsAt(999), pacing.slotsAt(1000), pacing.isFailing], [0, 1, true])
  const pauses = Array.from({ length: 7 }, () => {
    const nowMs = pacing.resumeAtMs
    pacing.failed(nowMs)
    return (pacing.resumeAtMs - nowMs) / 1000
  })
  assert.deepEqual(pauses, [2, 4, 8, 16, 32, 60, 60])
  pacing.succeeded()
  assert.deepEqual([pacing.slotsAt(pacing.resumeAtMs), pacing.isFailing], [2, false])
})

test('an endpoint may ask for a pause of up to an hour', () => {
  const nowMs = Date.parse('2027-01-01T00:00:00Z')
  const asked = [
    [503, '7'],
    [503, 'Fri, 01 Jan 2027 00:01:00 GMT'],
    [429, undefined],
    [429, 'soon'],
    [500, undefined],
    [503, '0'],
  ] as const
  assert.deepEqual(
    asked.map(([status, header]) => askedPauseMsOf(status, header, nowMs)),
    [7000, 60_000, 1000, 1000, undefined, undefined],
  )
  const pacing = new EndpointPacing(4)
  pacing.failed(0, askedPauseMsOf(429, '9'.repeat(400), nowMs))
  assert.equal(pacing.resumeAtMs, 3_600_000)
})
