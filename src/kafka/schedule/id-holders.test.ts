import assert from 'node:assert/strict'
import { test } from 'node:test'
import { FakeClock } from '#foundation/env/testing/fake-clock.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { buildBatch } from '#foundation/records/build.ts'
import { deduplicationKeyOf } from './deduplication.ts'
import { IdHolders, type IdHolderSources } from './id-holders.ts'
import { openEndAfter } from './open-windows.ts'
import { scheduleHeader } from './schedule-headers.ts'
import { ScheduleIndex } from './schedule-index.ts'
import { digestOfId } from './schedule-ref.ts'

const NOW_MS = 1_800_000_000_000
const KEY = Buffer.from('key')
const WINDOW = digestOfId(deduplicationKeyOf(Buffer.from('w')))
const TARGET = { topicId: 't', partitionCount: 1, config: {}, problem: undefined }

/** The progress of a pending schedule that is due. The target has no copy of it. */
async function progressWith(cluster: object, further: Readonly<Record<string, string>> = {}) {
  const untilMs = openEndAfter(undefined, NOW_MS)
  const named = { 'deliver-at': NOW_MS, 'deduplication-id': 'w', 'deduplication-until': untilMs, ...further }
  const headers = Object.entries(named).map(([name, value]) => scheduleHeader(`chronik-${name}`, value))
  const chunks = [buildBatch([{ key: KEY, value: KEY, headers, timestampMs: NOW_MS }])]
  const [index, windows] = [new ScheduleIndex(1, { rows: 0 }), new ScheduleIndex(1, { rows: 0 })]
  index.apply(digestOfId(KEY), 0, NOW_MS)
  windows.apply(WINDOW, 0, untilMs)
  const holders = new IdHolders({
    env: { clock: { nowMs: () => NOW_MS }, timers: new FakeClock() },
    cluster: { target: () => TARGET, ...cluster },
    sender: { batchesOf: (items: unknown) => [{ partition: 0, items }], find: () => ({ errorCode: ErrorCode.NONE }) },
    replica: { topic: 's', index: 0, config: {}, log: { highWatermark: 1, read: () => ({ chunks, bytes: 0 }) } },
    index,
    windows,
    leaderEpoch: () => 1,
  } as unknown as IdHolderSources)
  return (await holders.find([WINDOW])).get(WINDOW.join())!.progress
}

test('a schedule that is due counts as waiting only if its target certainly has no copy', async () => {
  assert.equal(await progressWith({}), 'waiting')
  assert.equal(await progressWith({ target: () => ({ ...TARGET, problem: 'it is being restored' }) }), undefined)
  assert.equal(await progressWith({ target: () => undefined, catchUp: async () => false }), undefined)
  assert.equal(await progressWith({ target: () => undefined, catchUp: async () => true }), 'waiting')
})

test("a schedule is not taken for a window's record, whatever headers its producer has set", async () => {
  assert.equal(await progressWith({}, { 'unique-owner': 'other' }), 'waiting')
})
