import assert from 'node:assert/strict'
import { test } from 'node:test'
import { summarizeBatches } from '#foundation/records/batch-header.ts'
import { openStore, type OpenStoreOptions } from '../open-store.ts'
import type { StoredLog } from '../store.ts'
import { testBatch } from '../testing/batches.ts'
import { createTestLog, DIRECTORY, StoreTestMachine } from '../testing/world.ts'
import { DirectThreshold } from './direct-threshold.ts'

const KIB = 1024
const LOG_CONFIG = { segmentBytes: 1 << 30, segmentMs: 1e12, indexIntervalBytes: 4096 }
const LOAD = { logs: 8, inFlight: 5, batchBytes: 64 * KIB, warmUpRounds: 24, rounds: 24 }

type DiskSpeed = { syncMs: number; bytesPerMs: number }

/**
 * A store whose durable writes share the bandwidth, and then take `syncMs`, or twice that if the file system must also
 * record a segment's new size. The bytes are not kept. The segment writes of the log `hung` never return.
 */
async function storeOn({ syncMs, bytesPerMs }: DiskSpeed, options: Partial<OpenStoreOptions>) {
  const world = new StoreTestMachine()
  const { env } = world
  const open = env.disk.open.bind(env.disk)
  let busyUntilMs = 0
  env.disk.open = async (path, ...args) => ({
    ...(await open(path, ...args)),
    writeDurably(chunks) {
      if (path.includes('hung') && path.endsWith('.log')) return new Promise(() => {})
      const nowMs = env.clock.monotonicMs()
      busyUntilMs = Math.max(busyUntilMs, nowMs) + chunks.reduce((sum, { length }) => sum + length, 0) / bytesPerMs
      return new Promise((resolve) =>
        env.timers.after(busyUntilMs - nowMs + (path.endsWith('.log') ? 2 : 1) * syncMs, resolve),
      )
    },
  })
  const store = await world.do(
    openStore(env, {
      directory: DIRECTORY,
      freeBytesMin: 0,
      journalFileBytes: 8 << 20,
      journalSmallFileBytes: 8 << 20,
      journalBytesMax: 48 << 20,
      ...options,
    }),
  )
  return { world, store }
}

/** The simulated time in which producers with five batches in flight have sent a fixed amount. */
async function durationMs(disk: DiskSpeed, options: Partial<OpenStoreOptions> = {}) {
  const { world, store } = await storeOn(disk, options)
  const logs = Array.from({ length: LOAD.logs }, (_, i) => createTestLog(store, `log${i}`, LOG_CONFIG))
  await world.do(store.flush())
  const template = testBatch({ baseOffset: 0, epoch: 1, payloadBytes: LOAD.batchBytes })
  const produce = async (log: StoredLog, rounds: number) => {
    for (let round = 0; round < rounds; round++) {
      for (let i = 0; i < LOAD.inFlight; i++) {
        new DataView(template.buffer, template.byteOffset).setBigInt64(0, BigInt(log.end.offset))
        log.append(template, summarizeBatches(template))
      }
      await log.settled()
    }
  }
  await world.do(Promise.all(logs.map((log) => produce(log, LOAD.warmUpRounds))))
  const fromMs = world.simulation.nowMs
  await world.do(Promise.all(logs.map((log) => produce(log, LOAD.rounds))))
  return world.simulation.nowMs - fromMs
}

for (const syncMs of [0.1, 1, 10]) {
  for (const megabytesPerSecond of [125, 2_000]) {
    test(`with fsyncs of ${syncMs} ms at ${megabytesPerSecond} MB/s, large appends take about the faster way`, async () => {
      const disk = { syncMs, bytesPerMs: megabytesPerSecond * 1_000 }
      const measured = await durationMs(disk)
      const direct = await durationMs(disk, { directBytesMin: 1 })
      const journaled = await durationMs(disk, { directBytesMin: 1 << 30 })
      assert.ok(measured <= 1.15 * Math.min(direct, journaled), JSON.stringify({ measured, direct, journaled }))
    })
  }
}

const SLOW_DISK = { syncMs: 10, bytesPerMs: 2_000_000 }

/** Returns whether the append was durable within a second. */
async function appendTo(world: StoreTestMachine, log: ReturnType<typeof createTestLog>, payloadBytes: number) {
  const batch = testBatch({ baseOffset: log.end.offset, epoch: 1, payloadBytes })
  log.append(batch, summarizeBatches(batch))
  const second = new Promise<boolean>((resolve) => world.env.timers.after(1_000, () => resolve(false)))
  return world.do(Promise.race([log.settled().then(() => true), second]))
}

for (const [what, options] of [
  ['memory', { dirtyBytesMax: 512 * KIB }],
  ['the journal', { journalFileBytes: 512 * KIB, journalBytesMax: 2048 * KIB, copyForwardBytesMax: 0 }],
] as const) {
  test(`large appends bypass the journal of a slow disk while a hung segment fills ${what}`, async () => {
    const { world, store } = await storeOn(SLOW_DISK, options)
    const hung = createTestLog(store, 'hung', LOG_CONFIG)
    const healthy = createTestLog(store, 'healthy', LOG_CONFIG)
    await world.do(store.flush())
    let appends = 0
    while (await appendTo(world, hung, 100 * KIB)) assert.ok(++appends < 100, 'small appends never had to wait')
    assert.equal(await appendTo(world, healthy, 300 * KIB), true)
  })
}

test('the threshold returns after the disk has been slow', () => {
  const threshold = new DirectThreshold(256 * KIB)
  threshold.onFrame(0, 2, 0)
  assert.equal(threshold.isExceeded(2000 * KIB), false)
  assert.equal(threshold.isExceeded(2048 * KIB), true)
  threshold.onFrame(1024 * KIB, 200, 0)
  assert.equal(threshold.isExceeded(256 * KIB), true)
  for (let frame = 0; frame < 10_000; frame++) threshold.onFrame(100, 2, 0)
  assert.equal(threshold.isExceeded(2000 * KIB), false)
})
