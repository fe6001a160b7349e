// The waits and limits of payload validation, with threads whose CPU time the test decides.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ExclusiveTurns } from '#foundation/base/collections/exclusive-turns.ts'
import { sleepFor } from '#foundation/env/retry.ts'
import { FakeClock } from '#foundation/env/testing/fake-clock.ts'
import { FakeLogger } from '#foundation/env/testing/fake-logger.ts'
import { buildBatch } from '#foundation/records/build.ts'
import type { RegistryOptions } from '../cluster.ts'
import type { SchemaRegistry } from '../registry.ts'
import type { PayloadJob } from './jobs.ts'
import { markRecord } from './progress.ts'
import { PayloadSchemaCache } from './schema-cache.ts'
import { PAYLOAD_LIMITS, PayloadThreads } from './threads.ts'
import { PayloadValidator } from './validator.ts'

const BACKLOG_BYTES = 100_000
const KEYS = Array.from({ length: 30 }, (_, i) => `schema ${i}`)
const CHECKED = { kind: 'checked', records: 1, invalid: 0, errors: [], last: undefined, uses: [] }

/**
 * A batch's value says what its check does: `cpu MS`, `starve MS`, `allocate`, `garbage`, which only fills a used heap,
 * or `schemas`, which needs 30 schemas that each take a second to compile. With `record BYTES`, it does so in record 7, and
 * with `records`, it moves from record to record. `accumulate` fills the heap unless one record is checked alone.
 * `large` needs much memory.
 */
