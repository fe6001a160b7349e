// Checks the table of readers, the seeds' coverage of it, and that its judge can fail.

import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { Prng } from '#foundation/env/sim/prng.ts'
import { ROOT } from '../../../../harness/paths.ts'
import { Account, WHOLE_TOPIC } from './account.ts'
import { LogModel } from './log-model.ts'
import { drawReadersPlan, PAIRS, ROW_SETS } from './plan.ts'
import { ALWAYS_EXACT, atEveryLoss, type Cells, EVENTS, TELLS_OF_EVERY_GAP } from './row.ts'
import { DRIVEN_ROWS, ROWS } from './table.ts'

const plansOf = (count: number) => Array.from({ length: count }, (_, i) => drawReadersPlan(i + 1, new Prng(`${i}`), {}))

test('what stands for a row that the simulation does not drive exists', () => {
  assert.equal(new Set(ROWS.map(({ name }) => name)).size, ROWS.length)
  for (const row of ROWS) {
    for (const evidence of row.kind === 'referred' ? row.evidence : []) {
      const isThere =
        'row' in evidence
          ? DRIVEN_ROWS.some(({ name }) => name === evidence.row)
          : readFileSync(join(ROOT, evidence.file), 'utf8').includes(evidence.test)
      assert.ok(isThere, `${row.name}: ${JSON.stringify(evidence)}`)
    }
  }
})

test('consecutive seeds run every row through every pair of events, and every life through every event', () => {
  const triples = plansOf(PAIRS.length * ROW_SETS.length).flatMap(({ pair, events, rows }) => {
    assert.ok(events.indexOf(pair![0]) < events.lastIndexOf(pair![1]) && events.includes(pair![0]))
    return rows.map(({ row }) => `${row.name}, ${pair!.join()}`)
  })
  assert.equal(new Set(triples).size, DRIVEN_ROWS.length * PAIRS.length)
  const lives = plansOf(1_000).flatMap(({ events, rows }) =>
    events.flatMap((event) => rows.map(({ row, life }) => `${row.name}, ${life}, ${event}`)),
  )
  const allLives = DRIVEN_ROWS.reduce((sum, row) => sum + (row.kind === 'reader' ? row.lives.length : 1), 0)
  assert.equal(new Set(lives).size, allLives * EVENTS.length)
})

/** A reader of one partition that has read `abc`. */
function afterReading(cells: Cells) {
  const [model, clock] = [new LogModel(), { nowMs: 0 }]
  const account = new Account(model, cells, clock)
  const store = (values: string, logStart = 0) => model.extend([{ logStart, values: values.slice(logStart).split('') }])
  const read = (from: number): void => account.receiveOnce(model.records.slice(from))
  const restore = (values: string): void => {
    const offset = model.replace(0, values.split(''), { event: 'older snapshot', atMs: ++clock.nowMs })
    account.onReplaced('older snapshot', { partition: 0, offset }, false)
  }
  store('abc')
  read(0)
  return { account, store, read, restore, verdict: () => (account.findFault() ?? account.findDebt())?.name }
}

test('the judge finds a skip after a loss, and allows only the repeats that the loss explains', () => {
  const { store, read, restore, verdict } = afterReading(ALWAYS_EXACT)
  restore('a')
  store('axyz')
  read(3)
  assert.equal(verdict(), 'record-skipped')
  restore('abc')
  read(1)
  assert.equal(verdict(), undefined)
  read(2)
  assert.equal(verdict(), 'record-repeated')
})

test('the judge wants trimmed and lost records reported, and nothing else', () => {
  const { account, store, read, verdict } = afterReading(TELLS_OF_EVERY_GAP)
  store('abcdef')
  store('abcdef', 5)
  account.onTrim()
  read(5)
  account.missed(1)
  assert.equal(verdict(), 'gap-unreported')
  account.missed(1)
  assert.equal(verdict(), undefined)
  const lost = afterReading(TELLS_OF_EVERY_GAP)
  lost.restore('a')
  assert.equal(lost.verdict(), 'gap-unreported')
  lost.account.toldOfChange()
  assert.equal(lost.verdict(), undefined)
  const intact = afterReading(TELLS_OF_EVERY_GAP)
  intact.account.toldOfChange()
  assert.equal(intact.verdict(), 'reader-stopped')
})

test('the judge wants a stop exactly where the cell says so, and the model notices a changed log', () => {
  const { account, store, restore, verdict } = afterReading({ ...ALWAYS_EXACT, ...atEveryLoss('stops') })
  account.stopped(new Map([[WHOLE_TOPIC, 'too early']]))
  assert.equal(verdict(), 'reader-stopped')
  account.stopped(new Map())
  restore('a')
  assert.equal(verdict(), 'gap-unreported')
  account.stopped(new Map([[0, 'diverged']]))
  assert.equal(verdict(), undefined)
  assert.match(store('x')!, /partition 0 has x/)
})
