// What a `read_committed` consumer receives, whatever happens to the log.

import assert from 'node:assert/strict'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { asLeaderEpoch, asOffset } from '#foundation/base/brand.ts'
import { Limiter } from '#foundation/env/limiter.ts'
import { Prng } from '#foundation/env/sim/prng.ts'
import { FakeClock } from '#foundation/env/testing/fake-clock.ts'
import { FakeLogger } from '#foundation/env/testing/fake-logger.ts'
import { ErrorCode, errorName } from '#foundation/protocol/error-codes.ts'
import { ReplicatedLogDouble } from '#log/replicated-log/testing/double.ts'
import { StoreError, UnreadableError } from '#log/storage/store.ts'
import { decodeProducerSnapshot, encodeProducerSnapshot } from '../producers/producer-snapshot.ts'
import { ProducerState } from '../producers/producer-state.ts'
import { batchOf, createPartitionFixture, NOW_MS, withoutCrcs } from '../testing/fixture.ts'
import { FakeRemoteLog } from '../testing/fake-remote-log.ts'
import { dataBatch, fetchCommitted, markerBatch, readCommitted } from '../testing/transactional.ts'
import { decodeTxnIndexCheckpoint } from '#log/storage/indexes/txnindex-checkpoint.ts'
import { AbortedTxnIndex } from './aborted-index.ts'
import { AbortedTxnList, TXNINDEX_ENTRIES_MAX } from './aborted-list.ts'

const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve))

/** Offsets 0 and 2 are aborted at 3, 1 is committed at 4, 5 is open, and 6 is plain. */
function mixed() {
  const rig = createPartitionFixture()
  for (const batch of [
    dataBatch(1, 'aborted'),
    dataBatch(2, 'committed'),
    dataBatch(1, 'aborted', 1),
    markerBatch(1, false),
    markerBatch(2, true),
    dataBatch(3, 'open'),
    batchOf(['plain']),
  ]) {
    rig.log.append(batch)
  }
  rig.log.commit()
  return rig
}

/** The values that a consumer should read after these steps. Each step is a producer's value or its marker. */
function expected(steps: readonly { producerId: number; step: string | boolean }[]): string[] {
  const values: string[] = []
  for (const [i, { producerId, step }] of steps.entries()) {
    if (typeof step === 'boolean') continue
    const end = steps.slice(i).find((one) => one.producerId === producerId && typeof one.step === 'boolean')
    if (end === undefined) break
    if (end.step === true) values.push(step)
  }
  return values
}

test('exactly the committed records, through restarts, snapshots, truncations and DeleteRecords', async () => {
  for (let seed = 0; seed < 25; seed++) {
    const random = new Prng(`transactions ${seed}`)
    let { log, partition } = createPartitionFixture()
    log.autoCommit = false
    const steps: { producerId: number; step: string | boolean }[] = []
    for (let round = 0; round < 12; round++) {
      const committed = log.logEnd
      for (let i = 0; i < 6; i++) {
        const producerId = random.below(3)
        const step = random.below(2) === 0 ? `v${round}.${i}` : random.below(2) === 0
        log.append(typeof step === 'string' ? dataBatch(producerId, step) : markerBatch(producerId, step))
        steps.push({ producerId, step })
      }
      if (random.below(2) === 0) partition.producers.snapshotWanted()
      if (random.below(3) === 0) {
        log.loseLeadership()
        log.truncate(committed)
        steps.length = committed.offset
        log.lead({ established: false })
      }
      if (random.below(3) === 0) {
        partition.close()
        ;({ log, partition } = createPartitionFixture({ log }))
      }
      log.commit()
      const all = expected(steps)
      const start = log.logStart
      const wanted = all.filter((value) => steps.findIndex(({ step }) => step === value) >= start)
      const got = await readCommitted(partition, start, 1 + random.below(300))
      assert.deepEqual(got, wanted, `seed ${seed}, round ${round}`)
      if (random.below(5) === 0) await partition.deleteRecords(random.below(log.highWatermark + 1))
      assert.ok(partition.lastStableOffset! >= log.logStart)
    }
  }
})

