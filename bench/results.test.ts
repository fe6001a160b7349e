import assert from 'node:assert/strict'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterEach, beforeEach, test } from 'node:test'
import { median, improvementRatio } from './figures.ts'
import { writeReport } from './report.ts'
import { BenchResults, type BenchRound } from './results.ts'
import type { SystemName } from './systems/systems.ts'
import { workloads } from './workloads/workloads.ts'

const circumstances = { hardware: 'two cores', warmupSeconds: 1, seconds: 2, backlogMegabytes: 3 }
let directory = ''

beforeEach(() => {
  directory = mkdtempSync(path.join(tmpdir(), 'results-'))
})
afterEach(() => rmSync(directory, { recursive: true }))

function round(number: number, system: SystemName, megabytesPerSecond: number): BenchRound {
  return {
    round: number,
    system,
    commit: 'abc',
    at: '2026-01-01T00:00:00Z',
    figures: { megabytesPerSecond, p99Ms: 1000 / megabytesPerSecond },
    limits: { diskMegabytesPerSecond: 500, loopbackMegabytesPerSecond: 4000 },
    busyCores: 1,
  }
}

test('an interrupted run keeps its results, and refuses to mix them with those of other conditions', () => {
  new BenchResults(directory, circumstances).add('w1-16k', round(1, 'chronik', 10))
  const again = new BenchResults(directory, circumstances)
  assert.equal(again.has('w1-16k', 1, 'chronik'), true)
  assert.equal(again.has('w1-16k', 1, 'kafka'), false)
  assert.equal(again.has('w1-16k', 2, 'chronik'), false)
  assert.throws(() => new BenchResults(directory, { ...circumstances, seconds: 30 }), /circumstances/)
})

test('a ratio above 1 means that Chronik is better, whether higher or lower values win', () => {
  assert.equal(improvementRatio('megabytesPerSecond', 30, 10), 3)
  assert.equal(improvementRatio('p99Ms', 10, 30), 3)
  assert.equal(median([4, 1, 3, 2]), 2.5)
})

test('the report shows medians, spread, ratios, limits and a plot', () => {
  const results = new BenchResults(directory, circumstances)
  for (const [i, value] of [30, 60, 45].entries()) results.add('w1-16k', round(i, 'chronik', value))
  for (const [i, value] of [15, 14, 16].entries()) results.add('w1-16k', round(i, 'kafka-flush', value))
  writeReport(results, workloads)
  const page = readFileSync(path.join(directory, 'report.md'), 'utf8')
  assert.match(page, /\| produce throughput, MB\/s \| 45\.0 \(30\.0 to 60\.0\) \| 15\.0 \(14\.0 to 16\.0\) \| 3\.00 \|/)
  assert.match(page, /raw disk: 500 MB\/s/)
  assert.match(readFileSync(path.join(directory, 'w1-16k.svg'), 'utf8'), /Kafka with fsync/)
})
