import assert from 'node:assert/strict'
import { test } from 'node:test'
import { FakeClock } from '#foundation/env/testing/fake-clock.ts'
import type { CliContext } from '#commands/cli-common/cli-context.ts'
import { QueryDisplay } from './query-display.ts'
import { ResultTable } from './result-table.ts'

function start() {
  const time = new FakeClock()
  const shown: string[] = []
  const write = async (text: string | Uint8Array): Promise<void> => void shown.push(Buffer.from(text).toString())
  const world = {
    env: { clock: time, timers: time },
    output: { write, isClosed: false },
    progress: (text: string) => shown.push(`<${text}>`),
  }
  const display = new QueryDisplay(world as unknown as CliContext, {
    format: (columns) => new ResultTable(columns, undefined),
    showsProgress: true,
    onClosed: () => assert.fail('the output is open'),
  })
  display.onColumns([{ name: 'id', type: 'BIGINT', kind: 'number' }])
  return { time, shown, display }
}

test('a slow scan shows its progress, and the rows that it has found so far', async () => {
  const { time, shown, display } = start()
  display.onProgress({ scannedRecords: 100, fetchedBytes: 30_000, offsetsDone: 100, offsetsTotal: 400 })
  await time.advance(400)
  assert.deepEqual(shown, [])
  await display.onRows([['7']])
  await time.advance(260)
  assert.deepEqual(shown.splice(0), ['<25%, scanned 100 records (30.0 kB); about 2 s left>', 'id\n 7\n'])
  await time.advance(50)
  await display.end(true)
  await time.advance(1000)
  assert.deepEqual(shown.slice(1), ['<>'])
})

test('an empty result has a header, and a failed query has none', async () => {
  for (const isComplete of [true, false]) {
    const { shown, display } = start()
    await display.end(isComplete)
    assert.deepEqual(shown, isComplete ? ['id\n'] : [])
  }
})