test('nothing is returned while the state is loading, and listeners are woken once it has loaded', async () => {
  const { log, partition: before } = mixed()
  before.close()
  const rebuilds = new Limiter(1)
  rebuilds.run(() => {})
  const { partition } = createPartitionFixture({ log, rebuilds })
  const { error, records, lastStableOffset } = await fetchCommitted(partition, 0)
  assert.deepEqual([error, records, lastStableOffset], [ErrorCode.NONE, undefined, -1])
  const asked = { timestampMs: -1, currentLeaderEpoch: -1, readCommitted: true }
  const latest = partition.listOffset(asked)
  let seen: number | undefined
  partition.addListener({ onProgress: () => (seen = partition.lastStableOffset) })
  await turn()
  rebuilds.release()
  assert.equal((await latest).offset, 5)
  assert.equal(seen, 5)
  log.append(batchOf(['later'], { timestampsMs: [NOW_MS + 5] }))
  log.commit()
  assert.equal((await partition.listOffset({ ...asked, timestampMs: NOW_MS + 1 })).offset, -1)
})

test('the LSO is unknown while the producer state loads, even if the aborted index has nothing to load', async () => {
  const { log, partition: before } = mixed()
  await before.deleteRecords(-1)
  before.close()
  const { partition } = createPartitionFixture({ log })
  assert.equal(partition.lastStableOffset, undefined)
  await partition.stable.load()
  assert.equal(partition.lastStableOffset, 7)
})

test('a log without transactions has an LSO without its aborted index', async () => {
  const { log, partition } = createPartitionFixture()
  log.append(batchOf(['plain']))
  log.commit()
  await log.txnIndex.discard()
  assert.equal(partition.lastStableOffset, 1)
})

test("a follower's readers stop at the high watermark, although the first open transaction lies beyond it", () => {
  const { log, partition } = createPartitionFixture()
  log.autoCommit = false
  for (const batch of [batchOf(['committed']), batchOf(['uncommitted']), dataBatch(1, 'open')]) log.append(batch)
  log.commit(asOffset(1))
  log.loseLeadership()
  assert.equal(partition.stable.readableEnd, 1)
})

test('an installed replica knows the aborts between its first batch and its snapshot', async () => {
  const { log: source, partition: leader } = mixed()
  const log = new ReplicatedLogDouble({ follower: true })
  await log.snapshots.adopt(source.logEnd, encodeProducerSnapshot(leader.producers.state))
  const { chunks } = source.read({ from: asOffset(0), below: source.logEnd.offset, maxBytes: 1e6 })
  for (const chunk of chunks) log.replicate(chunk, asLeaderEpoch(1))
  log.lead()
  assert.deepEqual(await readCommitted(createPartitionFixture({ log }).partition), ['committed'])
})

test('a snapshot below a removed marker does not leave its transaction open', async () => {
  const { log, partition } = mixed()
  partition.producers.snapshotWanted()
  partition.close()
  log.append(batchOf(['in the place of the marker']))
  log.commit()
  log.tombstonesRemovedBelow = asOffset(8)
  const { partition: restarted } = createPartitionFixture({ log })
  await restarted.stable.load()
  assert.equal(restarted.lastStableOffset, 8)
})

test('a marker that was uncommitted at the snapshot does not move the LSO after a restart', async () => {
  const { log, partition } = mixed()
  log.autoCommit = false
  log.append(markerBatch(3, true))
  partition.producers.snapshotWanted()
  partition.close()
  const { partition: restarted } = createPartitionFixture({ log })
  await restarted.stable.load()
  assert.equal(restarted.lastStableOffset, 5)
  log.commit()
  assert.equal(restarted.lastStableOffset, 8)
})

test('records from tiered storage come with their aborted transactions', async () => {
  const { log, partition: before } = mixed()
  const older = new FakeRemoteLog(log, asOffset(2))
  older.aborted = await before.abortedIn(asOffset(0), asOffset(2))
  before.producers.snapshotWanted()
  assert.ok(await log.release(asOffset(2)))
  before.close()
  await log.txnIndex.discard()
  const { partition } = createPartitionFixture({ log, older })
  assert.deepEqual(await readCommitted(partition), ['committed'])
  assert.deepEqual(await partition.abortedIn(asOffset(0), asOffset(5)), older.aborted)
})

