// Tests that an invalid formation status is rejected with the reason.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { decodeFormationStatus, encodeFormationStatus, type FormationStatus } from './formation-status.ts'

const STATUS: FormationStatus = {
  version: 1,
  peers: '1@a:1',
  lost: false,
  formed: { clusterId: 'c', voters: [[1, 'd1']] },
  whole: true,
  replaced: ['d1+1.x'],
  asks: 'd2+1.y',
}

test('a status round-trips', () => {
  for (const status of [STATUS, { ...STATUS, formed: null, replaced: [], asks: null }]) {
    assert.deepEqual(decodeFormationStatus(encodeFormationStatus(status)), status)
  }
})

test('each field is checked', () => {
  const wrong = [
    [{ replaced: 'd1+1.x' }, /field "replaced" is invalid/],
    [{ replaced: [7] }, /field "replaced" is invalid/],
    [{ replaced: {} }, /field "replaced" is invalid/],
    [{ asks: 7 }, /field "asks" is invalid/],
    [{ whole: 1 }, /field "whole" is invalid/],
    [{ lost: 1 }, /field "lost" is invalid/],
  ] as const
  for (const [fields, why] of wrong) {
    const body = new TextEncoder().encode(JSON.stringify({ ...STATUS, ...fields }))
    assert.throws(() => decodeFormationStatus(body), why)
  }
})
