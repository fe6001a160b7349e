import assert from 'node:assert/strict'
import { test } from 'node:test'
import { refuseAmbiguousDays } from './schedulers.ts'

test('a pattern is refused if BullMQ would choose other days', () => {
  for (const days of ['* * 2/5', '13 * 1-7', '13 * 2#3', '1-30 * 4', '2/1 * 4'])
    assert.throws(() => refuseAmbiguousDays(`0 9 ${days}`), TypeError, days)
  for (const days of ['* * */2', '* * 1-7', '? * 2#3', '1-31 * 4', '1-30 * *', '13 * FRI'])
    refuseAmbiguousDays(`0 9 ${days}`)
})