test('a replica that lost its snapshots still gets aborted transactions from tiered storage', async () => {
  const { log, partition: before } = createPartitionFixture()
  for (const batch of [dataBatch(1, 'aborted'), markerBatch(1, false), batchOf(['plain'])]) {
    log.append(batch)
  }
  log.commit()
  const older = new FakeRemoteLog(log, asOffset(2))
  older.aborted = await before.abortedIn(asOffset(0), asOffset(2))
  assert.ok(await log.release(asOffset(2)))
  before.close()
  for (const at of (await log.snapshots.survey()).held) {
    const snapshot = await log.snapshots.latest(at.offset)
    snapshot!.bytes.fill(0)
  }
  const { partition } = createPartitionFixture({ log, older })
  assert.deepEqual(await readCommitted(partition), ['plain'])
  assert.deepEqual(await partition.abortedIn(asOffset(0), asOffset(3)), older.aborted)
})

/** A restart of the only replica, whose batch at offset 1 is damaged. */
async function damaged(batches: readonly Uint8Array[]) {
  const log = new ReplicatedLogDouble()
  for (const batch of batches) log.append(batch)
  log.commit()
  const read = log.read.bind(log)
  log.read = (request) => {
    if (request.from === 1) throw new StoreError('corrupt', 'a flipped bit')
    return read(request.from === 0 ? { ...request, below: asOffset(1) } : request)
  }
  const rig = createPartitionFixture({ log })
  await rig.partition.stable.load()
  const fetched = async (from: number) => {
    const { error, records } = await fetchCommitted(rig.partition, from, 1)
    return error === ErrorCode.NONE ? (records?.next ?? 'waits') : errorName(error)
  }
  return { ...rig, fetched, repair: () => (log.read = read) }
}

test('damage of the only replica leaves plain records readable, and no transactional one', async () => {
  const plain = ['a', 'b', 'c'].map((value) => batchOf([value]))
  const { partition, clock, fetched, repair } = await damaged([...plain, dataBatch(1, 'open')])
  const failure = 'KAFKA_STORAGE_ERROR'
  assert.deepEqual(await Promise.all([0, 1, 2, 3].map(fetched)), [1, failure, 3, failure])
  const latest = { timestampMs: -1, currentLeaderEpoch: -1, readCommitted: true }
  assert.equal((await partition.listOffset(latest)).offset, 4)
  assert.equal(partition.lastStableOffset, undefined, 'uploads and compaction wait')
  repair()
  clock.stall(2_000)
  assert.equal(await fetched(3), failure)
  await turn()
  assert.deepEqual([await fetched(3), partition.lastStableOffset], ['waits', 3])

  const transactional = await damaged([dataBatch(1, 'open'), batchOf(['b']), batchOf(['c'])])
  assert.equal(await transactional.fetched(2), failure)
})

test('full index files leave memory, a corrupt one is rebuilt, and those below the log start are deleted', async () => {
  const { log, partition } = createPartitionFixture()
  log.autoCommit = false
  const [data, abort] = [dataBatch(1, 'x'.repeat(20)), markerBatch(1, false)]
  for (let i = 0; i <= TXNINDEX_ENTRIES_MAX; i++) log.append(Buffer.concat([data, abort]))
  log.commit()
  for (let i = 0; i < 3; i++) await turn().then(() => partition.checkpoint())
  assert.equal(log.txnIndex.files.size, 2)
  log.txnIndex.files.get(asOffset(1))![12]! ^= 1
  assert.equal((await fetchCommitted(partition, 0, 1)).error, ErrorCode.KAFKA_STORAGE_ERROR)
  await partition.stable.load()
  assert.equal((await fetchCommitted(partition, 2, 1)).aborted?.[0]?.lastOffset, 3)
  await partition.deleteRecords(2 * TXNINDEX_ENTRIES_MAX)
  for (let i = 0; i < 2; i++) await turn().then(() => partition.checkpoint())
  assert.deepEqual([...log.txnIndex.files.keys()], [2 * TXNINDEX_ENTRIES_MAX + 1])
})

test('while the memory for aborted indexes is full, files end early and are read from disk', async () => {
  const { log, partition, memory } = createPartitionFixture()
  const shared = memory.abortedIndexes
  shared.bytes = shared.bytesMax
  const [data, abort] = [dataBatch(1, 'x'), markerBatch(1, false)]
  for (let i = 0; i < 1_000; i++) {
    log.append(Buffer.concat([data, abort]))
    log.commit()
    if (i % 20 === 0) await turn()
    assert.ok(shared.bytes - shared.bytesMax < 16_000)
  }
  assert.ok(log.txnIndex.files.size > 5)
  partition.close()
  assert.equal(shared.bytes, shared.bytesMax)
  const restarted = createPartitionFixture({ log }).partition
  await restarted.stable.load()
  assert.equal((await fetchCommitted(restarted, 0)).aborted?.length, 1_000)
})

