// The cluster of the `cells` feature, its writer, and the checks that all incidents share. The checks use only what an
// operator or a client can see, except for one that reads the heartbeats.

import assert from 'node:assert/strict'
import { Producer } from '#clients/client/producer/producer.ts'
import { SUPPORTED_FEATURE_LEVELS } from '#foundation/base/format-level.ts'
import type { Prng } from '#foundation/env/sim/prng.ts'
import { decodeRecordValues, fetchRequest } from '#kafka/broker/testing/requests.ts'
import { fetch } from '#foundation/protocol/messages/fetch.ts'
import { BACK_OFF } from '#log/health/incidents.ts'
import type { NodeView } from '#node/admin/cluster-admin.ts'
import type { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { SimMachines } from '#node/server/testing/sim-machines.ts'
import type { World } from '../../world/world.ts'

export const TOPIC = 't'
const SIZE = { machines: 4, shards: 6 }
/** The partitions after these have their replicas in three cells. */
export const PARTITIONS_IN_CELLS = SIZE.machines * SIZE.shards
const ACROSS_CELLS = [
  [5, 10, 15],
  [8, 9, 14],
]
/** No partition has replicas both in and outside of one of these cells. */
export const CLOSED_CELLS = [4, 5]
export const cellOf = (nodeId: number): number => Math.floor((nodeId - 1) / SIZE.machines)
const OLD_LEVELS = { min: SUPPORTED_FEATURE_LEVELS.min, max: SUPPORTED_FEATURE_LEVELS.max - 1 }
const WRITE_INTERVAL_MS = 100
const POLL_MS = 100
const STALL_MEMORY_MS = 61_000
const PATIENT_MS = 18_000
/** A node finds within this time that it is flapping. */
const FINDING_MS = 5_000
const STEP_MS_MAX = 90_000

export class Fleet {
  readonly machines: SimMachines
  readonly cluster: SimCluster
  readonly chance: Prng
  readonly #world: World
  /** By partition and offset. */
  readonly #acknowledged: Map<number, string>[]
  readonly #assignments: readonly (readonly number[])[]
  readonly #unanswered = new Set<Promise<unknown>>()
  readonly #failures: unknown[] = []
  #producer: Producer | undefined
  #written = 0
  /** When frozen nodes last ran again, the latest first. */
  #thawedMs: readonly [number, number] = [-Infinity, -Infinity]
  #isWriting = true

  constructor(world: World, chance: Prng) {
    const config = { 'chronik.upgrade.delay.ms': '-1' }
    this.#world = world
    this.chance = chance
    this.machines = new SimMachines({ ...SIZE, simulation: world.simulation, hostPrefix: 'cell', config })
    this.cluster = this.machines.cluster
    this.#assignments = [...this.machines.assignments(PARTITIONS_IN_CELLS), ...ACROSS_CELLS]
    this.#acknowledged = this.#assignments.map(() => new Map())
  }

  async start({ isOld }: { readonly isOld: boolean }): Promise<void> {
    const { cluster, machines } = this
    for (const id of isOld ? machines.ids : []) cluster.levels.set(id, OLD_LEVELS)
    await machines.form()
    await cluster.create(TOPIC, { assignments: this.#assignments })
    const options = { requestTimeoutMs: 3_000, deliveryTimeoutMs: 10 * STEP_MS_MAX }
    this.#producer = new Producer(cluster.client(undefined, options), options)
    this.#keepWriting()
    await this.recover()
  }

  async raiseLevel(): Promise<void> {
    const result = await this.finish('the upgrade', this.cluster.node(1).admin.upgrade({ dryRun: false }))
    assert.ok(result.ok, JSON.stringify(result))
  }

  #keepWriting(): void {
    if (!this.#isWriting) return
    void this.#write(this.chance.below(this.#assignments.length))
    this.#world.simulation.after(WRITE_INTERVAL_MS, () => this.#keepWriting())
  }

  #write(partition: number): Promise<unknown> {
    const value = `v${this.#written++}`
    const acknowledged = this.#acknowledged[partition]!
    const answer = this.#producer!.send({ topic: TOPIC, partition, key: null, value: Buffer.from(value) }).then(
      ({ offset }) => {
        if (acknowledged.has(offset))
          this.#failures.push(`offset ${offset} of partition ${partition} was given out twice`)
        acknowledged.set(offset, value)
      },
      (error: unknown) => this.#failures.push(error),
    )
    this.#unanswered.add(answer)
    return answer.finally(() => this.#unanswered.delete(answer))
  }

  /** Makes every node write to its journal. */
  async writeToAll(): Promise<void> {
    await this.finish('the writes', Promise.all(this.#assignments.map((_, partition) => this.#write(partition))))
  }

  /** Called when frozen nodes run again. */
  thawed(): void {
    this.#thawedMs = [this.#world.nowMs, this.#thawedMs[0]]
  }

  /** The time in which a fault must be noticed. A node that was frozen twice is more patient for a minute, and reports no partner. */
  limitMs(usualMs: number): number {
    return this.#world.nowMs - this.#thawedMs[1] < STALL_MEMORY_MS ? PATIENT_MS : usualMs
  }

  /** What the node says about another. */
  viewOf(observer: number, node: number): NodeView | undefined {
    return this.cluster
      .node(observer)
      .admin.view()
      .nodes.find(({ nodeId }) => nodeId === node)
  }

  /** Waits until each of the nodes has met the condition once. */
  async untilEach(
    what: string,
    nodes: readonly number[],
    holds: (node: number) => boolean,
    withinMs: number,
  ): Promise<void> {
    const untilMs = this.#world.nowMs + withinMs
    const pollMs = withinMs < STEP_MS_MAX ? POLL_MS : 10 * POLL_MS
    for (let left = nodes; (left = left.filter((node) => !holds(node))).length > 0; await this.cluster.pass(pollMs)) {
      assert.ok(this.#world.nowMs < untilMs, `not within ${withinMs} ms: ${what}, at the nodes ${left.join(', ')}`)
    }
  }

  /** Waits until all nodes reach each other, and agree that every partition has a leader and all its replicas in sync. */
  async recover(): Promise<void> {
    const isWhole = (id: number): boolean => {
      const { admin } = this.cluster.node(id)
      const { nodes, suspects } = admin.view()
      const isInSync = admin
        .partitionsOf(TOPIC)
        .every(({ leader, isr, replicas }) => leader !== null && isr.length === replicas.length)
      return (
        isInSync && suspects === undefined && nodes.length === this.machines.ids.length && nodes.every(({ up }) => up)
      )
    }
    await this.untilEach('the cluster is whole', this.machines.ids, isWhole, STEP_MS_MAX)
    await this.writeToAll()
    // New partners become quiet again, and nodes forget that they were stalled.
    await this.cluster.pass(1_000 + this.chance.below(2_000))
    assert.deepEqual(this.#failures, [])
  }

  /** Leaderships return to a node only after its back-off, which repeated outages prolong. */
  async outwaitDemotions(): Promise<void> {
    const isWell = (id: number): boolean => this.viewOf(id, id)?.health?.isDemoted !== true
    await this.untilEach('no node is demoted', this.machines.ids, isWell, BACK_OFF.maxMs + STEP_MS_MAX)
  }

  /** Waits until all nodes are healthy at once. The last incident may demote a node only seconds after it has ended. */
  async outwaitFindings(): Promise<void> {
    await this.cluster.pass(FINDING_MS)
    const isHealthy = (id: number): boolean => {
      const health = this.viewOf(id, id)?.health
      return health === undefined || (!health.isDemoted && health.causes.length === 0)
    }
    const { ids } = this.machines
    await this.untilEach(
      'all nodes are healthy',
      ids.slice(0, 1),
      () => ids.every(isHealthy),
      BACK_OFF.maxMs + STEP_MS_MAX,
    )
  }

  /** Checks that each acknowledged record is at its offset, and that the logs have no other. */
  async audit(): Promise<void> {
    this.#isWriting = false
    await this.finish('the last writes', Promise.all(this.#unanswered))
    assert.deepEqual(this.#failures, [])
    for (const [partition, acknowledged] of this.#acknowledged.entries()) {
      const expected = [...acknowledged].toSorted(([a], [b]) => a - b).map(([offset, value]) => `${offset}:${value}`)
      assert.deepEqual(await this.#read(partition), expected, `the records of partition ${partition}`)
    }
  }

  async #read(partition: number): Promise<readonly string[]> {
    const { cluster } = this
    const values: string[] = []
    for (let failures = 0; ;) {
      await cluster.until('the nodes agree on a leader', () => cluster.leaderOf(TOPIC, partition) !== undefined)
      const client = await cluster.connect(cluster.leaderOf(TOPIC, partition)!)
      const { responses } = await cluster.settle(
        client.send(fetch, 11, fetchRequest(TOPIC, values.length, { partitions: [partition] })),
      )
      const { errorCode, records, highWatermark } = responses[0]!.partitions[0]!
      client.close()
      values.push(...decodeRecordValues(records))
      if (errorCode === 0 && values.length >= highWatermark) return values
      if (errorCode === 0 && (records?.length ?? 0) > 0) continue
      // The leader balancer may just be moving the leadership.
      assert.ok(++failures < 5, `partition ${partition} can't be read: error ${errorCode}`)
      await cluster.pass(500)
    }
  }

  async finish<T>(what: string, work: Promise<T>): Promise<T> {
    let isSettled = false
    void Promise.allSettled([work]).then(() => (isSettled = true))
    await this.cluster.until(what, () => isSettled, STEP_MS_MAX)
    return work
  }
}
