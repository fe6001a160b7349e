import assert from 'node:assert/strict'
import { test } from 'node:test'
import { sentPatternOf } from './cron-days.ts'

test("a field that matches every day is refused unless it begins with a star, and has BullMQ's with the option", () => {
  for (const [days, byDefault, likeBullMq] of [
    ['*/1 * FRI', '* * FRI', '* * FRI'],
    ['1/1 * FRI', '1/1 * FRI', '* * FRI'],
    ['1-31 * FRI', '1-31 * FRI', '* * FRI'],
    ['13 * */1', '13 * *', '13 * *'],
    ['13 * 0-7', '13 * 0-7', '13 * *'],
  ]) {
    const { pattern, problem } = sentPatternOf(`0 9 ${days}`, false)
    assert.equal(pattern, `0 9 ${byDefault}`)
    assert.match(problem ?? '', days === byDefault ? /run daily/ : /^$/)
    assert.deepEqual(sentPatternOf(`0 0 9 ${days}`, true), { pattern: `0 0 9 ${likeBullMq}` })
  }
})

test('a pattern with only one meaning is sent as it is', () => {
  for (const pattern of ['@daily', '0 9 */1 * *', '0 0 9 1/1 * ?', '0 9 1-31 * 0-7', ' 0  9 13 * FRI', '*/1 FRI'])
    for (const rewritesAll of [false, true]) assert.deepEqual(sentPatternOf(pattern, rewritesAll), { pattern })
})
