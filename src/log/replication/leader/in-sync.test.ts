// Tests how a leader decides which followers are in sync, and the encoding of its report.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { asLeaderEpoch, asLogId, asNodeId, asOffset } from '#foundation/base/brand.ts'
import type { Position } from '#foundation/base/position.ts'
import { ProtocolError } from '#foundation/protocol/errors.ts'
import { Reader } from '#foundation/protocol/reader.ts'
import { Writer } from '#foundation/protocol/writer.ts'
import { decodeLaggingReplicas, encodeLaggingReplicas, FollowerLags, type LaggingReplicasByGroup } from './in-sync.ts'

const node = asNodeId(2)
const at = (offset: number): Position => ({ epoch: asLeaderEpoch(1), offset: asOffset(offset) })
/** A leader elected so long ago that the grace period is over. */
const elected = () => new FollowerLags(-2000)
const behind = (nowMs: number) => ({ caughtUp: false, nowMs, lagMsMax: 100 })

test('a follower is in sync for one second after an election, whatever its progress', () => {
  const lags = new FollowerLags(500)
  lags.acknowledged(node, at(1), at(5), 600)
  assert.equal(lags.inSync(node, behind(1500)), true)
  assert.equal(lags.inSync(node, behind(1501)), false)
  assert.equal(lags.inSync(node, { ...behind(1501), caughtUp: true }), true)
  assert.equal(lags.caughtUpMs(node), undefined)
})

test('a follower that was down since the election gets no grace period', () => {
  const lags = new FollowerLags(500)
  lags.down(node)
  lags.acknowledged(node, at(1), at(5), 600)
  assert.equal(lags.inSync(node, behind(600)), false)
  lags.acknowledged(node, at(5), at(5), 700)
  assert.equal(lags.inSync(node, behind(750)), true)
})

test('a follower that was never caught up is out of sync once it has acknowledged', () => {
  const lags = elected()
  lags.acknowledged(node, at(1), at(5), 10)
  assert.equal(lags.inSync(node, behind(10)), false)
  assert.equal(lags.caughtUpMs(node), undefined)
})

test('a follower that was caught up stays in sync until the lag limit', () => {
  const lags = elected()
  lags.acknowledged(node, at(5), at(5), 10)
  assert.equal(lags.inSync(node, behind(110)), true)
  assert.equal(lags.inSync(node, behind(111)), false)
  assert.equal(lags.caughtUpMs(node), 10)
  lags.acknowledged(node, at(9), at(9), 200)
  assert.equal(lags.caughtUpMs(node), 200)
})

test('a caught-up follower counts as caught up until the next append, however old its last acknowledgement', () => {
  const lags = elected()
  lags.acknowledged(node, at(5), at(5), 10)
  lags.appending(5000)
  assert.equal(lags.caughtUpMs(node), 5000)
  lags.appending(5050)
  assert.equal(lags.caughtUpMs(node), 5000, 'it lacks something by then')
  assert.equal(lags.inSync(node, behind(5100)), true)
  assert.equal(lags.inSync(node, behind(5101)), false)
})

test('a follower that has just caught up also counts as caught up until the next append', () => {
  const lags = elected()
  lags.acknowledged(node, at(3), at(5), 10)
  lags.acknowledged(node, at(5), at(5), 20)
  lags.appending(5000)
  assert.equal(lags.caughtUpMs(node), 5000)
})

test('a follower that always reaches the log end as of its previous acknowledgement keeps up with a busy leader', () => {
  const lags = elected()
  lags.acknowledged(node, at(5), at(5), 10)
  lags.acknowledged(node, at(7), at(9), 60)
  assert.equal(lags.caughtUpMs(node), 10)
  lags.acknowledged(node, at(9), at(12), 110)
  assert.equal(lags.caughtUpMs(node), 60)
  lags.acknowledged(node, at(10), at(20), 160)
  assert.equal(lags.caughtUpMs(node), 60, 'it fell behind')
  lags.acknowledged(node, at(19), at(30), 210)
  assert.equal(lags.caughtUpMs(node), 110, 'it has what the log held then')
})

test('a follower that is always a few appends behind is in sync, and one that falls ever further behind is not', () => {
  for (const [appendsPerAcknowledgement, isInSync] of [
    [1, true],
    [2, false],
  ] as const) {
    const lags = elected()
    for (let i = 0; i <= 100; i++) lags.acknowledged(node, at(i), at(3 + appendsPerAcknowledgement * i), 10 * i)
    assert.equal(lags.inSync(node, behind(1_000)), isInSync)
  }
})

test("a follower's progress is forgotten when it goes down", () => {
  const lags = elected()
  lags.acknowledged(node, at(5), at(5), 2000)
  lags.down(node)
  assert.equal(lags.caughtUpMs(node), undefined)
  assert.equal(lags.inSync(node, behind(2001)), false)
})

const groups = fc
  .array(
    fc.tuple(
      fc.string({ minLength: 1, maxLength: 30 }).map(asLogId),
      fc.array(fc.nat(0x7fff_ffff).map(asNodeId), { maxLength: 7 }),
    ),
    { maxLength: 20 },
  )
  .map((entries): LaggingReplicasByGroup => new Map(entries))

function bytesOf(lagging: LaggingReplicasByGroup): Uint8Array {
  const writer = new Writer(64)
  encodeLaggingReplicas(writer, lagging)
  return Buffer.concat(writer.finish())
}

test('the list of lagging followers round-trips', async () => {
  await fc.assert(
    fc.property(groups, (lagging) => {
      const read = decodeLaggingReplicas(new Reader(bytesOf(lagging)))
      assert.deepEqual(read, lagging)
    }),
  )
})

test('arbitrary bytes are rejected, or decode to something no larger than they are', async () => {
  await fc.assert(
    fc.property(groups, fc.nat(), fc.nat(255), fc.nat(3), (lagging, place, byte, kind) => {
      const bytes = bytesOf(lagging)
      const damaged = [
        bytes.with(place % bytes.length, byte),
        bytes.subarray(0, place % bytes.length),
        Uint8Array.of(...bytes, byte),
        Uint8Array.of(byte, byte, byte, byte),
      ][kind]!
      try {
        assert.ok(decodeLaggingReplicas(new Reader(damaged)).size * 4 <= damaged.length)
      } catch (error) {
        assert.ok(error instanceof ProtocolError, String(error))
      }
    }),
  )
  assert.throws(() => decodeLaggingReplicas(new Reader(Uint8Array.of(0, 0, 0, 0, 7))), ProtocolError)
})
