// Which batches keep their sequences when they lose their records (law R12).

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asLeaderEpoch, asOffset } from '../../base/brand.ts'
import * as header from '../../records/batch-header.ts'
import { buildBatch } from '../../records/build.ts'
import { fillerBatch } from '../../records/filler.ts'
import { ProducerState } from '../producers/producer-state.ts'
import { compactOnce } from './compaction.ts'
import {
  append,
  COMPACTION_NOW,
  CompactionTestMachine,
  sealSegments,
  paddedRecordValue,
} from '../testing/compactable.ts'

test("a producer's last batches keep their sequences when compaction resumes after some of them", async () => {
  const machine = new CompactionTestMachine()
  const log = await machine.open()
  for (let i = 0; i < 7; i++) {
    const producer = { producerId: 4, producerEpoch: 0, baseSequence: i }
    append(log, [{ key: 'k', value: paddedRecordValue(i) }], { producer })
  }
  await sealSegments(machine, log)
  const upTo = log.end.offset
  const options = { upTo, now: COMPACTION_NOW, deleteRetentionMs: 1000, segmentBytes: 600 }
  const sequences = async (): Promise<number[]> => {
    const found: number[] = []
    for (let from = asOffset(0); from < 7;) {
      const read = await machine.do((async () => log.read({ from, below: asOffset(7), maxBytes: 1e6 }))())
      for (const bytes of read.chunks) {
        for (const at of header.batchPositionsIn(bytes)) {
          if (header.producerIdAt(bytes, at) === 4) found.push(header.baseSequenceAt(bytes, at))
        }
      }
      from = read.next
    }
    return found
  }
  await machine.do(compactOnce(log, { ...options, dirtyFrom: asOffset(5) }))
  assert.deepEqual((await sequences()).slice(-5), [2, 3, 4, 5, 6])
  await machine.do(compactOnce(log, options))
  assert.deepEqual(await sequences(), [2, 3, 4, 5, 6])
})

/** Compacts batches of [producer id, key], and returns the offsets of those that still name their producer. */
async function retained(
  batches: readonly (readonly [number, string])[],
  { expiredTo = 0, committedTo = Infinity, savesSnapshot = true, unsealed = [] as number[] },
): Promise<number[]> {
  const machine = new CompactionTestMachine()
  const log = await machine.open()
  const state = new ProducerState()
  const observe = (producerId: number, offset: number) => {
    const producer = { producerId, producerEpoch: 0, baseSequence: offset }
    const batch = buildBatch([{ key: null, value: null, timestampMs: 0 }], { producer })
    header.assignBatchOffsetsAndEpoch(batch, asOffset(offset), log.end.epoch)
    state.observe(batch, 0, offset)
    return producer
  }
  for (const [i, [id, key]] of batches.entries()) append(log, [{ key, value: 'v' }], { producer: observe(id, i) })
  for (const [i, id] of unsealed.entries()) observe(id, 1_000 + i)
  state.expire(expiredTo, 1)
  await sealSegments(machine, log)
  const producers = {
    sequencesNeededFrom: (id: number) => state.sequencesNeededFrom(id, asOffset(Math.min(committedTo, 2_000))),
    ensureSnapshotCovers: () => Promise.resolve(savesSnapshot),
  }
  const below = log.end.offset
  await machine.do(
    compactOnce(log, { upTo: below, now: 0, deleteRetentionMs: 0, segmentBytes: 1e6, memoryBytesMax: 1, producers }),
  )
  const read = await machine.do((async () => log.read({ from: asOffset(0), below, maxBytes: 1e6 }))())
  const bytes = Buffer.concat(read.chunks)
  const named = [...header.batchPositionsIn(bytes)].filter((at) => header.producerIdAt(bytes, at) >= 0)
  return named.map((at) => header.baseOffsetAt(bytes, at))
}

const overwrites = (...ids: number[]) => ids.map((id) => [id, 'last'] as const)

test('an expired producer leaves no batch, once a snapshot has passed it', async () => {
  assert.deepEqual(await retained(overwrites(1, 2, 3), { expiredTo: 2 }), [2])
  assert.deepEqual(await retained(overwrites(1, 2, 3), { expiredTo: 2, savesSnapshot: false }), [0, 1, 2])
})

test('an expired producer with a live record keeps its last sequence', async () => {
  assert.deepEqual(await retained([[1, 'live'], ...overwrites(1, 2)], { expiredTo: 3 }), [0, 1])
})

test("only committed batches take the place of a producer's earlier ones", async () => {
  const unsealed = [1, 1, 1, 1, 1]
  assert.deepEqual(await retained(overwrites(1, 1), { unsealed }), [])
  assert.deepEqual(await retained(overwrites(1, 1), { unsealed, committedTo: 1_004 }), [0, 1])
})

test('a snapshot omits an expired producer whose later batches may have reached this replica as a filler', () => {
  const state = new ProducerState()
  const producer = { producerId: 1, producerEpoch: 0, baseSequence: 0 }
  state.observe(buildBatch([{ key: null, value: null, timestampMs: 0 }], { producer }), 0, 0)
  state.expire(1, 1)
  assert.equal([...state.snapshotEntries()].length, 1)
  state.observe(fillerBatch(asOffset(1), asOffset(1), asLeaderEpoch(1)), 0, 0)
  assert.equal([...state.snapshotEntries()].length, 0)
})

test('a producer keeps five batches, however many producers came before it', async () => {
  const batches = overwrites(...Array(40).keys(), ...Array<number>(20).fill(99))
  assert.deepEqual(await retained(batches, { expiredTo: 40, committedTo: 0 }), [55, 56, 57, 58, 59])
})
