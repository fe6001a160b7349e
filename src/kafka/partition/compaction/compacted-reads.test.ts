// Reads from a compacted and trimmed log. From any offset, each response has a record that is new to the consumer, so it reaches the
// end however it advances its position. Many clients cannot advance past a response without records.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { asLeaderEpoch, asOffset } from '#foundation/base/brand.ts'
import * as header from '#foundation/records/batch-header.ts'
import { recordsOf } from '#foundation/records/read.ts'
import type { StoredLog } from '#log/storage/store.ts'
import { compactOnce } from './compaction.ts'
import { type PartitionFetchResult, readForFetch, type PartitionFetchSources } from '../fetch.ts'
import {
  append,
  COMPACTION_NOW,
  CompactionTestMachine,
  sealSegments,
  paddedRecordValue,
} from '../testing/compactable.ts'
import { fetchRequestAt } from '../testing/partition-requests.ts'

/** Wraps the log as a leader that has committed everything below `highWatermark`. */
function led(log: StoredLog, highWatermark = log.end.offset): PartitionFetchSources {
  const { logStart, localStart, epochs } = log
  return {
    log: {
      logStart,
      localStart,
      logEnd: log.end,
      epochs,
      highWatermark,
      role: { kind: 'leader', epoch: asLeaderEpoch(1), established: true },
      read: (request) => log.read(request),
      readBarrier: () => assert.fail('nobody asks beyond the end'),
    },
    older: undefined,
    stable: { readableEnd: highWatermark, hasFailed: false, load: () => Promise.resolve(), abortedOf: () => [] },
  }
}

/** The records that a client takes from a response: those at or after its fetch offset. */
function read({ records }: PartitionFetchResult, from: number) {
  const offsets: number[] = []
  let behind = from
  for (const chunk of records?.chunks ?? []) {
    for (const place of header.batchPositionsIn(chunk)) {
      for (const { offset } of recordsOf(chunk, place)) if (offset >= from) offsets.push(offset)
      behind = header.nextOffsetAt(chunk, place)
    }
  }
  return { offsets, behind }
}

interface Reading {
  readonly log: StoredLog
  readonly from: number
  readonly maxBytes: number
  /** Some clients continue after the last record, others after the last batch. */
  readonly goesOnBehind: 'record' | 'batch'
}

/** All offsets that a client receives until it is caught up. */
async function readToEnd(machine: CompactionTestMachine, reading: Reading): Promise<number[]> {
  const { log, maxBytes, goesOnBehind } = reading
  const found: number[] = []
  for (let { from } = reading; ;) {
    const answer = await machine.do(Promise.resolve(readForFetch(led(log), fetchRequestAt(from, { maxBytes }))))
    assert.equal(answer.error, 0)
    const { offsets, behind } = read(answer, from)
    const last = offsets.at(-1)
    if (last === undefined) {
      assert.equal(answer.records?.bytes ?? 0, 0, `nothing new in the answer from ${from}`)
      assert.equal(answer.records?.next ?? from, log.end.offset, 'it waits only at the end')
      return found
    }
    found.push(...offsets)
    from = goesOnBehind === 'record' ? last + 1 : behind
  }
}

async function compact(machine: CompactionTestMachine, log: StoredLog): Promise<void> {
  const upTo = log.end.offset
  const options = { upTo, now: COMPACTION_NOW, deleteRetentionMs: 1, segmentBytes: 600 }
  assert.notEqual((await machine.do(compactOnce(log, options))).kind, 'interrupted')
}

test('a consumer reaches the end from every offset, whatever was compacted and trimmed', async () => {
  const entry = fc.record({
    key: fc.constantFrom('a', 'b', 'c'),
    value: fc.option(fc.string({ maxLength: 200 }), { nil: null }),
    timestampMs: fc.constantFrom(0, COMPACTION_NOW),
  })
  const batches = fc.array(fc.array(entry, { minLength: 1, maxLength: 4 }), { minLength: 1, maxLength: 25 })
  const given = fc.record({
    batches,
    codec: fc.constantFrom('none' as const, 'lz4' as const),
    idempotent: fc.boolean(),
    trim: fc.double({ min: 0, max: 1, noNaN: true }),
    trimFirst: fc.boolean(),
    maxBytes: fc.constantFrom(1, 300, 1_000_000),
  })
  await fc.assert(
    fc.property(given, async (how) => {
      const machine = new CompactionTestMachine()
      const log = await machine.open()
      for (const [i, entries] of how.batches.entries()) {
        const producer = { producerId: 4, producerEpoch: 0, baseSequence: i }
        append(log, entries, { codec: how.codec, ...(how.idempotent ? { producer } : {}) })
      }
      await sealSegments(machine, log)
      const trim = (): void => log.advanceLogStart(asOffset(Math.floor(how.trim * log.end.offset)))
      if (how.trimFirst) trim()
      await compact(machine, log)
      if (!how.trimFirst) trim()
      await machine.settle()
      const all = await kept(machine, log)
      for (let from: number = log.logStart; from <= log.end.offset; from++) {
        const wanted = all.filter((offset) => offset >= from)
        for (const goesOnBehind of ['record', 'batch'] as const) {
          const { maxBytes } = how
          const found = await readToEnd(machine, { log, from, maxBytes, goesOnBehind })
          assert.deepEqual(found, wanted, `from ${from}, on behind the last ${goesOnBehind}`)
        }
      }
      machine.host.kill()
    }),
    { numRuns: process.env['EXHAUSTIVE_TESTS'] === undefined ? 12 : 40 },
  )
})

/** The offsets of the records that the store still has. */
async function kept(machine: CompactionTestMachine, log: StoredLog): Promise<number[]> {
  const found: number[] = []
  for (let from = log.logStart; from < log.end.offset;) {
    const stored = await machine.do((async () => log.read({ from, below: log.end.offset, maxBytes: 1 }))())
    for (const chunk of stored.chunks) {
      for (const place of header.batchPositionsIn(chunk)) {
        for (const { offset } of recordsOf(chunk, place)) {
          if (offset >= log.logStart) found.push(offset)
        }
      }
    }
    from = stored.next
  }
  return found
}

test('if no record is left below the high watermark, the consumer waits there', async () => {
  const machine = new CompactionTestMachine()
  const log = await machine.open()
  for (let i = 0; i < 12; i++) append(log, [{ key: 'k', value: paddedRecordValue(i) }])
  await sealSegments(machine, log)
  await compact(machine, log)
  const [newest = 0] = await kept(machine, log)
  assert.equal(newest, 11)
  const answer = await machine.do(
    Promise.resolve(readForFetch(led(log, asOffset(newest)), fetchRequestAt(3, { maxBytes: 1 }))),
  )
  assert.deepEqual(answer.records, { chunks: [], bytes: 0, next: newest })
})

test('a log that was truncated below its high watermark is not searched for ever, nor taken for a hole', async () => {
  const machine = new CompactionTestMachine()
  const log = await machine.open()
  append(log, [{ key: 'k', value: paddedRecordValue(1) }])
  const ahead = asOffset(log.end.offset + 3)
  const { log: cut, ...rest } = led(log)
  const logEnd = { ...log.end, offset: ahead }
  const answer = await readForFetch(
    { log: { ...cut, logEnd, highWatermark: ahead }, ...rest },
    fetchRequestAt(log.end.offset),
  )
  assert.deepEqual(answer.records, { chunks: [], bytes: 0, next: log.end.offset })
})
