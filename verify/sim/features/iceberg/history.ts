// Records which versions of each table were ever current, and checks each of them: every retained snapshot holds each committed record
// below its offsets exactly once, apart from recorded gaps and erased rows, and every file that it refers to exists.

import { BuiltInCatalog } from '#side-processes/iceberg/catalog/built-in-catalog.ts'
import { erasureOf, REWRITE_ID_PROPERTY } from '#side-processes/iceberg/maintenance/erasure.ts'
import { isCheckpointSuccessor, type TableCheckpoint } from '#side-processes/iceberg/table/checkpoint.ts'
import { IcebergTable } from '#side-processes/iceberg/table/table.ts'
import { Warehouse } from '#side-processes/iceberg/table/warehouse.ts'
import { type MemoryRow, memoryRowsOf } from '#side-processes/iceberg/testing/memory-converter.ts'
import { ControllerPointer } from '#side-processes/iceberg/writer/table-contexts.ts'
import { tableGapsOf } from '#side-processes/iceberg/writer/table-gaps.ts'
import type { ObjectStore } from '#foundation/objects/object-store.ts'
import { ObjectStoreError } from '#foundation/objects/object-store.ts'
import { replaceMethod } from '../../world/replace.ts'
import type { Lakehouse } from './lakehouse.ts'
import { textOf } from './records.ts'
import { ERASED_KEY, type FinishedRewrite, type Rewrites } from './rewrites.ts'
import { WAREHOUSE_ADDRESS } from './warehouse.ts'

/** What a topic is known to hold. */
export interface TopicTruth {
  readonly partitions: readonly PartitionTruth[]
  readonly isCompacted: boolean
  isUndecodable(value: Uint8Array | null): boolean
}

export interface PartitionTruth {
  /** The values that are known to be committed, by offset. */
  readonly committed: ReadonlyMap<number, string>
  /** The offsets that need a row, unless they lie in a gap. */
  readonly required: readonly number[]
  /** Records below this offset may have been deleted unread, so a gap may end here. */
  readonly deletableBelow: number
  mayBeCommitted(offset: number, value: string): boolean
}

interface Version {
  readonly name: string
  readonly table: IcebergTable
  /** The rows of its current snapshot. */
  readonly rows: readonly MemoryRow[]
}

export class TableHistory {
  readonly #lake: Lakehouse
  /** Every attempt to commit, by the name of its metadata. */
  readonly #attempts = new Map<string, { readonly replaces: string | undefined; readonly atMs: number }>()
  /** The names of the metadata that is known to have been current. */
  readonly #current = new Set<string>()
  readonly #checked = new Set<string>()
  readonly #rows = new Map<string, readonly MemoryRow[]>()
  /** The manifest list, manifests and data files of each snapshot. */
  readonly #objects = new Map<bigint, readonly string[]>()
  readonly #rewrites: Rewrites | undefined

