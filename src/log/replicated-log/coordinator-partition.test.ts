// Tests a toy coordinator: its responses while loading, serving and resigning, which records it skips, and its timers.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asNodeId, asOffset } from '#foundation/base/brand.ts'
import { FakeClock } from '#foundation/env/testing/fake-clock.ts'
import { FakeLogger } from '#foundation/env/testing/fake-logger.ts'
import { errorName } from '#foundation/protocol/error-codes.ts'
import { ProtocolError } from '#foundation/protocol/errors.ts'
import { buildBatch } from '#foundation/records/build.ts'
import { CoordinatorPartition, type CoordinatorState } from './coordinator-partition.ts'
import { ReplicatedLogDouble } from './testing/double.ts'
import { isTxnLogPositionBefore } from './transaction-ports.ts'

const textOf = (bytes: Uint8Array | null): string => new TextDecoder().decode(bytes ?? undefined)

function shardOver(log: ReplicatedLogDouble) {
  const time = new FakeClock()
  const words: string[] = []
  const events: string[] = []
  const logger = new FakeLogger('debug', ({ message }) => events.push(message))
  const state: CoordinatorState<string> = {
    encode: (word) => ({ key: null, value: Buffer.from(word) }),
    decode: ({ value }) => {
      const word = textOf(value)
      if (word === 'nonsense') throw new ProtocolError('makes no sense')
      return word === 'later kind' ? undefined : word
    },
    apply: (word) => words.push(word),
    clear: () => words.splice(0),
    serve: () => events.push(`serves ${words.join(' ')}`),
    resign: () => events.push('resigns'),
  }
  const env = { clock: time.clock, timers: time.timers, host: time.host, log: logger }
  const coordinator = new CoordinatorPartition({ env, log, state, commitTimeoutMs: () => 5_000 })
  coordinator.start()
  return { shard: coordinator, time, words, events }
}

test('a partition loads before it serves, and stops serving once another node may lead', async () => {
  const log = new ReplicatedLogDouble({ follower: true })
  const { shard: coordinator, time, events } = shardOver(log)
  const answer = (): string => errorName(coordinator.unavailable)
  assert.equal(answer(), 'NOT_COORDINATOR')
  log.lead({ established: false })
  assert.equal(answer(), 'COORDINATOR_LOAD_IN_PROGRESS')
  log.commit()
  await time.settle()
  assert.deepEqual([answer(), errorName(await coordinator.confirm())], ['NONE', 'NONE'])
  log.barrier = { kind: 'unknown', reason: 'quorum-lost' }
  assert.deepEqual([answer(), errorName(await coordinator.confirm())], ['NONE', 'COORDINATOR_NOT_AVAILABLE'])
  log.loseLeadership()
  assert.deepEqual([answer(), errorName(await coordinator.confirm())], Array(2).fill('NOT_COORDINATOR'))
  assert.deepEqual(events, ['serves ', 'resigns'])
})

test('malformed records and unknown record types are skipped', async () => {
  const log = new ReplicatedLogDouble()
  const written = ['a', 'nonsense', 'later kind', 'b']
  log.append(buildBatch(written.map((word) => ({ key: null, value: Buffer.from(word), timestampMs: 0 }))))
  log.loseLeadership()
  log.lead()
  const { time, words, events } = shardOver(log)
  await time.settle()
  assert.deepEqual(words, ['a', 'b'])
  assert.equal(events.length, 2)
  assert.match(events[0]!, /skipped an unknown record/)
  assert.equal(events[1], 'serves a b')
})

test('a timed-out write reports an unknown outcome, and is still applied when it commits', async () => {
  const log = new ReplicatedLogDouble()
  const { shard: coordinator, time, words } = shardOver(log)
  assert.equal(errorName(await coordinator.append(['a']).settled), 'NONE')
  assert.deepEqual(words, ['a'])
  log.autoCommit = false
  const { accepted, settled, ended } = coordinator.append(['b'])
  const after = ended.then(() => words.push('ended'))
  assert.ok(accepted)
  await time.advance(5_000)
  assert.equal(errorName(await settled), 'COORDINATOR_NOT_AVAILABLE')
  assert.deepEqual(words, ['a'])
  log.commit()
  await after
  assert.deepEqual(words, ['a', 'b', 'ended'])
})

test('each write has the whole commit timeout, and no timer remains once all have ended', async () => {
  const log = new ReplicatedLogDouble()
  const { shard: coordinator, time } = shardOver(log)
  log.autoCommit = false
  const first = coordinator.append(['a']).settled
  await time.advance(3_000)
  const second = coordinator.append(['b']).settled
  await time.advance(4_999)
  log.commit()
  assert.deepEqual([errorName(await first), errorName(await second)], ['COORDINATOR_NOT_AVAILABLE', 'NONE'])
  assert.equal(time.timerCount, 0)
})

test('a rejected write is not appended', async () => {
  const log = new ReplicatedLogDouble()
  const { shard: coordinator, time } = shardOver(log)
  const entries = ['x'.repeat(16 * 1024 * 1024)]
  for (const large of [coordinator.append(entries), coordinator.appendSplitting(entries)]) {
    assert.deepEqual([large.accepted, errorName(await large.settled)], [false, 'UNKNOWN_SERVER_ERROR'])
  }
  log.refuseWith = 'storage-full'
  const full = coordinator.append(['x'])
  assert.deepEqual([full.accepted, errorName(await full.settled)], [false, 'NOT_COORDINATOR'])
  assert.equal(log.logEnd.offset, 0)
  await time.settle()
})

