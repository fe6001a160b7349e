import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Timers } from '../env/env.ts'
import { putInt64 } from '../records/batch-header.ts'
import { buildBatch } from '../records/build.ts'
import type { ReplicatedLog } from '../replicated-log/replicated-log.ts'
import { CopySearch } from './copy-search.ts'
import { copyOfSchedule } from './schedule-record.ts'
import { SearchedRanges } from './searched-ranges.ts'

interface Observer {
  onAppended(batches: Uint8Array): void
}

const timers = { soon: (callback: () => void) => queueMicrotask(callback) } as unknown as Timers

/** The copy of the schedule that is due at `n`, as a batch at `offset`. */
function copyOf(n: number, offset = 0): Uint8Array {
  const schedule = { key: Buffer.from('id'), value: Buffer.from('value'), headers: [] }
  const batch = buildBatch([copyOfSchedule(schedule, { topic: 't', partition: 0, offset: n, dueMs: n }, n)])
  putInt64(batch, 0, offset)
  return batch
}

/** A target with the copies 0 to 11, each of which counts as a MiB. */
function openTarget() {
  const state = { reads: 0, observer: undefined as Observer | undefined }
  const log = {
    logStart: 0,
    localStart: 0,
    logEnd: { offset: 12 },
    observe: (observer: Observer) => ((state.observer = observer), () => undefined),
    read: ({ from }: { from: number }) => (
      state.reads++,
      { chunks: [copyOf(from, from)], next: from + 1, bytes: 1 << 20 }
    ),
  } as unknown as ReplicatedLog
  const ranges = new SearchedRanges()
  const search = (n: number, fromOffset = 0) =>
    new CopySearch(log, copyOf(n), ranges, 'log').run(timers, { fromOffset, sinceMs: 0 }, (result) => result)
  return { state, search }
}

test('a long search takes several calls, and a later one reads only where its copies can be', async () => {
  const { state, search } = openTarget()
  assert.deepEqual(await search(20), { found: [], nextOffset: 8 })
  assert.equal(await search(20, 8), undefined)
  state.reads = 0
  assert.equal(await search(21), undefined)
  assert.deepEqual((await search(9))?.found, [{ index: 0, offset: 9, timestampMs: 9 }])
  assert.equal(state.reads, 2)
})

test('a copy that is appended during the search is found', async () => {
  const { state, search } = openTarget()
  const searching = search(20, 10)
  state.observer!.onAppended(copyOf(20, 12))
  assert.deepEqual((await searching)?.found, [{ index: 0, offset: 12, timestampMs: 20 }])
})
