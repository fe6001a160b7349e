import assert from 'node:assert/strict'
import { test } from 'node:test'
import { SkipLog } from './skip-log.ts'

test('a consumer that asks again for its deleted offset after a restart has missed all of them', () => {
  const log = new SkipLog()
  log.add(2, 50)
  log.add(50, 60)
  log.add(2, 60)
  assert.equal(log.skippedBetween(2, 70), 58)
})
