// The records of unique ids stay in schedule topics, backups and links, so the fixture never changes.
// `CHRONIK_WRITE_FIXTURE=open-windows-v0` wrote it.

import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { test } from 'node:test'
import type { TopicConfigs } from '#foundation/base/config/topic/topic-configs.ts'
import type { IdHolder, JobProgress } from '#foundation/base/features/unique-job-terms.ts'
import { CronTimes } from './cron-times.ts'
import { DROPPED_DUPLICATE, deduplicationKeyOf } from './deduplication.ts'
import { dueScheduleOf, separationOf, deduplicationsAfterCopy } from './due-schedule.ts'
import {
  jobIdKeyOf,
  openEndAfter,
  openWindowsOf,
  ownerIn,
  parseOpenWindows,
  deduplicationWakeMsOf,
} from './open-windows.ts'
import type { ScheduleReplica } from './ports.ts'
import { scheduleHeader, ScheduleHeaders } from './schedule-headers.ts'
import { ScheduleIndex } from './schedule-index.ts'
import type { ScheduleRecord } from './schedule-record.ts'
import { ScheduleResolver } from './schedule-resolver.ts'
import { DeduplicationOwners } from './deduplication-owners.ts'
import { digestOfId } from './schedule-ref.ts'

type Headers = Readonly<Record<string, string | number>>

const FILE = new URL('fixtures/open-windows-v0.json', import.meta.url)
const NOW_MS = 1_800_000_000_000
const UNTIL_MS = openEndAfter(undefined, NOW_MS)
const KEY = Buffer.from('key')
const [WINDOW, JOB_WINDOW] = [deduplicationKeyOf(Buffer.from('w')), jobIdKeyOf(Buffer.from('j'))]
const UNIQUE = { 'deduplication-id': 'w' }
const BOTH = { ...UNIQUE, 'deduplication-job-id': 'j', 'unique-group': 'workers' }
const CANCEL = {}
const END = { ...UNIQUE }

function partition({ isTransactional = false } = {}) {
  const node = { rows: 0 }
  const [index, windows] = [new ScheduleIndex(1, node), new ScheduleIndex(1, node, deduplicationWakeMsOf)]
  const config = {
    'chronik.schedule.delay.max.ms': 1e9,
    'max.message.bytes': 1e6,
    'segment.bytes': 1e6,
  } as TopicConfigs
  const replica = { topic: 't', index: 0, config } as ScheduleReplica
  const rules = {
    replica,
    index,
    windows,
    nowMs: NOW_MS,
    partitionCount: 1,
    cron: new CronTimes(),
    ended: { untilMs: 0 },
  }
  /** Resolves one batch, whose records all have one key. `holder` is what the check has found for `WINDOW`. */
  function batch(records: readonly Headers[], holder?: IdHolder | null) {
    const holders = holder === undefined ? undefined : new Map(holder ? [[digestOfId(WINDOW).join(), holder]] : [])
    const resolver = new ScheduleResolver({ ...rules, owners: new DeduplicationOwners(node), holders }, isTransactional)
    const stored = records.map((named) => {
      const headers = Object.entries(named).map(([name, value]) => scheduleHeader(`chronik-${name}`, value))
      const record = { key: KEY, value: named === CANCEL || named === END ? null : KEY, headers, timestampMs: NOW_MS }
      const resolved = resolver.resolve(record, new ScheduleHeaders(headers))
      resolver.onStored(resolved)
      return resolved
    })
    const last = stored.at(-1)!
    const verdict = resolver.isUndecided ? 'undecided' : last === DROPPED_DUPLICATE ? 'dropped' : 'added'
    return { last, verdict, windows: openWindowsOf(new ScheduleHeaders(last.headers)), counts: resolver.counts }
  }
  return { ...rules, batch }
}

test('a taken id is decided only by a check of its very job', () => {
  const { windows, batch } = partition()
  windows.apply(digestOfId(WINDOW), 0, UNTIL_MS)
  const verdictAt = (progress: JobProgress | undefined, untilMs = UNTIL_MS) =>
    batch([UNIQUE], { untilMs, progress }).verdict
  for (const progress of ['waiting', 'active', 'delayed'] as const) assert.equal(verdictAt(progress), 'dropped')
  for (const progress of ['failed', 'finished', 'gone'] as const) assert.equal(verdictAt(progress), 'added')
  assert.deepEqual([verdictAt(undefined), batch([UNIQUE]).verdict], ['undecided', 'undecided'])
  assert.deepEqual([verdictAt('finished', UNTIL_MS - 1), batch([UNIQUE], null).verdict], ['dropped', 'dropped'])
  const replaced = batch([UNIQUE], { untilMs: UNTIL_MS, progress: 'finished' })
  assert.deepEqual([replaced.windows[0]!.untilMs, replaced.counts.newWindows], [UNTIL_MS + 1, 0])
  assert.equal(windows.nextWakeMs, NOW_MS + 1000)
})

