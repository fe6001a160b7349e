import assert from 'node:assert/strict'
import { test } from 'node:test'
import { BLOCKED_RECORDS_MAX } from '#foundation/base/features/order-terms.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { AcknowledgeType } from '#foundation/protocol/messages/share-acknowledge.ts'
import { mulberry32 } from '#foundation/protocol/testing/random.ts'
import { codecIdAt } from '#foundation/records/batch-header.ts'
import { BatchIndex } from '#foundation/records/batch-index.ts'
import { buildBatch } from '#foundation/records/build.ts'
import { CODECS } from '#foundation/records/codecs.ts'
import { dataRecordsIn } from '#foundation/records/read.ts'
import { buildUncheckedBatch } from '#foundation/records/testing/boundary-values.ts'
import { isDeliveryDone } from '../state/share-state.ts'
import { hasDelivered, progressAt } from './listed-jobs.ts'
import { OrderedRig } from './testing/ordered-rig.ts'

const { ACCEPT, RELEASE, REJECT } = AcknowledgeType
const keysOf = (length: number, keyAt: (i: number) => string): string[] => Array.from({ length }, (_, i) => keyAt(i))

function rigOf(keys: string, rules?: ConstructorParameters<typeof OrderedRig>[0]): OrderedRig {
  const rig = new OrderedRig(rules)
  rig.append(keys)
  return rig
}

test('only heads and records without a key are acquired, in both acquire modes, and an empty key is a key', () => {
  for (const isRecordLimit of [true, false]) {
    const rig = rigOf('aab--ba')
    rig.append(['', '', 'a long key, of which a hash is kept', 'a long key, of which a hash is kept'])
    assert.deepEqual(rig.take(500, 'm', isRecordLimit), [0, 2, 3, 4, 7, 9])
    assert.equal(rig.records.first(), undefined)
    assert.deepEqual(rig.finish([0, 3, 7]), [1, 8])
    assert.deepEqual(rig.finish([1, 2, 9]), [5, 6, 10])
  }
})

test('a key is freed by the write that finishes its head, which is wanted at once only if a record waits', () => {
  const rig = rigOf('aab')
  const { order } = rig.window
  assert.deepEqual(rig.take(), [0, 2])
  rig.acknowledge([2])
  assert.equal(order!.needsWrite, false)
  const earlier = rig.beginWrite()
  rig.acknowledge([0])
  assert.equal(order!.needsWrite, true)
  earlier()
  assert.deepEqual(rig.take(), [])
  const succeed = rig.beginWrite()
  assert.deepEqual([order!.needsWrite, rig.take()], [false, []])
  succeed()
  assert.deepEqual([rig.stored.startOffset, rig.take()], [1, [1]])
  rig.acknowledge([1])
  rig.append('a')
  assert.deepEqual([order!.needsWrite, rig.take(), order!.needsWrite], [false, [], true])
})

test('blocked records count as waiting', () => {
  const rig = rigOf('aab')
  rig.take()
  rig.acknowledge([0, 2])
  const states = [0, 1, 2].map((offset) => [progressAt(rig.window, offset), hasDelivered(rig.window, offset)])
  assert.deepEqual(states.flat(), ['finished', true, 'waiting', false, 'finished', true])
})

test('a back-off and a pending dead letter block the key, and archiving frees it', async () => {
  const rig = rigOf('aabb', { backoffMs: 1000, hasDeadLetterTopic: true })
  rig.take()
  rig.acknowledge([0], RELEASE)
  rig.acknowledge([2], REJECT)
  rig.write()
  assert.deepEqual(rig.take(), [])
  assert.deepEqual(rig.records.block, { offset: 0, reason: 'retrying', behind: 1, total: 2, stopsPartition: false })
  await rig.pass(1000)
  assert.deepEqual(rig.take(), [0])
  assert.deepEqual(rig.finish([0]), [1])
  assert.partialDeepStrictEqual(rig.records.block, { offset: 2, reason: 'dead-letter' })
  rig.window.endings.archive({ firstOffset: 2, lastOffset: 2 }, true)
  assert.deepEqual(rig.take(), [])
  assert.deepEqual(rig.finish([]), [3])
})

