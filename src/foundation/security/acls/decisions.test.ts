// Compares 100,000 authorization decisions with those of Kafka's own authorizer, as recorded by `npm run compat --
// access`.

import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { evaluateAclScenario, packBitsAsHex, randomAclScenario, ACL_SCENARIO_COUNT } from '../testing/decision-cases.ts'

const kafka = readFileSync(join(import.meta.dirname, '..', 'fixtures', 'kafka-4.3.0-decisions.txt'), 'utf8')
  .trimEnd()
  .split('\n')

test("authorization decisions match Kafka's", () => {
  assert.equal(kafka.length, ACL_SCENARIO_COUNT)
  for (const [seed, wanted] of kafka.entries()) {
    assert.equal(packBitsAsHex(evaluateAclScenario(randomAclScenario(seed))), wanted, `scenario ${seed}`)
  }
  const allowed = kafka.join('').replaceAll('0', '').length
  assert.ok(allowed > 1_000, 'hardly anything is allowed')
})
