import assert from 'node:assert/strict'
import { test } from 'node:test'
import { FakeClock } from '#foundation/env/testing/fake-clock.ts'
import type { DueSchedule } from './due-schedule.ts'
import type { ScheduleReplica, TargetTopic } from './ports.ts'
import { RESUMED_MAX, SearchBounds } from './search-bounds.ts'

const TARGET = { topicId: 't', config: {} } as TargetTopic
const from = (fromOffset: number) => ({ topicId: 't', partition: 0, search: { fromOffset, sinceMs: 0 } })
const scheduleAt = (offset: number, failures = 0) =>
  ({ ref: { offset, dueMs: 0, failures }, route: new Uint8Array(1) }) as DueSchedule

function open() {
  const env = new FakeClock()
  const state = { steps: [] as string[], barrier: 'committed' }
  const sender = { committedEndOf: async () => (await env.settle(), state.steps.push('end'), 70) }
  const readBarrier = async () => (state.steps.push('barrier'), { kind: state.barrier })
  const log = { logEnd: { offset: 0 }, readBarrier } as unknown as ScheduleReplica['log']
  const bounds = new SearchBounds({ env, sender }, log)
  const startOf = (batch: DueSchedule[], partition = 0, target = TARGET) =>
    bounds.forRound(target)(batch, partition)!.fromOffset
  return { env, state, bounds, startOf }
}

test('after the target has lost records, a retry searches where its copy was appended', () => {
  const { bounds, startOf } = open()
  const retry = scheduleAt(1, 1)
  bounds.noteCommitted(from(0), 50)
  bounds.noteFailed([retry], from(50))
  bounds.noteCommitted(from(50), 20)
  // The copy was appended at offset 20, and the response was lost.
  bounds.noteFailed([retry], from(20))
  assert.deepEqual([startOf([retry]), startOf([scheduleAt(2)])], [20, 20])
})

test('a retry resumes its own search, in the same partition of the same topic', () => {
  const { bounds, startOf } = open()
  const retry = scheduleAt(1, 1)
  bounds.noteCommitted(from(0), 90)
  bounds.noteFailed([retry], from(40))
  bounds.noteFailed([retry], from(10))
  assert.equal(startOf([retry, scheduleAt(2)]), 40)
  assert.equal(startOf([retry, scheduleAt(2, 1)]), 0)
  assert.equal(startOf([retry], 1), 0)
  assert.equal(startOf([retry], 0, { ...TARGET, topicId: 'another' }), 0)
})

test('beyond the limit, the oldest retry searches from the start again', () => {
  const { bounds, startOf } = open()
  const retries = Array.from({ length: RESUMED_MAX + 1 }, (_, offset) => scheduleAt(offset, 1))
  bounds.noteFailed(retries, from(40))
  assert.deepEqual([startOf([retries[0]!]), startOf([retries[1]!])], [0, 40])
})

test('only first attempts without a recent end ask for one', async () => {
  const { env, bounds } = open()
  assert.ok(bounds.isOutdated([scheduleAt(1)], from(0)))
  assert.ok(!bounds.isOutdated([scheduleAt(1), scheduleAt(2, 1)], from(0)))
  bounds.noteCommitted(from(0), 40)
  assert.ok(!bounds.isOutdated([scheduleAt(1)], from(40)))
  await env.advance(60_000)
  assert.ok(bounds.isOutdated([scheduleAt(1)], from(40)))
})

test('the current end counts only if a read barrier follows it', async () => {
  const { state, bounds } = open()
  assert.deepEqual(await bounds.fromCurrentEnd(from(3)), from(70))
  assert.deepEqual(state.steps, ['end', 'barrier'])
  state.barrier = 'unknown'
  assert.deepEqual(await bounds.fromCurrentEnd(from(3)), from(3))
})
