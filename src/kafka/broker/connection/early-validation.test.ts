// Which of a connection's batches go to the validation thread, and how long a request waits for it.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { SharedTasks, TASKS_MAX } from '#foundation/env/shared-tasks.ts'
import { Prng } from '#foundation/env/sim/prng.ts'
import { FakeClock } from '#foundation/env/testing/fake-clock.ts'
import { APIS } from '#foundation/protocol/apis.ts'
import { encodeRequest } from '#foundation/protocol/requests.ts'
import { buildBatch } from '#foundation/records/build.ts'
import { openTaskRunner, summaryOfResult } from './validation-program.ts'
import { BATCH_BYTES_MIN, EarlyValidation, LARGE_REQUEST_BYTES_MIN, WAIT_MS_MAX } from './early-validation.ts'
import { QUEUE_BYTES } from './validation-thread.ts'

const gzipped = (value: Uint8Array) => buildBatch([{ key: null, value, timestampMs: 1 }], { codec: 'gzip' })
const randomBatch = (bytes: number) => gzipped(new Prng('batch').bytes(bytes))
const [TINY, SMALL, LARGE] = [randomBatch(10), randomBatch(BATCH_BYTES_MIN), randomBatch(LARGE_REQUEST_BYTES_MIN)]

function frameOf(...batches: Uint8Array[]): Uint8Array {
  const topicData = [{ name: 't', partitionData: batches.map((records, index) => ({ index, records })) }]
  const request = { transactionalId: null, acks: -1, timeoutMs: 0, topicData }
  return Buffer.concat(encodeRequest(APIS.Produce, 9, { correlationId: 0, clientId: '' }, request)).subarray(4)
}

/** The thread runs only in `runAll`, which returns the number of tasks. */
function open() {
  const time = new FakeClock()
  const run = { tasks: new SharedTasks(QUEUE_BYTES), thread: { wake() {} }, summaryOfResult }
  const runner = openTaskRunner(run.tasks.memory)
  const validationThread = { run, demand: () => run, onceProgress() {} }
  const options = { validationThread, scheduler: { countOffloaded() {} }, timers: time }
  const resumed = { count: 0 }
  const validation = new EarlyValidation(options as never, () => resumed.count++)
  const runAll = (): number => {
    let count = 0
    for (let slot = runner.claim(); slot !== undefined; slot = runner.claim(), count++) runner.run(slot)
    return count
  }
  const start = (frame: Uint8Array, batch: Uint8Array) => {
    validation.onRequestStarting(frame)
    const summary = validation.summaryOf(batch)
    validation.onRequestStarted(frame)
    return summary
  }
  return { time, validation, resumed, runAll, start }
}

test('a small request is taken back from a busy thread, and a large one waits until its deadline', async () => {
  const { time, validation, resumed, runAll, start } = open()
  const [small, large] = [frameOf(SMALL), frameOf(LARGE)]
  validation.offer([small, large], false, 0)
  assert.equal(validation.mustWait(small), false)
  assert.equal(start(small, SMALL), undefined)
  await time.advance(WAIT_MS_MAX)
  assert.equal(validation.mustWait(large), true)
  await time.advance(WAIT_MS_MAX)
  assert.deepEqual([resumed.count, validation.mustWait(large)], [1, false])
  assert.equal(start(large, LARGE), undefined)
  assert.equal(runAll(), 0)
})

test('a connection takes at most a quarter of the tasks and half of the bytes', () => {
  const many = open()
  many.validation.offer([frameOf(...Array(TASKS_MAX).fill(SMALL)), frameOf(SMALL)], false, 0)
  assert.equal(many.runAll(), TASKS_MAX / 4)

  const { validation, runAll, start } = open()
  const huge = randomBatch(QUEUE_BYTES / 5)
  const frames = [frameOf(huge), frameOf(huge), frameOf(huge)]
  validation.offer(frames, false, 0)
  assert.equal(runAll(), 2)
  assert.notEqual(start(frames.shift()!, huge), undefined)
  validation.offer(frames, false, 0)
  assert.equal(runAll(), 1)
})

test('a connection stays worthwhile through a few small batches', () => {
  const { validation, start } = open()
  assert.equal(validation.isWorthwhile, false)
  start(frameOf(SMALL), SMALL)
  let requests = 0
  for (; validation.isWorthwhile; requests++) start(frameOf(TINY), TINY)
  assert.equal(requests, 16)
})

test("a batch that exceeds the thread's memory keeps its connection from the thread for a while", () => {
  const { validation, runAll, start } = open()
  const batch = gzipped(new Uint8Array(9 * 1024 * 1024))
  const frame = frameOf(batch)
  validation.offer([frame], false, 0)
  assert.equal(runAll(), 1)
  assert.equal(start(frame, batch), undefined)
  let requests = 0
  for (; !validation.isWorthwhile; requests++) start(frameOf(SMALL), SMALL)
  assert.equal(requests, 16)
})
