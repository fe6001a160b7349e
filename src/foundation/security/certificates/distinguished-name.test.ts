import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { certificateSubjectOf } from './distinguished-name.ts'

test('distinguished names match those that Java produces for the same certificates', () => {
  const lines = readFileSync(join(import.meta.dirname, '..', 'fixtures', 'subjects.tsv'), 'utf8')
  const rows = lines.trimEnd().split('\n')
  assert.ok(rows.length >= 6)
  for (const row of rows) {
    const [certificate = '', name] = row.split('\t')
    assert.equal(certificateSubjectOf(Buffer.from(certificate, 'base64')), name)
  }
})
