// Makes the simulation's partition lose records, and follows the manual to recover.

import type { Prng } from '#foundation/env/sim/prng.ts'
import { AdminHttp } from '#node/server/admin/admin-http.ts'
import type { DataLossAdmin } from '#node/admin/loss-admin.ts'
import { replaceDisks } from '#node/server/testing/lost-disks.ts'
import { declareRollback, snapshotDisk } from '#node/server/testing/rollbacks.ts'
import { replaceMethod } from '../../world/replace.ts'
import type { World } from '../../world/world.ts'
import type { RollbackSite } from '../rollback/site.ts'
import type { PositionsPlan } from './plan.ts'

const OPERATOR_ROUND_MS = 500
const OPERATOR_ROUNDS_MAX = 240

export class LossMaker {
  /** The nodes that hold the partition. */
  readonly replicas: readonly number[]
  readonly #site: RollbackSite
  readonly #plan: PositionsPlan
  /** The nodes that lose data. */
  readonly #victims: readonly number[]
  readonly #chance: Prng
  /** Oldest first. Each has the function that restores it, by node. */
  readonly #snapshots: Map<number, () => void>[] = []
  readonly #restored = new Set<number>()
  readonly #count: (counter: string) => void
  /** The interface of the node that has started last, which accepts losses even before the node serves. */
  #lastStarted: DataLossAdmin | undefined

  constructor(world: World, site: RollbackSite, plan: PositionsPlan, chance: Prng) {
    this.#chance = chance
    this.#count = (counter) => world.count(counter)
    this.#site = site
    this.#plan = plan
    const { ids } = site.cluster
    const isReplicated = plan.loss === 'lost disks of a majority' || plan.loss === 'rollback of all nodes'
    this.replicas = isReplicated ? ids.slice(-3) : [ids[world.spec.seed % ids.length]!]
    this.#victims = plan.loss === 'lost disks of a majority' ? this.replicas.slice(1) : this.replicas
    world.instrument(
      replaceMethod(AdminHttp.prototype, 'serveLossApi', (_self, original, args) => {
        this.#lastStarted = args[0]
        return original(...args)
      }),
    )
  }

  get #isRollback(): boolean {
    return this.#plan.loss.startsWith('rollback')
  }

  /** What is written from now on will be lost. */
  async beginDoomedWrites(): Promise<void> {
    if (this.#plan.loss === 'lost disks of a majority') this.#site.sendAway([this.replicas[0]!])
    if (this.#isRollback && (this.#snapshots.length === 0 || this.#plan.snapshots === 'any')) await this.#takeSnapshot()
  }

  /** A later rollback may bring back the records that were written so far. */
  async endDoomedWrites(): Promise<void> {
    if (this.#isRollback && this.#plan.snapshots === 'any') await this.#takeSnapshot()
  }

  async #takeSnapshot(): Promise<void> {
    const { cluster } = this.#site
    const reverts = new Map<number, () => void>()
    for (const id of this.#victims) {
      reverts.set(id, snapshotDisk(cluster, id))
      await cluster.pass(20)
    }
    this.#snapshots.push(reverts)
  }

  /** The first rollback is to the first snapshot, so that it loses records. */
  #chooseSnapshot(): Map<number, () => void> {
    const index = this.#restored.size === 0 ? 0 : this.#chance.between(0, this.#snapshots.length - 1)
    if ([...this.#restored].some((earlier) => earlier < index)) this.#count('newer snapshots after older ones')
    this.#restored.add(index)
    return this.#snapshots[index]!
  }

  /** Loses the records, and lets the nodes start again. */
  async loseRecords(): Promise<void> {
    const [site, { cluster }] = [this.#site, this.#site]
    site.away.clear()
    site.sendAway(this.#victims)
    cluster.lostDirectories.clear()
    if (!this.#isRollback) await replaceDisks(cluster, ...this.#victims)
    const reverts = this.#isRollback ? this.#chooseSnapshot() : new Map<number, () => void>()
    for (const [id, revert] of reverts) {
      revert()
      reverts.set(id, snapshotDisk(cluster, id))
      declareRollback(cluster, id)
    }
    site.away.clear()
  }

  /** Accepts losses until every node serves and every partition has a leader. Returns false if that does not happen. */
  async recover(): Promise<boolean> {
    const { cluster } = this.#site
    const isAutomatic = this.#plan.loss === 'rollback of its only replica'
    for (let round = 0; round < OPERATOR_ROUNDS_MAX; round++) {
      await cluster.pass(OPERATOR_ROUND_MS)
      const admin =
        cluster.up.length > 0 ? cluster.node(cluster.up[round % cluster.up.length]!).losses : this.#lastStarted!
      const found = await cluster.settle(admin.losses(), 20_000)
      if (found === undefined) continue
      const { newDisks, partitions } = found
      const isHealed = (id: number): boolean => cluster.node(id).admin.view().suspects === undefined
      const isWhole = cluster.up.length === cluster.ids.length && cluster.up.every(isHealed)
      if (isWhole && newDisks.length + partitions.length === 0) return true
      const lost = partitions.filter(({ why }) => why === null)
      if (!isAutomatic) await cluster.settle(admin.acceptLoss({ newDisks, partitions: lost }), 20_000)
    }
    return false
  }
}
