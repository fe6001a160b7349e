import assert from 'node:assert/strict'
import { cpSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { test } from 'node:test'
import { ROOT } from '../../harness/paths.ts'
import type { PinnedSystem } from './pass.ts'
import { type PinnedResult, publishResults, summaryTable } from './report.ts'
import { isWarm, type SystemRounds } from './rounds.ts'

function systemRounds(system: PinnedSystem, rates: readonly number[], generatorShare = 0.2): SystemRounds {
  const conditions = { brokerShare: 1, compilerShare: 0, generatorShare, generatorLateMs: 0, workPerCpuSecond: 1 }
  const rounds = rates.map((recordsPerSecond) => ({ figures: { recordsPerSecond }, conditions }))
  return { system, warmUpSeconds: 5, isWarm: true, rounds }
}

const resultOf = (...systems: SystemRounds[]): PinnedResult => ({
  hardware: 'two cores',
  commit: 'abc',
  at: '2026-01-01T00:00:00Z',
  systems,
})

test('the summary has medians and ranges, marks a loss, and names doubtful figures', () => {
  const kafka = { ...systemRounds('kafka', [4000, 8000, 5000], 0.95), isWarm: false }
  const table = summaryTable({ 'produce-lz4': resultOf(systemRounds('chronik', [3000, 1000, 2500]), kafka) })
  assert.match(table, /\| 2,500 \(1,000–3,000\) \| 5,000 \(4,000–8,000\) \| \*\*0\.50\*\* \|/)
  assert.match(table, /generator may have limited.*: produce, LZ4 \(default Kafka\)\./)
  assert.match(table, /time limit in: produce, LZ4 \(default Kafka\)\./)
})

test('saving a workload replaces its rows, keeps the other workloads and the text, and publishes no flattering ratio', (t) => {
  const root = mkdtempSync(path.join(tmpdir(), 'pinned-'))
  t.after(() => rmSync(root, { recursive: true }))
  const page = 'docs/reference/benchmarks.md'
  const resultsPage = 'bench/results/pinned.md'
  for (const one of [page, resultsPage]) cpSync(path.join(ROOT, one), path.join(root, one))
  const result = (rate: number) => resultOf(systemRounds('chronik', [rate]), systemRounds('kafka', [100]))
  publishResults(root, { 'produce-lz4': result(111), 'produce-gzip': result(222) })
  publishResults(root, { 'produce-lz4': result(333), 'replicated-produce-lz4': result(444) })
  const [before = '', saved = ''] = [ROOT, root].map((directory) => readFileSync(path.join(directory, page), 'utf8'))
  assert.deepEqual(saved.match(/\d+(?= \| 100 \| \d\.\d\d \|)/g), ['333', '222'])
  assert.match(readFileSync(path.join(root, resultsPage), 'utf8'), /\| 444 \|  \|/)
  const outsideMarkers = (text: string) =>
    text.replace(/<!-- begin: written by `npm run bench -- --save.*?<!-- end -->/s, '')
  assert.equal(outsideMarkers(saved), outsideMarkers(before))

  publishResults(root, { 'produce-gzip': result(555) }, 'unpinned')
  const withUnpinned = readFileSync(path.join(root, resultsPage), 'utf8')
  assert.match(withUnpinned, /\| 222 \| 100 \|/)
  assert.match(withUnpinned, /--unpinned --save[^<]*\| 555 \| 100 \|[^<]*cores \| 1 \| 1 \|/)

  const peers = [{ ...systemRounds('release', [300]), version: '0.8.0' }, systemRounds('bare', [1200])]
  publishResults(root, { 'steady-none': resultOf(systemRounds('chronik', [600]), ...peers) }, 'steady')
  const withSteady = readFileSync(path.join(root, page), 'utf8')
  assert.match(
    withSteady,
    /--steady --save[^<]*Ratio to 0\.8\.0[^<]*\| 600 \| 300 \| 1,200 \| 2\.00 \| \*\*0\.50\*\* \|/,
  )
})

test('a broker is warm once its rate has stopped rising and its compiler is idle', () => {
  const passes = (rates: readonly number[], compilerShare = 0) =>
    rates.map((workPerCpuSecond) => ({ workPerCpuSecond, compilerShare }))
  assert.equal(isWarm(passes([100])), false)
  assert.equal(isWarm(passes([100, 120])), false)
  assert.equal(isWarm(passes([100, 120, 122], 0.4)), false)
  assert.equal(isWarm(passes([100, 120, 122])), true)
})