function open() {
  const time = new FakeClock()
  const started = { threads: 0, batches: 0 }
  const start = () => {
    started.threads++
    let [jobs, compiled, cpuSinceMs] = [0, 0, Infinity]
    const run = async (job: PayloadJob) => {
      if (job.job === 'compile') {
        await sleepFor(time, 1000)
        compiled++
        return { kind: 'done', response: { kind: 'compiled' } }
      }
      started.batches += job.batches.length
      const text = job.batches.map(({ bytes }) => Buffer.from(bytes).toString('latin1')).join()
      const [, kind, ms] = /(cpu|starve) (\d+)/.exec(text) ?? []
      const { progress, onlyIndex } = job.batches[0]!
      const [, recordBytes] = /record (\d+)/.exec(text) ?? []
      if (progress && recordBytes) markRecord(progress, 7, Number(recordBytes))
      for (let i = 0; progress && text.includes('records') && i < 30; i++)
        time.after(i * 900, () => markRecord(progress, i, 0))
      if (text.includes('large') && !job.batches[0]!.mayBeLarge) return { kind: 'done', response: { kind: 'large' } }
      if (text.includes('accumulate') && onlyIndex === undefined) return { kind: 'out-of-memory' }
      if (text.includes('allocate') || (jobs++ > 0 && text.includes('garbage'))) return { kind: 'out-of-memory' }
      if (text.includes('schemas') && compiled < KEYS.length) {
        return { kind: 'done', response: { kind: 'uncompiled', keys: KEYS, used: new Set(KEYS) } }
      }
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
  const payloadMemory = { heapMegabytes: 64, backlogBytes: BACKLOG_BYTES, largeTurns: new ExclusiveTurns() }
  const options = { env, cluster: { nodeId: 1 }, payloadMemory }
  const validator = new PayloadValidator({} as SchemaRegistry, options as unknown as RegistryOptions)
  const charged = { ms: 0 }
  /** `name` is a topic, or `TOPIC/SENDER`. */
  const batchOf = (name: string, text: string) => ({
    topic: name.split('/')[0]!,
    sender: name,
    rules: { scopes: [], key: name },
    bytes: buildBatch([{ key: null, value: Buffer.from(text), timestampMs: 0 }]),
    uncompressedBytesMax: 1e6,
    onTime: (ms: number) => void (charged.ms += ms),
  })
  /** Returns a view of the check, whose `kind` is `waiting` until it has a result. */
  const watch = (check: Promise<{ readonly kind: string }>) => {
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
    env: options.env as unknown as RegistryOptions['env'],
    payloadMemory,
    batchOf,
    watch,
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

test("an endless check does not hold up the topic's other senders", async () => {
  const { time, validate, after } = open()
  assert.equal(await after(5, validate('orders/healthy', '')), 'checked')
  validate('orders/hog', 'cpu 999999')
  await time.advance(2000)
  assert.equal(await after(1, validate('orders/hog', 'another batch')), 'busy')
  assert.equal(await after(5, validate('orders/healthy', '')), 'checked')
})

test('a client with many ids gets the time of one topic, and few attempts on the fast thread', async () => {
  const { time, validate, after } = open()
  assert.equal(await after(5, validate('healthy', '')), 'checked')
  for (let id = 0; id < 50; id++) validate(`hog/${id}`, `cpu 999999 ${id}`)
  await time.advance(1)
  assert.equal(await after(PAYLOAD_LIMITS.fastMs + 100, validate('healthy', '')), 'checked')
  await time.advance(PAYLOAD_LIMITS.demotedSendersMax * (PAYLOAD_LIMITS.setUpMs + 100))
  validate('hog/new', 'cpu 999999')
  assert.equal(await after(5, validate('healthy', '')), 'checked')
})

test("a large batch waits for the node's memory without a retry, and delays no small one", async () => {
  const { time, payloadMemory, validate, after } = open()
  void payloadMemory.largeTurns.run('other', () => sleepFor(time, 3000))
  const large = validate('orders', 'large')
  assert.equal(await after(2000, large), 'waiting')
  assert.equal(await after(5, validate('orders', '')), 'checked')
  assert.equal(await after(1100, large), 'checked')
})

test('a batch just within the limit passes, also without a retry', async () => {
  const { validate, after } = open()
  const text = `cpu ${PAYLOAD_LIMITS.slowMs}`
  assert.equal(await after(PAYLOAD_LIMITS.setUpMs + PAYLOAD_LIMITS.slowMs + 200, validate('large', text)), 'busy')
  assert.equal(await after(1, validate('large', text)), 'checked')
  assert.equal(await after(PAYLOAD_LIMITS.slowMs + 1, validate('large', text, false)), 'checked')
})

test('a record is named only if it exceeds a limit on its own', async () => {
  const outcomeOf = async (text: string, ms: number) => {
    const { validate, after } = open()
    const seen = validate('orders', text, false) as { kind: string; culprit?: { index: number } }
    return [await after(PAYLOAD_LIMITS.setUpMs + ms, seen), seen.culprit?.index]
  }
  assert.deepEqual(await outcomeOf('cpu 999999 record 50', 1300), ['exhausted', 7])
  assert.deepEqual(await outcomeOf('cpu 999999 record 9000000', 8300), ['exhausted', 7])
  assert.deepEqual(await outcomeOf('cpu 5000 record 500000', 5300), ['checked', undefined])
  assert.deepEqual(await outcomeOf('starve 20000 record 50', 20_000), ['checked', undefined])
  assert.deepEqual(await outcomeOf('cpu 999999 records', 10_300), ['exhausted', undefined])
  assert.deepEqual(await outcomeOf('allocate record 50', 0), ['exhausted', 7])
  assert.deepEqual(await outcomeOf('accumulate record 50', 0), ['exhausted', undefined])
})

test('topics share a thread by time, not by turns', async () => {
  const { time, validate, after } = open()
  for (const topic of ['hog', 'light']) assert.equal(await after(5, validate(topic, 'allocate')), 'exhausted')
  const send = (topic: string, text: string) => Array.from({ length: 10 }, () => validate(topic, text, false))
  const [hog, light] = [send('hog', 'cpu 900'), send('light', 'cpu 100')]
  await time.advance(2900)
  assert.deepEqual(
    [hog, light].map((checks) => checks.filter(({ kind }) => kind === 'checked').length),
    [2, 10],
  )
})

test('a stream of other topics does not starve a topic with a backlog', async () => {
  const { time, validate } = open()
  const backlog = Array.from({ length: 2 }, () => validate('large', 'cpu 100'.padEnd(200_000), false))
  for (let i = 0; i < 200; i++) {
    validate(`topic ${i}`, 'cpu 10')
    await time.advance(10)
  }
  assert.equal(backlog.at(-1)!.kind, 'checked')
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

test("a topic's overdue checks stay within the backlog, and never get a healthy topic refused", async () => {
  const { time, validate, after, started } = open()
  assert.equal(await after(5, validate('healthy', '')), 'checked')
  const flood = Array.from({ length: 100 }, (_, i) => validate('hog', `cpu 500 ${i}`.padEnd(7800)))
  assert.equal(await after(2000, flood.at(-1)!), 'busy')
  assert.equal(await after(5, validate('healthy', '')), 'checked')
  const before = started.batches
  await time.advance(60_000)
  assert.ok(started.batches - before <= 5, `${started.batches - before} batches were kept`)
  assert.equal(await after(600, validate('hog', 'cpu 500 99'.padEnd(7800))), 'checked')
})

test('a batch of many schemas that compile slowly delays other topics only briefly', async () => {
  const { env, payloadMemory, batchOf, watch, after } = open()
  const threads = new PayloadThreads(env, payloadMemory)
  const schemas = new Map(KEYS.map((key) => [key, { type: 'JSON', text: '{}', references: [] } as const]))
  const check = (topic: string, text: string) =>
    watch(
      threads.check({
        topic,
        sender: '',
        batch: { ...batchOf(topic, text), parts: [] },
        schemas,
        onSlow() {},
        onTime() {},
      }),
    )
  const many = check('many', 'schemas')
  assert.equal(await after(2 * PAYLOAD_LIMITS.setUpMs, check('healthy', '')), 'checked')
  assert.equal(await after(30_000, many), 'checked')
})

test("a topic's unknown schema ids leave room for the lookups of other topics", async () => {
  const { env, time } = open()
  const run = () => sleepFor(time, 100).then(() => ({ schemas: [], problem: 'unknown' }))
  const options = { env, cluster: { nodeId: 1 } } as RegistryOptions
  const cache = new PayloadSchemaCache({ run } as unknown as SchemaRegistry, options)
  const lookUp = (topic: string, id: number) =>
    cache.lookUp({ context: '.', topic, field: 'value', strategy: 'topic', plainSubject: '' }, id, 0)
  const all = Promise.allSettled([...Array.from({ length: 2001 }, (_, id) => lookUp('noise', id)), lookUp('orders', 1)])
  await time.advance(100)
  assert.deepEqual(
    (await all).slice(-3).map(({ status }) => status),
    ['fulfilled', 'rejected', 'fulfilled'],
  )
})
