// Takes one row through a seed: starts, pauses and stops a reader as its life says, and probes where a writer puts its keys.

import { partitionOfKey } from '#foundation/records/partitioner.ts'
import { Account, type Verdict } from './account.ts'
import type { KeyedValue, Life, ReaderProcess, ReaderRow, Writer, WriterRow } from './row.ts'
import { PATIENCE_MS, type TopicSite } from './site.ts'

export class ReaderRun {
  readonly row: ReaderRow
  readonly life: Life
  readonly account: Account
  readonly #site: TopicSite
  #start: (() => ReaderProcess) | undefined
  #process: ReaderProcess | undefined
  #isPresent = false

  constructor(site: TopicSite, row: ReaderRow, life: Life) {
    this.#site = site
    this.row = row
    this.life = life
    this.account = new Account(site.model, row.cells, site.world)
  }

  get isPresent(): boolean {
    return this.#isPresent
  }

  get isAlive(): boolean {
    return this.#process !== undefined
  }

  async prepare(id: string): Promise<void> {
    this.#start = await this.row.prepare({ site: this.#site, id, life: this.life, account: this.account })
  }

  arrive(): void {
    if (this.#isPresent) return
    this.#site.world.note(`${this.row.name} arrives`)
    this.#isPresent = true
    this.#process?.host?.resume()
    this.#process ??= this.#start!()
  }

  async ready(): Promise<void> {
    await this.#process?.ready
  }

  async leave(how: 'paused' | 'stopped'): Promise<void> {
    if (!this.#isPresent) return
    this.#site.world.note(`${this.row.name} is ${how}`)
    this.#isPresent = false
    if (how === 'paused') return this.#process!.host!.pause()
    await this.#process!.stop()
    this.#process = undefined
  }

  async look(): Promise<void> {
    await this.#process!.look?.()
  }
}

/** With this many keys, some change their partition whenever one is added. */
const KEYS = Array.from({ length: 5 }, (_, i) => `key ${i}`)
const PROBE_MS = 250

export class WriterRun {
  readonly row: WriterRow
  readonly #site: TopicSite
  readonly #writer: Writer

  constructor(site: TopicSite, row: WriterRow, writer: Writer) {
    this.#site = site
    this.row = row
    this.#writer = writer
  }

  /** Sends every key until one attempt is acknowledged and stored by the topic's present layout. */
  async judge(): Promise<Verdict | undefined> {
    const { world, cluster, model } = this.#site
    const sinceMs = world.nowMs
    for (let pauseMs = PROBE_MS; ; pauseMs *= 2) {
      const sentMs = world.nowMs - sinceMs
      const acknowledged = await this.#site.settle(
        this.#writer.send(KEYS.map((key) => ({ key, value: this.#site.nextValue() }))),
      )
      const placed = await this.#find(acknowledged)
      const lost = acknowledged.find(({ value }) => placed.get(value)?.length !== 1)
      if (lost !== undefined)
        return {
          name: 'record-lost',
          text: `the topic has ${placed.get(lost.value)?.length ?? 0} copies of ${lost.value}`,
        }
      const misplaced = acknowledged.find(
        ({ key, value }) => placed.get(value)![0]!.partition !== partitionOfKey(Buffer.from(key), model.partitions),
      )
      if (misplaced === undefined && acknowledged.length === KEYS.length) return undefined
      if (misplaced !== undefined && sentMs >= this.row.staleMsMax)
        return { name: 'layout-stale', text: `"${misplaced.key}" was not placed among ${model.partitions} partitions` }
      if (sentMs > PATIENCE_MS) return { name: 'reader-stopped', text: 'its records are not acknowledged' }
      await cluster.pass(misplaced === undefined ? pauseMs : this.row.staleMsMax - sentMs)
    }
  }

  /** Waits for the records, because a scheduled one reaches the topic after its acknowledgement. */
  async #find(records: readonly KeyedValue[]) {
    for (let waitedMs = 0; ; waitedMs += PROBE_MS) {
      await this.#site.observe()
      const placed = Map.groupBy(this.#site.model.records, ({ value }) => value)
      if (waitedMs >= PATIENCE_MS || records.every(({ value }) => placed.has(value))) return placed
      await this.#site.cluster.pass(PROBE_MS)
    }
  }
}
