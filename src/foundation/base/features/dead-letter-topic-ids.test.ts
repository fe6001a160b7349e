import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { formatTopicIds, parseTopicIds, TOPIC_IDS_HEADER } from './dead-letter-topic-ids.ts'

test("a dead letter's header of topic ids is as in its fixture", () => {
  const { name, text, value } = JSON.parse(
    readFileSync(new URL('fixtures/dead-letter-topic-ids-v0.json', import.meta.url), 'utf8'),
  )
  assert.deepEqual([TOPIC_IDS_HEADER, formatTopicIds(value), parseTopicIds(text)], [name, text, value])
  for (const malformed of ['', 'a', 'a:', 'a:b:c']) assert.equal(parseTopicIds(malformed), undefined)
})
