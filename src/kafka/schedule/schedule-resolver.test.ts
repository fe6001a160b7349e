import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { TopicConfigs } from '#foundation/base/config/topic/topic-configs.ts'
import { CronTimes } from './cron-times.ts'
import { DROPPED_DUPLICATE, deduplicationKeyOf, deduplicationTombstoneOf } from './deduplication.ts'
import { scheduleHeader, ScheduleHeaders } from './schedule-headers.ts'
import { ScheduleIndex } from './schedule-index.ts'
import { ScheduleResolver } from './schedule-resolver.ts'
import { DeduplicationOwners } from './deduplication-owners.ts'
import { digestOfId } from './schedule-ref.ts'

type Headers = Readonly<Record<string, string | number>>

const NOW_MS = 1_800_000_000_000
const ID = Buffer.from('a')
const WINDOW = deduplicationKeyOf(Buffer.from('w'))
const BY_KEY = { 'deliver-at': NOW_MS + 9000, 'deduplication-by-key': 'true' }
const RELEASE = { 'deduplication-release': 'true' }
const IN_WINDOW = { 'deliver-at': NOW_MS + 9000, 'deduplication-id': 'w', 'deduplication-ttl': 5000 }

function partition({ isTransactional = false } = {}) {
  const node = { rows: 0 }
  const [index, windows, owners] = [
    new ScheduleIndex(1, node),
    new ScheduleIndex(1, node),
    new DeduplicationOwners(node),
  ]
  const replica = { topic: 't', index: 0, config: { 'chronik.schedule.delay.max.ms': 1e9 } as TopicConfigs }
  const rules = {
    replica,
    partitionCount: 1,
    nowMs: NOW_MS,
    cron: new CronTimes(),
    index,
    windows,
    owners,
    ended: { untilMs: 0 },
  }
  /** Resolves one batch, and returns its last record. A record without a time or a rule has a null value. */
  function batch(...records: readonly Headers[]) {
    const resolver = new ScheduleResolver(rules, isTransactional)
    return records
      .map((named) => {
        const headers = Object.entries(named).map(([name, value]) => scheduleHeader(`chronik-${name}`, value))
        const value = 'deliver-at' in named || 'repeat-every' in named ? ID : null
        const stored = resolver.resolve({ key: ID, value, headers, timestampMs: NOW_MS }, new ScheduleHeaders(headers))
        resolver.onStored(stored)
        return stored
      })
      .at(-1)!
  }
  return {
    node,
    index,
    windows,
    owners,
    batch,
    isDropped: (...records: Headers[]) => batch(...records) === DROPPED_DUPLICATE,
  }
}

test('a record yields only to a schedule of its key that certainly waits', () => {
  const { index, isDropped } = partition()
  const digest = digestOfId(ID)
  assert.ok(!isDropped(BY_KEY) && isDropped(BY_KEY, BY_KEY))
  index.apply(digest, 0, NOW_MS)
  assert.ok(!isDropped(BY_KEY), 'one that is due may have run')
  index.note(digest, 1, NOW_MS + 1, false)
  assert.ok(isDropped(BY_KEY))
  assert.ok(!isDropped({}, BY_KEY), 'the batch has cancelled it')
  index.note(digest, 2, NOW_MS + 1, true)
  index.apply(digest, 1, NOW_MS + 1)
  assert.ok(!isDropped(BY_KEY), 'its transaction may abort')
  index.apply(digest, 2, NOW_MS + 1)
  assert.ok(isDropped(BY_KEY))
})

test('a rule yields only if it would keep the pending time', () => {
  const { index, isDropped } = partition()
  index.apply(digestOfId(ID), 0, NOW_MS + 2000, 'repeating')
  assert.ok(isDropped({ 'repeat-every': 3000, 'deduplication-by-key': 'true' }))
  assert.ok(!isDropped({ 'repeat-every': 1000, 'deduplication-by-key': 'true' }))
})

test("a release ends only the window that its key's waiting schedule has opened", () => {
  const { node, index, windows, owners, batch, isDropped } = partition()
  assert.ok(isDropped(RELEASE))
  assert.deepEqual(batch(IN_WINDOW, RELEASE), deduplicationTombstoneOf(WINDOW))
  assert.ok(isDropped(IN_WINDOW, {}, IN_WINDOW) && !isDropped(IN_WINDOW, RELEASE, {}, IN_WINDOW))
  index.apply(digestOfId(ID), 0, NOW_MS + 9000)
  windows.apply(digestOfId(WINDOW), 0, NOW_MS + 5000)
  owners.set(0, { key: WINDOW, untilMs: NOW_MS + 5000 })
  assert.deepEqual([batch(RELEASE), node.rows], [deduplicationTombstoneOf(WINDOW), 3])
  windows.apply(digestOfId(WINDOW), 1, NOW_MS + 6000)
  assert.ok(isDropped(RELEASE), 'another job has opened it again')
  owners.deleteFrom(0)
  assert.equal(node.rows, 2)
})

test('the headers are refused in a transaction, and on the wrong kind of record', () => {
  for (const headers of [BY_KEY, RELEASE])
    assert.throws(() => partition({ isTransactional: true }).batch(headers), /a transaction/)
  const { batch } = partition()
  assert.throws(() => batch({ 'deduplication-by-key': 'true' }), /a null value cancels/)
  assert.throws(() => batch({ ...RELEASE, 'deliver-at': NOW_MS }), /needs a null value/)
  assert.throws(() => batch({ ...BY_KEY, 'deduplication-by-key': 'yes' }), /must be true or false/)
})
