// Tests that a segment's index counts as complete only if the segment did not change while the index was being fsynced.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asLogId, asOffset } from '#foundation/base/brand.ts'
import { FakeClock } from '#foundation/env/testing/fake-clock.ts'
import { summarizeBatches } from '#foundation/records/batch-header.ts'
import { BulkWrites } from './bulk-writes.ts'
import { FileCache } from './file-cache.ts'
import { TxnIndexFiles } from '../indexes/txnindex-files.ts'
import { IndexStore } from '../indexes/index-store.ts'
import { STORE_DEFAULTS } from '../options.ts'
import { Log } from '../log/log.ts'
import { LogFiles } from './log-files.ts'
import { LogReadPath } from '../log/log-reads.ts'
import { JournaledLogState, type SegmentState } from '../journal/log-state.ts'
import { ReadAheadCache } from '../cache/read-ahead.ts'
import { JournaledNodeState } from '../journal/node-state.ts'
import { SegmentReader } from './segment-reader.ts'
import { SegmentWriter } from './segment-writer.ts'
import { SnapshotFiles } from '../log/snapshots.ts'
import { LogTail } from '../cache/log-tail.ts'
import { TailCache } from '../cache/tail-cache.ts'
import { SMALL_LOG_CONFIG, testBatch } from '../testing/batches.ts'
import { StoreTestMachine } from '../testing/world.ts'

/** A log with one segment of one batch, whose index is in memory. */
async function oneSegment(world: StoreTestMachine) {
  const { disk, host, log: logger } = world.env
  const path = '/logs/a'
  await world.do(disk.makeDirectory(path))
  const files = new FileCache(disk, 4)
  const indexes = new IndexStore(disk, files, logger, STORE_DEFAULTS)
  const reader = new SegmentReader(world.env, files, indexes)
  const batch = testBatch({ baseOffset: 0, epoch: 1 })
  const state = new JournaledLogState({
    incarnation: 1,
    id: asLogId('a'),
    directory: 'a',
    config: SMALL_LOG_CONFIG,
    descriptor: new Uint8Array(),
  })
  const segment: SegmentState = {
    baseOffset: asOffset(0),
    endOffset: asOffset(1),
    bytes: batch.length,
    maxTimestampMs: 1000,
    firstTimestampMs: 1000,
    revision: 0,
    indexed: false,
  }
  state.segments.push(segment)
  const intervalBytes = SMALL_LOG_CONFIG.indexIntervalBytes
  indexes.onWritten(
    { directory: path, base: asOffset(0), intervalBytes, bytes: batch.length },
    0,
    summarizeBatches(batch),
  )
  const ready = async (): Promise<void> => {}
  const log = new Log(state, {
    host: {
      wake() {},
      admit() {},
      queued() {},
      segmentMsChanged() {},
      roll() {},
      repair: async () => asOffset(0),
      damageChanged() {},
      cleanerFiles: () => assert.fail('nothing is compacted'),
      rewrite: async () => undefined,
    },
    path,
    priority: 'records',
    tail: new LogTail(new TailCache(host, 0)),
    reads: new LogReadPath(reader, new ReadAheadCache(world.env.timers, Infinity)),
    snapshots: (owner, directory) =>
      new SnapshotFiles(
        { disk, time: world.env, host: world.env.host, isClosed: () => false, logger, ready },
        owner,
        directory,
      ),
    txnIndex: new TxnIndexFiles({ disk, logger, ready, host: world.env.host }, path, false),
    created: true,
  })
  const logFiles = new LogFiles({
    disk,
    time: world.env,
    host,
    logger,
    files,
    indexes,
    reader,
    writer: new SegmentWriter(disk, files, '/logs', new BulkWrites(new FakeClock())),
    state: new JournaledNodeState(),
    logsDirectory: '/logs',
    hooks: { wake() {}, unqueued() {}, noteFull() {}, wrote() {}, durableLsn: () => 0 },
  })
  return { log, logFiles, segment }
}

test('an index counts as complete unless its segment grew or the log was truncated meanwhile', async () => {
  const cases: readonly (readonly [(log: Log, segment: SegmentState) => void, boolean])[] = [
    [() => {}, true],
    [(_, segment) => (segment.bytes += 100), false],
    // Simulate a truncation after which the segment grew back to its old size.
    [(log) => log.restartReads(), false],
  ]
  for (const [meanwhile, whole] of cases) {
    const world = new StoreTestMachine()
    const { log, logFiles, segment } = await oneSegment(world)
    world.disk.holds = ({ operation }) => operation === 'syncDirectory'
    const { bytes } = segment
    const sealing = logFiles.sealIndex(log, { base: segment.baseOffset, bytes, scan: false })
    await world.pass(100)
    assert.equal(world.disk.held, 1)
    meanwhile(log, segment)
    world.disk.release()
    await world.do(sealing)
    assert.equal(segment.indexed, whole)
  }
})
