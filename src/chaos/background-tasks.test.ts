import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { BackgroundTasks } from './background-tasks.ts'

const isExpected = (error: unknown) => error instanceof RangeError

test('the first unexpected error is reported, although its task ended before the wait', async () => {
  const tasks = new BackgroundTasks(isExpected)
  const error = new Error('first')
  tasks.start(() => Promise.reject(new RangeError('expected')))
  tasks.start(() => Promise.reject(error))
  await nextTurn()
  tasks.start(() => Promise.reject(new Error('second')))
  assert.deepEqual(await tasks.settled(), { error })
})

test('an expected error is no failure, and running tasks are awaited', async () => {
  const tasks = new BackgroundTasks(isExpected)
  let hasEnded = false
  tasks.start(() => Promise.reject(new RangeError('expected')))
  tasks.start(async () => {
    await nextTurn()
    hasEnded = true
  })
  assert.equal(await tasks.settled(), undefined)
  assert.ok(hasEnded)
})