  constructor(lake: Lakehouse, rewrites?: Rewrites) {
    this.#lake = lake
    this.#rewrites = rewrites
    const note = (name: string | undefined): void => void (name === undefined || this.#current.add(name))
    lake.world.instrument(
      replaceMethod(ControllerPointer.prototype, 'swap', async (_self, swap, [change]) => {
        this.#attempts.set(change.metadataName, { replaces: change.replaces, atMs: lake.world.nowMs })
        const outcome = await swap(change)
        if (outcome === 'committed') note(change.metadataName)
        return outcome
      }),
      replaceMethod(ControllerPointer.prototype, 'read', async (_self, read) => {
        const name = await read()
        note(name)
        return name
      }),
    )
  }

  /** Checks the tables that have not been checked yet, dropped ones included. */
  async check(truths: ReadonlyMap<string, TopicTruth>): Promise<void> {
    const byFolder = Map.groupBy(this.#current, (name) => name.slice(0, name.lastIndexOf('/metadata/')))
    for (const [folder, names] of byFolder) {
      if (this.#checked.has(folder)) continue
      this.#checked.add(folder)
      const topic = folder.split('/')[1]!
      const truth = truths.get(topic)!
      const chain = this.#chainOf(topic, names)
      let previous: Version | undefined
      let first: TableCheckpoint | undefined
      const erased = new Set<string>()
      for (const [i, name] of chain.entries()) {
        const version = await this.#read(folder, name, this.#attempts.get(chain[i + 1] ?? '')?.atMs ?? Infinity)
        first ??= version.table.checkpoint
        for (const row of erasedRowsOf(previous, version)) erased.add(positionOf(row))
        const fault =
          successionFault(previous, version) ??
          rowFault(version, { first, erased }, truth) ??
          rewriteFault(version, this.#rewrites?.finished ?? []) ??
          this.#purgeFault(folder, version, erased)
        if (fault !== undefined) return this.#lake.report('table-differs', topic, `${name}: ${fault}`)
        this.#count(previous, version, truth)
        previous = version
      }
    }
  }

  /** Orders the versions. An attempt whose outcome nobody saw belongs to them if a later one replaced it. */
  #chainOf(topic: string, names: readonly string[]): string[] {
    const chain: string[] = []
    const newest = names.reduce((a, b) => (this.#attempts.get(a)!.atMs > this.#attempts.get(b)!.atMs ? a : b))
    for (let name: string | undefined = newest; name !== undefined; name = this.#attempts.get(name)!.replaces) {
      chain.unshift(name)
    }
    const lost = names.find((name) => !chain.includes(name))
    if (lost !== undefined)
      this.#lake.report('table-differs', topic, `${lost} was committed, but ${newest} does not follow it`)
    return chain
  }

  /** Reads a version as an engine would, and checks that a reader who began before `replacedAtMs` had time to finish. */
  async #read(folder: string, name: string, replacedAtMs: number): Promise<Version> {
    const { warehouse, plan } = this.#lake
    const read: string[] = []
    const load = async (): Promise<IcebergTable> => {
      const archive = new Warehouse(WAREHOUSE_ADDRESS, archiveOf(warehouse.written, read))
      const { env } = this.#lake.client
      const pointer = { read: () => Promise.resolve(name), swap: refuse }
      const catalog = new BuiltInCatalog({ warehouse: archive, folder, pointer, random: env.random })
      return (await IcebergTable.load({ catalog, warehouse: archive, env }))!
    }
    const table = await load()
    read.length = 0
    const files = (await table.dataFiles()).files.map((file) => file.name)
    if (table.snapshotId !== undefined) this.#objects.set(table.snapshotId, [...read, ...files])
    for (const object of new Set([name, ...table.snapshots.flatMap(({ id }) => this.#objects.get(id) ?? [])])) {
      const deletedAtMs = warehouse.written.has(object) ? (warehouse.deletedAtMs.get(object) ?? Infinity) : -Infinity
      const delayMs = this.#rewrites?.purged.has(object) === true ? 0 : plan.maintenanceLimits.deletionDelayMs
      if (deletedAtMs === Infinity || deletedAtMs >= replacedAtMs + delayMs) continue
      const times = `deleted at ${deletedAtMs} ms, and the version was replaced at ${replacedAtMs} ms`
      this.#lake.report('table-file-missing', folder, `${name} refers to ${object}, which was ${times}`)
    }
    const rowsOf = (file: string): readonly MemoryRow[] =>
      this.#rows.getOrInsertComputed(file, () => memoryRowsOf(warehouse.written.get(file) ?? Buffer.from('[]')))
    return { name, table, rows: files.flatMap(rowsOf) }
  }

  /** A version that calls its erased rows gone was committed after all their files were deleted. */
  #purgeFault(folder: string, { name, table }: Version, erased: ReadonlySet<string>): string | undefined {
    if (erasureOf(table).stage !== 'purged') return undefined
    const { atMs } = this.#attempts.get(name)!
    const [left] =
      [...this.#rows].find(
        ([file, rows]) =>
          file.startsWith(`${folder}/`) &&
          (this.#lake.warehouse.deletedAtMs.get(file) ?? Infinity) > atMs &&
          rows.some((row) => erased.has(positionOf(row))),
      ) ?? []
    return left && `it calls its erased rows gone, but ${left} has one`
  }

  #count(previous: Version | undefined, { table, rows }: Version, truth: TopicTruth): void {
    const { world } = this.#lake
    world.count('snapshots checked')
    world.count('rows checked', rows.length)
    if (previous === undefined) return
    const [before, after] = [tableGapsOf(previous.table.properties), tableGapsOf(table.properties)]
    // Don't create a counter at zero, because the feature decides which counters a run must reach.
    const count = (name: string, by: number): void => void (by > 0 && world.count(name, by))
    count('offsets missed', after.missedOffsets - before.missedOffsets)
    count('undecodable rows', after.undecodableRecords - before.undecodableRecords)
    count('snapshots expired', previous.table.snapshots.length + 1 - table.snapshots.length)
    count(
      'erasures completed',
      Number(erasureOf(table).stage === 'purged' && erasureOf(previous.table).stage !== 'purged'),
    )
    count('columns added', table.schema.lastColumnId - previous.table.schema.lastColumnId)
    count('partitions added', table.checkpoint.partitions.size - previous.table.checkpoint.partitions.size)
    count('takeovers', Number(table.checkpoint.generation > previous.table.checkpoint.generation))
    if (!truth.isCompacted) return
    const [from, to] = [previous.table, table].map(({ checkpoint }) => checkpoint.partitions.get(0)!.nextOffset)
    const written = [...truth.partitions[0]!.committed.keys()].filter(
      (offset) => offset >= from! && offset < to!,
    ).length
    count('offsets compacted', written - (rows.length - previous.rows.length))
  }
}

const refuse = (): Promise<never> => Promise.reject(new Error('the checker changes nothing'))

/** A store that has every object that was ever written, and notes the names that are read. */
function archiveOf(written: ReadonlyMap<string, Uint8Array>, read: string[]): ObjectStore {
  const get: ObjectStore['get'] = (name, range) => {
    read.push(name)
    const bytes = written.get(name)?.subarray(range?.from, range?.to)
    return bytes === undefined ? Promise.reject(new ObjectStoreError('not-found', name)) : Promise.resolve(bytes)
  }
  return { get, put: refuse, delete: refuse, list: refuse }
}

function successionFault(previous: Version | undefined, { table }: Version): string | undefined {
  if (previous === undefined) return undefined
  if (table.commitCount !== previous.table.commitCount + 1)
    return `it does not build on ${previous.name}, which it replaced`
  return isCheckpointSuccessor(previous.table.checkpoint, table.checkpoint)
    ? undefined
    : 'its checkpoint has moved back'
}

const positionOf = ({ partition, offset }: Pick<MemoryRow, 'partition' | 'offset'>): string => `${partition}@${offset}`

/** Only a rewrite may remove rows, and only those of its key. */
function erasedRowsOf(previous: Version | undefined, { table, rows }: Version): MemoryRow[] {
  if (
    previous === undefined ||
    previous.table.properties[REWRITE_ID_PROPERTY] === table.properties[REWRITE_ID_PROPERTY]
  )
    return []
  const kept = new Set(rows.map(positionOf))
  return previous.rows.filter((row) => textOf(row.key) === ERASED_KEY && !kept.has(positionOf(row)))
}

function rewriteFault({ table, rows }: Version, finished: readonly FinishedRewrite[]): string | undefined {
  for (const { uuid, kind, commitCount, checkpoint } of finished) {
    if (uuid !== table.uuid || table.commitCount < commitCount) continue
    const left = rows
      .filter(({ partition, offset }) => offset < (checkpoint.partitions.get(partition)?.nextOffset ?? 0))
      .find(({ key, error }) => (kind === 'erase' ? textOf(key) === ERASED_KEY : error !== null))
    if (left !== undefined) return `a rewrite that has reported success did not ${kind} the row ${positionOf(left)}`
  }
  return undefined
}

/** `first` is the checkpoint with which the table was created. */
function rowFault(
  { table, rows }: Version,
  { first, erased }: { readonly first: TableCheckpoint; readonly erased: ReadonlySet<string> },
  truth: TopicTruth,
): string | undefined {
  const isRewritten = REWRITE_ID_PROPERTY in table.properties
  const { gaps, undecodableRecords } = tableGapsOf(table.properties)
  const errors = rows.filter(({ error }) => error !== null).length
  if (errors !== undecodableRecords) return `it has ${errors} undecodable rows, but counts ${undecodableRecords}`
  const byPartition = Map.groupBy(rows, ({ partition }) => partition)
  for (const [partition, log] of truth.partitions.entries()) {
    const next = table.checkpoint.partitions.get(partition)?.nextOffset ?? 0
    const start = { from: 0, to: first.partitions.get(partition)?.nextOffset ?? 0 }
    const skipped = [start, ...gaps.filter((gap) => gap.partition === partition)].filter(({ from, to }) => to > from)
    const unjustified = skipped.find(({ to }) => to > log.deletableBelow)
    if (unjustified !== undefined)
      return `it skips offsets ${unjustified.from} to ${unjustified.to} of partition ${partition} without cause`
    const isCovered = (offset: number): boolean =>
      offset < next && !skipped.some(({ from, to }) => offset >= from && offset < to)
    const seen = new Set<number>()
    for (const { offset, value, error } of byPartition.get(partition) ?? []) {
      const row = `offset ${offset} of partition ${partition}`
      const text = textOf(value)
      if (seen.has(offset)) return `${row} has two rows`
      if (!isCovered(offset)) return `${row} has a row, but lies beyond the checkpoint or in a gap`
      if (!log.mayBeCommitted(offset, text)) return `${row} was not committed`
      if ((log.committed.get(offset) ?? text) !== text) return `${row} has another record's value`
      if (erased.has(positionOf({ partition, offset }))) return `${row} was erased, and is back`
      const isRepaired = isRewritten && error === null
      if ((error !== null) !== truth.isUndecodable(value) && !isRepaired) return `${row} has the error ${error}`
      seen.add(offset)
    }
    const missing = log.required.find(
      (offset) => isCovered(offset) && !seen.has(offset) && !erased.has(positionOf({ partition, offset })),
    )
    if (missing !== undefined) return `offset ${missing} of partition ${partition} has no row`
  }
  return undefined
}
