// The search for a retry's original, and comparisons with one that compaction has changed.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asLeaderEpoch, asOffset } from '#foundation/base/brand.ts'
import { DiskError } from '#foundation/env/disk.ts'
import { ATTRIBUTES_FIELD_POS, incrementSequence, setBatchOffsetAndEpoch } from '#foundation/records/batch-header.ts'
import { buildBatch } from '#foundation/records/build.ts'
import { fillerBatch } from '#foundation/records/filler.ts'
import { emptiedBatch, filterBatch } from '#foundation/records/filter.ts'
import { ReplicatedLogDouble } from '#log/replicated-log/testing/double.ts'
import { StoreError } from '#log/storage/store.ts'
import { markerBatch } from '../testing/transactional.ts'
import { compareWithLog } from './duplicate-evidence.ts'
import { ProducerState } from './producer-state.ts'

const batchOf = (values: readonly (string | null)[], header = 'sent', key: string | null = 'k'): Uint8Array =>
  buildBatch(
    values.map((value) => ({
      key: key === null ? null : Buffer.from(key),
      value: value === null ? null : Buffer.from(value),
      headers: [{ key: Buffer.from(header), value: null }],
      timestampMs: 1,
    })),
    { producer: { producerId: 1, producerEpoch: 0, baseSequence: 0 } },
  )

function compare(batch: Uint8Array, stored: Uint8Array) {
  const [log, state] = [new ReplicatedLogDouble(), new ProducerState()]
  log.append(stored)
  state.observe(stored, 0, 0)
  return compareWithLog(log, { batch, listed: state.get(1)!.batches[0]! })
}

test('the records that compaction has left are compared by their offsets', async () => {
  const stored = filterBatch(batchOf(['a', 'b', 'c']), 0, ({ offset }) => offset === 1).batch!
  assert.equal(await compare(batchOf(['a', 'b', 'c']), stored), 'same')
  assert.equal(await compare(batchOf(['b', 'a', 'c']), stored), 'different')
  assert.equal(await compare(batchOf(['a', 'b', 'c'], 'else'), stored), 'different')
})

test('a tombstone differs from a value, and a null key from an empty one', async () => {
  assert.equal(await compare(batchOf(['a', 'b']), batchOf([null, 'b'])), 'different')
  assert.equal(await compare(batchOf([null]), batchOf([''])), 'different')
  assert.equal(await compare(batchOf(['a'], 'sent', null), batchOf(['a'], 'sent', '')), 'different')
})

const sent = (baseSequence: number, values: readonly string[], producerEpoch = 0, producerId = 1): Uint8Array =>
  buildBatch(
    values.map((value) => ({ key: null, value: Buffer.from(value), timestampMs: 1 })),
    { producer: { producerId, producerEpoch, baseSequence } },
  )

/** A log and its producer state. A read returns at most `readBytes`, and a search that does not end fails. */
function history(readBytes = 1) {
  const [log, state] = [new ReplicatedLogDouble(), new ProducerState()]
  const read = log.read.bind(log)
  const reads = { count: 0, unreleased: 0 }
  log.read = (request) => {
    assert.ok(++reads.count < 1_000, 'the search does not end')
    reads.unreleased++
    return { ...read({ ...request, maxBytes: readBytes }), release: () => void reads.unreleased-- }
  }
  const append = (...batches: Uint8Array[]): void => {
    for (const batch of batches) {
      log.append(batch)
      state.observe(batch, 0, 0)
    }
  }
  /** Appends a batch of one record, which compaction has since removed. */
  const appendRemoved = (batch: Uint8Array): void => {
    const { offset } = log.logEnd
    setBatchOffsetAndEpoch(batch, 0, offset, asLeaderEpoch(1))
    state.observe(batch, 0, 0)
    log.append(fillerBatch(offset, offset, asLeaderEpoch(1)))
  }
  const verdictOn = (batch: Uint8Array) => {
    const found = state.check(batch, 0)
    assert.ok(found.kind === 'duplicate' || found.kind === 'old-duplicate', found.kind)
    reads.count = reads.unreleased = 0
    const listed = found.kind === 'duplicate' ? found.original : found.oldest
    return compareWithLog(log, { batch, listed })
  }
  return { log, state, reads, append, appendRemoved, verdictOn }
}

