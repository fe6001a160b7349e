import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asLeaderEpoch, asOffset } from '#foundation/base/brand.ts'
import { batchPositionsIn, setBatchOffsetAndEpoch } from './batch-header.ts'
import { buildBatch } from './build.ts'
import { copiedBatchesProblem } from './copied-batches.ts'
import { abortCommitsBeyondCut, type Cut, cutFollows, isInCut } from './cut.ts'
import { buildMarker, type CommitStamp, markerAt, stampAt } from './markers.ts'

const [STATE, OTHER] = ['AAECAwQFBgcICQoLDA0ODw', 'EBESExQVFhcYGRobHB0eHw']
const CUT: Cut = {
  clusterId: 'east',
  stateTopicId: STATE,
  positions: [
    { epoch: 1, offset: 5 },
    { epoch: 3, offset: 100 },
  ],
}
const EMPTY: Cut = { clusterId: 'east', stateTopicId: null, positions: [] }
const STAMP: CommitStamp = { clusterId: 'east', stateTopicId: STATE, partition: 1, epoch: 3, offset: 99 }
const PRODUCER = { producerId: 7, producerEpoch: 2, coordinatorEpoch: 4 }
const commit = (stamp?: CommitStamp): Uint8Array => buildMarker({ ...PRODUCER, committed: true, stamp }, 1000)
const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex')

/** The format of feature level 20, which logs and backups hold for ever. */
const STORED_MARKER =
  '00000000000000000000006affffffff02509c6ae400300000000000000000000003e800000000000003e800000000000000070002ffffffff00000001' +
  '7000000008000000015c00000000000400000565617374000102030405060708090a0b0c0d0e0f000000010000000300000000000000630000'

test('a stamped marker keeps its stored form', () => {
  assert.equal(hex(commit(STAMP)), STORED_MARKER)
  assert.deepEqual(stampAt(Buffer.from(STORED_MARKER, 'hex'), 0), STAMP)
  assert.deepEqual(markerAt(commit(STAMP), 0), markerAt(commit(), 0))
})

test('bytes after the value that are no stamp are ignored', () => {
  const stamp = Buffer.from(STORED_MARKER, 'hex').subarray(-41, -1)
  const withValue = (version: number, rest: Uint8Array): Uint8Array => {
    const value = Buffer.concat([Uint8Array.of(0, version, 0, 0, 0, 4), rest])
    return buildBatch([{ key: Uint8Array.of(0, 0, 0, 1), value, timestampMs: 0 }], { control: true })
  }
  assert.deepEqual(stampAt(withValue(0, stamp), 0), STAMP)
  assert.equal(stampAt(withValue(1, stamp), 0), undefined)
  for (let length = 0; length < stamp.length; length++) {
    assert.equal(stampAt(withValue(0, stamp.subarray(0, length)), 0), undefined)
  }
})

test('a cut holds the decisions below its positions, and those of other clusters', () => {
  const holds = (change: Partial<CommitStamp>, cut = CUT): boolean => isInCut({ ...STAMP, ...change }, cut)
  assert.deepEqual([holds({}), holds({ offset: 100 }), holds({ partition: 0 })], [true, false, false])
  assert.equal(holds({ epoch: 1_000_001, offset: 2 }), false, 'an offset that was reused after a loss')
  assert.equal(holds({ partition: 2 }), false, 'a partition that was added later')
  assert.equal(holds({ offset: 100, stateTopicId: OTHER }), true)
  assert.deepEqual([holds({}, EMPTY), holds({ clusterId: 'west' }, EMPTY)], [false, true])
})

test('exactly the commit markers beyond the cut become valid abort markers', () => {
  const beyond = { ...STAMP, offset: 100 }
  const data = buildBatch([{ key: null, value: commit(beyond), timestampMs: 0 }])
  const parts = [data, commit(STAMP), commit(beyond), commit(), commit({ ...beyond, clusterId: 'west' })]
  for (const [i, part] of parts.entries()) setBatchOffsetAndEpoch(part, 0, asOffset(i), asLeaderEpoch(0))
  const batches = Buffer.concat(parts)
  const aborted = { offset: 2, producerId: 7, timestampMs: 1000, stamp: beyond }
  assert.deepEqual(abortCommitsBeyondCut(batches, CUT), [aborted])
  const verdicts = Array.from(batchPositionsIn(batches), (at) => markerAt(batches, at)?.committed)
  assert.deepEqual(verdicts, [undefined, true, false, true, true])
  assert.equal(copiedBatchesProblem(batches, 0), undefined)
  assert.deepEqual(abortCommitsBeyondCut(batches, CUT), [])
})

test('a cut follows another unless a position went back or the state topic changed', () => {
  const at = (epoch: number, offset: number): Cut => ({ ...CUT, positions: [CUT.positions[0]!, { epoch, offset }] })
  for (const later of [CUT, at(3, 101), at(1_000_001, 0)]) assert.ok(cutFollows(later, CUT))
  for (const later of [at(3, 99), EMPTY, { ...CUT, stateTopicId: OTHER }]) assert.ok(!cutFollows(later, CUT))
  assert.deepEqual([cutFollows(CUT, EMPTY), cutFollows({ ...CUT, clusterId: 'west' }, EMPTY)], [true, false])
})
