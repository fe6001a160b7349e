// Law R1: what a truncation leaves must be a log.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asLeaderEpoch, asLocalStart, asOffset } from '../../base/brand.ts'
import { EpochTable } from '../../base/epoch-table.ts'
import { checkCut } from './log-checks.ts'
import { position } from '../testing/world.ts'

/** Epoch 1 from 0 to 4, epoch 2 to 6, epoch 4 to 9. Its bytes begin at 2. */
const log = {
  logStart: asOffset(0),
  localStart: asLocalStart(2),
  end: position(4, 9),
  epochs: new EpochTable(
    [
      [1, 0],
      [2, 4],
      [4, 6],
    ].map(([epoch, start]) => ({ epoch: asLeaderEpoch(epoch!), start: asOffset(start!) })),
  ),
}

test('a truncation names a position that the log holds and has the bytes up to', () => {
  for (const [epoch, offset] of [
    [1, 2],
    [1, 4],
    [2, 4],
    [2, 6],
    [4, 6],
    [4, 9],
  ] as const) {
    checkCut(log, position(epoch, offset))
  }
  const refused = [
    [1, 1, /below the local start/],
    [4, 10, /above the end/],
    [1, 5, /epoch 1 ended before 5/],
    [2, 3, /epoch 2 starts after 3/],
    [3, 7, /epoch 3 ended before 7/],
  ] as const
  for (const [epoch, offset, why] of refused) {
    assert.throws(() => checkCut(log, position(epoch, offset)), why)
  }
})
