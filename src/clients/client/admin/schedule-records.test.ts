// Tests the checks of a schedule that the command line and the HTTP API share.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { scheduleRecordOf } from './schedule-records.ts'

test('a pattern that names a weekday, but would run daily, is refused', () => {
  const value = Buffer.from('x')
  const recordOf = (pattern: string) =>
    scheduleRecordOf({ topic: 't', id: value }, { repeat: { pattern } }, { key: null, value })
  for (const day of ['*/1', '1-31']) assert.throws(() => recordOf(`0 9 ${day} * FRI`), /write "0 9 \* \* FRI"/)
  for (const pattern of ['0 9 13 * FRI', '0  9 */1 * *', '@daily']) recordOf(pattern)
})
