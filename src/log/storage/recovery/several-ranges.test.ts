// Tests the verification of a whole log, and the repair of one damaged range among several (law R5).

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { summarizeBatches } from '#foundation/records/batch-header.ts'
import { fillerBatch } from '#foundation/records/filler.ts'
import { asLeaderEpoch, asOffset } from '#foundation/base/brand.ts'
import { testBatch } from '../testing/batches.ts'
import { appendTestBatch, createTestLog, StoreTestMachine } from '../testing/world.ts'

/** A log of three segments. `rot` corrupts a segment's first batch on the disk, but not in the page cache. */
async function storedLog() {
  const world = new StoreTestMachine()
  const log = createTestLog(await world.open())
  const sent = Array.from({ length: 40 }, () => appendTestBatch(log, 1000))
  await world.pass(500)
  const bases = log.segments().map(({ baseOffset }) => baseOffset)
  const rot = (base: number): void =>
    world.host.files.file(`/data/logs/a.1/${String(base).padStart(20, '0')}.log`, 'open').rot(500, 0)
  return { world, log, sent, bases, rot }
}

test('a verification finds decay that the page cache hides, up to the active segment', async () => {
  const { world, log, sent, bases, rot } = await storedLog()
  assert.equal(await world.do(log.verify()), true)
  const last = bases.at(-1)!
  rot(last)
  assert.deepEqual(await world.read(log), Buffer.concat(sent))
  assert.deepEqual([await world.do(log.verify()), log.damage], [false, { from: last, to: last + 1 }])
})

test('a verification ignores what retention removes meanwhile', async () => {
  const { world, log, bases, rot } = await storedLog()
  rot(0)
  const verifying = log.verify()
  log.advanceLogStart(bases[1]!)
  assert.equal(await world.do(verifying), true)
})

for (const copy of ['the same', 'a compacted', 'a larger'] as const) {
  const isSame = copy === 'the same'
  test(`a later range is repaired first from ${copy} batch, which ${isSame ? 'keeps' : 'discards'} the transaction index`, async () => {
    const { world, log, sent, bases, rot } = await storedLog()
    const later = bases[1]!
    for (const base of [later, 0]) {
      rot(base)
      await world.do(log.verify())
    }
    assert.deepEqual(
      log.damagedRanges.map(({ from }) => from),
      [0, later],
    )
    const bytes = {
      'the same': sent[later]!,
      'a compacted': fillerBatch(later, later, asLeaderEpoch(1)),
      'a larger': testBatch({ baseOffset: later, epoch: 1, payloadBytes: 2000 }),
    }[copy]
    const { generation } = log.txnIndex
    assert.equal(await world.do(log.repair(bytes, summarizeBatches(bytes))), later + 1)
    assert.deepEqual(log.damagedRanges, [{ from: asOffset(0), to: 1 }])
    assert.equal(log.txnIndex.generation > generation, !isSame)
  })
}
