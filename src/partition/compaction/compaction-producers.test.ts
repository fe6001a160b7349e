// Which batches keep their sequences when a compaction resumes after running out of memory for keys.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asOffset } from '../../base/brand.ts'
import * as header from '../../records/batch-header.ts'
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
