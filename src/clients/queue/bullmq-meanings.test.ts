import assert from 'node:assert/strict'
import { test } from 'node:test'
import { jobIdOfSchedule } from '#foundation/base/features/job-ids.ts'
import { Simulation } from '#foundation/env/sim/simulation.ts'
import { FakeClock } from '#foundation/env/testing/fake-clock.ts'
import { type BullMqCall, refuseAmbiguousPattern } from './bullmq-meanings.ts'
import { jobRecordOf, textHeadersOf } from './job-record.ts'
import { templateOfRecord } from './job-template.ts'
import { workerSettingsOf } from './options.ts'

const NOW_MS = 1_800_000_000_500
const env = { ...new Simulation(1).host('program').boot(), clock: new FakeClock({ nowMs: NOW_MS }) }

function recordOf(options: object, call: Partial<BullMqCall> = {}) {
  const base = { isUpsert: false, nowMs: NOW_MS, timeZone: 'Asia/Tokyo', existing: undefined }
  const { scheduleId, headers } = jobRecordOf(env, Buffer.from('1'), options, {}, { ...base, ...call })
  return { scheduleId, header: (name: string) => textHeadersOf(headers)[`chronik-${name}`] }
}

test('a jobId is unique with and without a delay, and apart from the ids of schedulers', () => {
  const { scheduleId, header } = recordOf({ jobId: 'a', delay: 1000 })
  assert.deepEqual(
    [scheduleId, jobIdOfSchedule(scheduleId!), header('deduplication-job-id')],
    ['chronik-job:a', 'a', 'chronik-job:a'],
  )
  const debounce = { delay: 1000, deduplication: { id: 'a', ttl: 1000, extend: true, replace: true } }
  assert.equal(recordOf(debounce).header('deduplication-job-id'), undefined)
  const immediate = recordOf({ jobId: 'a', delay: 0 })
  assert.deepEqual(
    [jobIdOfSchedule(immediate.scheduleId!), immediate.header('deduplication-job-id')],
    ['a', 'chronik-job:a'],
  )
  assert.notEqual(immediate.scheduleId, recordOf({ jobId: 'a' }).scheduleId)
})

test("a repeating job's id follows from its name, jobId and times, and must never change", () => {
  const job = { name: 'n', jobId: 'a', repeat: { pattern: '0 9 * * *' } }
  const others = [
    { name: 'm' },
    { jobId: 'b' },
    { repeat: { pattern: '0 8 * * *' } },
    { repeat: { ...job.repeat, endDate: 2e12 } },
  ]
  assert.equal(new Set([{}, ...others].map((other) => recordOf({ ...job, ...other }).scheduleId)).size, 5)
  const { scheduleId, header } = recordOf(job)
  assert.deepEqual(
    [scheduleId, header('repeat-tz'), header('repeat-skip-if-waiting')],
    ['75c882ed1167f78a53595af8cdaf435d', 'Asia/Tokyo', 'true'],
  )
  assert.equal(Number(recordOf({ repeat: { every: 7000 } }).header('repeat-start')) % 7000, 0)
})

test('an upsert keeps the next job of an unchanged interval, and starts a changed one now', () => {
  const timesOf = (every: number, next: number) => {
    const existing = { key: 'a', every, next, iterationCount: 1 }
    const { header } = recordOf(
      { jobId: 'a', repeat: { every: 1000, startDate: NOW_MS - 1 } },
      { isUpsert: true, existing },
    )
    return [header('deliver-at'), header('repeat-start')]
  }
  assert.deepEqual(timesOf(1000, NOW_MS + 400), [undefined, undefined])
  assert.deepEqual(timesOf(1000, NOW_MS + 9000), [`${NOW_MS + 9000}`, undefined])
  assert.deepEqual(timesOf(2000, NOW_MS + 400), [`${NOW_MS}`, undefined])
})

test('a pattern is refused if BullMQ would choose other days', () => {
  for (const days of ['* * 2/5', '13 * 1-7', '13 * 2#3', '1-30 * 4', '2/1 * 4'])
    assert.throws(() => refuseAmbiguousPattern(`0 9 ${days}`), TypeError, days)
  for (const days of ['* * */2', '* * 1-7', '? * 2#3', '1-31 * 4', '1-30 * *', '13 * FRI'])
    refuseAmbiguousPattern(`0 9 ${days}`)
})

test("a worker has BullMQ's defaults only with the option", () => {
  const retriesOf = (options: object) => {
    const { attempts, backoff } = workerSettingsOf('q', { bootstrap: 'a:1', ...options })
    return [attempts, backoff]
  }
  assert.deepEqual(
    [retriesOf({}), retriesOf({ compatibility: 'bullmq' })],
    [
      [undefined, undefined],
      [1, 0],
    ],
  )
  assert.throws(() => retriesOf({ compatibility: true }), /compatibility must be 'bullmq'/)
})

test('a template reads back as it was given, without its defaults', async () => {
  const opts = {
    attempts: 2,
    backoff: { type: 'fixed', delay: 5, jitter: 0.5 },
    timeout: 9,
    key: 'k',
    headers: { a: 'b' },
  }
  const readBack = (value: string, options: object) =>
    templateOfRecord(jobRecordOf(env, Buffer.from(value), { repeat: { every: 100 }, ...options }), {
      topic: 'q',
      encoding: 'json',
      deserializer: undefined,
    })
  assert.deepEqual(await readBack('[1]', { name: 'n', ...opts }), { name: 'n', template: { data: [1], opts } })
  assert.deepEqual([await readBack('{}', {}), await readBack('not JSON', {})], [{}, {}])
})
