import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { TopicConfigs } from '#foundation/base/config/topic/topic-configs.ts'
import { BATCH_PATTERNS_MAX } from '#foundation/base/features/schedule-terms.ts'
import { baseSequenceAt, codecIdAt, producerIdAt } from '#foundation/records/batch-header.ts'
import { type BatchOptions, buildBatch } from '#foundation/records/build.ts'
import { recordsOf } from '#foundation/records/read.ts'
import { CronTimes } from './cron-times.ts'
import { checkSchedules, restsOnIndex, type ScheduleRules } from './schedule-check.ts'
import { scheduleHeader } from './schedule-headers.ts'

type Headers = Readonly<Record<string, string | number>>

const EMPTY = { get: () => undefined, newestOf: () => undefined, isTentative: () => false, repeats: () => false }
const config = {
  'chronik.schedule.delay.max.ms': 1_000_000,
  'max.message.bytes': 1000,
  'segment.bytes': 1000,
} as TopicConfigs
const RULES: ScheduleRules = {
  replica: { topic: 'jobs-scheduled', index: 0, config },
  partitionCount: 1,
  nowMs: 1_800_000_000_000,
  cron: new CronTimes(),
  index: EMPTY,
  windows: EMPTY,
  owners: { get: () => undefined },
  ended: { untilMs: 0 },
  target: undefined,
}
const UNIQUE = { 'deduplication-id': 'a', 'deduplication-ttl': 1000 }

function check(records: readonly Headers[], rules: Partial<ScheduleRules> = {}, options: BatchOptions = {}) {
  const recordOf = (named: Headers) => ({
    key: Buffer.from('a'),
    value: Buffer.from('value'),
    timestampMs: 0,
    headers: Object.entries(named).map(([name, value]) => scheduleHeader(`chronik-${name}`, value)),
  })
  return checkSchedules(buildBatch(records.map(recordOf), options), { ...RULES, ...rules })
}

const refusalOf = (checked: ReturnType<typeof check>): string => ('error' in checked ? checked.message : 'accepted')

test('a malformed rule, or an option past its limit, is refused', () => {
  const refused: [Headers, RegExp][] = [
    [{ 'repeat-pattern': '* * *' }, /is not a cron pattern: write minute/],
    [{ 'repeat-pattern': '2030-01-01T00:00:00' }, /is not a cron pattern/],
    [{ 'repeat-pattern': '61 * * * *' }, /minute: 61/],
    [{ 'repeat-pattern': '*/0 * * * *' }, /is not a cron pattern/],
    [{ 'repeat-pattern': '* * 2 * 3 0L', 'repeat-tz': 'Europe/Berlin' }, /matches no date/],
    [{ 'repeat-pattern': '0 0 30 2 *' }, /matches no date/],
    [{ 'repeat-pattern': `${'1,'.repeat(128)}1 * * * *` }, /at most 256 characters/],
    [{ 'repeat-pattern': '@daily', 'repeat-tz': 'Mars/Olympus' }, /not a time zone/],
    [{ 'repeat-pattern': '@daily', 'repeat-every': 100 }, /either/],
    [{ 'repeat-every': 99 }, /from 100 to 1000000/],
    [{ 'repeat-every': 100, 'repeat-end': RULES.nowMs - 1 }, /after its end/],
    [{ 'repeat-every': 100, padding: 'x'.repeat(800) }, /at most 744 bytes/],
    [{ 'repeat-every': 100, attempts: 1001 }, /from 1 to 1000/],
    [{ 'repeat-cron': '@daily' }, /is none of/],
    [{ ...UNIQUE, 'repeat-every': 100 }, /can't be deduplicated/],
    [{ ...UNIQUE, 'deduplication-ttl': 1_000_001 }, /from 1 to 1000000/],
    [{ ...UNIQUE, 'deduplication-id': 'x'.repeat(513) }, /1 to 512 bytes/],
    [{ 'deduplication-until': RULES.nowMs }, /needs the header chronik-deliver-at/],
  ]
  for (const [headers, message] of refused) assert.match(refusalOf(check([headers])), message)
  assert.match(refusalOf(check([UNIQUE], { partitionCount: 2 })), /with one partition/)
  const producer = { producerId: 1, producerEpoch: 0, baseSequence: 0 }
  assert.match(refusalOf(check([UNIQUE], {}, { producer, transactional: true })), /a transaction can't/)
  const patterns = Array.from({ length: BATCH_PATTERNS_MAX + 1 }, (_, i) => ({
    'repeat-pattern': `${i % 60} ${i % 23} * * *`,
  }))
  assert.equal(refusalOf(check(patterns.slice(1))), 'accepted')
  assert.match(refusalOf(check(patterns)), /100 different cron patterns/)
})

test('a rule that has no occurrence left before its end is stored as a cancellation', () => {
  const checked = check([{ 'repeat-pattern': '@yearly', 'repeat-end': RULES.nowMs + 1 }])
  assert.ok('batch' in checked && checked.hasUsedIndex)
  assert.deepEqual(
    Array.from(recordsOf(checked.batch, 0), ({ key, value }) => [Buffer.from(key!).toString(), value]),
    [['a', null]],
  )
})

test('a batch keeps its producer, sequences and codec when a duplicate is dropped from it', () => {
  const producer = { producerId: 7, producerEpoch: 1, baseSequence: 40 }
  const checked = check([UNIQUE, UNIQUE, { 'deliver-at': RULES.nowMs }], {}, { producer, codec: 'gzip' })
  assert.ok('batch' in checked)
  const { batch, schedules, duplicates, newWindows } = checked
  assert.deepEqual([schedules, duplicates, newWindows], [2, 1, 1])
  assert.deepEqual([producerIdAt(batch, 0), baseSequenceAt(batch, 0), codecIdAt(batch, 0)], [7, 40, 1])
  assert.deepEqual(
    Array.from(recordsOf(batch, 0), ({ value }) => value !== null),
    [true, false, true],
  )
})

test('a refusal for a pending schedule does not hold while the index is loaded', () => {
  const index = { ...EMPTY, newestOf: () => ({ offset: 0, dueMs: RULES.nowMs + 1 }) }
  const verdicts = [{ 'deduplication-job-id': 'j' }, { redelivery: '' }, { 'deduplication-job-id': '' }].map(
    (headers) => {
      const checked = check([headers], { index })
      return 'error' in checked ? restsOnIndex(checked) : 'accepted'
    },
  )
  assert.deepEqual(verdicts, [true, true, false])
})