test('background writes are split into batches, and stop at the first rejection', async () => {
  const log = new ReplicatedLogDouble()
  const { shard: coordinator, time, words, events } = shardOver(log)
  const many = Array.from({ length: 2_500 }, (_, i) => String(i))
  assert.equal(coordinator.appendInBatches(many), true)
  await time.settle()
  assert.deepEqual(words, many)
  log.refuseWith = 'storage-full'
  assert.equal(coordinator.appendInBatches(many), false)
  await time.settle()
  assert.match(events.at(-1)!, /could not be written/)
  assert.equal(words.length, 2_500)
})

test('timers fire only while the partition serves', async () => {
  const log = new ReplicatedLogDouble()
  const { shard: coordinator, time, events } = shardOver(log)
  events.splice(0)
  const begin = (name: string): void => {
    coordinator.after(1_500, () => events.push(`${name} once`))
    coordinator.every(
      () => 1_000,
      () => events.push(`${name} again`),
    )
  }
  begin('first')
  await time.advance(2_000)
  assert.deepEqual(events.splice(0), ['first again', 'first once', 'first again'])
  begin('second')
  log.loseLeadership()
  begin('never')
  log.lead()
  await time.advance(5_000)
  assert.deepEqual(events, ['resigns', 'serves '])
})

test('a periodic task stops with the leadership in which it began, even if the task itself ends that', async () => {
  const log = new ReplicatedLogDouble()
  const { shard: coordinator, time, events } = shardOver(log)
  coordinator.every(
    () => 1_000,
    () => {
      events.push('due')
      log.loseLeadership()
      log.lead()
    },
  )
  await time.advance(5_000)
  assert.equal(events.filter((event) => event === 'due').length, 1)
})

test('R10: a log reset discards all applied state', async () => {
  const log = new ReplicatedLogDouble()
  const { shard: coordinator, time, words } = shardOver(log)
  await coordinator.append(['a']).settled
  log.loseLeadership({ leader: asNodeId(2) })
  log.beginAnew(asOffset(1))
  await time.settle()
  assert.deepEqual(words, [])
})

test('a decision can wait for the pending writes of its key, or of the whole partition', async () => {
  const log = new ReplicatedLogDouble()
  const { shard: coordinator, time, words } = shardOver(log)
  log.autoCommit = false
  const offsets = [coordinator.append(['a', 'b'], { key: 'k' }), coordinator.append(['c'])]
  assert.deepEqual(
    offsets.map(({ baseOffset }) => baseOffset),
    [0, 2],
  )
  assert.equal(errorName(await coordinator.flushed('other')), 'NONE')
  const late = coordinator.flushed('k')
  await time.advance(5_000)
  assert.equal(errorName(await late), 'COORDINATOR_NOT_AVAILABLE')
  const waits = [coordinator.flushed('k'), coordinator.flushed()].map((wait) => wait.then((code) => [code, [...words]]))
  await time.settle()
  log.commit()
  const applied = [0, ['a', 'b', 'c']]
  assert.deepEqual(await Promise.all(waits), [applied, applied], 'a write is pending beyond its timeout')
})

test('entries that exceed one batch are refused as a whole, or split if the caller allows it', async () => {
  const log = new ReplicatedLogDouble()
  const { shard: coordinator, time, words } = shardOver(log)
  await time.settle()
  const entries = ['a', 'b'].map((letter) => letter.repeat(8 * 1024 * 1024))
  assert.equal(errorName(await coordinator.append(entries).settled), 'UNKNOWN_SERVER_ERROR')
  assert.equal(log.logEnd.offset, 0)
  assert.equal(coordinator.appendInBatches(entries), true)
  log.commit()
  await time.settle()
  assert.deepEqual(
    words.map((word) => word[0]),
    ['a', 'b'],
  )
})

test('a follower is loading until it has replayed its log, unless it finds no leader', async () => {
  const log = new ReplicatedLogDouble()
  log.autoCommit = false
  log.append(buildBatch(Array.from({ length: 1_000 }, () => ({ key: null, value: Buffer.from('a'), timestampMs: 1 }))))
  log.loseLeadership()
  const { shard: coordinator, time } = shardOver(log)
  assert.equal(shardOver(new ReplicatedLogDouble()).shard.isLoading, false)
  const seen = [coordinator.isLoading]
  await time.advance(30_000)
  seen.push(coordinator.isLoading)
  log.commit()
  seen.push(coordinator.isLoading)
  await time.settle()
  assert.deepEqual([...seen, coordinator.isLoading], [true, false, true, false])
})

test('positions in the log of a transaction coordinator are ordered by its epoch, and then by offset', () => {
  const ascending = [
    { coordinatorEpoch: 1, offset: 5 },
    { coordinatorEpoch: 1, offset: 9 },
    { coordinatorEpoch: 2, offset: 3 },
  ]
  for (const [i, a] of ascending.entries()) {
    for (const [j, b] of ascending.entries()) assert.equal(isTxnLogPositionBefore(a, b), i < j, `${i} before ${j}`)
  }
})
