// The forecast for records that only tiered storage or only the journal has.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Env } from '#foundation/env/env.ts'
import { FakeClock } from '#foundation/env/testing/fake-clock.ts'
import type { Partition } from '#kafka/partition/partition.ts'
import type { SegmentInfo } from '#log/storage/store.ts'
import { GrowthHistory } from './growth-curve.ts'
import { RetentionForecast } from './retention-forecast.ts'

test('a tiered record gets the forecast of its segment, from one listing in the background', async (t) => {
  const time = new FakeClock()
  const segment = (baseOffset: number) => ({
    baseOffset,
    endOffset: baseOffset + 10,
    bytes: 100,
    maxTimestampMs: time.nowMs() + baseOffset * 1000,
  })
  const oldest = t.mock.fn(() => Promise.resolve([segment(0), segment(10)]))
  const partition = {
    config: { 'cleanup.policy': ['delete'], 'retention.ms': 60_000, 'retention.bytes': 500 },
    role: { epoch: 1 },
    log: { localStart: 20, segments: () => [segment(20)] },
    older: { oldest },
  } as unknown as Partition
  const error = t.mock.fn()
  const forecast = new RetentionForecast({ clock: time, log: { error } as unknown as Env['log'] })
  const record = { offset: 15, waitMs: 60_000 }
  assert.equal(forecast.of(partition, record), undefined)
  await time.advance(0)
  assert.deepEqual(forecast.of(partition, record), { secondsLeft: 70, by: 'age' })
  assert.equal(oldest.mock.callCount(), 1)

  oldest.mock.mockImplementation(() => Promise.reject(new TypeError('planted')))
  await time.advance(300_000)
  forecast.of(partition, record)
  await time.advance(0)
  assert.match(error.mock.calls[0]?.arguments[0], /failed unexpectedly/)
})

/** Appends `bytesAt` to a partition in every step of ten seconds, and returns the forecast for its first record. */
async function secondsLeftAfter(steps: number, bytesAt: (step: number) => number, configs: object): Promise<number> {
  const time = new FakeClock({ microtasks: 0 })
  const unlimited = { 'retention.ms': -1, 'retention.bytes': -1, 'segment.ms': 1e9, 'segment.bytes': 1e9 }
  const active = { baseOffset: 0, endOffset: 100, bytes: 0, maxTimestampMs: time.nowMs() }
  const partition = {
    config: { 'cleanup.policy': ['delete'], ...unlimited, ...configs },
    role: { epoch: 1 },
    log: { localStart: 0, segments: () => [active] },
  } as unknown as Partition
  const forecast = new RetentionForecast({ clock: time } as unknown as Env)
  for (let step = 0; step < steps; step++) {
    await time.advance(10_000)
    Object.assign(active, { bytes: active.bytes + bytesAt(step), maxTimestampMs: time.nowMs() })
    forecast.observe(partition)
  }
  return forecast.of(partition, { offset: 9, waitMs: 90_000 })!.secondsLeft
}

test('an active segment that is yet to be split promises no extra time', async () => {
  const secondsLeft = (configs: object): Promise<number> => secondsLeftAfter(10, () => 10_000, configs)
  assert.equal(await secondsLeft({ 'segment.bytes': 20_000, 'retention.bytes': 60_000 }), 0)
  assert.equal(await secondsLeft({ 'segment.bytes': 20_000, 'retention.bytes': 120_000 }), 18)
  assert.equal(await secondsLeft({ 'segment.ms': 10_000, 'retention.bytes': 120_000 }), 18)
  assert.equal(await secondsLeft({ 'segment.ms': 10_000, 'retention.ms': 150_000 }), 60)
})

test('the forecast by size follows larger records, and expects the next batch at any time', async () => {
  const limits = (bytes: number) => ({ 'segment.bytes': 1, 'retention.bytes': bytes })
  const growing = (step: number): number => (step < 1_000 ? 1 : 1_000)
  assert.equal(await secondsLeftAfter(1_003, growing, limits(104_000)), 900)
  const hourly = (step: number): number => (step % 360 === 1 ? 1_000 : 0)
  assert.equal(await secondsLeftAfter(3 * 360, hourly, limits(3_500)), 4)
  const withinAnHour = await secondsLeftAfter(3 * 360, hourly, limits(4_500))
  assert.ok(withinAnHour > 3_000 && withinAnHour < 3_600, String(withinAnHour))
})

test('a batch counts in full, and with the pause before it, although the earlier segment is no longer local', async () => {
  const time = new FakeClock({ microtasks: 0 })
  let segment = { baseOffset: 0, endOffset: 10, bytes: 500, firstTimestampMs: 0, maxTimestampMs: 0 }
  const partition = {
    config: {
      'cleanup.policy': ['delete'],
      'retention.ms': -1,
      'retention.bytes': 2_500,
      'remote.storage.enable': true,
    },
    role: { epoch: 1 },
    log: { localStart: 0, segments: () => [segment] },
  } as unknown as Partition
  const forecast = new RetentionForecast({ clock: time } as unknown as Env)
  for (let step = 0; step <= 6; step++) {
    forecast.observe(partition)
    await time.advance(600_000)
  }
  segment = {
    baseOffset: 10,
    endOffset: 30,
    bytes: 1_000,
    firstTimestampMs: time.nowMs(),
    maxTimestampMs: time.nowMs(),
  }
  forecast.observe(partition)
  await time.advance(60_000)
  const { secondsLeft } = forecast.of(partition, { offset: 10, waitMs: 60_000 })!
  // It takes two more hourly batches at least.
  assert.ok(secondsLeft > 3_600 && secondsLeft <= 7_200, String(secondsLeft))
})

test('a replica that leads again does not take the time of the other leader for slow growth', async () => {
  const time = new FakeClock({ microtasks: 0 })
  const segments: SegmentInfo[] = []
  const role = { epoch: 1 }
  const limits = { 'retention.ms': -1, 'retention.bytes': 10_000, 'segment.bytes': 1_000, 'segment.ms': 1e9 }
  const partition = {
    config: { 'cleanup.policy': ['delete'], ...limits },
    role,
    log: { localStart: 0, segments: () => segments },
  } as unknown as Partition
  const forecast = new RetentionForecast({ clock: time } as unknown as Env)
  for (let batch = 0; batch < 100; batch++) {
    await time.advance(600_000)
    const timestamps = { firstTimestampMs: time.nowMs(), maxTimestampMs: time.nowMs() }
    segments.push({ baseOffset: batch, endOffset: batch + 1, bytes: 1_000, ...timestamps } as SegmentInfo)
    if (segments.length > 11) segments.shift()
    if (batch === 99) role.epoch += 2
    if (batch < 3 || batch === 99) forecast.observe(partition)
  }
  const { secondsLeft } = forecast.of(partition, { offset: 99, waitMs: 0 })!
  // It takes ten more batches, and the first may come at any time.
  assert.ok(secondsLeft > 3_600 && secondsLeft <= 9 * 600, String(secondsLeft))
})

test('records count as growth although they are tiered before the next probe', () => {
  const growth = new GrowthHistory()
  const local = (baseOffset: number, endOffset: number) =>
    [{ baseOffset, endOffset, bytes: 100 * (endOffset - baseOffset) }] as SegmentInfo[]
  growth.observe(local(0, 5), 0, 1)
  growth.observe(local(20, 24), 10, 1)
  assert.equal(growth.appendedBytes, 1_900)
  growth.observe([{ baseOffset: 100_000, endOffset: 100_001, bytes: 1e6 }] as SegmentInfo[], 20, 1)
  assert.ok(growth.appendedBytes < 20e6, 'one large record stands for all')
})
