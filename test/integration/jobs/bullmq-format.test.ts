// Pins what BullMQ's backend stores: an unfinished job's header `bullmq` and its record in the notes topic, and a job
// scheduler's record. The fixtures never change. `CHRONIK_WRITE_FIXTURE=bullmq-schedulers-v0` wrote the second.

import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { before, test, type TestContext } from 'node:test'
import { ChronikBackend } from '#clients/bullmq/backend.ts'
import type { BullRepeat, JobJson } from '#clients/bullmq/types.ts'
import { ensureScheduleTopic } from '#clients/client/admin/schedules.ts'
import { Producer } from '#clients/client/producer/producer.ts'
import { utf8TextOf } from '#clients/queue/job-data.ts'
import { textHeadersOf } from '#clients/queue/job-record.ts'
import { storedJobsIn, storedRangesOf } from '#clients/queue/job-search.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { App, CONFIG } from './app.ts'

interface Fixture {
  readonly jobs: { timestampMs: number; value: string; headers: Record<string, string> }[]
  readonly notes: [key: string, value: string][]
}

const FIXTURE: Fixture = JSON.parse(readFileSync(new URL('fixtures/bullmq-v0.json', import.meta.url), 'utf8'))
const SCHEDULERS_FILE = new URL('fixtures/bullmq-schedulers-v0.json', import.meta.url)
const timestamp = 1_700_000_000_000
const opts = { attempts: 3, backoff: { type: 'fixed', delay: 10 }, removeOnComplete: 5 }
const META = { version: 'bullmq:6.9.14' }
let app: App

before(async () => {
  app = new App(await SimCluster.start({ nodes: 1, config: CONFIG }))
})

function open(t: TestContext, name: string): ChronikBackend {
  const env = { ...app.cluster.simulation.host(name).boot(), warn: assert.fail }
  const connection = { bootstrap: `${app.cluster.hostPrefix}-1:9092` }
  const backend = new ChronikBackend(env, name, { connection }, { withBlockingConnection: true })
  t.after(() => app.settle(backend.close()))
  return backend
}

const recordsOf = async (topic: string) =>
  Array.fromAsync(storedJobsIn(app.admin, (await storedRangesOf(app.admin, topic))[0]!))

const headersOf = (named: Record<string, string>) =>
  Object.entries(named).map(([key, text]) => ({ key: Buffer.from(key), value: Buffer.from(text) }))

const readSchedulers = (): { key: string; value: string; headers: Record<string, string> }[] =>
  JSON.parse(readFileSync(SCHEDULERS_FILE, 'utf8'))

/** Leaves out the times, and the headers that every queue has. */
const pinnedOf = ({ jobs, notes }: Fixture): string =>
  JSON.stringify([jobs.map(({ headers }) => headers['bullmq']), notes]).replaceAll(/\d{13}/g, 'TIME')

test("the backend writes the fixture's records", (t) => {
  const backend = open(t, 'written')
  const run = async () => {
    await backend.setQueueMeta(META)
    for (const name of ['retried', 'replaced'])
      await backend.addJob({ name, data: '{"step":1}', opts, timestamp } as JobJson, undefined!)
    await backend.changePriority('2', 7)
    await backend.updateData((await backend.moveToActive('t'))[0]!, { step: 'é' })
    await backend.moveToDelayed('1', 0, 10, 't', { fieldsToUpdate: { failedReason: 'busy', stacktrace: '["at"]' } })
    const stored: Fixture = {
      jobs: (await recordsOf('written'))
        .filter(({ offset }) => offset !== 1)
        .map(({ timestampMs, value, headers }) => ({
          timestampMs,
          value: utf8TextOf(value!),
          headers: textHeadersOf(headers),
        })),
      notes: (await recordsOf('written-bullmq-notes')).flatMap(({ key, value }) =>
        value === null ? [] : [[utf8TextOf(key!), utf8TextOf(value)]],
      ),
    }
    assert.equal(pinnedOf(stored), pinnedOf(FIXTURE))
  }
  return app.settle(run())
})

