import assert from 'node:assert/strict'
import { test } from 'node:test'
import { FakeClock } from '#foundation/env/testing/fake-clock.ts'
import type { CliContext } from '../cli-context.ts'
import { ProgressLine, type WorkDone } from './progress-line.ts'
import { StatusLine } from './status-line.ts'

function start(read: () => WorkDone, isTerminal = true) {
  const time = new FakeClock()
  const shown: string[] = []
  const progress = isTerminal ? (text: string) => void shown.push(text) : undefined
  const line = new ProgressLine({ env: { clock: time, timers: time } as unknown as CliContext['env'], progress }, read)
  return { time, shown, line }
}

test('a long command shows its share and the time left, or else its running time, and erases the line', async () => {
  const reports = [{ text: '1 record', share: 0.1 }, { text: '2 records' }]
  const { time, shown, line } = start(() => reports.shift()!)
  await time.advance(700)
  line.end()
  await time.advance(1000)
  assert.deepEqual(shown, ['10%, 1 record; about 5 s left', '2 records; running for 1 s', ''])
})

test('a short command shows nothing, and without a terminal the progress is never read', async () => {
  const short = start(() => assert.fail('too early'))
  await short.time.advance(400)
  short.line.end()
  await short.time.advance(1000)
  assert.deepEqual(short.shown, [])
  await start(() => assert.fail('there is no terminal'), false).time.advance(1000)
})

test('the status line fits the terminal, and is erased only if it shows something', () => {
  const written: string[] = []
  const line = new StatusLine({ columns: 5, write: (text) => written.push(text) })
  line.erase()
  line.show('abcdefgh')
  line.erase()
  line.erase()
  assert.deepEqual(written, ['\r\u001b[Kabcd', '\r\u001b[K'])
})
