// The validation thread as a real thread: when it starts and stops, and that its failure changes no response.

import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import { MemoryBudget } from '#foundation/base/memory-budget.ts'
import { NodeSpareCore } from '#foundation/env/node/processes/node-spare-core.ts'
import { eventually } from '#foundation/env/node/testing/event-loop.ts'
import { Prng } from '#foundation/env/sim/prng.ts'
import type { SpareCore } from '#foundation/env/spare-core.ts'
import { FakeClock } from '#foundation/env/testing/fake-clock.ts'
import { FakeLogger } from '#foundation/env/testing/fake-logger.ts'
import { nodeEnv } from '#foundation/env/node/node-env.ts'
import { sampleBatches, STRICT_TOPIC_CONFIGS } from '../testing/compressed-batches.ts'
import { openBrokerRigForTest, produce } from '../testing/requests.ts'
import { IDLE_MS, ValidationThread } from './validation-thread.ts'

const MIB = 1024 * 1024
const SAMPLES = sampleBatches(new Prng('samples'))
const real = new NodeSpareCore()

/** Produces all samples in one pipeline, again and again, and checks each response. */
async function produceUntil(
  t: TestContext,
  spareCore: SpareCore,
  isDone: (summarized: number, warnings: number) => boolean,
) {
  const rig = await openBrokerRigForTest(t, { spareCore })
  await rig.createTopic('t', { configs: STRICT_TOPIC_CONFIGS })
  const client = await rig.connect()
  let nextOffset = 0
  do {
    const responses = await Promise.all(SAMPLES.map(({ records }) => produce(client, 't', records)))
    for (const [i, { errorCode, baseOffset }] of responses.entries()) {
      assert.equal(errorCode, SAMPLES[i]!.errorCode, SAMPLES[i]!.what)
      if (errorCode === 0) assert.equal(baseOffset, (nextOffset += 2) - 2)
    }
  } while (!isDone(rig.metrics.sum('chronik_validation_thread_batches_total'), rig.log.lines.length))
  return rig
}

test('with the thread, batches keep their order and their verdicts', async (t) => {
  const rig = await produceUntil(
    t,
    { exists: () => true, start: (...args) => real.start(...args) },
    (summarized) => summarized >= 100,
  )
  assert.deepEqual(rig.log.lines, [])
})

/** Is ready, finishes no task, and then throws. */
const DYING = `export function openTaskRunner() {
  const endMs = Date.now() + 300
  return { claim: () => 0, run() { if (Date.now() > endMs) throw new Error('planted') } }
}`

const startProgramAt =
  (workerModuleUrl: string): SpareCore['start'] =>
  (program, ...rest) =>
    real.start({ ...program, workerModuleUrl }, ...rest)

function refuseThread(): never {
  throw new Error('EAGAIN')
}

for (const [what, start, error] of [
  ['dies while requests wait for it', startProgramAt(`data:text/javascript,${encodeURIComponent(DYING)}`), /planted/],
  ["can't load its program", startProgramAt('file:///none.js'), /none.js/],
  ['is refused by the operating system', refuseThread, /EAGAIN/],
] as const) {
  test(`a thread that ${what} costs only a warning`, async (t) => {
    const { log } = await produceUntil(t, { exists: () => true, start }, (_, warnings) => warnings > 0)
    assert.equal(log.lines.length, 1)
    assert.match(log.lines[0]!.message, /^the validation thread failed/)
    assert.match(String(log.lines[0]!.fields['error']), error)
  })
}

function openThread({ budgetBytes = 512 * MIB, cores = 2, shards = 1 } = {}) {
  const time = new FakeClock()
  const budget = new MemoryBudget(budgetBytes)
  const threads: { isRunning: boolean; fail: (error: unknown) => void }[] = []
  const spareCore: SpareCore = {
    exists: (processes) => cores >= 2 * processes,
    start(_program, _memory, { onFailed }) {
      const thread = { isRunning: true, fail: onFailed }
      threads.push(thread)
      return { wake() {}, stop: () => (thread.isRunning = false) }
    },
  }
  let loads = 0
  const host = { ...nodeEnv().host, compute: <T>(work: () => Promise<T>) => (loads++, work()) }
  const env = { spareCore, timers: time, host: host as never, log: new FakeLogger('warn') }
  return { thread: new ValidationThread(env, budget, shards), threads, time, budget, loads: () => loads }
}

test('the thread starts on demand, counts towards the memory budget, and stops when it is idle', async () => {
  const { thread, threads, time, budget, loads } = openThread()
  assert.equal(loads(), 0)
  thread.demand()
  await eventually(() => threads.length === 1)
  assert.equal(budget.usage().get('runtime'), 48 * MIB)
  for (let period = 0; period < 3; period++) {
    thread.demand()
    await time.advance(IDLE_MS)
    assert.equal(threads[0]!.isRunning, true)
  }
  await time.advance(IDLE_MS)
  assert.equal(threads[0]!.isRunning, false)
  assert.equal(budget.usage().get('runtime'), 0)
})

test('a thread that has failed is started again, but not at once', async () => {
  const { thread, threads, time, loads } = openThread()
  thread.demand()
  await eventually(() => threads.length === 1)
  threads[0]!.fail(new Error('planted'))
  thread.demand()
  assert.equal(loads(), 1)
  await time.advance(IDLE_MS)
  thread.demand()
  await eventually(() => threads.length === 2)
  thread.close()
  assert.equal(threads[1]!.isRunning, false)
})

test('no thread starts without two cores for each shard, or with a budget below 512 MiB', () => {
  for (const machine of [{ cores: 1.5 }, { cores: 3, shards: 2 }, { budgetBytes: 511 * MIB }]) {
    const { thread, loads } = openThread(machine)
    thread.demand()
    assert.equal(loads(), 0)
  }
})
