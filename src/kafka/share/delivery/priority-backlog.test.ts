// Tests priorities, the pause and cancellations in a share partition's delivery window.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import {
  CANCELLED_JOBS_KEPT,
  JOB_CANCELLED_MESSAGE,
  PRIORITY_HEADER,
  PRIORITY_RUNS_MAX,
  REMOVAL_GAPS_MAX,
} from '#foundation/base/features/queue-terms.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { AcknowledgeType } from '#foundation/protocol/messages/share-acknowledge.ts'
import { mulberry32 } from '#foundation/protocol/testing/random.ts'
import { type BatchOptions, buildBatch } from '#foundation/records/build.ts'
import { CODECS } from '#foundation/records/codecs.ts'
import { dataRecordsIn } from '#foundation/records/read.ts'
import { cancelInWindow } from '../cancel-job.ts'
import { exportShareState, importShareState } from '../state/copied-state.ts'
import { PackedBatches } from '../state/packed-batches.ts'
import { DeliveryState, stateBatchOf } from '../state/share-state.ts'
import { DeliveryRanges } from './delivery-ranges.ts'
import { hasDelivered, progressAt } from './listed-jobs.ts'
import { OrderedRig } from './testing/ordered-rig.ts'

const { ACCEPT, RELEASE, REJECT } = AcknowledgeType

/** 0 is a job without a priority. */
function append(rig: OrderedRig, priorities: readonly number[], options?: BatchOptions): OrderedRig {
  const records = priorities.map((priority) => ({
    key: null,
    value: Buffer.from('job'),
    timestampMs: 1,
    headers: priority === 0 ? [] : [{ key: Buffer.from(PRIORITY_HEADER), value: Buffer.from(`${priority}`) }],
  }))
  rig.appendBatch(buildBatch(records, options))
  return rig
}

const rigOf = (priorities: readonly number[], rules = {}): OrderedRig =>
  append(new OrderedRig({ isOrdered: false, ...rules }), priorities)

/** Also checks that each response ascends, and has each of its records once. */
function takeAll(rig: OrderedRig, maxRecords = 500, isRecordLimit = true): number[] {
  const all: number[] = []
  for (let some: number[]; (some = rig.take(maxRecords, 'm', isRecordLimit)).length > 0; all.push(...some)) {
    const sent = rig.sent.flatMap((batch) => Array.from(dataRecordsIn(batch), ({ offset }) => offset))
    assert.deepEqual(
      sent.filter((offset) => some.includes(offset)),
      some,
    )
  }
  return all
}

test('jobs without a priority go first, then the lowest numbers, each in their order, with any codec and mode', () => {
  for (const [i, codec] of CODECS.entries()) {
    const rig = rigOf([5, 5, 0, 1])
    append(append(rig, [3, 0, 5], { codec }), [1, 1, 2], { codec })
    assert.deepEqual(takeAll(rig, [1, 2, 500][i % 3], i % 2 === 0), [2, 5, 3, 7, 8, 9, 4, 0, 1, 6])
  }
})

test('a waiting job with a priority holds the start offset, counts as waiting, and is found by the next leader', () => {
  const rig = rigOf([9, 0, 1, 2])
  rig.finish(rig.take(2))
  assert.deepEqual(
    [rig.stored.startOffset, progressAt(rig.window, 0), hasDelivered(rig.window, 0)],
    [0, 'waiting', false],
  )
  rig.changeLeader()
  assert.deepEqual(takeAll(rig, 1), [2, 3, 0])
})

test('a better job overtakes the backlog, a handed-back job keeps its place, and retries take turns', async () => {
  const rig = rigOf([7, 7, 7, 7], { backoffMs: 100 })
  assert.deepEqual(rig.take(2), [0, 1])
  const handBack = { firstOffset: 1, lastOffset: 1, type: RELEASE, isUnattempted: true }
  assert.equal(rig.window.acknowledge('m', [handBack], rig.now), undefined)
  rig.acknowledge([0], RELEASE)
  append(rig, [3])
  assert.deepEqual([rig.take(1), rig.take(1)], [[4], [1]])
  await rig.pass(200)
  assert.deepEqual(takeAll(rig, 1), [0, 2, 3])
})

