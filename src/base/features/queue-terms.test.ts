import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { EARLIER_FAILURES_HEADER, formatEarlierFailures, parseEarlierFailures } from './queue-terms.ts'

test("a dead letter's header of earlier failures is written and read as in its fixture", () => {
  const fixture = readFileSync(new URL('fixtures/earlier-failures-v0.json', import.meta.url), 'utf8')
  const { name, text, value } = JSON.parse(fixture) as { name: string; text: string; value: never }
  assert.deepEqual([EARLIER_FAILURES_HEADER, formatEarlierFailures(value)], [name, text])
  assert.deepEqual(parseEarlierFailures(text), value)
})

test('a header of earlier failures that is malformed or too large says nothing', () => {
  for (const text of ['', '2', '-1:7', '2:7:9', '2:9223372036854775807']) {
    assert.equal(parseEarlierFailures(text), undefined, text)
  }
})