test('within a batch, an id is taken until its schedule is cancelled', () => {
  const { index, windows, batch } = partition()
  assert.deepEqual([batch([BOTH, UNIQUE]).verdict, batch([BOTH, CANCEL, BOTH]).verdict], ['dropped', 'added'])
  assert.equal(batch([BOTH]).counts.newWindows, 2)
  windows.apply(digestOfId(WINDOW), 0, UNTIL_MS)
  const holder = { untilMs: UNTIL_MS, progress: 'delayed', key: KEY } as const
  const verdict = () => batch([CANCEL, UNIQUE], { ...holder, isPending: true, uncopiedAt: 0 }).verdict
  index.apply(digestOfId(KEY), 0, NOW_MS)
  assert.equal(verdict(), 'added')
  index.take(NOW_MS)
  assert.equal(verdict(), 'undecided', 'its copy may be on its way')
  index.apply(digestOfId(KEY), 1, undefined)
  assert.equal(verdict(), 'undecided', 'it may have been delivered')
  assert.equal(batch([CANCEL, UNIQUE], holder).verdict, 'dropped', 'its copy is in the queue')
})

test("a window's end differs from that of one which was ended in the same millisecond", () => {
  const { windows, batch, ended } = partition()
  windows.apply(digestOfId(WINDOW), 0, UNTIL_MS)
  batch([END])
  windows.apply(digestOfId(WINDOW), 1, undefined)
  assert.equal(batch([UNIQUE]).windows[0]!.untilMs, UNTIL_MS + 1)
  ended.untilMs = UNTIL_MS + 3_600_000
  assert.equal(batch([UNIQUE]).windows[0]!.untilMs, UNTIL_MS, 'the clock was set back')
})

test('a schedule that is appended again takes the ids that no later job has', () => {
  const stored = { 'deliver-at': NOW_MS, 'deduplication-until': UNTIL_MS, ...UNIQUE, redelivery: '' }
  const again = { ...stored, 'unique-windows': `${Buffer.from(JOB_WINDOW).toString('hex')}:${UNTIL_MS}` }
  const { windows, batch } = partition()
  windows.apply(digestOfId(WINDOW), 0, UNTIL_MS)
  assert.equal(batch([again]).windows.length, 2)
  windows.apply(digestOfId(JOB_WINDOW), 1, UNTIL_MS + 5)
  assert.deepEqual(batch([again]).windows, [{ key: WINDOW, untilMs: UNTIL_MS + 1 }])
})

test("bad ids are refused, and a producer can't set the leader's header", () => {
  const jobId = (id: string) => [{ 'deduplication-job-id': id }]
  for (const headers of [[UNIQUE], jobId('j')]) {
    assert.throws(() => partition({ isTransactional: true }).batch(headers), /a transaction/)
  }
  const { batch } = partition()
  for (const id of ['', 'j'.repeat(1025)]) assert.throws(() => batch(jobId(id)), /1 to 1024 bytes/)
  assert.throws(() => batch([{ ...UNIQUE, 'unique-group': 'g'.repeat(1001) }]), /at most 1000 bytes/)
  assert.throws(() => batch([{ ...jobId('j')[0], 'repeat-every': 100 }]), /repeating schedule/)
  const forged = `${Buffer.from(WINDOW).toString('hex')}:${UNTIL_MS}`
  assert.deepEqual(batch([{ 'deliver-at': NOW_MS, 'unique-windows': forged }]).windows, [])
  assert.deepEqual(['', 'ff:900000000000000', forged.slice(0, -1)].flatMap(parseOpenWindows), [])
})

test('the records of a unique job keep their form, from its schedule to the place of its copy', () => {
  const rules = partition()
  const dueMs = NOW_MS + 100_000
  const { last: schedule } = rules.batch([{ ...BOTH, 'deliver-at': dueMs }])
  const ref = { digest: digestOfId(KEY), offset: 5, dueMs, failures: 0, holdsWindow: true }
  const due = dueScheduleOf(rules.replica, ref, schedule)
  for (const key of [WINDOW, JOB_WINDOW]) rules.windows.apply(digestOfId(key), 5, UNTIL_MS)
  const separated = separationOf(due, rules, NOW_MS).map(({ record }) => record as ScheduleRecord)
  const alone = dueScheduleOf(rules.replica, ref, separated[1]!)
  const placed = deduplicationsAfterCopy(alone, { partition: 2, offset: 7 }, rules.windows, NOW_MS).map(
    ({ record }) => record,
  )
  const hexOf = (bytes: Uint8Array | null): string | null => bytes && Buffer.from(bytes).toString('hex')
  const written = [schedule, ...separated, alone.copy, ...placed].map(({ key, value, headers = [] }) => ({
    key: hexOf(key),
    value: hexOf(value),
    headers: headers.map((one) => `${Buffer.from(one.key).toString()}=${Buffer.from(one.value!).toString()}`),
  }))
  if (process.env['CHRONIK_WRITE_FIXTURE'] === 'open-windows-v0')
    writeFileSync(FILE, `${JSON.stringify(written, null, 2)}\n`, { flag: 'wx' })
  assert.deepEqual(written, JSON.parse(readFileSync(FILE, 'utf8')))
  const owner = { key: KEY, groupId: 'workers', copy: { partition: 2, offset: 7, dueMs } }
  assert.deepEqual(
    placed.map((one) => ownerIn(one as ScheduleRecord)),
    [owner, owner],
  )
  rules.windows.apply(digestOfId(WINDOW), 9, UNTIL_MS + 1)
  assert.equal(
    deduplicationsAfterCopy(alone, owner.copy, rules.windows, NOW_MS).length,
    1,
    'a later job has the other id',
  )
})
