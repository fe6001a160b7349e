// 100,000 decisions are those of Kafka's own authorizer, which `npm run compat -- access` has written down.

import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { decisions, packed, scenario, SCENARIOS } from './testing/decision-cases.ts'

const kafka = readFileSync(join(import.meta.dirname, 'fixtures', 'kafka-4.3.0-decisions.txt'), 'utf8')
  .trimEnd()
  .split('\n')

test('who may do what is decided as by Kafka', () => {
  assert.equal(kafka.length, SCENARIOS)
  for (const [seed, wanted] of kafka.entries()) {
    assert.equal(packed(decisions(scenario(seed))), wanted, `scenario ${seed}`)
  }
  const allowed = kafka.join('').replaceAll('0', '').length
  assert.ok(allowed > 1_000, 'hardly anything is allowed')
})