test("only the holder's acknowledgement succeeds, also below the start offset", () => {
  const rig = rigOf('aa')
  rig.finish(rig.take())
  const late = [{ firstOffset: 0, lastOffset: 0, type: ACCEPT }]
  assert.match(rig.window.acknowledge('former', late, rig.now)!, /no lock on offset 0/)
})

test('a new leader learns the keys of records in a back-off, and of locks that finish before it has read them', () => {
  const rig = rigOf('abcabc', { backoffMs: 1000 })
  rig.take()
  rig.acknowledge([0], RELEASE)
  rig.write()
  rig.changeLeader({ keepsLocks: true })
  rig.acknowledge([1])
  assert.deepEqual([rig.take(), rig.window.order!.needsWrite], [[], true])
  assert.deepEqual(rig.finish([]), [4])
})

test('a log that cannot be read stops the partition at the first unknown key', async () => {
  const rig = rigOf('abc')
  rig.readError = ErrorCode.KAFKA_STORAGE_ERROR
  assert.deepEqual([rig.take(), rig.records.errorCode], [[], ErrorCode.KAFKA_STORAGE_ERROR])
  assert.deepEqual(rig.records.block, { offset: 0, reason: 'unreadable', behind: 2, total: 0, stopsPartition: true })
  rig.readError = ErrorCode.NONE
  await rig.pass(100)
  assert.deepEqual(rig.take(), [0, 1, 2])
})

test('each record of an undecodable batch waits for all earlier records, and blocks all later ones', () => {
  const rig = rigOf('ab')
  rig.appendBatch(
    buildUncheckedBatch({ records: [{ timestamp: 1n, key: 7, valueBytes: 1 }], recordCount: 2, lastOffsetDelta: 1 }),
  )
  rig.append('cd')
  assert.deepEqual(rig.take(), [0, 1])
  assert.deepEqual(rig.finish([0]), [])
  assert.partialDeepStrictEqual(rig.records.block, { offset: 1, reason: 'unknown-key', stopsPartition: true })
  assert.deepEqual([rig.finish([1]), rig.finish([2]), rig.finish([3])], [[2], [3], [4, 5]])
})

test('skipping the holes of an earlier compaction is durable before a later record is delivered', () => {
  const rig = rigOf('a')
  rig.endOffset++
  rig.append('b')
  const sparse = [0, 2].map((offsetDelta) => ({ timestamp: 1n, key: offsetDelta, valueBytes: 1, offsetDelta }))
  rig.appendBatch(buildUncheckedBatch({ records: sparse, lastOffsetDelta: 2 }))
  assert.deepEqual([rig.take(), rig.take(), rig.window.order!.needsWrite], [[0], [], true])
  assert.deepEqual(rig.finish([]), [2, 3, 5])
})

test('deletion frees the keys of the heads that it removes, once that is durable and no consumer holds them', () => {
  const rig = rigOf('aaabbab', { backoffMs: 1000 })
  rig.take()
  rig.acknowledge([0], RELEASE)
  rig.logStartOffset = 5
  assert.deepEqual(rig.take(), [])
  rig.write()
  assert.deepEqual([rig.take(), rig.finish([]), rig.finish([3]), rig.finish([])], [[], [5], [], [6]])
  assert.equal(rig.stored.startOffset, 5)
})

test('reading ahead stops at its limit, heads go on, and a new leader gets as far', async () => {
  const rig = new OrderedRig({ backoffMs: 1000 })
  const hot = keysOf(1000, () => 'hot')
  for (let i = 0; i < BLOCKED_RECORDS_MAX / 1000 - 1; i++) rig.append(hot)
  rig.append([...hot.slice(1), 'a', 'hot', 'hot', 'b'])
  assert.deepEqual([rig.take(1), rig.take()], [[0], [BLOCKED_RECORDS_MAX - 1]])
  rig.acknowledge([0], RELEASE)
  assert.deepEqual(rig.finish([BLOCKED_RECORDS_MAX - 1]), [])
  const block = { offset: 0, reason: 'retrying', stopsPartition: true }
  assert.deepEqual(rig.records.block, { ...block, behind: BLOCKED_RECORDS_MAX, total: BLOCKED_RECORDS_MAX })
  assert.ok(rig.window.ranges.length <= 2 && rig.window.order!.bytes < 5_000_000)
  rig.changeLeader()
  assert.deepEqual(rig.take(), [])
  assert.partialDeepStrictEqual(rig.records.block, block)
  await rig.pass(1000)
  assert.deepEqual([rig.take(), rig.finish([0]), rig.finish([1])], [[0], [1, BLOCKED_RECORDS_MAX + 2], [2]])
})

