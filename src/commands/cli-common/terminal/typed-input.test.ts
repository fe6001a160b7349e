import assert from 'node:assert/strict'
import { PassThrough } from 'node:stream'
import { test } from 'node:test'
import { HANG_MS } from '#foundation/env/node/testing/event-loop.ts'
import { FakeClock } from '#foundation/env/testing/fake-clock.ts'
import { createYesNoPrompt } from './ask.ts'
import { createPasswordPrompt } from './ask-secret.ts'

/** A terminal whose user types the next answer after each question, and then closes the input. */
function terminalWith(...answers: string[]) {
  const stdin = Object.assign(new PassThrough(), { isTTY: true, setRawMode: () => undefined })
  const type = (answer: string | undefined): unknown => (answer === undefined ? stdin.end() : stdin.write(answer))
  const write = (text: string): unknown => text === '?' && setImmediate(type, answers.shift())
  const streams = { stdin, stderr: { isTTY: true, write } }
  return { stdin, ask: createYesNoPrompt(streams)!, askSecret: createPasswordPrompt(streams)! }
}

test('prompts can follow each other, and leave the input paused', { timeout: HANG_MS }, async () => {
  const { stdin, ask, askSecret } = terminalWith('y\n', 'first\r', 'second\r', 'no\n')
  const answers = [await ask('?'), await askSecret('?'), await askSecret('?'), await ask('?')]
  assert.deepEqual(answers, [true, 'first', 'second', false])
  assert.equal(stdin.isPaused(), true)
})

test('the end of the input means no, and gives no password', { timeout: HANG_MS }, async () => {
  await assert.rejects(terminalWith().askSecret('?'), /stopped; nothing was changed/)
  const { ask } = terminalWith()
  assert.deepEqual([await ask('?'), await ask('?')], [false, false])
})

test('only a question with a time limit ends without an answer', { timeout: HANG_MS }, async () => {
  const END = null
  for (const [job, ifUnanswered, typed, waitMs, expected] of [
    ['shared', 'stops', '', 9_999, undefined],
    ['shared', 'stops', '', 10_000, false],
    ['shared', 'stops', '\n', 0, false],
    ['shared', 'stops', 'y\n', 0, true],
    ['shared', 'stops', END, 0, false],
    ['own', 'stops', '', 119_999, undefined],
    ['own', 'stops', '', 120_000, false],
    ['background', 'stops', 'y\n', 0, false],
    ['shared', undefined, '', 86_400_000, undefined],
  ] as const) {
    const [{ stdin }, time] = [terminalWith(), new FakeClock()]
    const ask = createYesNoPrompt({ stdin, stderr: { isTTY: true, write: () => true } }, time, () => job)!
    const asked = ask('?', ifUnanswered)
    const nextTurn = () => new Promise((resolve) => setImmediate(resolve))
    if (typed === END) stdin.end()
    else stdin.write(typed)
    await nextTurn()
    await time.advance(waitMs)
    assert.equal(await Promise.race([asked, nextTurn()]), expected, `${job}, ${ifUnanswered}, ${waitMs} ms`)
    if (expected !== undefined) assert.equal(stdin.listenerCount('data'), 0)
  }
})
