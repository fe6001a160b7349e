// Every kind of record that a schedule topic takes, stored by a leader, against every other that is sent with the same sequence.

import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { test } from 'node:test'
import type { TopicConfigs } from '#foundation/base/config/topic/topic-configs.ts'
import { BATCH_PATTERNS_MAX } from '#foundation/base/features/schedule-terms.ts'
import { compareWithLog, type DuplicateVerdict } from '#kafka/partition/producers/duplicate-evidence.ts'
import { ProducerState } from '#kafka/partition/producers/producer-state.ts'
import { buildBatch } from '#foundation/records/build.ts'
import { deleteHorizonAt, emptiedBatch, filterBatch } from '#foundation/records/filter.ts'
import { recordsOf } from '#foundation/records/read.ts'
import { ReplicatedLogDouble } from '#log/replicated-log/testing/double.ts'
import { CronTimes } from '#kafka/schedule/cron-times.ts'
import { RewrittenBatch } from '#kafka/schedule/rewritten-batch.ts'
import { BATCH_PARTS_MAX, checkSchedules, type ScheduleRules } from '#kafka/schedule/schedule-check.ts'
import { scheduleHeader, ScheduleHeaders } from '#kafka/schedule/schedule-headers.ts'
import type { ScheduleRecord } from '#kafka/schedule/schedule-record.ts'
import { ScheduleResolver } from '#kafka/schedule/schedule-resolver.ts'

const FIXTURE = new URL('../../../src/kafka/schedule/fixtures/sent-digests-v0.json', import.meta.url)
const NOW_MS = 1_800_000_000_000
const cron = new CronTimes()

/** The headers' names lack their `chronik-`. */
const record = (key: string, value: string | null, headers: Record<string, string | number> = {}): ScheduleRecord => ({
  key: Buffer.from(key),
  value: value === null ? null : Buffer.from(value),
  headers: Object.entries(headers).map(([name, text]) => scheduleHeader(`chronik-${name}`, text)),
})

const LATER = { 'deliver-at': NOW_MS + 5_000 }
const WINDOW = { 'deduplication-id': 'w', 'deduplication-ttl': 1_000 }
const EVERY = { 'repeat-every': 1_000 }
const ENDED = { 'repeat-pattern': '0 0 1 1 *', 'repeat-end': NOW_MS + 1 }

/** No two of these are the same record. */
const RECORDS: Readonly<Record<string, ScheduleRecord>> = {
  schedule: record('a', 'v', LATER),
  'another id': record('b', 'v', LATER),
  'another value': record('a', '', LATER),
  'another due time': record('a', 'v', { 'deliver-at': NOW_MS + 6_000 }),
  'a target key': record('a', 'v', { ...LATER, 'target-key': 'k' }),
  'a further header': record('a', 'v', { ...LATER, trace: 1 }),
  cancellation: record('a', null),
  'another cancellation': record('b', null),
  window: record('a', 'v', WINDOW),
  'window with a due time': record('a', 'v', { ...WINDOW, 'deliver-at': '2027-01-15T08:00:05Z' }),
  'window with another due time': record('a', 'v', { ...WINDOW, 'deliver-at': NOW_MS + 6_000 }),
  'window with another TTL': record('a', 'v', { ...WINDOW, 'deduplication-ttl': 2_000 }),
  'window with another id': record('a', 'v', { ...WINDOW, 'deduplication-id': 'x' }),
  'window with a further header': record('a', 'v', { ...WINDOW, trace: 1 }),
  'window with an earlier digest': record('a', 'v', { ...WINDOW, 'sent-digest': 'AAAAAAAAAAAAAAAA', trace: 2 }),
  'end of a window': record('a', null, { 'deduplication-id': 'w' }),
  'end of another window': record('a', null, { 'deduplication-id': 'x' }),
  'by key': record('a', 'v', { ...LATER, 'deduplication-by-key': 'true' }),
  'unique job': record('a', 'v', { ...LATER, 'deduplication-job-id': 'j' }),
  'another unique job': record('a', 'v', { ...LATER, 'deduplication-job-id': 'k' }),
  'unique job of a group': record('a', 'v', { ...LATER, 'deduplication-job-id': 'j', 'unique-group': 'g' }),
  interval: record('a', 'v', EVERY),
  'another interval': record('a', 'v', { 'repeat-every': 2_000 }),
  'interval with a start': record('a', 'v', { ...EVERY, 'repeat-start': NOW_MS + 100_000 }),
  'interval with another start': record('a', 'v', { ...EVERY, 'repeat-start': NOW_MS + 200_000 }),
  'interval with a distant end': record('a', 'v', { ...EVERY, 'repeat-end': NOW_MS + 100_000 }),
  'interval whose start is moved': record('pending', 'v', { ...EVERY, 'repeat-start': NOW_MS }),
  pattern: record('a', 'v', { 'repeat-pattern': '* * * * *' }),
  'ended rule': record('c', 'v', ENDED),
  redelivery: record('a', 'v', { ...LATER, ...WINDOW, 'deduplication-until': NOW_MS, redelivery: '' }),
}

