import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Notice } from './notice.ts'

for (const [what, second] of [
  ['another text', 'Deleted.'],
  ['the same text', 'Changed.'],
] as const) {
  test(`${what} that arrives just before the previous one expires is shown for the full time`, (t) => {
    t.mock.timers.enable({ apis: ['setTimeout'] })
    const notice = new Notice()
    notice.say('Changed.')
    t.mock.timers.tick(5999)
    notice.say(second)
    t.mock.timers.tick(5999)
    assert.equal(notice.text.value, second)
    t.mock.timers.tick(1)
    assert.equal(notice.text.value, '')
  })
}
