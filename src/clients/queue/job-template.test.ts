import assert from 'node:assert/strict'
import { test } from 'node:test'
import { FakeClock } from '#foundation/env/testing/fake-clock.ts'
import type { ClientEnv } from '#clients/client/client-env.ts'
import { jobRecordOf } from './job-record.ts'
import { templateOfRecord } from './job-template.ts'

const env = { clock: new FakeClock() } as unknown as ClientEnv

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
