import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { childProcessEnvironment } from '../../harness/program.ts'
import { batchesFor, readCoverage } from './coverage.ts'

const SOURCE = `
type Größe = '→' | number
function called(size: Größe): number {
  if (size === 1 && taken) return 1
  return size === 2 && skipped ? 2 : 3
}
const uncalled = (): boolean => never
const taken = false
called(1)
`

test('a mutant is tried with the tests that run its code, the likely killer first and the slow ones last', (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'chronik-coverage-'))
  t.after(() => rmSync(folder, { recursive: true }))
  writeFileSync(join(folder, 'a.mts'), SOURCE)
  const env = childProcessEnvironment({ NODE_V8_COVERAGE: join(folder, 'coverage') })
  execFileSync(process.execPath, ['a.mts'], { cwd: folder, env })
  const scripts = readCoverage(join(folder, 'coverage'), ['a.mts'])
  const profiles = [
    { file: 'slow', cpuMs: 9000, scripts },
    { file: 'fast', cpuMs: 200, scripts },
    { file: 'also fast', cpuMs: 300, scripts },
    { file: 'unrelated', cpuMs: 200, scripts: [] },
    { file: 'beside', cpuMs: 1000, scripts },
  ]
  const batchesAt = (text: string) =>
    batchesFor({ path: 'a.mts', position: SOURCE.indexOf(text) }, profiles, (file) => file === 'beside')
  for (const text of ['size === 1', 'taken)', 'size === 2']) {
    assert.deepEqual(batchesAt(text), [
      { files: ['beside'], cpuLimitMs: 9000 },
      { files: ['fast', 'also fast'], cpuLimitMs: 7000 },
      { files: ['slow'], cpuLimitMs: 41_000 },
    ])
  }
  for (const text of ['return 1', 'skipped', 'never']) assert.deepEqual(batchesAt(text), [])
})