test('an old original is found in few reads, among other producers and epochs and across a wraparound', async () => {
  const sequences = Array.from({ length: 40 }, (_, i) => incrementSequence(2 ** 31 - 4, i))
  for (const readBytes of [1, 300]) {
    const { reads, append, appendRemoved, verdictOn } = history(readBytes)
    for (const sequence of sequences) append(sent(sequence, ['other']))
    for (let i = 0; i < 40; i++) append(markerBatch(1, true, 1))
    for (const [i, sequence] of sequences.entries()) {
      const add = i % 7 === 1 ? appendRemoved : append
      add(sent(sequence, [`v${i}`], 1))
      for (let k = 0; k < i % 4; k++) append(sent(sequence, ['other', 'other'], 1, 2))
    }
    for (const [i, sequence] of sequences.entries()) {
      const isRemoved = i % 7 === 1
      assert.equal(await verdictOn(sent(sequence, ['other'], 1)), isRemoved ? 'unknown' : 'different', `batch ${i}`)
      assert.equal(await verdictOn(sent(sequence, [`v${i}`], 1)), isRemoved ? 'unknown' : 'same', `batch ${i}`)
      assert.ok(reads.count <= 30 && reads.unreleased <= 1, `batch ${i}: ${JSON.stringify(reads)}`)
    }
  }
})

test('an earlier batch with the same sequences does not stand in for a removed original', async () => {
  for (const [producerEpoch, later] of [
    [0, 0],
    [1, 5],
  ] as const) {
    const { state, append, appendRemoved, verdictOn } = history()
    append(sent(0, ['a']))
    state.expire(1, 1)
    appendRemoved(sent(0, ['b'], producerEpoch))
    for (let i = 1; i <= later; i++) append(sent(i, ['c'], producerEpoch))
    assert.equal(await verdictOn(sent(0, ['a'], producerEpoch)), 'unknown')
  }
})

test('a batch is not proven by an original that has fewer records, or none left', async () => {
  const { append, verdictOn } = history()
  append(sent(0, ['a']), sent(1, ['b']), emptiedBatch(sent(2, ['c']), 0))
  for (let i = 3; i < 8; i++) append(sent(i, ['d']))
  assert.equal(await verdictOn(sent(0, ['a'])), 'same')
  assert.equal(await verdictOn(sent(0, ['a', 'other'])), 'unknown')
  assert.equal(await verdictOn(sent(2, ['other'])), 'unknown')
})

test('once the records have left the disk, only a listed batch without a known CRC counts as the same', async () => {
  for (const remove of ['release', 'advanceLogStart'] as const) {
    const { log, state, append, verdictOn } = history()
    for (let i = 0; i < 6; i++) append(sent(i, ['a']))
    log.commit()
    log.observe({ allowsRelease: () => true })
    await log[remove](asOffset(3))
    const verdicts = () => Promise.all([0, 2, 3].map((sequence) => verdictOn(sent(sequence, ['a']))))
    assert.deepEqual(await verdicts(), ['unknown', 'unknown', 'same'])
    state.pack(1)
    assert.deepEqual(await verdicts(), ['unknown', 'same', 'same'])
  }
})

test('a failed or empty read, or an undecodable batch, proves nothing', async () => {
  const { log, state, append, verdictOn } = history()
  append(sent(0, ['a']))
  state.pack(1)
  const unknownCodec = sent(0, ['a'])
  unknownCodec[ATTRIBUTES_FIELD_POS + 1] = 7
  assert.equal(await verdictOn(unknownCodec), 'unknown')
  const read = log.read.bind(log)
  log.read = (request) => read({ ...request, below: request.from })
  assert.equal(await verdictOn(sent(0, ['a'])), 'unknown')
  for (const error of [new StoreError('corrupt', 'a flipped bit'), new DiskError('EACCES', 'open', 'segment')]) {
    log.read = () => {
      throw error
    }
    assert.equal(await verdictOn(sent(0, ['a'])), 'unknown')
  }
  log.read = () => {
    throw new TypeError('a bug')
  }
  await assert.rejects(verdictOn(sent(0, ['a'])), TypeError)
})