/** Only a digest tells these apart, from each other or from the records that they name. */
const AMBIGUOUS: Readonly<Record<string, ScheduleRecord>> = {
  duplicate: record('pending', 'v', { ...LATER, 'deduplication-by-key': 'true' }),
  'another duplicate': record('pending', 'w', { ...LATER, 'deduplication-by-key': 'true' }),
  release: record('a', null, { 'deduplication-release': 'true' }),
  'another release': record('b', null, { 'deduplication-release': 'true' }),
  'another ended rule': record('c', 'w', ENDED),
  'interval with a due time': record('a', 'v', { ...EVERY, ...LATER }),
}

const batchOf = (records: readonly ScheduleRecord[], timestampMs = NOW_MS): Uint8Array =>
  buildBatch(
    records.map((sent) => ({ ...sent, timestampMs })),
    { producer: { producerId: 1, producerEpoch: 0, baseSequence: 0 } },
  )

/** A partition where only the id `pending` has a schedule. */
function rulesFor(records: readonly ScheduleRecord[]): ScheduleRules {
  const nothing = { get: () => undefined, newestOf: () => undefined, isTentative: () => false, repeats: () => false }
  const isPending = records.some(({ key }) => Buffer.from('pending').equals(key!))
  const config = { 'chronik.schedule.delay.max.ms': 1e9, 'max.message.bytes': 1e6, 'segment.bytes': 1e6 }
  return {
    replica: { topic: 't', index: 0, config: config as TopicConfigs },
    partitionCount: 1,
    nowMs: NOW_MS,
    cron,
    index: isPending ? { ...nothing, newestOf: () => ({ offset: 0, dueMs: NOW_MS + 300 }) } : nothing,
    windows: nothing,
    owners: { get: () => undefined },
    ended: { untilMs: 0 },
    target: undefined,
  }
}

/** What a leader appends. */
function store(records: readonly ScheduleRecord[]): Uint8Array {
  const checked = checkSchedules(batchOf(records), rulesFor(records))
  assert.ok(!('error' in checked), JSON.stringify(checked))
  return checked.batch
}

/** What leaders appended below feature level 27. */
function storeWithoutDigests(records: readonly ScheduleRecord[]): Uint8Array {
  const resolver = new ScheduleResolver(rulesFor(records), false)
  return batchOf(
    Array.from(recordsOf(batchOf(records), 0), (sent) => {
      const resolved = resolver.resolve(sent, new ScheduleHeaders(sent.headers))
      resolver.onStored(resolved)
      return resolved
    }),
  )
}

/** `remaining` is what compaction has left of the stored batch. */
function verdictOn(sent: Uint8Array, stored: Uint8Array, remaining = stored): Promise<DuplicateVerdict> {
  const [log, state] = [new ReplicatedLogDouble(), new ProducerState()]
  log.append(remaining)
  state.observe(stored, 0, 0)
  const rewriter = { rewritesOf: (batch: Uint8Array) => RewrittenBatch.of(batch, cron) }
  return compareWithLog(log, { batch: sent, listed: state.get(1)!.batches[0]!, rewriter })
}

/** Each record is sent with a later timestamp, as kafkajs does in a retry. */
async function assertOnlyRetriesMatch(records: typeof RECORDS, storedOf: (name: string) => Uint8Array): Promise<void> {
  for (const storedName of Object.keys(records)) {
    const stored = storedOf(storedName)
    for (const [sentName, sent] of Object.entries(records)) {
      const verdict = await verdictOn(batchOf([sent], NOW_MS + 7), stored)
      assert.equal(verdict, sentName === storedName ? 'same' : 'different', `${sentName}, after ${storedName}`)
    }
  }
}

