// The generated pages are what the tables give.

import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { apiPage, unlistedOperations } from './api.ts'
import { configurationPage, unlisted } from './configuration.ts'
import { generatedPages } from './generate.ts'

for (const { path, text } of await generatedPages()) {
  test(`${path} is up to date (else: npm run docs)`, () => {
    assert.equal(readFileSync(join(import.meta.dirname, '../..', path), 'utf8'), text)
  })
}

test('the page of the API shows every path', () => {
  assert.deepEqual(unlistedOperations(apiPage()), [])
  assert.ok(unlistedOperations('').length > 15)
})

test('the configuration page shows every config', () => {
  assert.deepEqual(unlisted(configurationPage()), [])
  assert.deepEqual(unlisted('').length > 50, true)
})
