import assert from 'node:assert/strict'
import { test } from 'node:test'
import { failed } from '../../controller/commands.ts'
import { refusedAbout, requireDone } from './results.ts'

test("a controller's refusal names its topic only to a caller that may describe it", () => {
  const result = failed('UNKNOWN_TOPIC_OR_PARTITION', "There is no topic 'payroll'.")
  assert.match(refusedAbout('payroll', result, () => true).error.message, /payroll/)
  const { code, message } = refusedAbout('payroll', result, () => false).error
  assert.equal(code, 'UNKNOWN_TOPIC_OR_PARTITION')
  assert.doesNotMatch(message, /payroll/)
})

test('over HTTP, a refusal is never reported as a timeout, nor an unknown outcome as a refusal', () => {
  assert.throws(() => requireDone(failed('INVALID_REQUEST', 'm')), { code: 'INVALID_REQUEST', status: 400 })
  assert.throws(() => requireDone(failed('NOT_CONTROLLER', 'm')), { code: 'NO_LEADER', status: 503 })
  assert.throws(() => requireDone(failed('REQUEST_TIMED_OUT', 'm')), { code: 'TIMED_OUT', status: 504 })
})
