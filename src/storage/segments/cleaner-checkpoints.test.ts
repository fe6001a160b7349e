// The format of `cleaner.checkpoint`. The compactor's tests cover its use.

import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { asOffset } from '../../base/brand.ts'
import { FormatError } from '../byte-io.ts'
import { decodeCleanerCheckpoints, encodeCleanerCheckpoints } from './cleaner-checkpoints.ts'

const FIXTURE = readFileSync(new URL('./fixtures/cleaner-checkpoint-v1.bin', import.meta.url))
const ENTRIES = new Map([
  [3, { cleanedTo: asOffset(2 ** 40), deleteHorizonMs: 1_700_000_000_000, fingerprint: 0xdead_beef }],
  [9, { cleanedTo: asOffset(17), deleteHorizonMs: Infinity, fingerprint: 1 }],
])

test('version 1 is read and written as it always was', () => {
  assert.deepEqual(decodeCleanerCheckpoints(FIXTURE), ENTRIES)
  assert.deepEqual(encodeCleanerCheckpoints(ENTRIES), FIXTURE)
})

test('a flipped bit or a missing end is noticed', () => {
  for (const [at, byte] of FIXTURE.entries()) {
    assert.throws(() => decodeCleanerCheckpoints(FIXTURE.with(at, byte ^ 1)), FormatError)
    assert.throws(() => decodeCleanerCheckpoints(FIXTURE.subarray(0, at)), FormatError)
  }
})
