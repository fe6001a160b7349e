// When the aborted index may load without a scan of the log.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asOffset } from '#foundation/base/brand.ts'
import { Limiter } from '#foundation/env/limiter.ts'
import { nextTurns } from '#foundation/env/node/testing/event-loop.ts'
import { FakeClock } from '#foundation/env/testing/fake-clock.ts'
import { FakeLogger } from '#foundation/env/testing/fake-logger.ts'
import { ReplicatedLogDouble } from '#log/replicated-log/testing/double.ts'
import { StoreError } from '#log/storage/store.ts'
import { ProducerState } from '../producers/producer-state.ts'
import { batchOf, NOW_MS } from '../testing/fixture.ts'
import { dataBatch, markerBatch } from '../testing/transactional.ts'
import { AbortedTxnIndex } from './aborted-index.ts'

/** A committed log with these batches, its producer state, and an index that has no files and is not loaded yet. */
function unloaded(batches: readonly Uint8Array[]) {
  const log = new ReplicatedLogDouble()
  const producers = { isLoaded: true, state: new ProducerState() }
  const index = new AbortedTxnIndex({
    log,
    producers,
    memory: { bytes: 0, bytesMax: Infinity },
    clock: new FakeClock({ nowMs: NOW_MS }),
    logger: new FakeLogger(),
    rebuilds: new Limiter(1),
    onLoaded: () => {},
  })
  const append = (batch: Uint8Array): void => {
    log.append(batch)
    producers.state.observe(batch, 0, NOW_MS)
    index.onAppended(batch)
    log.commit()
  }
  for (const batch of batches) append(batch)
  const abortedRanges = async (): Promise<number[][]> => {
    const aborted = await index.search(asOffset(log.localStart), log.logEnd.offset)
    return aborted.map(({ firstOffset, lastOffset }) => [firstOffset, lastOffset])
  }
  return { log, producers, index, append, abortedRanges }
}

test('a log without transactions gets no index files', async () => {
  const { log, index } = unloaded([batchOf(['plain'])])
  await index.load()
  index.maintain()
  await nextTurns(1)
  assert.deepEqual([index.isLoaded, log.txnIndex.checkpoint], [true, undefined])
})

test('once all markers are deleted, the index loads despite damage, and knows the open transactions', async () => {
  const { log, index, append, abortedRanges } = unloaded([
    dataBatch(1, 'deleted'),
    markerBatch(1, false),
    dataBatch(2, 'open'),
  ])
  await log.advanceLogStart(asOffset(2))
  log.read = () => {
    throw new StoreError('corrupt', 'a flipped bit')
  }
  await index.load()
  append(markerBatch(2, false))
  assert.deepEqual(await abortedRanges(), [[2, 3]])
})

test('the scan is not skipped on the evidence of a producer state that is being rebuilt', async () => {
  const { log, producers, index, abortedRanges } = unloaded([dataBatch(1, 'aborted'), markerBatch(1, false)])
  log.txnIndex.readCheckpoint = () => {
    producers.isLoaded = false
    producers.state.clear()
    return Promise.resolve(undefined)
  }
  await index.load()
  assert.deepEqual(await abortedRanges(), [[0, 1]])
})
