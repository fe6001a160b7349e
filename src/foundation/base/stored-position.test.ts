// The judge is a model in which every record has a unique value, and a log is the list of its records.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { asLeaderEpoch } from './brand.ts'
import { eraStartsOf, firstEpochOfLosslessEra, firstEpochOfTrackedEra } from './era.ts'
import { firstLostOffset, type Ancestry, ANCESTRY_ERAS_MAX, ancestryIn } from './stored-position.ts'

interface ModelLog {
  readonly values: readonly number[]
  readonly epochs: readonly { readonly epoch: number; readonly start: number }[]
  readonly logStart: number
}

const startsOf = ({ epochs, logStart }: ModelLog) => {
  const from = Math.max(
    0,
    epochs.findLastIndex(({ start }) => start < logStart),
  )
  return eraStartsOf(epochs.slice(from).map(({ epoch, start }) => ({ epoch: asLeaderEpoch(epoch), start })))
}
const withEpoch = (log: ModelLog, epoch: number): ModelLog => ({
  ...log,
  epochs: [...log.epochs, { epoch, start: log.values.length }],
})

/** A reader is at the log end before each restore. Returns where it goes on, and where the two logs really differ. */
function restoreInAnyOrder(draw: fc.GeneratorValue, { rounds, trims }: { rounds: number; trims: boolean }) {
  const between = (min: number, max: number): number => draw(fc.integer, { min, max })
  let serial = 0
  const grown = (log: ModelLog): ModelLog => {
    const added = Array.from({ length: between(1, 5) }, () => serial++)
    return withEpoch({ ...log, values: [...log.values, ...added] }, log.epochs.at(-1)!.epoch + 1)
  }
  let log: ModelLog = { values: [], epochs: [{ epoch: 1, start: 0 }], logStart: 0 }
  const snapshots = [log]
  let position: { checkedEra?: number; ancestry?: Ancestry } = {}
  return Array.from({ length: rounds }, (_, round) => {
    for (let i = 0; i < 2; i++) {
      log = grown(log)
      if (trims && between(0, 2) === 0) log = { ...log, logStart: between(log.logStart, log.values.length) }
      snapshots.push(log)
    }
    const [before, era] = [log, 10 + round]
    const isLossless = !trims && between(0, 4) === 0
    log = isLossless
      ? withEpoch(log, firstEpochOfLosslessEra(era) + 1)
      : withEpoch(snapshots[between(0, snapshots.length - 1)]!, firstEpochOfTrackedEra(era, 0) + 1)
    const lostFrom = firstLostOffset({ leaderEpoch: -1, ...position }, startsOf(log))
    position = { checkedEra: era, ancestry: ancestryIn(startsOf(log), position.ancestry) }
    assert.equal(firstLostOffset({ leaderEpoch: -1, ...position }, startsOf(log)), undefined)
    assert.ok(position.ancestry!.length <= ANCESTRY_ERAS_MAX)
    const differs = before.values.findIndex((value, offset) => log.values[offset] !== value)
    const withinLog = (offset = Infinity): number => Math.max(Math.min(offset, before.values.length), log.logStart)
    return { goesOnAt: withinLog(lostFrom), fork: withinLog(differs < 0 ? undefined : differs), isLossless, lostFrom }
  })
}

test('a position goes back to exactly where its history forks, whatever the order of the snapshots', async () => {
  const isExact = (draw: fc.GeneratorValue): boolean =>
    restoreInAnyOrder(draw, { rounds: ANCESTRY_ERAS_MAX - 1, trims: false }).every(
      ({ goesOnAt, fork, isLossless, lostFrom }) => goesOnAt === fork && (!isLossless || lostFrom === undefined),
    )
  await fc.assert(fc.property(fc.gen(), isExact), { numRuns: 500 })
})

test('a position never passes the fork, also with deleted records and more eras than its ancestry keeps', async () => {
  const skipsNothing = (draw: fc.GeneratorValue, trims: boolean): boolean =>
    restoreInAnyOrder(draw, { rounds: 40, trims }).every(({ goesOnAt, fork }) => goesOnAt <= fork)
  await fc.assert(fc.property(fc.gen(), fc.boolean(), skipsNothing), { numRuns: 100 })
})

test('without an ancestry, an epoch of an era that the log lacks sends the position to the start', () => {
  const eraStarts = [
    { era: 0, isTracked: false, startOffset: 0 },
    { era: 11, isTracked: true, startOffset: 50 },
  ]
  const lostFrom = (leaderEpoch: number) => firstLostOffset({ leaderEpoch }, eraStarts)
  assert.deepEqual([lostFrom(3), lostFrom(10_100_001), lostFrom(11_100_001)], [50, 0, undefined])
})

test('an earlier epoch proves no loss after the start of a lossless era is deleted, if the position is checked', () => {
  const lostFrom = (firstEpoch: number, checkedEra: number) =>
    firstLostOffset({ leaderEpoch: 3, checkedEra }, eraStartsOf([{ epoch: asLeaderEpoch(firstEpoch + 1), start: 50 }]))
  assert.equal(lostFrom(firstEpochOfLosslessEra(10), 10), undefined)
  assert.equal(lostFrom(firstEpochOfLosslessEra(10), 0), 50, 'a cut may have been deleted too')
  assert.equal(lostFrom(firstEpochOfTrackedEra(10, 0), 10), 50)
})
