import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { ASSEMBLED_MODULE, assembledModuleText } from './assemble-wasm.ts'

test('the committed WebAssembly matches its source', () => {
  const message = 'run: node tools/build/assemble-wasm.ts'
  assert.equal(readFileSync(ASSEMBLED_MODULE, 'utf8'), assembledModuleText(), message)
})
