import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Limiter } from '#foundation/env/limiter.ts'
import { sleepFor } from '#foundation/env/retry.ts'
import { FakeClock } from '#foundation/env/testing/fake-clock.ts'
import { buildBatch } from '#foundation/records/build.ts'
import { setTimestamps } from '#foundation/records/rewrite.ts'
import type { KeyIndex } from '#kafka/key-index/key-index.ts'
import { IdExpiry } from './id-expiry.ts'

const READ_MS = 1000
const HELD_OFFSET = 50

/** A log of 100 jobs, each of which takes a read. Only one has a TTL that has not ended. */
function open() {
  const clock = new FakeClock()
  const startMs = clock.nowMs()
  const seen = { reads: 0, warnings: 0, unreadable: -1 }
  const read = async ({ from }: { from: number }) => {
    seen.reads++
    await sleepFor(clock, READ_MS)
    if (from === seen.unreadable) throw new Error('unreadable')
    const headers = Object.entries({ id: `${from}`, ttl: from === HELD_OFFSET ? '3600000' : '1' }).map(
      ([name, text]) => ({ key: Buffer.from(`chronik-deduplication-${name}`), value: Buffer.from(text) }),
    )
    const batch = buildBatch([{ key: null, value: Buffer.from('1'), headers, timestampMs: startMs }])
    setTimestamps(batch, 0, { type: 'LogAppendTime', maxTimestampMs: startMs })
    new DataView(batch.buffer, batch.byteOffset).setBigInt64(0, BigInt(from))
    return { chunks: [batch], next: from + 1 }
  }
  const index = {
    hasReached: () => false,
    replica: { index: 0, log: { logStart: 0, localStart: 0, highWatermark: 100, read } },
    services: {
      env: { clock, timers: clock },
      limiters: { builds: new Limiter(1) },
      log: { warn: () => seen.warnings++ },
    },
  }
  const expiry = new IdExpiry(index as unknown as KeyIndex)
  const ask = async () => (await Promise.all([expiry.expiredBelow(100, 2500), clock.advance(2500)]))[0]
  return { clock, seen, expiry, ask }
}

test('a long search reports its progress, and goes on between calls', async () => {
  const { clock, ask } = open()
  assert.deepEqual(await ask(), { offset: 2, isFinal: false })
  await clock.advance(100 * READ_MS)
  assert.deepEqual(await ask(), { offset: HELD_OFFSET, isFinal: true })
})

test('a failed read is reported and repeated, and the search ends with its leader', async () => {
  const { clock, seen, expiry, ask } = open()
  seen.unreadable = 1
  assert.deepEqual(await ask(), { offset: 1, isFinal: false })
  assert.equal(seen.warnings, 1)
  seen.unreadable = -1
  assert.deepEqual(await ask(), { offset: 3, isFinal: false })
  expiry.close()
  await clock.advance(100 * READ_MS)
  assert.equal(seen.reads, 5)
})
