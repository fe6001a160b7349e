import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asOffset } from '#foundation/base/brand.ts'
import { FakeClock } from '#foundation/env/testing/fake-clock.ts'
import { buildBatch } from '#foundation/records/build.ts'
import { CronTimes } from './cron-times.ts'
import { dueScheduleOf, successorsOf, successorsOfSkipped } from './due-schedule.ts'
import {
  type BacklogSources,
  backlogOf,
  type LastCopy,
  lastCopyIn,
  lastCopyKeyOf,
  lastCopyRecordOf,
} from './last-copy.ts'
import type { ScheduleReplica } from './ports.ts'
import { scheduleHeader, ScheduleHeaders } from './schedule-headers.ts'
import { digestOfId } from './schedule-ref.ts'

const DUE_MS = 1_800_000_000_000
const ID = Buffer.from('tick')
const EARLIER: LastCopy = { partition: 1, offset: 7, dueMs: DUE_MS - 1000 }
const cron = new CronTimes()

function occurrence(more: Readonly<Record<string, string | number>> = {}) {
  const named = {
    'deliver-at': DUE_MS,
    'repeat-every': 1000,
    'repeat-count': 2,
    'repeat-skip-if-waiting': 'true',
    ...more,
  }
  const headers = Object.entries(named).map(([name, value]) => scheduleHeader(`chronik-${name}`, value))
  const ref = { digest: digestOfId(ID), offset: 1, dueMs: DUE_MS, failures: 0, holdsWindow: false }
  return dueScheduleOf({ topic: 't', index: 0 } as ScheduleReplica, ref, { key: ID, value: ID, headers })
}

/** `stored` is the note in the log, and `answer` that of the target's leader. */
async function fateOf(stored: LastCopy | 'unreadable' | undefined, answer: boolean | undefined): Promise<string> {
  const read = async () => {
    if (typeof stored !== 'object') throw new Error('the disk has failed')
    return { chunks: [buildBatch([{ ...lastCopyRecordOf(ID, stored, DUE_MS), timestampMs: 0 }])], next: 1, bytes: 1 }
  }
  const sources: BacklogSources = {
    timers: new FakeClock(),
    cluster: { areWaiting: async () => (answer === undefined ? undefined : [answer]) },
    log: { read, highWatermark: asOffset(2) } as unknown as BacklogSources['log'],
    windows: { newestOf: () => (stored === undefined ? undefined : { offset: 0, dueMs: DUE_MS }) },
  }
  const { waiting, unknown } = await backlogOf([occurrence()], { topicId: 'id', partitionCount: 2 }, sources)
  return waiting.size > 0 ? 'skipped' : unknown.size > 0 ? 'retried' : 'delivered'
}

test('an occurrence is skipped only on proof that an earlier one waits', async () => {
  assert.equal(await fateOf(EARLIER, true), 'skipped')
  assert.equal(await fateOf(EARLIER, false), 'delivered')
  assert.equal(await fateOf(EARLIER, undefined), 'retried')
  assert.equal(await fateOf('unreadable', true), 'retried')
  assert.equal(await fateOf(undefined, true), 'delivered')
  assert.equal(await fateOf({ ...EARLIER, dueMs: DUE_MS }, true), 'delivered')
  assert.equal(await fateOf({ ...EARLIER, partition: 2 }, true), 'delivered')
})

test('a skipped occurrence keeps its count, and names the waiting copy as its own', () => {
  const waiting = { ...EARLIER, topicId: 'id' }
  const [note, next] = successorsOfSkipped(occurrence({ 'repeat-limit': 2 }), waiting, cron, DUE_MS + 2500)
  const headers = new ScheduleHeaders(next!.headers)
  assert.deepEqual(lastCopyIn(note!), EARLIER)
  assert.deepEqual(
    ['deliver-at', 'repeat-count', 'delivered'].map((name) => headers.text(`chronik-${name}`)),
    [`${DUE_MS + 3000}`, '2', '1 id/1/7'],
  )
})

test('a delivery notes its copy, also the last one, but only for a rule that skips', () => {
  const receipt = { scheduleOffset: 1, topicId: 'id', partition: 0, offset: 9 }
  for (const one of [occurrence(), occurrence({ 'repeat-limit': 2 })])
    assert.deepEqual(lastCopyIn(successorsOf(one, receipt, cron, DUE_MS)[0]!), {
      partition: 0,
      offset: 9,
      dueMs: DUE_MS,
    })
  assert.equal(successorsOf(occurrence({ 'repeat-skip-if-waiting': 'false' }), receipt, cron, DUE_MS).length, 1)
})

test('the stored form of feature level 24 stays readable', () => {
  const headers = [
    scheduleHeader('chronik-deduplication-until', 1_800_604_800_000),
    scheduleHeader('chronik-last-copy', '1 7 1799999999000'),
  ]
  const stored = { key: Buffer.from('fea4bc5be68ea5c30cbe4d07e3bf95', 'hex'), value: new Uint8Array(0), headers }
  assert.deepEqual(lastCopyIn(stored), EARLIER)
  assert.deepEqual(lastCopyKeyOf(ID), stored.key)
  assert.deepEqual(lastCopyRecordOf(ID, EARLIER, DUE_MS), stored)
})
