// Checks that the committed generated pages are up to date.

import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { apiPage, unlistedOperations } from './api.ts'
import { configurationPage, unlistedConfigs } from './configuration.ts'
import { generatedPages } from './generate.ts'

for (const { path, text } of await generatedPages()) {
  test(`${path} is up to date (else: npm run docs)`, () => {
    assert.equal(readFileSync(join(import.meta.dirname, '../..', path), 'utf8'), text)
  })
}

test('the API page shows every path', () => {
  assert.deepEqual(unlistedOperations(apiPage()), [])
  assert.ok(unlistedOperations('').length > 15)
})

test('the configuration page shows every config', () => {
  assert.deepEqual(unlistedConfigs(configurationPage()), [])
  assert.deepEqual(unlistedConfigs('').length > 50, true)
})
