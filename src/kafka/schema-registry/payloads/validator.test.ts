// The waits and limits of payload validation, with threads whose CPU time the test decides.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { sleepFor } from '#foundation/env/retry.ts'
import { FakeClock } from '#foundation/env/testing/fake-clock.ts'
import { FakeLogger } from '#foundation/env/testing/fake-logger.ts'
import { buildBatch } from '#foundation/records/build.ts'
import type { RegistryOptions } from '../cluster.ts'
import type { SchemaRegistry } from '../registry.ts'
import type { PayloadResult } from './batch-check.ts'
import type { PayloadJob } from './jobs.ts'
import { PAYLOAD_LIMITS } from './threads.ts'
import { PayloadValidator } from './validator.ts'

const BACKLOG_BYTES = 100_000
const CHECKED = { kind: 'checked', records: 1, invalid: 0, errors: [], last: undefined, uses: [] }

/** A batch's value says what its check does: `cpu MS`, `starve MS`, `allocate`, or `garbage`, which only fills a used heap. */
function open() {
  const time = new FakeClock()
  const started = { threads: 0 }
  const start = () => {
    started.threads++
    let [jobs, cpuSinceMs] = [0, Infinity]
    const run = async (job: PayloadJob) => {
      assert.ok(job.job === 'check')
      const text = job.batches.map(({ bytes }) => Buffer.from(bytes).toString('latin1')).join()
      const [, kind, ms] = /(cpu|starve) (\d+)/.exec(text) ?? []
      if (text.includes('allocate') || (jobs++ > 0 && text.includes('garbage'))) return { kind: 'out-of-memory' }
      cpuSinceMs = kind === 'cpu' ? time.monotonicMs() : Infinity
      await sleepFor(time, Number(ms ?? 1))
      return { kind: 'done', response: { kind: 'results', results: job.batches.map(() => CHECKED) } }
    }
    return {
      run,
      cpuMs: () => Promise.resolve(Math.max(0, time.monotonicMs() - cpuSinceMs)),
      stop: () => Promise.resolve(),
    }
  }
  const host = { compute: () => Promise.resolve({}) }
  const env = { clock: time, timers: time, host, log: FakeLogger.failingAt('warn'), workers: { start } }
  const options = { env, cluster: { nodeId: 1 }, payloadMemory: { heapMegabytes: 64, backlogBytes: BACKLOG_BYTES } }
  const validator = new PayloadValidator({} as SchemaRegistry, options as unknown as RegistryOptions)
  const charged = { ms: 0 }
  const batchOf = (topic: string, text: string) => ({
    topic,
    rules: { scopes: [], key: topic },
    bytes: buildBatch([{ key: null, value: Buffer.from(text), timestampMs: 0 }]),
    uncompressedBytesMax: 1e6,
    onTime: (ms: number) => void (charged.ms += ms),
  })
  /** Returns a view of the check, whose `kind` is `waiting` until it has a result. */
  const watch = (check: Promise<PayloadResult>) => {
    const seen: { kind: string; message?: string } = { kind: 'waiting' }
    void check.then((result) => Object.assign(seen, result))
    return seen
  }
  const validate = (topic: string, text: string, isRetried = true) =>
    watch(validator.validate(batchOf(topic, text), { waitMs: 30_000, isRetried }))
  const after = async (ms: number, seen: { readonly kind: string }): Promise<string> => {
    await time.advance(ms)
    return seen.kind
  }
  return {
    time,
    started,
    charged,
    validate,
    after,
    inspect: (topic: string, text: string) => watch(validator.inspect(batchOf(topic, text))),
  }
}

test('an endless check delays other topics once and briefly, and its retry is refused for good', async () => {
  const { time, validate, after, charged } = open()
  assert.equal(await after(5, validate('healthy', '')), 'checked')
  const endless = [validate('hog', 'cpu 999999'), validate('hog', 'cpu 999998')]
  assert.equal(await after(PAYLOAD_LIMITS.fastMs + 100, validate('healthy', '')), 'checked')
  await time.advance(1000)
  assert.deepEqual(
    endless.map(({ kind }) => kind),
    ['busy', 'busy'],
  )
  assert.equal(await after(1, validate('hog', 'cpu 999999')), 'busy')
  assert.equal(await after(1, validate('hog', 'another batch')), 'busy')
  assert.equal(await after(5, validate('healthy', '')), 'checked')
  await time.advance(PAYLOAD_LIMITS.slowMs)
  assert.equal(await after(1, validate('hog', 'cpu 999999')), 'exhausted')
  assert.ok(charged.ms > PAYLOAD_LIMITS.slowMs)
})

test('a batch just within the limit passes, also without a retry', async () => {
  const { validate, after } = open()
  const text = `cpu ${PAYLOAD_LIMITS.slowMs}`
  assert.equal(await after(PAYLOAD_LIMITS.setUpMs + PAYLOAD_LIMITS.slowMs + 200, validate('large', text)), 'busy')
  assert.equal(await after(1, validate('large', text)), 'checked')
  assert.equal(await after(PAYLOAD_LIMITS.slowMs + 1, validate('large', text, false)), 'checked')
})

test('a starved thread is neither stopped nor blamed', async () => {
  const { validate, after, started } = open()
  assert.equal(await after(25_001, validate('orders', 'starve 25000')), 'checked')
  assert.equal(await after(40_001, validate('orders', 'starve 40000')), 'busy')
  assert.equal(await after(1, validate('orders', 'starve 40000')), 'checked')
  assert.equal(started.threads, 1)
})

test('a full heap is blamed on a batch only if it also fills a new thread', async () => {
  const { validate, after } = open()
  assert.equal(await after(5, validate('orders', '')), 'checked')
  assert.equal(await after(5, validate('orders', 'garbage')), 'checked')
  assert.equal(await after(5, validate('orders', 'allocate')), 'exhausted')
  assert.equal(await after(5, validate('orders', '')), 'checked')
  assert.equal(await after(5, validate('orders', 'garbage')), 'checked')
})

test("warn skips what exceeds a topic's part of the backlog, which leaves room for other topics and for reject", async () => {
  const { time, validate, inspect } = open()
  const large = 'starve 100'.padEnd(7800)
  const flood = Array.from({ length: 20 }, () => inspect('flood', large))
  const others = [inspect('quiet', large), validate('flood', large)]
  await time.advance(1000)
  assert.equal(flood.filter(({ kind }) => kind === 'checked').length, 5)
  assert.deepEqual([flood.at(-1)!.kind, ...others.map(({ kind }) => kind)], ['busy', 'checked', 'checked'])
  const later = inspect('flood', large)
  await time.advance(1000)
  assert.equal(later.kind, 'checked')
})
