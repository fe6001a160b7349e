// A read-process-write application with one transactional id. Its instances crash, pause beyond the transaction timeout, and are replaced
// while they still run, which makes them zombies.

import { type Client, formatTopicPartition, type SimTopicPartition } from '../../client/client.ts'
import { TransactionalProducer } from '../../client/producer.ts'
import type { World } from '../../world/world.ts'
import type { History, PartitionWrite, Transaction } from './history.ts'
import {
  readOutputEndAfterCommit,
  GROUP,
  INPUTS,
  OUTPUT,
  readCommitted,
  readCommittedGroupOffset,
  COMPACTED_TABLE_PARTITION,
} from './observer.ts'

export interface ReadProcessWriteAppOptions {
  readonly input: SimTopicPartition
  /** Each instance uses one of these transaction versions. */
  readonly versions: readonly (1 | 2)[]
  readonly timeoutMs: number
}

const TABLE_KEYS = 5
const RECORDS_MAX = 6

export class ReadProcessWriteApp {
  readonly options: ReadProcessWriteAppOptions
  readonly history: History
  readonly transactionalId: string
  /** The highest offset whose commit was confirmed. */
  committedOffset = 0
  /** When the last confirmed commit began. */
  lastCommitMs = -1
  readonly #world: World
  readonly #running = new Set<number>()
  #latest = 0

  constructor(world: World, history: History, options: ReadProcessWriteAppOptions) {
    this.#world = world
    this.history = history
    this.options = options
    this.transactionalId = `processor-${options.input.partition}`
  }

  get isStopped(): boolean {
    return this.#running.size === 0
  }