test('no job with a priority is delivered while the rest of the log cannot be read', () => {
  const rig = rigOf([5])
  for (let i = 0; i < 10; i++) append(rig, [5])
  assert.deepEqual(rig.take(1), [0])
  append(rig, [1])
  rig.readError = ErrorCode.KAFKA_STORAGE_ERROR
  assert.deepEqual([rig.take(1), rig.records.errorCode], [[], ErrorCode.KAFKA_STORAGE_ERROR])
})

test('reading ahead stops at its limit, and the fragmented state can be copied', () => {
  const rig = new OrderedRig({ isOrdered: false })
  const batch = Array.from({ length: 1000 }, (_, i) => 2 + (i % 2))
  for (let runs = 0; runs < PRIORITY_RUNS_MAX; runs += batch.length) append(rig, batch)
  append(rig, [1])
  assert.deepEqual([rig.take(1), rig.window.priorities.runCount], [[0], PRIORITY_RUNS_MAX - 1])
  assert.deepEqual(rig.take(1), [PRIORITY_RUNS_MAX])
  const batches = Array.from({ length: PRIORITY_RUNS_MAX + REMOVAL_GAPS_MAX }, (_, i) =>
    stateBatchOf({ firstOffset: 2 * i + 1, lastOffset: 2 * i + 1 }, DeliveryState.ACKNOWLEDGED, 1),
  )
  const copy = exportShareState({ totals: rig.stored.totals, stateBatches: PackedBatches.of(batches) })
  assert.equal(importShareState(copy, 0)?.stateBatches.length, batches.length)
})

test('a new leader sets a fragmented backlog aside with few changes of its ranges', (t) => {
  const rig = new OrderedRig({ isOrdered: false })
  for (let i = 0; i < 200; i++) append(rig, [1, 2, 3, 1, 2, 3])
  rig.acknowledge(rig.take(400))
  rig.write()
  rig.changeLeader()
  const updates = t.mock.method(DeliveryRanges.prototype, 'update')
  assert.deepEqual(rig.take(2), [1, 4])
  assert.ok(updates.mock.callCount() < 10, `${updates.mock.callCount()} changes`)
})

test('a leader warns of a priority that does not count', () => {
  for (const rules of [{ isQueue: false }, { isOrdered: true }]) {
    const rig = rigOf([2, 1], rules)
    assert.deepEqual(takeAll(rig), [0, 1])
    assert.match(rig.warnings.join(), /priority of a \w+ does not count/)
  }
})

test('a paused queue delivers neither new jobs nor retries, and takes acknowledgements', () => {
  const rig = rigOf([0, 0, 0, 4])
  assert.deepEqual(rig.take(2), [0, 1])
  rig.changeRules({ isPaused: true })
  rig.acknowledge([0])
  rig.acknowledge([1], RELEASE)
  assert.deepEqual(rig.take(), [])
  rig.changeRules({ isPaused: false })
  assert.deepEqual(takeAll(rig), [1, 2, 3])
})

test("a cancelled job's acknowledgement is refused for Chronik's workers, and spoils no other of a Kafka client", () => {
  const rig = rigOf([0, 0, 0, 0])
  rig.take()
  assert.deepEqual(
    [false, true, true].map((includesActive) => cancelInWindow(rig.window, 2, includesActive)),
    ['active', 'cancelled', 'cancelled'],
  )
  const all = { firstOffset: 1, lastOffset: 3, type: ACCEPT }
  assert.equal(rig.window.acknowledge('m', [{ ...all, needsLock: true }], rig.now), JOB_CANCELLED_MESSAGE)
  assert.match(rig.window.acknowledge('other', [all], rig.now)!, /holds no lock on offset 1/)
  assert.equal(rig.window.acknowledge('m', [all], rig.now), undefined)
  assert.equal(cancelInWindow(rig.window, 3, true), 'finished')
  rig.write()
  rig.changeLeader()
  assert.deepEqual(
    [1, 2, 3].map((offset) => progressAt(rig.window, offset)),
    ['finished', 'gone', 'finished'],
  )
})

test('a running job that is cancelled after many later ones is still reported as cancelled', () => {
  const rig = rigOf(Array<number>(CANCELLED_JOBS_KEPT + 1).fill(0))
  rig.take(1)
  for (let offset = CANCELLED_JOBS_KEPT; offset >= 0; offset--) cancelInWindow(rig.window, offset, true)
  const own = { firstOffset: 0, lastOffset: 0, type: ACCEPT, needsLock: true }
  assert.equal(rig.window.acknowledge('m', [own], rig.now), JOB_CANCELLED_MESSAGE)
  assert.equal(cancelInWindow(rig.window, 0, true), 'cancelled')
})

