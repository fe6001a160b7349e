// Tests that restore writes continue at the log end without a gap, even if offsets are missing from the backup.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { asLeaderEpoch, asOffset } from '#foundation/base/brand.ts'
import { testRecordRange } from '#side-processes/cluster-reader/testing/ranges.ts'
import { baseOffsetAt, batchPositionsIn, nextOffsetAt, recordCountAt } from '#foundation/records/batch-header.ts'
import { fillerBatch } from '#foundation/records/filler.ts'
import { DamagedPiece } from './batch-write-builder.ts'
import { PartitionRestore } from './partition-restore.ts'

interface Given {
  readonly from: number
  readonly to: number
  readonly batches: readonly Uint8Array[]
}

function partitionOf(given: readonly Given[], { logStart = 0, next = 0 } = {}): PartitionRestore {
  const pieces = given.map(({ from, to, batches }) => {
    const bytes = Buffer.concat(batches)
    const place = { object: 'a chunk', at: 0, crc: 0, maxTimestampMs: 0 }
    return { piece: { ...place, from, to, bytes: bytes.length }, bytes }
  })
  const end = Math.max(next, given.at(-1)?.to ?? 0)
  const partition = new PartitionRestore(
    { topic: 'orders', partition: 0 },
    { logStart, next: end, isTransactional: false },
  )
  for (const { piece, bytes } of pieces) partition.take(piece, bytes)
  partition.endRead()
  return partition
}

/** Sends everything in writes of `bytesMax`. Returns the batches that have records, as `first-last`. */
function sendAll(partition: PartitionRestore, bytesMax: number): { sent: string[]; batches: number } {
  const sent: string[] = []
  let batches = 0
  for (let next = 0; !partition.isFull;) {
    const cut = partition.nextWrite(bytesMax)
    assert.equal(cut.from, next)
    for (const part of cut.parts) {
      for (const at of batchPositionsIn(part)) {
        batches += 1
        assert.equal(baseOffsetAt(part, at), next)
        next = nextOffsetAt(part, at)
        if (recordCountAt(part, at) > 0) sent.push(`${baseOffsetAt(part, at)}-${next - 1}`)
      }
    }
    assert.ok(cut.to === next && next > cut.from)
    partition.reached(next)
  }
  return { sent, batches }
}

const records = (from: number, to: number): Uint8Array => testRecordRange(from, to).batches

test('gaps are filled for any batch layout and any write size', async () => {
  const lengths = fc.array(fc.record({ gap: fc.nat(3), count: fc.integer({ min: 1, max: 4 }) }), { maxLength: 12 })
  await fc.assert(
    fc.property(lengths, fc.nat(2), fc.integer({ min: 1, max: 500 }), (given, tail, bytesMax) => {
      let next = 0
      const wanted: string[] = []
      const pieces = given.map(({ gap, count }) => {
        const [piece, from, to] = [next, next + gap, next + gap + count]
        next = to
        wanted.push(`${from}-${to - 1}`)
        return { from: piece, to, batches: [records(from, to)] }
      })
      const partition = partitionOf(pieces, { next: next + tail })
      assert.deepEqual(sendAll(partition, bytesMax).sent, wanted)
    }),
  )
})

test('a log that starts far above offset 0 needs few filler batches', () => {
  const start = 2 ** 41 + 5
  const piece = { from: start, to: start + 3, batches: [records(start, start + 3)] }
  const { sent, batches } = sendAll(partitionOf([piece], { logStart: start }), 10_000)
  assert.deepEqual(sent, [`${start}-${start + 2}`])
  assert.ok(batches < 1100, `${batches}`)
  assert.deepEqual(sendAll(partitionOf([], { logStart: 7, next: 7 }), 100), { sent: [], batches: 1 })
})

test('the replacements of lost records are sent, and the lost records are not', () => {
  const before = { from: 0, to: 2, batches: [records(0, 2), records(2, 5)] }
  const after = { from: 2, to: 4, batches: [records(2, 3), records(3, 4)] }
  assert.deepEqual(sendAll(partitionOf([before, after]), 1000).sent, ['0-1', '2-2', '3-3'])
})

test('a filler may start below the log end, but a batch with records that does so is damage', () => {
  const filler = fillerBatch(asOffset(1), asOffset(5), asLeaderEpoch(1))
  const joined = { from: 2, to: 7, batches: [filler, records(6, 7)] }
  const first = { from: 0, to: 2, batches: [records(0, 2)] }
  assert.deepEqual(sendAll(partitionOf([first, joined]), 1000).sent, ['0-1', '6-6'])
  const within = { from: 2, to: 4, batches: [records(1, 4)] }
  assert.throws(() => sendAll(partitionOf([first, within]), 1000), DamagedPiece)
})
