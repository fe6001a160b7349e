// A partition on a real store with a full disk recovers by deleting local segments that are also in tiered storage.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asLeaderEpoch, asLogId, asNodeId, asOffset } from '#foundation/base/brand.ts'
import type { TierState } from '#foundation/base/features/tier-state.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { RemoteLog } from '#log/replicated-log/remote-log.ts'
import { RaftLogHost } from '#log/replicated-log/raft-log-host.ts'
import { soleVoterOf } from '#log/replicated-log/testing/standalone.ts'
import { MultiRaft } from '#log/replication/multiraft.ts'
import { DEFAULT_TIMING } from '#log/replication/options.ts'
import { SMALL_LOG_CONFIG } from '#log/storage/testing/batches.ts'
import { StoreTestMachine } from '#log/storage/testing/world.ts'
import { awaitCommitErrorCode, idempotentProducerFields } from './testing/partition-requests.ts'
import { batchOf, createPartitionFixture, acksAllProduceRequest } from './testing/fixture.ts'

const BATCH_BYTES = 1500
const VALUE = 'v'.repeat(BATCH_BYTES)

class Bucket implements RemoteLog {
  state: TierState | undefined
  abortedIn = () => Promise.resolve([])
  verifiedUpTo: RemoteLog['verifiedUpTo'] = (_from, to) => Promise.resolve(to)
  read = () => Promise.reject(new Error('nobody reads here'))
  seekTimestamp = () => Promise.reject(new Error('nobody reads here'))
  oldest = () => Promise.resolve([])
  maxTimestampMs = () => Promise.resolve(-1)
}

test('a full disk accepts records again once local copies of tiered segments are deleted', async () => {
  // With each of these disk sizes, a failed segment write uses up the free space that the producer snapshot needs.
  for (const freeBytes of [100_000, 108_000, 140_000, 176_000]) await fillAndMakeRoom(freeBytes)
})

async function fillAndMakeRoom(freeBytes: number): Promise<void> {
  const world = new StoreTestMachine()
  const store = await world.open({ tailCacheBytes: 1, freeBytesMin: 20_000 })
  const node = MultiRaft.standalone({ env: world.env, nodeId: asNodeId(1), store, timing: DEFAULT_TIMING })
  const host = new RaftLogHost({ node, host: world.env.host })
  const config = { ...SMALL_LOG_CONFIG, segmentBytes: BATCH_BYTES }
  const id = asLogId('t-0')
  const log = await world.do(host.open({ id, directory: 't-0', config, voters: soleVoterOf(store) }))
  const older = new Bucket()
  const { partition } = createPartitionFixture({ log, older })
  await world.do(partition.producers.settled())
  const { files } = world.host
  const commits: Promise<ErrorCode>[] = []
  /** Returns false if the write was rejected. */
  const write = async (): Promise<boolean> => {
    const result = partition.produce(acksAllProduceRequest(batchOf([VALUE], idempotentProducerFields(commits.length))))
    if (result.kind === 'refused') return false
    commits.push(awaitCommitErrorCode(partition, result))
    await world.pass(20)
    return true
  }
  for (let i = 0; i < 8; i++) assert.ok(await write())
  files.capacityBytes = files.usedBytes + freeBytes
  while (await write()) assert.ok(commits.length < 1000)
  await world.pass(5000)
  assert.ok(host.storageFull)
  await world.do(partition.freeDiskSpace())
  assert.equal(log.localStart, 0, 'nothing is in the bucket')

  const copied = log.segments().length - 1
  const end = { epoch: log.logEnd.epoch, offset: asOffset(copied) }
  const tier = { epoch: asLeaderEpoch(1), manifest: 'm', start: asOffset(0), end }
  older.state = { ...tier, segments: copied, bytes: copied * BATCH_BYTES }
  await world.do(partition.freeDiskSpace())
  assert.equal(log.localStart, 0, 'what the bucket has of a topic that is tiered no longer goes')
  partition.config = { ...partition.config, 'remote.storage.enable': true }
  await world.do(partition.freeDiskSpace())
  assert.deepEqual([log.logStart, log.localStart], [0, Math.ceil(copied / 2)])
  await world.pass(5000)
  assert.equal(host.storageFull, false)
  assert.ok(await write())
  const outcomes = await world.do(Promise.all(commits))
  assert.ok(outcomes.every((error) => error === ErrorCode.NONE))
}
