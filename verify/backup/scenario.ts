// One seed of the backup simulation: a compacted topic is backed up through long pauses, interruptions and rollbacks of all disks, and
// is restored after every run. It is not a feature of `verify/sim`, whose invariants forbid a rollback.

import assert from 'node:assert/strict'
import type { BackupRun } from '#side-processes/backup/backup-run.ts'
import { PointInTimeBackupView } from '#side-processes/backup/open-backup.ts'
import { MemoryStore } from '#side-processes/backup/testing/memory-store.ts'
import { verifyBackup } from '#side-processes/backup/verify.ts'
import type { Prng } from '#foundation/env/sim/prng.ts'
import { fetch } from '#foundation/protocol/messages/fetch.ts'
import { batchPositionsIn } from '#foundation/records/batch-header.ts'
import { RestoreRefused } from '#side-processes/restore/restore-plan.ts'
import { BackedUpCluster } from '#node/server/testing/backed-up.ts'
import { rewriteResponses } from '#node/server/testing/linked.ts'
import { newRestoreRun } from '#node/server/testing/restored.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { type LiveKeys, liveKeysOf, SETTLE_MS, Source, TOPIC } from './source.ts'

const ROUNDS = 5

/** Throws if a check fails. */
export async function runBackupSeed(seed: number, count: (what: string) => void): Promise<void> {
  const source = await Source.start(seed)
  const target = await SimCluster.start({ seed, nodes: 1 })
  await new Scenario(source, await BackedUpCluster.of(source.cluster), target, count).run()
}

class Scenario {
  readonly #source: Source
  readonly #world: BackedUpCluster
  readonly #target: SimCluster
  readonly #count: (what: string) => void
  readonly #chance: Prng
  readonly #store = new MemoryStore()
  /** Small responses stand for a partition that takes many fetches. */
  readonly #batchesPerFetch: number
  /** The live keys at the last complete run. Undefined after a rollback. */
  #backedUp: LiveKeys | undefined
  #wasRolledBack = false
  #restores = 0
  /** The Fetch responses that were shortened, each of which leaves the backup in the middle of the log. */
  #shortened = 0

  constructor(source: Source, world: BackedUpCluster, target: SimCluster, count: (what: string) => void) {
    this.#source = source
    this.#world = world
    this.#target = target
    this.#count = count
    this.#chance = source.cluster.simulation.chance.split('backup scenario')
    this.#batchesPerFetch = this.#chance.pick([2, 4, 10, Infinity])
  }

  async run(): Promise<void> {
    const [source, chance] = [this.#source, this.#chance]
    await source.writeSome()
    await this.#backUpOnce()
    for (let round = 0; round < ROUNDS; round++) {
      const step = chance.pick(['pause', 'rollback', 'interruption', 'freeze'] as const)
      if (step === 'rollback') await this.#rollBack()
      else if (step === 'freeze') await this.#freeze()
      else await source.churn()
      if (step === 'interruption') await this.#interrupt(this.#startContinuous(), [])
      await this.#backUpOnce()
    }
    for await (const { index } of (await this.#open()).chunks()) {
      const isUnfinished = index.topics.some(({ pieces }) => pieces.some(({ recopy }) => recopy !== null))
      if (isUnfinished) this.#count('chunks within a recopy')
    }
  }

  async #rollBack(): Promise<void> {
    const rollBack = await this.#source.snapshot()
    await this.#source.writeSome()
    await this.#backUpOnce()
    const stop = this.#chance.chance(0.3) ? await this.#startAndFreeze() : undefined
    await rollBack()
    this.#backedUp = undefined
    this.#wasRolledBack = true
    this.#count('rollbacks')
    await (this.#chance.chance(0.3) ? this.#source.writeSome() : this.#source.churn())
    if (stop === undefined) return
    this.#host.resume()
    await this.#interrupt(stop, [])
  }

  async #startAndFreeze(): Promise<() => Promise<void>> {
    const stop = this.#startContinuous()
    await this.#source.cluster.pass(8000)
    this.#host.pause()
    await this.#source.cluster.pass(1500)
    return stop
  }

  /** Compaction overtakes a running backup. */
  async #freeze(): Promise<void> {
    const source = this.#source
    const stop = await this.#startAndFreeze()
    const plainKey = await source.writePlainAndReplace()
    await source.churn()
    this.#host.resume()
    await this.#interrupt(stop, [plainKey])
  }

