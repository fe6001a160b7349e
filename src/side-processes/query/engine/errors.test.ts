import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { EngineJob } from '../engine-messages.ts'
import { explainEngineError } from './errors.ts'

test("a failed allocation is the query's memory limit, unless the query only says so", () => {
  const job = { sql: '', memoryBytes: 2 ** 28 } as EngineJob
  const codeOf = (message: string) => explainEngineError(new Error(message), job, []).code
  assert.equal(codeOf('Failed to allocate memory'), 'memory-limit')
  assert.equal(codeOf('Array buffer allocation failed'), 'memory-limit')
  assert.equal(codeOf('Invalid Input Error: out of memory'), 'query-failed')
})