test('a stored record matches only its own retry, and its digest is unchanged', async () => {
  const records = { ...RECORDS, ...AMBIGUOUS }
  const hexOf = (sent: ScheduleRecord) => Buffer.from(store([sent])).toString('hex')
  const written = Object.fromEntries(Object.entries(records).map(([name, sent]) => [name, hexOf(sent)]))
  if (process.env.CHRONIK_WRITE_FIXTURE === 'sent-digests')
    writeFileSync(FIXTURE, `${JSON.stringify(written, null, 2)}\n`, { flag: 'wx' })
  const fixture = JSON.parse(readFileSync(FIXTURE, 'utf8')) as Record<string, string>
  assert.deepEqual(written, fixture)
  await assertOnlyRetriesMatch(records, (name) => Buffer.from(fixture[name]!, 'hex'))
})

test('without digests, whatever the leader keeps or derives is compared, and every retry matches', async () => {
  const storedOf = (sent: ScheduleRecord) => storeWithoutDigests([sent])
  await assertOnlyRetriesMatch(RECORDS, (name) => storedOf(RECORDS[name]!))
  for (const [name, sent] of Object.entries(AMBIGUOUS)) {
    const stored = storedOf(sent)
    assert.ok(!Buffer.from(stored).includes('sent-digest'), name)
    assert.equal(await verdictOn(batchOf([sent]), stored), 'same', name)
    for (const other of ['schedule', 'cancellation', 'pattern'])
      assert.equal(await verdictOn(batchOf([RECORDS[other]!]), stored), 'different', `${other}, after ${name}`)
  }
})

test('each record of a rewritten batch counts, also one that the leader has left alone', async () => {
  const records = [RECORDS.window!, RECORDS['another cancellation']!, record('c', 'v', WINDOW), RECORDS['another id']!]
  for (const stored of [store(records), storeWithoutDigests(records)]) {
    assert.equal(await verdictOn(batchOf(records), stored), 'same')
    for (const index of records.keys())
      assert.equal(await verdictOn(batchOf(records.with(index, RECORDS.schedule!)), stored), 'different')
  }
})

test('once compaction has removed the records, the CRC counts unless the leader would have changed it', async () => {
  const verdictAfter = (storedName: string, sentName: string) => {
    const stored = store([RECORDS[storedName]!])
    return verdictOn(batchOf([RECORDS[sentName]!]), stored, emptiedBatch(stored, 0))
  }
  assert.equal(await verdictAfter('cancellation', 'schedule'), 'unknown')
  assert.equal(await verdictAfter('window', 'schedule'), 'unknown')
  assert.equal(await verdictAfter('window', 'window'), 'same')
})

test('a retry still matches after compaction has put a delete horizon in the place of the base timestamp', async () => {
  const records = [RECORDS['another cancellation']!, RECORDS.window!, RECORDS['interval whose start is moved']!]
  for (const stored of [store(records), storeWithoutDigests(records)]) {
    const compacted = filterBatch(stored, 0, () => true, NOW_MS + 86_400_000)
    assert.equal(deleteHorizonAt(compacted.batch!, 0), NOW_MS + 86_400_000)
    assert.equal(await verdictOn(batchOf(records), stored, compacted.batch), 'same')
  }
})

test('a batch that no leader would take is different', async () => {
  const stored = store([RECORDS.cancellation!])
  const headers = Array.from({ length: BATCH_PARTS_MAX + 1 }, () => ({ key: new Uint8Array(0), value: null }))
  for (const sent of [record('a', 'v', { 'repeat-pattern': 'never' }), { ...RECORDS.window!, headers }])
    assert.equal(await verdictOn(batchOf([sent]), stored), 'different')
  const rules = Array.from({ length: BATCH_PATTERNS_MAX + 1 }, (_, i) =>
    record('a', 'v', { ...ENDED, 'repeat-pattern': `${i % 60} ${Math.floor(i / 60)} 1 1 *` }),
  )
  const cancellations = rules.map(() => RECORDS.cancellation!)
  assert.equal(await verdictOn(batchOf(rules), store(cancellations)), 'different')
})
