// A verification fails exactly if the restore would fail, or might bring back deleted keys.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { PointInTimeBackupView, readRangeWithCrc } from '#side-processes/backup/open-backup.ts'
import { CutBackup } from '#side-processes/backup/testing/cut-backup.ts'
import { MemoryStore } from '#side-processes/backup/testing/memory-store.ts'
import { piecesOf } from '#side-processes/backup/testing/pieces.ts'
import { openWriter, writeChunk } from '#side-processes/backup/testing/written-backup.ts'
import { testRecordRange } from '#side-processes/cluster-reader/testing/ranges.ts'
import { topicsLackingTombstones } from '#side-processes/backup/topic-cleanup.ts'
import { verifyBackup } from '#side-processes/backup/verify.ts'
import { asLeaderEpoch, asOffset } from '#foundation/base/brand.ts'
import { copiedBatchesProblem } from '#foundation/records/copied-batches.ts'
import { fillerBatch } from '#foundation/records/filler.ts'
import { DamagedPiece } from './batch-write-builder.ts'
import { PartitionRestore } from './partition-restore.ts'

async function isRestorable(store: MemoryStore, backup: PointInTimeBackupView): Promise<boolean> {
  const [stored] = (await piecesOf(backup, 'all')).values()
  const partition = new PartitionRestore({ topic: 'orders', partition: 0 }, stored)
  for (const piece of stored!.pieces) partition.take(piece, await readRangeWithCrc(store, piece))
  partition.endRead()
  try {
    const { parts, to } = partition.nextWrite(Infinity)
    return copiedBatchesProblem(Buffer.concat(parts), 0) === undefined && to === partition.end
  } catch (error) {
    if (error instanceof DamagedPiece) return false
    throw error
  }
}

test('a verification and a restore agree on overlapping and corrupt batches', async () => {
  const kind = fc.constantFrom('records', 'records', 'filler', 'flipped')
  const piece = fc.record({ kind, rewind: fc.constantFrom(0, 0, 1, 4), shift: fc.constantFrom(0, 0, -1, 1) })
  await fc.assert(
    fc.property(fc.array(piece, { minLength: 1, maxLength: 3 }), async (pieces) => {
      const store = new MemoryStore()
      const writer = await openWriter(store)
      let to = 0
      for (const one of pieces) {
        const from = Math.max(0, to - one.rewind)
        const base = Math.max(0, from + one.shift)
        to = from + 3
        const { batches: records } = testRecordRange(base, to)
        const filler = fillerBatch(asOffset(base), asOffset(to - 1), asLeaderEpoch(3))
        const batches = { records, filler, flipped: records.with(70, records[70]! ^ 1) }[one.kind]
        await writeChunk(writer, [{ ...testRecordRange(from, to), batches }])
      }
      const backup = (await PointInTimeBackupView.open(store, { backup: 'test' }))!
      const { problems } = await verifyBackup(store, backup, {})
      assert.equal(problems.length === 0, await isRestorable(store, backup))
    }),
    { numRuns: 300 },
  )
})

test('a topic is named if its recopy is unproven, or an earlier version read holes after a long pause', async () => {
  const topicDefaults = new Map(Object.entries({ 'cleanup.policy': 'compact', 'delete.retention.ms': '5000' }))
  const cases = [
    [0, {}, []],
    [5000, {}, ['orders']],
    [5000, { anchor: { offset: 3, crc: 1 } }, []],
    [0, { isUnproven: true }, ['orders']],
  ] as const
  for (const [pauseMs, facts, expected] of cases) {
    const backup = new CutBackup()
    backup.take(testRecordRange(0, 2))
    await backup.write()
    await backup.time.advance(pauseMs)
    backup.take({ ...testRecordRange(3, 4), from: 2, ...facts })
    const view = await backup.write()
    const partitions = (await view.partitions('all')).values()
    assert.deepEqual(topicsLackingTombstones({ topicDefaults }, await view.metadata(), partitions), expected)
  }
})
