import assert from 'node:assert/strict'
import { test } from 'node:test'
import { failed } from '../../controller/commands.ts'
import { refusedAbout } from './results.ts'

test("a controller's refusal names its topic only to a caller that may describe it", () => {
  const result = failed('UNKNOWN_TOPIC_OR_PARTITION', "There is no topic 'payroll'.")
  assert.match(refusedAbout('payroll', result, () => true).error.message, /payroll/)
  const { code, message } = refusedAbout('payroll', result, () => false).error
  assert.equal(code, 'UNKNOWN_TOPIC_OR_PARTITION')
  assert.doesNotMatch(message, /payroll/)
})
