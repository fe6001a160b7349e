// Jobs outlive the program that added them, and a repeating job's id must be the same at every start. So the fixture never changes.
// `CHRONIK_WRITE_FIXTURE=jobs-v0` wrote it.

import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { test } from 'node:test'
import { jobIdOfSchedule } from '#foundation/base/features/job-ids.ts'
import { Simulation } from '#foundation/env/sim/simulation.ts'
import { FakeClock } from '#foundation/env/testing/fake-clock.ts'
import { UNIQUE_JOB_ID_HEADER } from '#foundation/base/features/unique-job-terms.ts'
import { jobOfRecord, jobRecordOf, deduplicationEndOf } from './job-record.ts'

const FILE = new URL('fixtures/jobs-v0.json', import.meta.url)
const textOf = (bytes: Uint8Array | null): string | null => bytes && Buffer.from(bytes).toString()

test('the records of jobs keep their keys and headers', () => {
  const host = new Simulation(1).host('program').boot()
  const random = Object.assign(host.random, { bytes: (length: number) => new Uint8Array(length).fill(0xab) })
  const env = { ...host, random, clock: new FakeClock({ nowMs: 1_800_000_000_000 }) }
  const records = [
    { name: 'mail', key: 'k', attempts: 3, backoff: { type: 'exponential', delay: 1000, jitter: 0.5 }, timeout: 9000 },
    { at: 1_800_000_060_000, jobId: 'reminder', key: 'k' },
    { repeat: { every: 60_000, limit: 5 } },
    { name: 'report', repeat: { pattern: '0 9 * * *', tz: 'Europe/Berlin', endDate: 1_900_000_000_000 } },
    { deduplication: { id: 'once', ttl: 5000 } },
  ].map((options) => jobRecordOf(env, Buffer.from('1'), options))
  const written = [...records, deduplicationEndOf('once')].map(({ key, value, headers }) => ({
    key: textOf(key),
    value: textOf(value),
    headers: headers.map((header) => `${textOf(header.key)}=${textOf(header.value)}`),
  }))
  if (process.env['CHRONIK_WRITE_FIXTURE'] === 'jobs-v0') {
    writeFileSync(FILE, `${JSON.stringify(written, null, 2)}\n`, { flag: 'wx' })
  }
  assert.deepEqual(written, JSON.parse(readFileSync(FILE, 'utf8')))
  assert.equal(jobIdOfSchedule(written[4]!.key!), 'once')
})

test('a jobId that is due at once is unique, and a bad ttl names the real limit', () => {
  const env = new Simulation(1).host('program').boot()
  const recordOf = (options: object) => jobRecordOf(env, Buffer.from('1'), { jobId: 'a', ...options })
  const isUnique = (options: object) =>
    recordOf(options).headers.some(({ key }) => Buffer.from(key).toString() === UNIQUE_JOB_ID_HEADER)
  const immediate = [{}, { delay: 0 }, { deduplication: { id: 'd' } }, { deduplication: { id: 'd', ttl: 5 } }]
  assert.ok(immediate.every(isUnique))
  assert.ok(![{ delay: 1 }, { at: new Date(1.8e12) }, { repeat: { every: 100 } }].some(isUnique))
  assert.throws(() => recordOf({ repeat: { pattern: '0 9 1-31 * FRI' } }), /run daily/)
  assert.throws(() => recordOf({ deduplication: { id: 'd', ttl: 0 } }), /by default 366 days/)
})

test('a job has the bytes of its key and headers, which its JSON leaves out', () => {
  const key = Uint8Array.of(0xff)
  const headers = [Uint8Array.of(0xc3, 0x28), null].map((value) => ({ key: Buffer.from('trace'), value }))
  const record = { topic: 'jobs', partition: 0, offset: 0, timestampMs: 0, deliveryCount: 1, key, value: null, headers }
  const job = jobOfRecord(record as unknown as Parameters<typeof jobOfRecord>[0], 1, new AbortController().signal)
  assert.deepEqual(job.raw, { key, headers })
  assert.deepEqual([job.key, job.headers], ['\uFFFD', { trace: '' }])
  assert.equal('raw' in JSON.parse(JSON.stringify(job)), false)
})
