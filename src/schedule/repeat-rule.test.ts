import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { RepeatRule } from '../base/features/schedule-terms.ts'
import { CronTimes } from './cron-times.ts'
import { firstDueMs, nextOccurrence, type Occurrence } from './repeat-rule.ts'

const cron = new CronTimes()

/** The first three times, as day and time in UTC. */
function timesOf(rule: RepeatRule, now: string): string[] {
  const times: string[] = []
  const dueMs = firstDueMs(cron, rule, { nowMs: Date.parse(now), pendingMs: undefined, givenMs: undefined })
  let one: Occurrence | undefined = { rule, count: 1, dueMs }
  for (; one !== undefined && times.length < 3; one = nextOccurrence(cron, one, one.dueMs + 7)) {
    times.push(new Date(one.dueMs).toISOString().slice(8, 16))
  }
  return times
}

test('a time of day runs once when the clocks change, and a wildcard follows real time', () => {
  const tz = 'Europe/Berlin'
  assert.deepEqual(timesOf({ pattern: '30 23 * * *', tz: 'America/Nuuk' }, '2027-03-27T12:00Z'), [
    '28T01:00',
    '29T00:30',
    '30T00:30',
  ])
  assert.deepEqual(timesOf({ pattern: '30 2,14 * * *', tz }, '2027-03-28T00:00Z'), ['28T01:00', '28T12:30', '29T00:30'])
  assert.deepEqual(timesOf({ pattern: '30 2,14 * * *', tz }, '2027-10-31T00:00Z'), ['31T00:30', '31T13:30', '01T01:30'])
  assert.deepEqual(timesOf({ pattern: '30 * * * *', tz }, '2027-10-31T00:00Z'), ['31T00:30', '31T01:30', '31T02:30'])
})

test('a start and an end are inclusive, and a limit counts occurrences', () => {
  const [startMs, endMs] = [Date.parse('2027-01-05T09:00Z'), Date.parse('2027-01-06T09:00Z')]
  for (const rule of [{ pattern: '0 9 * * *' }, { everyMs: 86_400_000 }]) {
    assert.deepEqual(timesOf({ ...rule, startMs, endMs }, '2027-01-01T00:00Z'), ['05T09:00', '06T09:00'])
    assert.deepEqual(timesOf({ ...rule, startMs, limit: 1 }, '2027-01-08T00:00Z'), ['08T09:00'])
  }
})
