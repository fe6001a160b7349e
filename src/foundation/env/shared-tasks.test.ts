// The queue that the event loop shares with a thread: its limits, its order, and who owns a task's memory.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { SharedTasks, SharedTaskRunner, TASKS_MAX } from './shared-tasks.ts'

const BYTES = 64 * 1024
const filled = (value: number, length = 1): Uint8Array => new Uint8Array(length).fill(value)

/** The result is the input's last byte. An input that ends with 0 has none. */
function open() {
  const tasks = new SharedTasks(BYTES)
  const runner = new SharedTaskRunner(tasks.memory, (input, result) => (result[0] = input.at(-1)!) !== 0)
  return { tasks, runner }
}

test('a result is given only when its task is done, and only for the same bytes', () => {
  const { tasks, runner } = open()
  const slot = tasks.add(filled(7, 3), 0)!
  assert.equal(tasks.resultFor(slot, filled(7, 3)), undefined)
  runner.run(runner.claim()!)
  assert.equal(tasks.resultFor(slot, filled(7, 3))?.[0], 7)
  assert.equal(tasks.resultFor(slot, Uint8Array.of(7, 8, 7)), undefined)
  assert.equal(tasks.resultFor(slot, filled(7, 2)), undefined)
  tasks.remove(slot)

  assert.equal(tasks.add(filled(0), 0), slot)
  assert.equal(tasks.resultFor(slot, filled(0)), undefined, "the slot's earlier result")
  runner.run(runner.claim()!)
  assert.equal(tasks.resultFor(slot, filled(0)), undefined)
})

test('the thread takes the lowest rank first, and no task that was removed', () => {
  const { tasks, runner } = open()
  const [late, removed, early] = [3, 1, 2].map((rank) => tasks.add(filled(1), rank)!)
  tasks.remove(removed!)
  assert.deepEqual([runner.claim(), runner.claim(), runner.claim()], [early, late, undefined])
})

test('the thread reports only the tasks that are awaited', () => {
  const { tasks, runner } = open()
  const [awaited, other] = [1, 2].map((rank) => tasks.add(filled(1), rank)!)
  assert.equal(tasks.isDoneOrAwait(awaited!), false)
  assert.deepEqual([runner.run(runner.claim()!), runner.run(runner.claim()!)], [true, false])
  assert.deepEqual([tasks.isDoneOrAwait(awaited!), tasks.isDoneOrAwait(other!)], [true, true])
})

test('the memory of a task that is removed while it runs is reused only after its end', () => {
  const { tasks, runner } = open()
  const large = filled(1, BYTES / 2)
  const slot = tasks.add(large, 0)!
  runner.claim()
  tasks.remove(slot)
  assert.equal(tasks.add(large, 0), undefined)
  runner.run(slot)
  assert.notEqual(tasks.add(large, 0), undefined)
})

test('at the limit of tasks or bytes nothing is added, and a gap is filled without touching its neighbours', () => {
  const few = open().tasks
  for (let i = 0; i < TASKS_MAX; i++) assert.notEqual(few.add(filled(1), 0), undefined)
  assert.equal(few.add(filled(1), 0), undefined)

  const { tasks, runner } = open()
  const size = BYTES / 4
  const [first, middle, last] = [1, 2, 3].map((value) => tasks.add(filled(value, size), 0)!)
  assert.equal(tasks.add(filled(4, size), 0), undefined)
  tasks.remove(middle!)
  assert.equal(tasks.add(filled(4, size + 1), 0), undefined)
  const added = tasks.add(filled(4, size), 0)!
  for (let slot = runner.claim(); slot !== undefined; slot = runner.claim()) runner.run(slot)
  for (const [slot, value] of [
    [first!, 1],
    [added, 4],
    [last!, 3],
  ] as const) {
    assert.equal(tasks.resultFor(slot, filled(value, size))?.[0], value)
  }
})
