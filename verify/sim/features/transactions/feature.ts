// Transactions: two read-process-write applications and a read_committed observer, while topics are trimmed, compacted and
// tiered. `check.ts` judges what they saw.

import { tieredConfigs } from '../../cluster/bucket.ts'
import { type Client, formatTopicPartition, type SimTopicPartition } from '../../client/client.ts'
import { PartitionBatchArchive } from '../../client/log-copy.ts'
import { type Batch, type FetchedRecord, listOffsetWithRetry } from '../../client/fetch.ts'
import type { Feature, FeatureHooks, FeatureTopic } from '../../world/feature.ts'
import { STAGE_MS_MAX, type World } from '../../world/world.ts'
import { checkTransactions } from './check.ts'
import { emptyHistory } from './history.ts'
import { runTransactionalImporter } from './importer.ts'
import { reportOrphanedTransactions, repeatMarkersLate } from './marker-faults.ts'
import * as observing from './observer.ts'
import { ReadProcessWriteApp } from './processor.ts'
import { TRANSACTION_BUGS } from './bugs.ts'

const { INPUTS, OUTPUT, COMPACTED_TABLE_PARTITION: TABLE } = observing

export const transactions: Feature = {
  name: 'transactions',
  bugs: TRANSACTION_BUGS,
  runsBesideRelease: true,
  moments: ['end', 'end', 'end done', 'end done', 'produce', 'produce done', 'offsets', 'offsets done'],
  counters: [
    "transactions of Chronik's client",
    ...[1, 2].flatMap((version) => [`commits of version ${version}`, `aborts of version ${version}`]),
    'zombies',
    'fenced producers',
    'aborts by the coordinator',
    'unknown outcomes',
    'late markers',
    'repeated markers',
    'failovers between prepare and complete',
    'compacted records',
  ],
  configs: ({ seed }) => ({
    'transaction.state.log.num.partitions': seed % 4 === 0 ? '2' : '1',
    'transaction.state.log.segment.bytes': '4096',
    'transaction.abort.timed.out.transaction.cleanup.interval.ms': '200',
    'chronik.transaction.orphan.check.ms': '200',
  }),
  create(world) {
    world.instrument(...repeatMarkersLate(world), reportOrphanedTransactions(world))
    return new TransactionWorkload(world)
  },
}

class TransactionWorkload implements FeatureHooks {
  readonly groups = [{ name: observing.GROUP, kind: 'consumer' }] as const
  readonly topics: readonly FeatureTopic[]
  readonly #world: World
  readonly #history = emptyHistory()
  readonly #processors: readonly ReadProcessWriteApp[]
  readonly #copies = [...INPUTS, OUTPUT].map((place) => new PartitionBatchArchive(place))
  readonly #trims: boolean
  readonly #imports: boolean
  #imported: Promise<void> | undefined

