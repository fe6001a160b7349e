// Tests a reader's check of its position against real epoch tables, with a list of records as the judge.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asLeaderEpoch, asOffset } from '#foundation/base/brand.ts'
import { EpochTable } from '#foundation/base/epoch-table.ts'
import { epochEraOf, firstEpochOfTrackedEra } from '#foundation/base/era.ts'
import { Simulation } from '#foundation/env/sim/simulation.ts'
import { type EpochSource, HISTORY_ERAS_MAX, LogHistory } from './log-history.ts'

/** Each record is the epoch that wrote it, which identifies it together with its offset. */
class ModelLog {
  readonly table: EpochTable
  readonly records: number[]
  start = 0
  questions = 0

  constructor(from?: ModelLog) {
    this.table = new EpochTable(from?.table.entries ?? [{ epoch: asLeaderEpoch(1), start: asOffset(0) }])
    this.records = [...(from?.records ?? [])]
    this.start = from?.start ?? 0
  }

  write(count: number): this {
    for (let i = 0; i < count; i++) this.records.push(this.table.last)
    return this
  }

  elect(epoch = this.table.last + 1): this {
    this.table.add({ epoch: asLeaderEpoch(epoch), start: asOffset(this.records.length) })
    return this
  }

  trim(): this {
    this.start = this.records.length
    this.table.advanceLogStart(asOffset(this.start))
    return this
  }

  /** As after a rollback of all nodes, which may begin the same era again. */
  restored(nowMs: number): ModelLog {
    return new ModelLog(this).elect(firstEpochOfTrackedEra(epochEraOf(this.table.last) + 1, nowMs))
  }

  get leader(): EpochSource {
    const endOf = (epoch: number) => {
      this.questions++
      const end = this.table.endOf(asLeaderEpoch(epoch), asOffset(this.records.length))!
      return Promise.resolve({ epoch: end.epoch, endOffset: end.end })
    }
    return { epoch: this.table.last, endOf }
  }
}

test('a log that has lost nothing is asked nothing', async () => {
  const log = new ModelLog().write(5).elect()
  const history = await LogHistory.learn(log.leader)
  assert.equal((await history.check(5, log.elect().leader)).offset, 5)
  assert.equal(log.questions, 0)
})

test('after a newer snapshot, the reader goes back to where its own era began', async () => {
  const older = new ModelLog().write(20)
  const newer = new ModelLog(older).write(30)
  const history = await LogHistory.learn(older.restored(1000).write(40).leader)
  const { offset, uncertainFrom } = await history.check(60, newer.restored(9000).leader)
  assert.deepEqual([offset, uncertainFrom], [20, undefined])
})

test('a reader that does not know where its era began says what it may have missed', async () => {
  const older = new ModelLog().write(20)
  const newer = new ModelLog(older).write(30)
  const history = await LogHistory.learn(older.restored(1000).write(10).trim().write(30).leader)
  const { offset, uncertainFrom } = await history.check(60, newer.restored(9000).leader)
  assert.deepEqual([offset, uncertainFrom], [50, 0])
})

test('a reader remembers a limited number of eras', async () => {
  let log = new ModelLog().write(3)
  const first = new ModelLog(log).write(30)
  for (let i = 1; i <= HISTORY_ERAS_MAX; i++) log = log.restored(i * 9000).write(2)
  const history = await LogHistory.learn(log.leader)
  assert.equal(history.eras.length, HISTORY_ERAS_MAX)
  assert.equal((await history.check(11, first.restored(99_000).leader)).uncertainFrom, 0)
})

test('through any snapshots, a reader goes on where the logs diverge, or says that it cannot tell', async () => {
  const { random } = new Simulation(1).host('reader').boot()
  let exact = 0
  for (let run = 0; run < 2000; run++) {
    let log = new ModelLog().write(random.below(4))
    const snapshots = [new ModelLog(log)]
    let reader: { history: LogHistory; passed: number[] } | undefined
    for (let step = 1; step <= 16; step++) {
      const event = random.below(8)
      if (event === 0) log.elect()
      else if (event === 1 && run % 2 === 0) log.trim()
      else if (event <= 3) snapshots.push(new ModelLog(log))
      else if (event <= 5) log = snapshots[random.below(snapshots.length)]!.restored(step * 60_000)
      log.write(random.below(4))
      if (random.below(2) === 0) continue
      reader ??= { history: await LogHistory.learn(log.leader), passed: [...log.records] }
      const { passed } = reader
      const { offset, uncertainFrom, history } = await reader.history.check(passed.length, log.leader)
      const differs = passed.findIndex((epoch, i) => log.records[i] !== epoch)
      const shared = differs < 0 ? passed.length : differs
      const where = `run ${run}, step ${step}`
      assert.ok(offset >= shared, `${where}: repeats from ${offset}, although ${shared} records are as before`)
      assert.ok(Math.min(offset, uncertainFrom ?? offset) <= shared || offset <= log.start, `${where}: skips ${shared}`)
      if (differs >= 0 && uncertainFrom === undefined) exact++
      reader = { history, passed: log.records.slice(0, offset + random.below(log.records.length - offset + 1)) }
    }
  }
  assert.ok(exact > 1000, `only ${exact} losses were located exactly`)
})