  /** Starts a new application instance, which turns any running one into a zombie. Only the latest instance is restarted when it exits. */
  start(): void {
    if (this.#world.phase === 'ending') return
    const serial = ++this.#latest
    const ended = (): void => {
      this.#running.delete(serial)
      if (serial === this.#latest && this.#world.problems.length === 0) this.start()
    }
    this.#running.add(serial)
    const main = (client: Client): Promise<void> => new Instance(client, this).run()
    void this.#world.spawn(this.transactionalId, main, ended).then(ended)
  }
}

class Instance {
  readonly #client: Client
  readonly #processor: ReadProcessWriteApp
  readonly #version: 1 | 2
  readonly #producer: TransactionalProducer
  /** The position in the input partition. Undefined if it must be fetched from the group. */
  #position: number | undefined
  #serial = 0

  constructor(client: Client, processor: ReadProcessWriteApp) {
    const { transactionalId, options } = processor
    this.#client = client
    this.#processor = processor
    this.#version = client.chance.pick(options.versions)
    const { timeoutMs } = options
    this.#producer = new TransactionalProducer(client, { transactionalId, version: this.#version, timeoutMs })
  }

  async run(): Promise<void> {
    const { world, chance } = this.#client
    const { history, options } = this.#processor
    while (world.phase !== 'ending') {
      if (this.#producer.needsEpoch) {
        if (!(await this.#producer.takeEpoch())) return world.count('fenced producers')
        history.grants.push({ ...this.#producer.identity, atMs: world.nowMs })
        this.#position = undefined
      }
      if (this.#position === undefined || chance.chance(0.1)) {
        const read = await readCommittedGroupOffset(this.#client, options.input, true)
        history.offsets.push(read)
        this.#position = Math.max(0, read.offset)
      }
      await this.#transact(this.#position)
      // Sometimes skip the pause, so that the next transaction races with this one's markers.
      if (chance.chance(0.6)) await this.#client.sleep(chance.between(20, 250) * world.plan.leisure)
    }
  }

  async #transact(position: number): Promise<void> {
    const client = this.#client
    const { world } = client
    const processor = this.#processor
    const beganMs = world.nowMs
    const txn: Transaction = {
      id: `${client.name}/${this.#serial++}`,
      transactionalId: processor.transactionalId,
      version: this.#version,
      ...this.#producer.identity,
      input: formatTopicPartition(processor.options.input),
      writes: [],
      reads: [],
    }
    processor.history.transactions.push(txn)
    client.note(`begins ${txn.id}: v${txn.version}, producer ${txn.producerId}, epoch ${txn.producerEpoch}`)
    const isComplete = await this.#work(txn, position)
    await this.#perhapsStall()
    // At the end of the run, leave the transaction open so that the coordinator must time it out.
    if (world.phase === 'ending') return
    const outcome = isComplete && !client.misbehaves(0.2) ? 'commit' : 'abort'
    txn.asked = { outcome, atMs: world.nowMs }
    const result = await this.#producer.end(outcome === 'commit')
    txn.told = { result, atMs: world.nowMs }
    const writes = txn.writes.map(({ partition, offset }) => `${partition}@${offset ?? '?'}`)
    client.note(`${outcome} of ${txn.id}: ${result}; ${writes.join(' ')}; offset ${txn.offset}`)
    if (result === 'done') world.count(`${outcome}s of version ${txn.version}`)
    if (outcome === 'abort' || result !== 'done') return
    this.#position = txn.offset ?? position
    processor.committedOffset = Math.max(processor.committedOffset, this.#position)
    processor.lastCommitMs = beganMs
    if (txn.offset !== undefined && client.misbehaves(0.1)) {
      await readOutputEndAfterCommit(client, processor.history, processor.options.input, txn.id)
    }
  }

  /** Does the transaction's reads and writes. Returns false if it must be aborted. */
  async #work(txn: Transaction, from: number): Promise<boolean> {
    const { chance } = this.#client
    const { history, options } = this.#processor
    const fresh = Array.from({ length: chance.between(1, 3) }, () => ({ key: 'event' }))
    if (!(await this.#send(txn, chance.pick(INPUTS), fresh))) return false
    await this.#perhapsStall()
    const fetched = await readCommitted(this.#client, history, options.input, { from })
    // Abort if the position is below the log start offset, which can only happen to a zombie instance.
    if (fetched === 'trimmed') return false
    const entries = fetched?.entries.slice(0, RECORDS_MAX) ?? []
    txn.reads.push(...entries.map(({ token }) => token))
    const outputs = entries.map(({ offset }) => ({ key: 'output', source: offset }))
    const rows = Array.from({ length: chance.below(3) }, () => ({ key: `k${chance.below(TABLE_KEYS)}` }))
    const sent = await Promise.all([this.#send(txn, OUTPUT, outputs), this.#send(txn, COMPACTED_TABLE_PARTITION, rows)])
    if (!sent.every(Boolean)) return false
    const next = fetched?.entries[RECORDS_MAX]?.offset ?? fetched?.nextOffset ?? from
    if (next === from) return true
    txn.offset = next
    return this.#producer.sendOffset(GROUP, options.input, next, txn.id)
  }

  async #send(
    txn: Transaction,
    place: SimTopicPartition,
    records: readonly Pick<PartitionWrite, 'key' | 'source'>[],
  ): Promise<boolean> {
    if (records.length === 0) return true
    const writes = records.map((record, i) => {
      return { ...record, partition: formatTopicPartition(place), token: `${txn.id}#${txn.writes.length + i}` }
    })
    txn.writes.push(...writes)
    const isPipelined = writes.length > 1 && this.#client.chance.chance(0.3)
    return this.#producer.send(place, isPipelined ? [writes.slice(0, 1), writes.slice(1)] : [writes])
  }

  async #perhapsStall(): Promise<void> {
    const client = this.#client
    const { world, chance } = client
    if (client.misbehaves(0.15)) await client.sleep(chance.between(5, 80))
    if (!client.misbehaves(0.035)) return
    const how = chance.pick(['crash', 'replace', 'replace', 'pause'] as const)
    if (how === 'crash') world.crash(client.name)
    if (how === 'replace') {
      client.note('is replaced while it runs')
      world.count('zombies')
      this.#processor.start()
    }
    // Pause for about the transaction timeout, so that the producer's EndTxn races with the coordinator's abort.
    const { timeoutMs } = this.#processor.options
    await client.sleep(how === 'pause' ? timeoutMs + chance.between(-20, 250) : chance.between(0, 60))
  }
}