  constructor(world: World) {
    const chance = world.simulation.chance.split('workload')
    const tiered = () => (world.plan.tiering === undefined ? {} : tieredConfigs(chance))
    this.#world = world
    this.#trims = chance.chance(0.5)
    this.#imports = chance.split('importer').chance(0.3)
    this.topics = [
      { name: 'events', partitions: INPUTS.length, configs: tiered() },
      { name: OUTPUT.topic, partitions: 1, configs: tiered(), hasSchema: true },
      { name: TABLE.topic, partitions: 1, configs: { 'cleanup.policy': 'compact' } },
    ]
    this.#processors = INPUTS.map((input) => {
      const versions = chance.pick([[1], [2], [2], [1, 2]] as const)
      return new ReadProcessWriteApp(world, this.#history, { input, versions, timeoutMs: chance.pick([300, 1_000]) })
    })
  }

  start(): void {
    const world = this.#world
    for (const processor of this.#processors) processor.start()
    void world.spawn('observer', (client) => observing.runObserver(client, this.#history))
    if (this.#imports)
      this.#imported = world.spawn('importer', (client) => runTransactionalImporter(client, this.#history))
    if (this.#trims) void world.spawn('trimmer', (client) => this.#trim(client))
  }

  async recover(): Promise<void> {
    const world = this.#world
    const healedMs = world.nowMs
    const idle = () => this.#processors.filter((one) => one.lastCommitMs < healedMs).map((one) => one.transactionalId)
    const progressed = world.until(() => idle().length === 0)
    const text = `no commit within ${STAGE_MS_MAX} ms`
    await world.stage(progressed, () => ({ name: 'no-progress', where: idle().join(', '), text }))
  }

  async check(): Promise<void> {
    const world = this.#world
    const stopped = world.until(() => this.#processors.every(({ isStopped }) => isStopped))
    if (!(await world.stage(Promise.all([stopped, this.#imported]), 'the processors'))) return
    if (world.plan.lastCut) for (const node of world.cluster.nodes) node.powerCut(0)
    let where = ''
    const ended = world.spawn('auditor', (client) => this.#awaitEnds(client, (what) => (where = what)))
    const text = `a transaction is open ${STAGE_MS_MAX} ms after the last request`
    if (!(await world.stage(ended, () => ({ name: 'hanging-transaction', where, text })))) return
    const read = world.spawn('auditor', (client) => this.#readEverything(client))
    if (!(await world.stage(read, 'the last read'))) return
    for (const problem of checkTransactions(this.#history)) world.report(problem)
    this.#countCoverage()
  }

  async #trim(client: Client): Promise<void> {
    while (this.#world.isFaulty) {
      await client.sleep(client.chance.between(100, 500))
      const copy = client.chance.pick(this.#copies)
      await copy.follow(client)
      const consumer = this.#processors.find(({ options }) => options.input === copy.place)
      if (this.#world.isFaulty) await copy.trim(client, consumer?.committedOffset)
    }
  }

  /** Waits until no delayed request is in flight and no transaction is open. */
  async #awaitEnds(client: Client, waitsFor: (what: string) => void): Promise<void> {
    await this.#world.until(() => this.#world.heldBack === 0)
    for (const place of [...INPUTS, OUTPUT, TABLE]) {
      waitsFor(formatTopicPartition(place))
      const end = await listOffsetWithRetry(client, place, 'end')
      while ((await observing.readStableOffset(client, this.#history, place)) < end) await client.sleep(100)
    }
    waitsFor('the offsets of the group')
    for (const input of INPUTS)
      this.#history.offsets.push(await observing.readCommittedGroupOffset(client, input, true))
  }

  async #readEverything(client: Client): Promise<void> {
    for (const copy of this.#copies) {
      await copy.catchUp(client)
      this.#history.logs.set(formatTopicPartition(copy.place), copy)
      await this.#readToEnd(client, copy.place, copy.trimmedBelow)
    }
    this.#history.tables.set(formatTopicPartition(TABLE), await this.#readToEnd(client, TABLE, 0))
  }

  async #readToEnd(client: Client, place: SimTopicPartition, start: number): Promise<FetchedRecord[]> {
    const end = await listOffsetWithRetry(client, place, 'end')
    const entries: FetchedRecord[] = []
    for (let from = start; from < end;) {
      const fetched = await observing.readCommitted(client, this.#history, place, { from })
      if (fetched === 'trimmed') throw new Error(`${formatTopicPartition(place)}: ${from} is out of range`)
      if (fetched === undefined || fetched.nextOffset === from) await client.backOff()
      entries.push(...(fetched?.entries ?? []))
      from = fetched?.nextOffset ?? from
    }
    return entries
  }

  #countCoverage(): void {
    const world = this.#world
    const { transactions, tables } = this.#history
    const tableWrites = transactions
      .filter(({ asked, told }) => asked?.outcome === 'commit' && told?.result === 'done')
      .flatMap(({ writes }) => writes.filter(({ partition }) => tables.has(partition)))
    const kept = new Set(tables.get(formatTopicPartition(TABLE))?.map(({ token }) => token))
    world.count('compacted records', tableWrites.filter(({ token }) => !kept.has(token)).length)
    world.count('unknown outcomes', transactions.filter(({ told }) => told?.result === 'unknown').length)
    const unended = transactions.filter(({ told, writes }) => told?.result !== 'done' && writes[0]?.offset)
    world.count('aborts by the coordinator', unended.filter(({ asked }) => !asked).length)
    for (const { batches } of this.#copies) {
      const last = new Map<number, Batch>()
      for (const batch of batches) {
        const before = last.get(batch.producerId)
        last.set(batch.producerId, batch)
        if (!batch.marker || !before?.marker || before.producerEpoch !== batch.producerEpoch) continue
        const isFailover = batch.marker.coordinatorEpoch > before.marker.coordinatorEpoch
        world.count(isFailover ? 'failovers between prepare and complete' : 'repeated markers')
      }
    }
  }
}