test("a worker gets the fixture's jobs with their options, attempts and changes", (t) => {
  const backend = open(t, 'read')
  const producer = new Producer(app.admin, {})
  const run = async () => {
    await backend.waitUntilReady()
    for (const [key, value] of FIXTURE.notes)
      await producer.send({ topic: 'read-bullmq-notes', key: Buffer.from(key), value: Buffer.from(value) })
    for (const { timestampMs, value, headers } of FIXTURE.jobs)
      await producer.send({
        topic: 'read',
        key: null,
        value: Buffer.from(value),
        headers: headersOf(headers),
        timestampMs,
      })
    const take = async () => (await backend.moveToActive('t'))[0]
    assert.partialDeepStrictEqual(
      [await take(), await take(), await backend.getQueueMeta()],
      [
        {
          id: '1',
          name: 'retried',
          data: '{"step":"é"}',
          opts,
          timestamp,
          attemptsMade: 1,
          attemptsStarted: 2,
          failedReason: 'busy',
          stacktrace: '["at"]',
        },
        { id: '2', name: 'replaced', data: '{"step":1}', opts, timestamp, attemptsMade: 0, priority: 7 },
        META,
      ],
    )
  }
  return app.settle(run())
})

const INTERVAL = { every: 3_600_000, limit: 9, endDate: 1_900_000_000_000 }
const PATTERN = { pattern: '0 3 * * *', tz: 'Europe/Berlin' }

test("the backend writes the fixture's schedulers", (t) => {
  const backend = open(t, 'scheduling')
  const upsert = (id: string, times: BullRepeat) =>
    backend.addJobScheduler(id, timestamp + 1, '{"step":"é"}', opts, { name: 'report', ...times } as never, {
      timestamp,
    })
  const run = async () => {
    await upsert('interval', INTERVAL)
    await app.sleep(1000)
    // This upsert stores the count of the job that the first has added.
    await upsert('interval', INTERVAL)
    await upsert('pattern', PATTERN)
    const stored = (await recordsOf('scheduling-scheduled'))
      .map(({ key, value, headers }) => ({
        key: utf8TextOf(key!),
        value: value && utf8TextOf(value),
        headers: textHeadersOf(headers),
      }))
      .filter(({ headers }) => 'bullmq' in headers)
    const latest = [...new Map(stored.map((record) => [record.key, record])).values()]
    if (process.env['CHRONIK_WRITE_FIXTURE'] === 'bullmq-schedulers-v0')
      writeFileSync(SCHEDULERS_FILE, `${JSON.stringify(latest, null, 2)}\n`, { flag: 'wx' })
    // An interval's offset depends on when its first job was added.
    const pinned = (records: typeof latest) =>
      records.map(({ key, value, headers }) => [
        key,
        value,
        headers['bullmq']!.replace(/"offset":[1-9]\d*/, '"offset":TIME'),
      ])
    assert.deepEqual(pinned(latest), pinned(readSchedulers()))
  }
  return app.settle(run())
})

test("the fixture's schedulers keep their times, options and counts, and their jobs get them", (t) => {
  const backend = open(t, 'scheduled')
  const producer = new Producer(app.admin, {})
  const run = async () => {
    await backend.waitUntilReady()
    const topic = await ensureScheduleTopic(app.admin, 'scheduled')
    for (const { key, value, headers } of readSchedulers())
      await producer.send({ topic, key: Buffer.from(key), value: Buffer.from(value), headers: headersOf(headers) })
    const template = { name: 'report', data: '{"step":"é"}' }
    const fields = { ...template, opts: JSON.stringify(opts) }
    assert.deepEqual(
      [await backend.getJobSchedulerData('interval'), await backend.getJobSchedulerData('pattern')],
      [
        { ...fields, every: '3600000', limit: '9', endDate: '1900000000000', offset: '2458', ic: '2' },
        { ...fields, ...PATTERN, offset: '0', ic: '1' },
      ],
    )
    await backend.promote(`repeat:pattern:${(await backend.getJobScheduler('pattern'))[1]}`)
    assert.partialDeepStrictEqual((await backend.moveToActive('t'))[0], {
      ...template,
      repeatJobKey: 'pattern',
      opts: { ...opts, repeat: { ...PATTERN, count: 1 } },
    })
  }
  return app.settle(run())
})
