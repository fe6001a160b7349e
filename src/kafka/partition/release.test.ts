// A partition on a real store deletes local copies of old segments, which consumers can still request, and keeps their producer state.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asLogId, asNodeId, asOffset } from '#foundation/base/brand.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { MultiRaft } from '#log/replication/multiraft.ts'
import { DEFAULT_TIMING } from '#log/replication/options.ts'
import { RaftLogHost } from '#log/replicated-log/raft-log-host.ts'
import { LogApplier } from '#log/replicated-log/log-applier.ts'
import type { ReplicatedLog } from '#log/replicated-log/replicated-log.ts'
import { soleVoterOf } from '#log/replicated-log/testing/standalone.ts'
import type { Store } from '#log/storage/store.ts'
import { SMALL_LOG_CONFIG } from '#log/storage/testing/batches.ts'
import { StoreTestMachine } from '#log/storage/testing/world.ts'
import { type Partition } from './partition.ts'
import { expectAccepted, idempotentProducerFields } from './testing/partition-requests.ts'
import { batchOf, createPartitionFixture } from './testing/fixture.ts'

interface Opened {
  readonly store: Store
  readonly log: ReplicatedLog
  readonly partition: Partition
}

/** A segment holds one batch. */
async function opened(
  world: StoreTestMachine,
  config: Parameters<typeof createPartitionFixture>[0] = {},
): Promise<Opened> {
  const store = await world.open({ directBytesMin: 1, tailCacheBytes: 1 })
  const node = MultiRaft.standalone({ env: world.env, nodeId: asNodeId(1), store, timing: DEFAULT_TIMING })
  const host = new RaftLogHost({ node, host: world.env.host })
  const log = await world.do(
    host.open({
      id: asLogId('t-0'),
      directory: 't-0',
      config: { ...SMALL_LOG_CONFIG, segmentBytes: 50 },
      voters: soleVoterOf(store),
    }),
  )
  const { partition } = createPartitionFixture({ ...config, log })
  await world.do(partition.producers.settled())
  return { store, log, partition }
}

const writeFour = async (world: StoreTestMachine, { store, partition }: Opened): Promise<void> => {
  for (let i = 0; i < 4; i++) {
    await world.do(expectAccepted(partition, batchOf([`${i}`], idempotentProducerFields(i))).completed)
    await world.do(store.flush())
  }
}

test('only sealed, committed segments are deleted locally, given a producer snapshot', async () => {
  const world = new StoreTestMachine()
  const all = await opened(world)
  await writeFour(world, all)
  const { log } = all
  assert.equal(await world.do(log.release(asOffset(0))), false)
  assert.equal(await world.do(log.release(asOffset(2))), true)
  assert.deepEqual([log.logStart, log.localStart], [0, 2])
  assert.equal(await world.do(log.release(asOffset(2))), false, 'once')
  const { held } = await world.do(log.snapshots.survey())
  assert.ok(held.some(({ offset }) => offset >= 2))
  assert.equal(await world.do(log.release(asOffset(9))), true)
  assert.equal(log.localStart, 3, 'the active segment stays')
  world.host.powerCut('lose')

  const again = await opened(world)
  assert.deepEqual([again.log.logStart, again.log.localStart, again.log.highWatermark], [0, 3, 4])
  // A retry of the first batch is still detected as a duplicate, although that batch is no longer on local disk.
  assert.equal(expectAccepted(again.partition, batchOf(['0'], idempotentProducerFields(0))).baseOffset, 0)
  assert.equal(expectAccepted(again.partition, batchOf(['4'], idempotentProducerFields(4))).baseOffset, 4)
})

test('compacted logs, and logs that are read in full at startup, keep all their segments locally', async () => {
  const world = new StoreTestMachine()
  const all = await opened(world)
  await writeFour(world, all)
  const applied = new LogApplier<never>({
    log: all.log,
    env: world.env,
    handlers: { decode: () => [], apply: () => {} },
  })
  assert.equal(await world.do(all.log.release(asOffset(2))), false)
  applied.close()
  all.partition.config = { ...all.partition.config, 'cleanup.policy': ['compact'] }
  assert.equal(await world.do(all.log.release(asOffset(2))), false)
  all.partition.config = { ...all.partition.config, 'cleanup.policy': ['delete'] }
  assert.equal(await world.do(all.log.release(asOffset(2))), true)
  all.partition.close()
  assert.equal(await world.do(all.log.release(asOffset(3))), false, 'nobody keeps what is known')
})

test('R10: a repeated DeleteRecords gets its response only once the log start offset is durable', async () => {
  const world = new StoreTestMachine()
  const all = await opened(world)
  await writeFour(world, all)
  const moved = Promise.withResolvers<void>()
  all.log.observe({ onLogStartChanged: () => moved.resolve() })
  void all.partition.deleteRecords(2)
  const repeated = moved.promise.then(async () => {
    const response = await all.partition.deleteRecords(2)
    world.host.powerCut('lose')
    return response
  })
  assert.deepEqual(await world.do(repeated), { error: ErrorCode.NONE, logStart: 2 })
  assert.equal((await opened(world)).log.logStart, 2)
})
