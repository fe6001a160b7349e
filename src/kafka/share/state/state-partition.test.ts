import assert from 'node:assert/strict'
import { test } from 'node:test'
import { resolveBrokerConfigs } from '#foundation/base/config/resolve.ts'
import { FakeClock } from '#foundation/env/testing/fake-clock.ts'
import { FakeLogger } from '#foundation/env/testing/fake-logger.ts'
import { errorName } from '#foundation/protocol/error-codes.ts'
import { ReplicatedLogDouble } from '#log/replicated-log/testing/double.ts'
import type { ShareTopic } from '../ports.ts'
import { newStateCommand, type StateCommand, StateCommandKind } from './state-commands.ts'
import { ShareStatePartition } from './state-partition.ts'

const { INITIALIZE, READ, WRITE, DELETE, SUMMARIZE } = StateCommandKind
const PRUNE_MS = 300_000
const logger = FakeLogger.failingAt('warn')

async function statePartitionRig(log = new ReplicatedLogDouble()) {
  const time = new FakeClock()
  const metadata = { hasTopic: true, catchesUp: true, hasRoom: true }
  const configs = resolveBrokerConfigs({
    staticBroker: new Map([['share.coordinator.snapshot.update.records.per.snapshot', '3']]),
  })
  const statePartition = new ShareStatePartition({
    env: { clock: time.clock, timers: time.timers, host: time.host, log: logger },
    log,
    hasRoom: () => metadata.hasRoom,
    onDeadLettersOwed: () => undefined,
    cluster: {
      brokerConfigs: () => configs,
      topicById: () => (metadata.hasTopic ? ({} as ShareTopic) : undefined),
      catchUp: async () => metadata.catchesUp,
    },
  })
  await time.settle()
  const execute = async (kind: number, fields: Partial<StateCommand> = {}) => {
    const id = { groupId: 'g', topicId: 'AAECAwQFBgcICQoLDA0ODw', partition: 0 }
    return (await statePartition.execute([newStateCommand(kind, id, fields)]))[0]!
  }
  return {
    time,
    log,
    shard: statePartition,
    metadata,
    run: async (kind: number, fields: Partial<StateCommand> = {}) => errorName((await execute(kind, fields)).errorCode),
    observed: async () => ({ createTimestamp: (await execute(SUMMARIZE)).states[0]!.createTimestamp }),
    startOffset: async (partition = 0) => (await execute(SUMMARIZE, { partition })).states[0]?.startOffset,
  }
}

test('only the leader that has read the current state may write it', async () => {
  const { run, startOffset, observed, metadata } = await statePartitionRig()
  const write = (stateEpoch: number, leaderEpoch: number) => run(WRITE, { stateEpoch, leaderEpoch, startOffset: 9 })
  assert.equal(await run(READ, { leaderEpoch: 1 }), 'GROUP_ID_NOT_FOUND')
  await run(INITIALIZE, { stateEpoch: 4, startOffset: 2 })
  assert.equal(await write(4, 1), 'FENCED_LEADER_EPOCH')
  await run(READ, { leaderEpoch: 2 })
  assert.deepEqual(
    [await run(READ, { leaderEpoch: 1 }), await write(4, 1)],
    ['FENCED_LEADER_EPOCH', 'FENCED_LEADER_EPOCH'],
  )
  assert.equal(await write(4, 2), 'NONE')
  assert.deepEqual([await run(INITIALIZE, { stateEpoch: 4, startOffset: 2 }), await startOffset()], ['NONE', 9])
  await run(INITIALIZE, { ...(await observed()), stateEpoch: 5, startOffset: 0 })
  const current = await observed()
  for (const stale of [
    write(4, 2),
    run(INITIALIZE, { ...current, stateEpoch: 4 }),
    run(DELETE, { ...current, stateEpoch: 4 }),
    // A delayed command from an earlier group with the same id.
    run(INITIALIZE, { stateEpoch: 50 }),
    run(DELETE, { stateEpoch: 50, createTimestamp: current.createTimestamp - 1 }),
  ]) {
    assert.equal(await stale, 'FENCED_STATE_EPOCH')
  }
  assert.equal(await startOffset(), 0)
  metadata.hasRoom = false
  assert.equal(await run(INITIALIZE, { stateEpoch: 5, partition: 1 }), 'POLICY_VIOLATION')
})

