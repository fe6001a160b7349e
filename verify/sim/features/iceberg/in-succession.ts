// A table outlives its clusters. Each new cluster copies the topic from any earlier one, fails over, and takes the table over, while the
// earlier clusters, their producers and their writers go on. Takeovers are killed at any step, and race each other.

import { Failure } from '#foundation/base/failure.ts'
import { describeIceberg } from '#clients/client/admin/iceberg.ts'
import { createTopic } from '#clients/client/admin/topics.ts'
import { Producer } from '#clients/client/producer/producer.ts'
import { IcebergTableError } from '#side-processes/iceberg/table/table-error.ts'
import { IcebergTable } from '#side-processes/iceberg/table/table.ts'
import { TableTakeover } from '#side-processes/iceberg/takeover/table-takeover.ts'
import type { LostRowsChoice } from '#side-processes/iceberg/takeover/takeover-change.ts'
import { FakeRestCatalog } from '#side-processes/iceberg/testing/fake-rest-catalog.ts'
import { MemoryConverter, type MemoryRow, memoryRowsOf } from '#side-processes/iceberg/testing/memory-converter.ts'
import { TableContexts } from '#side-processes/iceberg/writer/table-contexts.ts'
import { RunningClusterLink } from '#side-processes/link/link-run.ts'
import { failover } from '#side-processes/link/promotion.ts'
import { ObjectStoreError } from '#foundation/objects/object-store.ts'
import { dumpLog, linkOptions } from '#node/server/testing/linked.ts'
import { initTransactionalProducer, SMALL_INTERNAL_TOPICS } from '#node/server/testing/transaction-script.ts'
import { isRequestFailure } from '#clients/client/client-error.ts'
import { RESTART_CHECK_INTERVAL_MS, SecondaryCluster } from '../../cluster/side-cluster.ts'
import type { FeatureHooks } from '../../world/feature.ts'
import type { World } from '../../world/world.ts'
import { ENDING_MS_MAX } from './endings.ts'
import { Lakehouse } from './lakehouse.ts'
import { type IcebergPlan, ORDERS, planIceberg, tableConfigsOf } from './plan.ts'
import { textOf } from './records.ts'
import { WAREHOUSE_CONFIGS } from './warehouse.ts'

const PARTITIONS = [0, 1]
const CLIENT = { requestTimeoutMs: 2_000 }
const PATIENCE_MS = 20_000
const FAULTS = ['pause-writer', 'pause-writer', 'kill-writer', 'store-flaky', 'store-slow'] as const

export function inSuccession(world: World): FeatureHooks {
  const succession = new Succession(world)
  return { setUp: () => succession.setUp(), check: () => world.stage(succession.run(), 'the takeovers', ENDING_MS_MAX) }
}

class Succession {
  readonly #world: World
  readonly #plan: IcebergPlan
  readonly #catalog: FakeRestCatalog | undefined
  readonly #lostRows: LostRowsChoice
  readonly #lakes: Lakehouse[] = []
  readonly #producers: Promise<void>[] = []
  /** The values that the table has had, and that no takeover may remove. */
  readonly #kept = new Set<string>()
  #serial = 0
  #isProducing = true

  constructor(world: World) {
    const chance = world.simulation.chance.split('succession')
    this.#world = world
    this.#plan = { ...planIceberg(chance, 1, { losesLog: false }), writers: 1 }
    this.#catalog = (world.spec.needs.isExternal ?? chance.chance(0.35)) ? new FakeRestCatalog() : undefined
    this.#lostRows = world.spec.needs.lostRows ?? chance.pick(['keep', 'keep', 'remove'] as const)
  }

