import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asLeaderEpoch, asOffset } from '#foundation/base/brand.ts'
import { setBatchOffsetAndEpoch } from '#foundation/records/batch-header.ts'
import { buildBatch } from '#foundation/records/build.ts'
import { fillerBatch } from '#foundation/records/filler.ts'
import { buildMarker } from '#foundation/records/markers.ts'
import { splitBatchesByEpoch } from '../copy/source-batches.ts'
import { WriteQueue } from '../copy/write-queue.ts'
import { CommitGate } from './commit-gate.ts'

const IDS = { clusterId: 'source', stateTopicId: 'AAAAAAAAAAAAAAAAAAAAAg' }
const CUT = { cut: { ...IDS, positions: [{ epoch: 0, offset: 10 }] }, calledMs: 100 }

/** `p` is a plain record and `h` a hole. The others name a producer: `d` data, `a` abort, `c` commit in the cut, `C` commit beyond it. */
function batchOf(word: string): Uint8Array {
  const producer = { producerId: Number(word.slice(1)), producerEpoch: 3 }
  const record = { key: null, value: Buffer.from('x'), timestampMs: 1 }
  if (word === 'p') return buildBatch([record])
  if (word === 'h') return fillerBatch(asOffset(0), asOffset(0), asLeaderEpoch(0))
  if (word[0] === 'd') return buildBatch([record], { transactional: true, producer: { ...producer, baseSequence: 0 } })
  if (word[0] === 'a') return buildMarker({ ...producer, coordinatorEpoch: 0, committed: false }, 1)
  const stamp = { ...IDS, partition: 0, epoch: 0, offset: word[0] === 'c' ? 9 : 10 }
  return buildMarker({ ...producer, coordinatorEpoch: 0, committed: true, stamp }, 1)
}

function gated() {
  const queue = new WriteQueue(0, { epochs: [], anchor: null })
  const gate = new CommitGate(queue)
  gate.close(0)
  /** Writes what the gate lets through, and returns the log end. */
  const write = (): number => {
    queue.markStored(queue.epochsToStore)
    if (queue.isReady) queue.commit(queue.nextWrite(Infinity).to)
    return queue.end
  }
  const fetch = (words: string, nowMs = 150): number => {
    const { next } = queue
    const batches = words.split(' ').map(batchOf)
    for (const [i, batch] of batches.entries()) setBatchOffsetAndEpoch(batch, 0, asOffset(next + i), asLeaderEpoch(0))
    const bytes = Buffer.concat(batches)
    for (const run of splitBatchesByEpoch(bytes, next).runs) queue.push(run)
    gate.fetched(next, bytes.length, nowMs)
    return write()
  }
  return { queue, gate, fetch, write }
}

test('a gate stops before the first commit marker, and a cut moves it to the first one beyond the cut', () => {
  const { queue, gate, fetch, write } = gated()
  assert.equal(fetch('p d1 a1 d1 c1 p d2 c2 d1 C1 p'), 4)
  assert.deepEqual(gate.plan(CUT, 11), { from: 4, to: 9, commits: [] })
  assert.equal(Buffer.concat(queue.slicesUpTo(9)).length, Buffer.concat('c1 p d2 c2 d1'.split(' ').map(batchOf)).length)
  gate.release(9, 2)
  assert.deepEqual([write(), gate.logStart, gate.heldBytes > 0], [9, 2, true])
  gate.open()
  assert.deepEqual([write(), gate.heldBytes], [11, 0])
})

for (const [words, committed] of [
  ['d1 d2 C1 c2', [2]],
  ['d1 d2 C1 a2 c2', []],
  ['d1 d2 C1 c2 d2 C2', [2]],
  ['d1 d2 C1 C2', []],
  ['d1 C1 d2 c2', undefined],
] as const) {
  test(`the first marker of a producer behind the gate decides: ${words}`, () => {
    const { queue, gate, fetch } = gated()
    fetch(words)
    assert.deepEqual(
      gate.plan(CUT, queue.next)?.commits,
      committed?.map((producerId) => ({ producerId, producerEpoch: 3 })),
    )
  })
}

test('a commit that was fetched before the call is in the cut, whatever its stamp', () => {
  const { gate, fetch } = gated()
  fetch('d1 C1', 50)
  fetch('d1 C1', 150)
  assert.equal(gate.plan(CUT, 4)?.to, 3)
})

test('a hole waits for a cut that was taken after it was fetched', () => {
  const { gate, fetch, write } = gated()
  assert.equal(fetch('p h p', 50), 1)
  assert.equal(fetch('p h p', 150), 1)
  assert.deepEqual([gate.isReadyFor(CUT, 4), gate.isReadyFor(CUT, 6)], [true, false])
  gate.release(gate.plan(CUT, 4)!.to, 0)
  assert.equal(write(), 4)
  assert.equal(gate.plan({ ...CUT, calledMs: 200 }, 6)?.to, 6)
})

test('a cut from before the gate closed does not cover the partition', () => {
  const { gate, fetch } = gated()
  gate.open()
  assert.equal(fetch('d1 C1'), 2)
  gate.close(150)
  assert.deepEqual([gate.isReadyFor(CUT, 2), gate.isReadyFor({ ...CUT, calledMs: 150 }, 2)], [false, true])
})