test('a forgotten cancellation never counts as a completion, and scattered removals have a limit', () => {
  const rig = rigOf([0, 0])
  rig.finish(rig.take(1))
  for (let i = 1; i <= CANCELLED_JOBS_KEPT + 1; i++) assert.equal(cancelInWindow(rig.window, 2 * i, false), 'cancelled')
  assert.deepEqual(
    [0, 2, 3, 4].map((offset) => progressAt(rig.window, offset)),
    ['gone', 'gone', 'waiting', 'gone'],
  )
  let offset = 2 * CANCELLED_JOBS_KEPT + 4
  while (cancelInWindow(rig.window, offset, false) === 'cancelled') offset += 2
  assert.equal(offset / 2 - 1, REMOVAL_GAPS_MAX)
  assert.equal(cancelInWindow(rig.window, offset - 1, false), 'cancelled')
})

test('in random histories, priorities and keys keep their order, no cancelled job runs, and all others finish', async () => {
  for (let seed = 1; seed <= 60; seed++) {
    const random = mulberry32(seed)
    const below = (bound: number): number => Math.floor(random() * bound)
    const rig = new OrderedRig({ isOrdered: seed % 4 === 0, backoffMs: below(2) * 100, locksMax: 3 + below(30) })
    const priorities: number[] = []
    const [delivered, storedCancellations] = [new Set<number>(), new Set<number>()]
    let cancellations: number[] = []
    const offsetsIn = (progress: string): number[] =>
      [...priorities.keys()].filter((at) => progressAt(rig.window, at) === progress)
    const write = (): void => {
      rig.write()
      for (const offset of cancellations.splice(0)) storedCancellations.add(offset)
    }
    const take = (): void => {
      const waiting = offsetsIn('waiting').filter((offset) => offset >= rig.logStartOffset)
      const expected = waiting.toSorted((a, b) => priorities[a]! - priorities[b]!)
      const taken = rig.take(1 + below(6), 'm', below(2) === 0)
      const first = taken.filter((offset) => waiting.includes(offset))
      if (!rig.window.rules.isOrdered) assert.deepEqual(first, expected.slice(0, first.length), `seed ${seed}`)
      for (const offset of taken) {
        assert.ok(
          !storedCancellations.has(offset) && !cancellations.includes(offset),
          `seed ${seed}: ${offset} was cancelled`,
        )
        delivered.add(offset)
      }
    }
    for (let step = 0; step < 250; step++) {
      const action = below(100)
      if (action < 15) {
        const added = Array.from({ length: 1 + below(8) }, () => below(4))
        if (seed % 4 === 0) rig.append(added.map(String))
        else append(rig, added)
        priorities.push(...added.map((priority) => (seed % 4 === 0 ? 0 : priority)))
      } else if (action < 45) take()
      else if (action < 65)
        rig.acknowledge(
          offsetsIn('active').filter(() => below(2) === 0),
          [ACCEPT, ACCEPT, RELEASE, REJECT][below(4)],
        )
      else if (action < 78) write()
      else if (action < 90 && priorities.length > 0) {
        const offset = below(priorities.length)
        if (cancelInWindow(rig.window, offset, below(2) === 0) === 'cancelled') cancellations.push(offset)
      } else if (action < 95) await rig.pass(below(300))
      else if (action < 96) rig.logStartOffset = Math.max(rig.logStartOffset, below(priorities.length / 2))
      else if (action < 98) rig.changeRules({ isOrdered: below(3) === 0 })
      else {
        cancellations = []
        rig.changeLeader({ keepsLocks: below(2) === 0 })
      }
    }
    for (let round = 0; rig.stored.startOffset < priorities.length; round++) {
      assert.ok(round < 2000, `seed ${seed} is stuck at ${rig.stored.startOffset}`)
      take()
      rig.acknowledge(offsetsIn('active'))
      write()
      await rig.pass(60_000)
    }
    const lost = [...priorities.keys()].filter(
      (at) => at >= rig.logStartOffset && !delivered.has(at) && !storedCancellations.has(at),
    )
    assert.deepEqual([lost, rig.window.priorities.bytes], [[], 0], `seed ${seed}`)
    assert.deepEqual(new Set(offsetsIn('gone')), storedCancellations, `seed ${seed}`)
  }
})
