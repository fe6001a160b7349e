import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ProtocolError } from '#foundation/protocol/errors.ts'
import { mulberry32 } from '#foundation/protocol/testing/random.ts'
import { PackedBatches } from './packed-batches.ts'
import { DeliveryState, mergeStateBatches, type StateBatch, stateBatchOf } from './share-state.ts'

const BASE = 2 ** 50
const waiting = (firstOffset: number, size: number, count: number): StateBatch => ({
  ...stateBatchOf({ firstOffset, lastOffset: firstOffset + size - 1 }, DeliveryState.AVAILABLE, count),
  retryAtMs: 1_800_000_000_000 + count,
  ownWaitMs: 86_400_000,
})

test('merging packed batches equals merging plain ones', () => {
  const random = mulberry32(1)
  const below = (bound: number): number => Math.floor(random() * bound)
  let [packed, plain, start, longest] = [PackedBatches.EMPTY, [] as StateBatch[], BASE, 0]
  for (let step = 0; step < 120; step++) {
    const update: StateBatch[] = []
    for (let at = BASE + below(4000), left = below(60); left > 0; left--) {
      const batch = waiting(at, 1 + below(random() < 0.005 ? 900 : 3), 1 + below(999))
      update.push(random() < 0.4 ? stateBatchOf(batch, DeliveryState.ACKNOWLEDGED, 1) : batch)
      at = batch.lastOffset + 1 + below(random() < 0.05 ? 900 : 3)
    }
    start += below(30)
    packed = packed.merge(update, start)
    plain = mergeStateBatches(plain, update, start)
    longest = Math.max(longest, plain.length)
    assert.equal(JSON.stringify(mergeStateBatches([...packed], [], 0)), JSON.stringify(plain), `step ${step}`)
    assert.ok(packed.length <= 1.05 * plain.length + 1)
  }
  assert.ok(longest > 500)
  assert.deepEqual([...PackedBatches.fromBytes(packed.toBytes())], [...packed])
})

test('a waiting retry takes under 20 bytes, and each is taken once, when it is due', () => {
  let packed = PackedBatches.of(Array.from({ length: 1000 }, (_, i) => waiting(BASE + 5 * i, 2, 1 + ((i * 7) % 10))))
  assert.ok(packed.bytes < 20_000)
  const taken: number[] = []
  for (const nowMs = 1_800_000_000_003; packed.retryAtMsMin <= nowMs;) {
    const { due, rest } = packed.takeDue(nowMs, 25)
    for (const { firstOffset, lastOffset } of due) taken.push(...new Set([firstOffset, lastOffset]))
    packed = rest
  }
  assert.deepEqual([taken.length, new Set(taken).size, packed.availableCount], [600, 600, 1400])
})

test('malformed bytes are refused', () => {
  const bytes = PackedBatches.of([{ ...waiting(3, 1, 1), error: 'x' }]).toBytes()
  const truncated = Array.from({ length: bytes.length - 1 }, (_, i) => bytes.subarray(0, i + 1))
  for (const bad of [
    ...truncated,
    Buffer.concat([bytes, bytes]),
    Buffer.from(bytes).fill(0xff, 4),
    new Uint8Array(8),
  ]) {
    assert.throws(() => PackedBatches.fromBytes(bad), ProtocolError)
  }
})
