import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { JobAction } from '#foundation/base/features/job-actions.ts'
import { AcknowledgeType } from '#foundation/protocol/messages/share-acknowledge.ts'
import { RETRY_ERRORS } from './delivery/delivery-window-limits.ts'
import { blockingJobs, firstStartedJobs } from './delivery/listed-jobs.ts'
import { OrderedRig } from './delivery/testing/ordered-rig.ts'
import { actInWindow } from './started-jobs.ts'
import { DeliveryState, mergeStateBatches, RETRY_NOW_MS, stateBatchOf } from './state/share-state.ts'

const HOUR = { backoffMs: 3_600_000, backoffMaxMs: 3_600_000 }

function fail(rig: OrderedRig, offsets: readonly number[], errorOf = (offset: number) => `bad ${offset}`): void {
  const type = AcknowledgeType.RELEASE
  const all = offsets.map((offset) => ({ firstOffset: offset, lastOffset: offset, type, error: errorOf(offset) }))
  assert.equal(rig.window.acknowledge('m', all, rig.now), undefined)
}

const act = (rig: OrderedRig, action: JobAction, offset: number) =>
  actInWindow(rig.window, { action, offset, includesActive: false })

test('an ended back-off outranks the same delivery in either order, but not a later one', () => {
  const retry = (deliveryCount: number, retryAtMs: number) => [
    { ...stateBatchOf({ firstOffset: 0, lastOffset: 0 }, DeliveryState.AVAILABLE, deliveryCount), retryAtMs },
  ]
  const [waiting, ended, later] = [retry(1, 9000), retry(1, RETRY_NOW_MS), retry(2, 9000)]
  for (const [loser, winner] of [
    [waiting, ended],
    [ended, later],
  ] as const) {
    assert.deepEqual(mergeStateBatches(loser, winner, 0), winner)
    assert.deepEqual(mergeStateBatches(winner, loser, 0), winner)
  }
})

test('an action affects one job of a batch, and a key goes on only once that is durable', () => {
  const rig = new OrderedRig(HOUR)
  rig.append('abcabc')
  fail(rig, rig.take(), () => 'bad')
  assert.deepEqual([act(rig, 'give-up', 0), act(rig, 'retry', 1), act(rig, 'give-up', 3)], ['done', 'done', 'waiting'])
  assert.deepEqual(rig.take(), [1])
  rig.write()
  rig.changeLeader()
  assert.deepEqual(
    [...rig.take(), ...rig.take()].toSorted((a, b) => a - b),
    [1, 3],
  )
})

test('a new leader finds the blocked keys behind a backlog of other keys, also in a pause', () => {
  const rig = new OrderedRig(HOUR)
  for (const keys of ['a', 'b', 'a', 'c', 'a']) rig.append(keys)
  fail(rig, rig.take(1))
  rig.write()
  rig.changeLeader({ isPaused: true })
  assert.equal(rig.records.learnKeysBehindRetries(), 'all')
  assert.partialDeepStrictEqual(blockingJobs(rig.window, rig.now), [{ offset: 0, behind: 2, error: 'bad 0' }])
})

test('only the first retries keep their errors, and only their start', () => {
  const rig = new OrderedRig({ ...HOUR, isOrdered: false })
  rig.append('-'.repeat(RETRY_ERRORS.countMax + 5))
  fail(rig, rig.take(2000), (offset) => `${offset}`.padEnd(1000, 'x'))
  const lengths = firstStartedJobs(rig.window, 'retrying', 2000, rig.now).map(({ error }) => error.length)
  assert.deepEqual(lengths, [...Array(RETRY_ERRORS.countMax).fill(RETRY_ERRORS.bytesMax), 0, 0, 0, 0, 0])
})