test('a fetch gets only the acquired records of a batch, with every codec', () => {
  const random = mulberry32(1)
  for (const codec of CODECS) {
    const rig = new OrderedRig()
    const keys = keysOf(500, () => random().toString(36))
    rig.append(keys.with(7, keys[0]!).with(300, keys[1]!), { codec })
    rig.take()
    assert.deepEqual(rig.finish([0, 1]), [7, 300])
    const sent = [...dataRecordsIn(Buffer.concat(rig.sent))].map(({ offset, key }) => `${offset} ${String(key)}`)
    assert.deepEqual([sent, codecIdAt(rig.sent[0]!, 0)], [[`7 ${keys[0]}`, `300 ${keys[1]}`], 0])
  }
})

test('decompressed batches count against the read cache', () => {
  const rig = new OrderedRig()
  for (let i = 0; i < 16; i++) rig.append([String(i).repeat(200_000)], { codec: 'gzip' })
  assert.equal(rig.take().length + rig.take().length, 16)
  assert.ok(rig.cache.bytes > 400_000 && rig.cache.bytes <= 4 << 20, String(rig.cache.bytes))
  rig.records.close()
  assert.equal(rig.cache.bytes, 0)
})

test('one turn decompresses only one large batch, for new records, for retries and for any number of fetches', (t) => {
  const decoded = t.mock.method(BatchIndex, 'of').mock
  const rigOfLarge = (keys: string): OrderedRig => {
    const rig = new OrderedRig()
    const value = Buffer.alloc(6 << 20)
    for (const key of keys)
      rig.appendBatch(buildBatch([{ key: Buffer.from(key), value, timestampMs: 1 }], { codec: 'zstd' }))
    return rig
  }
  const distinct = rigOfLarge('abc')
  assert.deepEqual([distinct.take(), distinct.take(), distinct.take()], [[0], [1], [2]])
  distinct.acknowledge([0, 1, 2], RELEASE)
  assert.deepEqual([distinct.take(), distinct.take(), distinct.take()], [[0], [1], [2]])
  const hot = rigOfLarge('aaab')
  assert.deepEqual(hot.take(), [0])
  decoded.resetCalls()
  hot.records.beginTurn()
  for (let fetch = 0; fetch < 3; fetch++) hot.records.first()
  assert.deepEqual([decoded.callCount(), hot.take()], [1, [3]])
})

test('order begins and ends while consumers hold locks', () => {
  const rig = rigOf('aaaa', { isOrdered: false })
  assert.deepEqual(rig.take(3), [0, 1, 2])
  rig.changeRules({ isOrdered: true })
  assert.deepEqual(rig.finish([]), [])
  rig.acknowledge([1], RELEASE)
  assert.deepEqual([rig.finish([2]), rig.finish([0])], [[], [1]])
  rig.append('a')
  assert.deepEqual(rig.take(), [])
  rig.changeRules({ isOrdered: false })
  assert.deepEqual(rig.take(), [3, 4])
})