  setUp(): Promise<void> {
    const lake = this.#newLake()
    const topic = { name: ORDERS, partitions: PARTITIONS.length, configs: tableConfigsOf(this.#plan) }
    return lake.guarded(lake.untilServing().then(() => createTopic(lake.client, topic)))
  }

  run(): Promise<void> {
    return this.#lakes[0]!.guarded(this.#run())
  }

  async #run(): Promise<void> {
    const world = this.#world
    let lake = this.#lakes[0]!
    const { chance } = lake
    lake.startWriter()
    this.#produce(lake)
    for (let count = chance.between(2, 3); count > 0 && world.problems.length === 0; count--) {
      await this.#until(
        lake,
        'the table has no commit',
        async () => ((await this.#stateOf(lake))?.committedAtMs ?? -1) >= 0,
      )
      const next = await this.#failOver(chance.pick(this.#lakes))
      const isEarly = chance.chance(0.5)
      if (isEarly) {
        next.startWriter()
        this.#produce(next)
        await this.#untilStopped(next, ['earlier-table', 'other-cluster'])
      }
      for (const { value } of await this.#rowsOf(lake)) this.#kept.add(textOf(value))
      const fault = lake.inject({
        index: 0,
        name: chance.pick(FAULTS),
        atMs: chance.below(200),
        forMs: chance.below(2_500),
      })
      world.featureFaults += 1
      await Promise.all([this.#takeOver(next), fault])
      if (!isEarly) {
        next.startWriter()
        this.#produce(next)
      }
      await this.#untilStopped(lake, ['taken-over'])
      lake = next
    }
    await world.sleep(3 * this.#plan.maintenanceLimits.deletionDelayMs)
    this.#isProducing = false
    await Promise.all(this.#producers)
    await this.#check(lake)
    for (const one of this.#lakes) for (const process of one.writers) await one.stopWriter(process)
  }

  #newLake(): Lakehouse {
    const world = this.#world
    const name = `lake${this.#lakes.length}`
    const config = { ...SMALL_INTERNAL_TOPICS, ...WAREHOUSE_CONFIGS }
    const cluster = new SecondaryCluster(world, { hostPrefix: name, nodes: 1, config })
    const supervise = (): void => {
      cluster.supervise()
      world.simulation.after(RESTART_CHECK_INTERVAL_MS, supervise)
    }
    supervise()
    const shared = { name, warehouse: this.#lakes[0]?.warehouse, catalog: this.#catalog }
    this.#lakes.push(new Lakehouse(world, this.#plan, cluster, shared))
    return this.#lakes.at(-1)!
  }

  /** The link dies first, so the table may be ahead of the copy, and have rows of transactions that the failover aborts. */
  async #failOver(source: Lakehouse): Promise<Lakehouse> {
    const world = this.#world
    const lake = this.#newLake()
    await lake.untilServing()
    const host = world.simulation.host(`link${this.#lakes.length}`)
    const env = host.boot()
    const link = new RunningClusterLink(
      linkOptions(env, source.cluster.client(env, CLIENT), lake.cluster.client(env, CLIENT)),
    )
    void lake.guarded(link.run())
    await this.#until(
      lake,
      'the link copies nothing',
      async () => (await describeIceberg(lake.client)).topics.length > 0,
    )
    await world.sleep(lake.chance.between(800, 2_000))
    host.kill()
    await world.sleep(lake.chance.pick([0, 1_500, 1_500]))
    await failover(linkOptions(lake.env, source.client, lake.client))
    return lake
  }

  /** Repeats the command, as an operator would, until it finds nothing left to do. */
  async #takeOver(lake: Lakehouse): Promise<void> {
    const { chance } = lake
    for (let left = chance.below(5); left > 0; left--) {
      const racers = Array.from({ length: chance.pick([1, 1, 2]) }, () => this.#attempt(lake, chance.below(14)))
      await Promise.all(racers)
    }
    await this.#until(lake, 'no takeover succeeds', () => this.#attempt(lake, Infinity))
    this.#world.count('tables taken over')
  }

  /** The process is killed at its request to the warehouse with this number. Returns true if the cluster had the table already. */
  async #attempt(lake: Lakehouse, killedAt: number): Promise<boolean> {
    const world = this.#world
    const host = world.simulation.host(`takeover-${++this.#serial}`)
    const env = host.boot()
    const killed = Promise.withResolvers<boolean>()
    // Most kills aim at the steps that write.
    let requests = lake.chance.chance(0.8) ? -Infinity : 0
    const onRequest = (): void => {
      if (requests++ !== killedAt) return
      world.simulation.after(lake.chance.below(8), () => killed.resolve(false))
      world.count('takeovers killed')
    }
    const run = async (): Promise<boolean> => {
      const takeover = await TableTakeover.open({
        ...lake.accessOf(env, { onRequest }),
        converter: new MemoryConverter(),
        topic: ORDERS,
        lostRows: this.#lostRows,
        onProgress: () => undefined,
        signal: new AbortController().signal,
      })
      const plan = await takeover.plan()
      requests = Math.max(requests, 0)
      const done = await takeover.run()
      for (const fate of ['aborted', 'lost', 'repeated'] as const) world.count(`${fate} rows`, done?.rowsOf(fate) ?? 0)
      return plan === undefined
    }
    const failed = (error: unknown): boolean => {
      if (
        !isRequestFailure(error) &&
        ![Failure, ObjectStoreError, IcebergTableError].some((type) => error instanceof type)
      )
        throw error
      world.note(`a takeover failed: ${String(error)}`)
      return false
    }
    return Promise.race([run().catch(failed), killed.promise]).finally(() => host.kill())
  }

  #produce(lake: Lakehouse): void {
    const { client, chance, world } = lake
    const record = (kind: string) => {
      world.acknowledged += 1
      return {
        topic: ORDERS,
        partition: chance.pick(PARTITIONS),
        key: null,
        value: Buffer.from(`${kind} ${++this.#serial}`),
      }
    }
    const producer = new Producer(client)
    const plain = async (): Promise<void> => {
      for (; this.#isProducing; await world.sleep(chance.below(400))) await producer.send(record('plain'))
    }
    const transactional = async (): Promise<void> => {
      const own = await initTransactionalProducer(client, 'pipeline')
      while (this.#isProducing) {
        await own.begin()
        await Promise.all([own.send(record('transactional')), own.send(record('transactional'))])
        await world.sleep(chance.below(700))
        await (chance.chance(0.2) ? own.abort() : own.commit())
      }
    }
    this.#producers.push(lake.guarded(plain()), lake.guarded(transactional()))
  }

  async #check(lake: Lakehouse): Promise<void> {
    const read = (isolation: 'read_committed' | 'read_uncommitted') =>
      Promise.all(PARTITIONS.map((partition) => dumpLog(lake.client, { topic: ORDERS, partition }, isolation)))
    const logs = await read('read_committed')
    await this.#until(lake, 'the table does not catch up', async () => {
      const { offsets } = (await this.#stateOf(lake))!
      return logs.every(({ end }, partition) => offsets.get(partition) === end)
    })
    const rows = await this.#rowsOf(lake)
    const expected = logs.flatMap(({ records }, partition) =>
      records.filter(({ value }) => value !== 'marker').map(({ offset, value }) => `${partition}@${offset} ${value}`),
    )
    const found = rows
      .filter((row) => row.partition >= 0)
      .map((row) => `${row.partition}@${row.offset} ${textOf(row.value)}`)
    const values = rows.map(({ value }) => textOf(value))
    const inLog = new Set((await read('read_uncommitted')).flatMap(({ records }) => records.map(({ value }) => value)))
    const isKept = (value: string): boolean => this.#lostRows === 'keep' && value.startsWith('plain')
    const faults = {
      'has no row': expected.find((one) => !found.includes(one)),
      'is not a committed record': found.find((one) => !expected.includes(one)),
      'has two rows': values.find((value, i) => values.indexOf(value) !== i),
      'was in the table, and is gone': [...this.#kept].find((value) => isKept(value) && !values.includes(value)),
      'is kept as lost': rows
        .filter(({ partition }) => partition < 0)
        .map(({ value }) => textOf(value))
        .find((value) => this.#lostRows === 'remove' || inLog.has(value)),
    }
    for (const [fault, record] of Object.entries(faults)) {
      if (record !== undefined) lake.report('table-differs', ORDERS, `"${record}" ${fault}`)
    }
    lake.world.count('rows checked', rows.length)
  }

  async #rowsOf(lake: Lakehouse): Promise<MemoryRow[]> {
    const { warehouse } = lake
    const table = (await IcebergTable.load(
      await new TableContexts(lake.accessOf(lake.env)).of((await this.#stateOf(lake))!),
    ))!
    return (await table.dataFiles()).files.flatMap(({ name }) => {
      if (warehouse.deletedAtMs.has(name)) lake.report('table-file-missing', ORDERS, `${name} has been deleted`)
      return memoryRowsOf(warehouse.written.get(name)!)
    })
  }

  async #stateOf({ client }: Lakehouse) {
    const { topicId } = (await client.refresh([ORDERS])).topics[0]!
    return (await describeIceberg(client, { topicId })).tables[0]
  }

  #untilStopped(lake: Lakehouse, kinds: readonly string[]): Promise<void> {
    const hasStopped = async () => kinds.includes((await this.#stateOf(lake))?.report.problem?.kind ?? '')
    return this.#until(lake, `a cluster that does not own the table does not stop as ${kinds.join(' or ')}`, hasStopped)
  }

  async #until(lake: Lakehouse, fault: string, isDone: () => Promise<boolean>): Promise<void> {
    const world = this.#world
    for (const endMs = world.nowMs + PATIENCE_MS; !(await lake.insist(isDone)); await world.sleep(200)) {
      if (world.nowMs >= endMs) return lake.report('table-stuck', ORDERS, fault)
    }
  }
}
