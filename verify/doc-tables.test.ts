import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { PAGES, regenerateDocTables } from './doc-tables.ts'

test('the tables in the docs are up to date (else: npm run docs)', () => {
  for (const page of PAGES.map((path) => readFileSync(path, 'utf8'))) assert.equal(page, regenerateDocTables(page))
})