test('in random histories, no record passes an earlier one that is unfinished in the stored state, and all finish', async () => {
  for (let seed = 1; seed <= (process.env['EXHAUSTIVE_TESTS'] === undefined ? 60 : 600); seed++) {
    const random = mulberry32(seed)
    const below = (bound: number): number => Math.floor(random() * bound)
    const rig = new OrderedRig({
      backoffMs: below(2) * 100,
      locksMax: 2 + below(20),
      lockMs: 400,
      isOrdered: seed % 4 > 0,
    })
    rig.waitingMax = 1 + below(30)
    const keys: (string | null)[] = []
    const isStored = (offset: number): boolean =>
      offset < rig.stored.startOffset ||
      rig.stored.stateBatches.some(
        (of) => of.firstOffset <= offset && offset <= of.lastOffset && isDeliveryDone(of.deliveryState),
      )
    const held = (): number[] => [...keys.keys()].filter((offset) => rig.window.isHeldBy('m', offset))
    const take = (): void => {
      for (const offset of rig.take(1 + below(8), 'm', below(2) === 0)) {
        const passed = keys.findIndex((key, earlier) => earlier < offset && key === keys[offset] && !isStored(earlier))
        assert.ok(
          !rig.window.rules.isOrdered || keys[offset] === null || passed < 0,
          `seed ${seed}: ${offset} passed ${passed}`,
        )
      }
    }
    let writes: (() => void)[] = []
    for (let step = 0; step < 300; step++) {
      const action = below(100)
      if (action < 12) {
        const added = Array.from({ length: 1 + below(8) }, () => (below(9) === 0 ? null : `k${below(1 + below(6))}`))
        if (below(8) === 0) rig.endOffset = keys.push(null)
        rig.append(added)
        keys.push(...added)
      } else if (action < 40) take()
      else if (action < 62)
        rig.acknowledge(
          held().filter(() => below(2) === 0),
          [ACCEPT, ACCEPT, RELEASE, REJECT][below(4)],
        )
      else if (action < 75) writes.push(rig.beginWrite())
      else if (action < 90) writes.shift()?.()
      else if (action < 95) await rig.pass(below(300))
      else if (action < 96) rig.logStartOffset = Math.max(rig.logStartOffset, below(keys.length))
      else if (action < 98) rig.changeRules({ isOrdered: below(3) > 0 })
      else {
        writes = []
        rig.changeLeader({ keepsLocks: below(2) === 0 })
      }
    }
    for (const succeed of writes) succeed()
    rig.changeRules({ isOrdered: true })
    for (let round = 0; rig.stored.startOffset < keys.length; round++) {
      assert.ok(round < 2000, `seed ${seed} is stuck at ${rig.stored.startOffset}`)
      take()
      rig.acknowledge(held())
      if (rig.window.isChanged || rig.window.order!.needsWrite) rig.write()
      else await rig.pass(60_000)
    }
    assert.equal(rig.window.order!.bytes, 0, `seed ${seed}`)
  }
})

for (const keysPerBatch of [1, 4]) {
  test(`a backlog that was written key by key is not decoded for each job, with ${keysPerBatch} in a batch`, (t) => {
    const [batches, length, rounds] = [24, 400, 40]
    const rig = new OrderedRig()
    const value = Buffer.alloc(1000)
    for (let batch = 0; batch < batches; batch++) {
      const keys = keysOf(length, (i) => `${batch} ${Math.floor((i * keysPerBatch) / length)}`)
      const records = keys.map((key) => ({ key: Buffer.from(key), value, timestampMs: 1 }))
      rig.appendBatch(buildBatch(records, { codec: 'lz4' }))
    }
    const takeAll = (): number[] => {
      const offsets: number[] = []
      for (let some = rig.take(); some.length > 0; some = rig.take()) {
        const sent = rig.sent.flatMap((batch) => Array.from(dataRecordsIn(batch), ({ offset }) => offset))
        assert.ok(new Set(some).isSubsetOf(new Set(sent)))
        offsets.push(...some)
      }
      return offsets.sort((a, b) => a - b)
    }
    let heads = takeAll()
    assert.equal(heads.length, batches * keysPerBatch)
    const decodes = t.mock.method(BatchIndex, 'of')
    for (let round = 0; round < rounds; round++) {
      rig.acknowledge(heads)
      rig.write()
      const expected = heads.map((offset) => offset + 1)
      assert.deepEqual((heads = takeAll()), expected)
      assert.ok(rig.cache.bytes <= 4 << 20)
    }
    const large = decodes.mock.calls.filter(({ result }) => result!.batch.length > length * value.length)
    assert.ok(large.length < (batches * rounds) / 4, `${large.length} batches were decoded`)
    rig.records.close()
    assert.equal(rig.cache.bytes, 0)
  })
}
