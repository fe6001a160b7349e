// Compaction of aborted records and markers, on a real store.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asOffset } from '#foundation/base/brand.ts'
import * as header from '#foundation/records/batch-header.ts'
import { markerAt } from '#foundation/records/markers.ts'
import { recordsOf } from '#foundation/records/read.ts'
import { compactOnce } from '../compaction/compaction.ts'
import type { CompactionOptions } from '../compaction/pass.ts'
import { append, COMPACTION_NOW, CompactionTestMachine, sealSegments } from '../testing/compactable.ts'
import { NOW_MS } from '../testing/fixture.ts'
import { dataBatch, markerBatch } from '../testing/transactional.ts'
import { abortedTransactionsInChunks } from './aborted-set.ts'

const ABORTED = [{ producerId: 2, firstOffset: asOffset(2), lastOffset: asOffset(3) }]

test('aborted records are removed at once, and a marker one delete horizon after its last batch', async () => {
  const machine = new CompactionTestMachine()
  const log = await machine.open()
  for (const [producerId, key, committed] of [
    [1, 'a', true],
    [2, 'a', false],
    [3, 'b', true],
    [4, 'b', true],
  ] as const) {
    const producer = { producerId, producerEpoch: 0, baseSequence: 0 }
    append(log, [{ key, value: 'v' }], { producer, transactional: true })
    const marker = markerBatch(producerId, committed)
    log.append(marker, header.assignBatchOffsetsAndEpoch(marker, log.end.offset, log.end.epoch))
  }
  const last = markerBatch(5, false)
  log.append(last, header.assignBatchOffsetsAndEpoch(last, log.end.offset, log.end.epoch))
  await sealSegments(machine, log)
  let remembered = [4]
  const left = async (afterMs: number, other: Partial<CompactionOptions> = {}) => {
    await machine.do(
      compactOnce(log, {
        upTo: log.end.offset,
        now: COMPACTION_NOW + afterMs,
        segmentBytes: 600,
        deleteRetentionMs: 100,
        ...other,
        transactions: { abortedIn: () => ABORTED, isRemembered: (_, at) => remembered.includes(at) },
      }),
    )
    const found: string[] = []
    for (let from = asOffset(0); from < 9;) {
      const read = await machine.do((async () => log.read({ from, below: asOffset(9), maxBytes: 1 }))())
      const batch = read.chunks[0]!
      if (markerAt(batch, 0) !== undefined) {
        assert.equal([...recordsOf(batch, 0)][0]?.timestampMs, NOW_MS)
        found.push(`m${from}`)
      } else if (header.isTransactionalAt(batch, 0)) {
        found.push(header.recordCountAt(batch, 0) > 0 ? `r${from}` : `e${from}`)
      }
      from = read.next
    }
    return found.join(' ')
  }
  assert.equal(await left(0), 'r0 m1 m3 e4 m5 r6 m7 m8')
  assert.equal(await left(100), 'r0 m1 m3 e4 m5 r6 m7 m8')
  assert.equal(await left(101, { tombstonesUpTo: asOffset(3) }), 'r0 m1 m3 e4 m5 r6 m7 m8')
  assert.equal(log.tombstonesRemovedBelow, 0)
  assert.equal(await left(101), 'r0 m1 e4 m5 r6 m7 m8')
  assert.equal(log.tombstonesRemovedBelow, 4)
  remembered = []
  assert.equal(await left(1000), 'r0 m1 m5 r6 m7 m8')
  assert.equal(await left(1101), 'r0 m1 r6 m7 m8')
})

test('an aborted transaction without a batch in the response is not listed', () => {
  const batch = dataBatch(2, 'committed later')
  header.putInt64(batch, header.BASE_OFFSET_FIELD_POS, 4)
  assert.deepEqual(abortedTransactionsInChunks(ABORTED, [batch]), [])
  header.putInt64(batch, header.BASE_OFFSET_FIELD_POS, 2)
  assert.deepEqual(abortedTransactionsInChunks(ABORTED, [batch]), ABORTED)
})