test('a read error discards no index file, and one that stays unreadable is replaced only by a complete rebuild', async () => {
  const { log, clock, partition } = createPartitionFixture()
  log.autoCommit = false
  const [data, abort] = [dataBatch(1, 'x'.repeat(20)), markerBatch(1, false)]
  for (let i = 0; i <= TXNINDEX_ENTRIES_MAX; i++) log.append(Buffer.concat([data, abort]))
  log.commit()
  for (let i = 0; i < 3; i++) await turn().then(() => partition.checkpoint())
  const { checkpoint } = log.txnIndex
  const fetched = async () => {
    const { error } = await fetchCommitted(partition, 0, 1)
    await partition.stable.load()
    return error
  }
  log.txnIndex.readFile = () => Promise.reject(new UnreadableError('EIO'))
  for (let i = 0; i < 2; i++) assert.equal(await fetched(), ErrorCode.KAFKA_STORAGE_ERROR)

  const read = log.read.bind(log)
  log.read = (request) => {
    if (request.from >= TXNINDEX_ENTRIES_MAX) throw new UnreadableError('EIO')
    return read({ ...request, maxBytes: Math.min(request.maxBytes, 50_000) })
  }
  await clock.advance(30_000)
  await fetched()
  assert.equal(log.txnIndex.checkpoint, checkpoint)

  log.read = read
  await clock.advance(1_000)
  await partition.stable.load()
  assert.equal((await fetchCommitted(partition, 2, 1)).aborted?.[0]?.lastOffset, 3)
})

/** An index alone, whose memory is full, so that its files end early. `open` starts another one on the same log. */
function bareIndex() {
  const [log, state, clock] = [new ReplicatedLogDouble(), new ProducerState(), new FakeClock({ nowMs: NOW_MS })]
  log.autoCommit = false
  const open = (): AbortedTxnIndex =>
    new AbortedTxnIndex({
      log,
      producers: { isLoaded: true, state },
      memory: { bytes: 0, bytesMax: 0 },
      clock,
      logger: new FakeLogger(),
      rebuilds: new Limiter(1),
      onLoaded: () => {},
    })
  const index = open()
  void index.load()
  const abort = async (count: number): Promise<void> => {
    const batches = [dataBatch(1, 'x'), markerBatch(1, false)]
    for (let i = 0; i < 2 * count; i++) {
      const batch = batches[i % 2]!
      log.append(batch)
      state.observe(batch, 0, NOW_MS)
      index.onAppended(batch)
    }
    log.commit()
    index.onCommitted()
    await turn()
  }
  return { log, clock, index, open, abort }
}

test('compaction deletes the index files that have no abort marker left, but none during a load', async () => {
  const { log, index, open, abort } = bareIndex()
  await abort(200)
  const bases = [...log.txnIndex.files.keys()]
  assert.ok(bases.length >= 3)
  log.append(batchOf(['after the checkpoint']))
  log.commit()
  const read = log.read.bind(log)
  const loading = open()
  log.read = (request) => {
    loading.onCompacted(asOffset(400), [])
    return read(request)
  }
  await loading.load()
  assert.deepEqual([...log.txnIndex.files.keys()], bases)
  index.onCompacted(bases[2]!, [bases[1]!])
  await turn()
  assert.deepEqual([...log.txnIndex.files.keys()], bases.slice(1))
  assert.equal((await index.search(bases[1]!, asOffset(bases[1]! + 1)))[0]?.lastOffset, bases[1])
})

test('an index file that the log start passes during a search is not taken for damage', async () => {
  const { log, index, abort } = bareIndex()
  await abort(200)
  log.txnIndex.readFile = () => log.advanceLogStart(asOffset(300)).then(() => undefined)
  await assert.rejects(async () => index.search(asOffset(0), asOffset(2)), { code: 'not-local' })
  assert.ok(index.isLoaded && log.txnIndex.checkpoint !== undefined)
})

test('an index whose files were discarded answers nothing until a load has succeeded', async () => {
  const { log, clock, index, abort } = bareIndex()
  await abort(1)
  await log.txnIndex.discard()
  const search = () => index.search(asOffset(0), asOffset(2))
  assert.throws(search, { code: 'not-local' })
  const read = log.read.bind(log)
  log.read = () => {
    throw new StoreError('corrupt', 'a flipped bit')
  }
  await index.load()
  assert.equal(index.hasFailed, true)
  assert.throws(search, { code: 'not-local' })
  log.read = read
  clock.stall(1_000)
  await index.load()
  assert.deepEqual([index.hasFailed, (await search()).length], [false, 1])
})

