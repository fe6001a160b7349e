import assert from 'node:assert/strict'
import { PassThrough } from 'node:stream'
import { test } from 'node:test'
import { HANG_MS } from '../../env/node/testing/event-loop.ts'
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