  /** An interrupted run keeps the unchanged keys. If it reached the log end, it also has a value for each of `plainKeys`. */
  async #interrupt(stop: () => Promise<void>, plainKeys: readonly string[]): Promise<void> {
    const { simulation } = this.#source.cluster
    // A recopy is brief, so a random time would rarely fall within one.
    const stopAt = this.#shortened + this.#chance.pick([1, 2, 3, Infinity])
    const untilMs = simulation.nowMs + this.#chance.between(1000, 7000)
    await simulation.run({ untilMs, until: () => this.#shortened >= stopAt })
    await stop()
    const restored = await this.#restore().catch((error: unknown) => {
      if (!(error instanceof RestoreRefused && error.message.includes('choose: --transactions'))) throw error
      this.#count('cuts that need a choice')
    })
    if (restored === undefined) return
    const live = await this.#source.liveKeys()
    for (const [key, value] of this.#backedUp?.values ?? []) {
      if (live.values.get(key) === value) assert.equal(restored.values.get(key), value, `unchanged key ${key} differs`)
    }
    for (const key of restored.end >= live.end ? plainKeys : [])
      assert.ok(restored.values.has(key), `plain record ${key} is missing`)
    this.#count('restores of an interrupted run')
  }

  async #backUpOnce(): Promise<void> {
    await this.#source.cluster.settle(this.#newRun().once(), SETTLE_MS).catch((error: unknown) => {
      // The verification below counts an unproven copy.
      assert.match(String(error), /incomplete:\ndeleted keys of/)
    })
    this.#host.kill()
    this.#backedUp = await this.#source.liveKeys()
    const restored = await this.#restore()
    if (restored === undefined) return
    assert.deepEqual(restored.values, this.#backedUp.values, 'the live keys differ')
    this.#count('restores equal to the source')
  }

  /** Returns undefined if the verification fails. */
  async #restore(): Promise<LiveKeys | undefined> {
    const target = this.#target
    const { problems, lackingTombstones } = await verifyBackup(this.#store, await this.#open(), {})
    assert.deepEqual(problems, [], 'the backup is damaged')
    if (lackingTombstones.length > 0) {
      this.#count('failed verifications')
      return undefined
    }
    const name = `restored-${++this.#restores}`
    const run = await newRestoreRun(target, this.#store, { topics: [TOPIC], renames: new Map([[TOPIC, name]]) })
    const plan = await target.settle(run.plan(), SETTLE_MS)
    assert.ok(this.#wasRolledBack || plan.warnings.every(({ kind }) => kind !== 'lost-records'), 'a loss is reported')
    await target.settle(run.run(plan), SETTLE_MS)
    await target.pass(1000)
    return liveKeysOf(target, name)
  }

  #startContinuous(): () => Promise<void> {
    const run = this.#newRun()
    const over = run.continuously()
    return async () => {
      if (this.#chance.chance(0.7)) {
        run.end()
        await this.#source.cluster.settle(over, SETTLE_MS)
      }
      this.#host.kill()
    }
  }

  #newRun(): BackupRun {
    const env = this.#host.boot()
    const cluster = this.#source.cluster.client(env)
    rewriteResponses(cluster, fetch, (response) => {
      for (const one of response.responses.flatMap(({ partitions }) => partitions)) {
        const end = one.records === null ? undefined : [...batchPositionsIn(one.records)][this.#batchesPerFetch]
        if (end === undefined) continue
        Object.assign(one, { records: one.records!.subarray(0, end) })
        this.#shortened++
      }
      return response
    })
    return this.#world.backup({ env, cluster, store: this.#store })
  }

  get #host() {
    return this.#source.cluster.simulation.host('backup-process')
  }

  async #open(): Promise<PointInTimeBackupView> {
    return (await PointInTimeBackupView.open(this.#store, { backup: 'test' }))!
  }
}