test('a repeated write is not confirmed before the first is committed', async () => {
  const { run, log, time } = await statePartitionRig()
  await run(INITIALIZE, { stateEpoch: 1 })
  await run(READ, { leaderEpoch: 1 })
  log.autoCommit = false
  const writes = [1, 2].map(() => run(WRITE, { stateEpoch: 1, leaderEpoch: 1, startOffset: 9 }))
  await time.advance(5000)
  assert.deepEqual(await Promise.all(writes), ['COORDINATOR_NOT_AVAILABLE', 'COORDINATOR_NOT_AVAILABLE'])
})

test('pruning advances only past committed snapshots, and loses no state', async () => {
  const { run, log, time, shard: statePartition } = await statePartitionRig()
  await run(INITIALIZE, { stateEpoch: 1, partition: 1, startOffset: 77 })
  await run(INITIALIZE, { stateEpoch: 1 })
  await run(READ, { leaderEpoch: 1 })
  for (let offset = 1; offset <= 9; offset++) await run(WRITE, { stateEpoch: 1, leaderEpoch: 1, startOffset: offset })
  log.autoCommit = false
  await time.advance(PRUNE_MS + 6000)
  assert.equal(log.logStart, 0)
  log.autoCommit = true
  log.commit()
  await time.advance(3 * PRUNE_MS)
  assert.deepEqual([log.logStart, log.highWatermark], [12, 14])
  statePartition.close()
  const next = await statePartitionRig(log)
  assert.deepEqual([await next.startOffset(0), await next.startOffset(1)], [9, 77])
})

test('the state of an unknown topic is removed only when the metadata is current', async () => {
  const { run, shard: statePartition, metadata, startOffset } = await statePartitionRig()
  await run(INITIALIZE, { stateEpoch: 1, startOffset: 3 })
  Object.assign(metadata, { hasTopic: false, catchesUp: false })
  await statePartition.removeDeletedTopics()
  assert.equal(await startOffset(), 3)
  metadata.catchesUp = true
  await statePartition.removeDeletedTopics()
  assert.equal(await startOffset(), undefined)
})

test('offsets reused after an accepted data loss do not count as finished', async () => {
  const { run, startOffset } = await statePartitionRig()
  await run(INITIALIZE, { stateEpoch: 1, startOffset: 9 })
  const eras = (...starts: number[]) => starts.map((start, era) => ({ era, startOffset: start, isTracked: false }))
  await run(READ, { leaderEpoch: 1, eraStarts: eras(0) })
  await run(READ, { leaderEpoch: 2, eraStarts: eras(0) })
  assert.equal(await startOffset(), 9)
  await run(READ, { leaderEpoch: 2_000_001, eraStarts: eras(0, 4, 7) })
  assert.equal(await startOffset(), 4)
  await run(WRITE, { stateEpoch: 1, leaderEpoch: 2_000_001, startOffset: 8 })
  await run(READ, { leaderEpoch: 2_000_002, eraStarts: eras(0, 4, 7) })
  assert.equal(await startOffset(), 8)
})

test('a long log is pruned before the interval ends, once its snapshots are committed', async () => {
  const { run, log, time, shard: statePartition } = await statePartitionRig()
  await run(INITIALIZE, { stateEpoch: 1, partition: 1, startOffset: 77 })
  await run(INITIALIZE, { stateEpoch: 1 })
  await run(READ, { leaderEpoch: 1 })
  for (let startOffset = 1; startOffset <= 1_000; startOffset++)
    await run(WRITE, { stateEpoch: 1, leaderEpoch: 1, startOffset })
  log.autoCommit = false
  await time.advance(20_000)
  assert.equal(log.logStart, 0)
  log.autoCommit = true
  log.commit()
  await time.advance(20_000)
  assert.equal(log.highWatermark - log.logStart, 2)
  statePartition.close()
  const next = await statePartitionRig(log)
  assert.deepEqual([await next.startOffset(0), await next.startOffset(1)], [1_000, 77])
})
