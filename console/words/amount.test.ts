// Tests the human-readable form of large config values.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { ConfigEntry } from '../api/types.ts'
import { formatConfigValue } from './amount.ts'

test("the unit comes from the config's metadata or from its name", () => {
  const of = (name: string, value: string | null, unit?: ConfigEntry['unit']) =>
    formatConfigValue({ name, value, unit })
  assert.equal(of('retention.ms', '604800000'), '7 d')
  assert.equal(of('segment.bytes', '1073741824'), '1.07 GB')
  assert.equal(of('anything', '90000', 'ms'), '1 min 30 s')
  assert.equal(of('flush.messages', '9223372036854775807'), 'no limit')
  for (const value of ['-1', '12', '', 'lz4', null]) assert.equal(of('a.ms', value), undefined)
})
