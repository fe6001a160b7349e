import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asLeaderEpoch, asOffset } from '#foundation/base/brand.ts'
import { EpochTable } from '#foundation/base/epoch-table.ts'
import { firstEpochOfLosslessEra } from '#foundation/base/era.ts'
import { endOfHistory } from './end-of-history.ts'
import { batchOf, createPartitionFixture } from './testing/fixture.ts'

const LOG_END = 100
const [ERA_10, ERA_11, ERA_12] = [10_200_000, 11_200_000, 12_200_000]

/** `starts` has the start offset of each epoch. */
function endsOf(starts: Record<number, number>, ...asked: number[]): (number | undefined)[] {
  const entries = Object.entries(starts).map(([epoch, start]) => ({
    epoch: asLeaderEpoch(Number(epoch)),
    start: asOffset(start),
  }))
  return asked.map((epoch) => endOfHistory(new EpochTable(entries), asLeaderEpoch(epoch), asOffset(LOG_END)))
}

test('without a loss, every epoch of the log continues to its end', () => {
  assert.deepEqual(endsOf({ 1: 0, 2: 10, 4: 10, 5: 30 }, 1, 2, 4, 5), [LOG_END, LOG_END, LOG_END, LOG_END])
})

test('an epoch continues to the first loss after it', () => {
  const starts = { 1: 0, 2: 10, [ERA_10]: 20, [ERA_10 + 1]: 30, [ERA_12]: 40, [ERA_12 + 1]: 50 }
  assert.deepEqual(endsOf(starts, 1, 2, ERA_10, ERA_10 + 1, ERA_12), [20, 20, 40, 40, LOG_END])
})

test('nothing is known of an epoch that was lost, is foreign, or belongs to a missing era', () => {
  const starts = { 1: 0, 3: 10, 4: 15, [ERA_10 + 5]: 20, [ERA_12]: 40 }
  for (const epoch of [-1, 0, 2, 5, ERA_10, ERA_10 + 6, ERA_11, ERA_12 + 1]) {
    assert.deepEqual(endsOf(starts, epoch), [undefined], `epoch ${epoch}`)
  }
  assert.deepEqual(endsOf({}, 1), [undefined])
})

test('a deleted epoch continues only if no loss can have been deleted with it', () => {
  assert.deepEqual(endsOf({ 7: 50, 8: 60 }, 3), [LOG_END])
  assert.deepEqual(endsOf({ 7: 50, [ERA_10]: 60 }, 3), [60])
  assert.deepEqual(endsOf({ [ERA_10 + 5]: 50, [ERA_10 + 6]: 60 }, 3, ERA_10), [undefined, undefined])
})

test('an epoch continues through an era that lost no records', () => {
  const lossless = firstEpochOfLosslessEra(10)
  assert.deepEqual(endsOf({ 1: 0, [lossless]: 20 }, 1), [LOG_END])
  assert.deepEqual(endsOf({ 1: 0, [lossless]: 20, [ERA_11]: 40 }, 1, lossless), [40, 40])
})

test('a client that is told only of losses gets the loss offset, and any other the end of its epoch', async () => {
  const { log, partition } = createPartitionFixture()
  for (const nextEpoch of [3, ERA_10, ERA_10 + 1]) {
    log.append(batchOf(['a']))
    log.lead({ epoch: asLeaderEpoch(nextEpoch) })
  }
  const endOf = async (leaderEpoch: number, reportsOnlyLosses: boolean): Promise<number> =>
    (await partition.endOfEpoch({ leaderEpoch, currentLeaderEpoch: -1, reportsOnlyLosses })).endOffset
  assert.deepEqual([await endOf(1, true), await endOf(1, false)], [2, 1])
  assert.equal(await endOf(2, true), 1, 'an epoch that the log never had is not part of its history')
})