test('a checkpoint that waits for its commit is dropped when its records are truncated', async () => {
  const { log, partition } = createPartitionFixture()
  log.autoCommit = false
  const start = log.logEnd
  for (const batch of [dataBatch(1, 'lost'), markerBatch(1, false)]) log.append(batch)
  partition.checkpoint()
  log.loseLeadership()
  log.truncate(start)
  log.lead()
  for (const batch of [dataBatch(1, 'committed'), markerBatch(1, true)]) log.append(batch)
  log.commit()
  await turn()
  assert.deepEqual([decodeTxnIndexCheckpoint(log.txnIndex.checkpoint!)?.at, log.txnIndex.files.size], [log.logEnd, 0])
})

test('after a restart, an abort that follows a full index file begins a new one', async () => {
  const { txnIndex } = new ReplicatedLogDouble()
  const memory = { bytes: 0, bytesMax: Infinity }
  const [list, restarted] = [new AbortedTxnList(txnIndex, memory), new AbortedTxnList(txnIndex, memory)]
  const abortAt = (offset: number) => ({
    producerId: 1,
    firstOffset: asOffset(offset),
    lastOffset: asOffset(offset + 1),
    lastStableOffset: asOffset(offset + 2),
  })
  const end = 2 * TXNINDEX_ENTRIES_MAX
  for (let offset = 0; offset < end; offset += 2) list.add(abortAt(offset))
  const { files, changed } = list.image()
  for (const { base, bytes } of changed) txnIndex.files.set(base, bytes)
  assert.ok(await restarted.restore(files))
  restarted.add(abortAt(end))
  assert.deepEqual(await restarted.search(asOffset(end - 2), asOffset(end + 2)), [abortAt(end - 2), abortAt(end)])
})

test('markers and aborted records do not count as lag', async () => {
  const { log, partition } = mixed()
  const count = (from: number) => partition.countUndelivered(asOffset(from), log.highWatermark)
  assert.deepEqual([await count(0), await count(2), await count(5)], [4, 3, 0])
  log.append(markerBatch(3, true))
  for (let i = 0; i < 1500; i++) log.append(dataBatch(4, 'aborted', i))
  log.append(markerBatch(4, false))
  log.commit()
  assert.equal(await count(7), log.highWatermark - 7)
})

function fixtureFile(name: string, bytes: Uint8Array): Uint8Array {
  const file = join(import.meta.dirname, '..', 'fixtures', `${name}.bin`)
  if (process.env['CHRONIK_WRITE_FIXTURE'] === 'transactions') {
    assert.ok(!existsSync(file), `${file} is there, and fixtures never change`)
    writeFileSync(file, bytes)
  }
  return readFileSync(file)
}

test('the fixtures of a snapshot with transactions and of the aborted index open', async () => {
  const { log, partition } = mixed()
  await turn().then(() => partition.checkpoint())
  partition.close()
  await log.txnIndex.discard()
  await createPartitionFixture({ log }).partition.stable.load()
  await turn()
  const { state } = partition.producers
  const snapshot = fixtureFile('producer-snapshot-v3', encodeProducerSnapshot(state))
  const { entries, ...rest } = decodeProducerSnapshot(snapshot)!
  assert.deepEqual([...entries], Array.from(state.entries(), withoutCrcs))
  assert.deepEqual(rest, {
    packed: undefined,
    transactionIndex: {
      open: [{ producerId: 3, producerEpoch: 0, firstOffset: 5, lastOffset: 5, startedMs: NOW_MS }],
      ending: [],
      lastMarkerOffset: 4,
      recordsEnd: 7,
    },
  })
  const checkpoint = fixtureFile('txnindex-checkpoint-v1', log.txnIndex.checkpoint!)
  const { at, open, files } = decodeTxnIndexCheckpoint(checkpoint)!
  assert.deepEqual([at.offset, [...open], files.map(({ base }) => base)], [7, [[3, 5]], [3]])
  // Kafka's layout: version, producer id, first offset, marker, last stable offset.
  const entry = ['0000', ...[1, 0, 3, 1].map((n) => String(n).padStart(16, '0'))].join('')
  assert.equal(Buffer.from(log.txnIndex.files.get(asOffset(3))!).toString('hex'), entry)
})
