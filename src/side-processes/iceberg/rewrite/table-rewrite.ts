// A rewrite changes rows that an Iceberg table already has: it erases the rows of some keys, or decodes the stored
// values again. It visits every data file, and replaces some files per commit. Each commit is complete in itself, so a
// rewrite that is killed leaves a valid table, and is finished by repeating it. The commits also update the table's gap
// list and remarks.
//
// The table's writer process may merge a file between its rewrite and the commit. The rewrite of that file is then
// given up, and a further pass over the files finds the merged one. A pass that gives up nothing has seen every row
// that the table had at its start.

import { messageOfError } from '#foundation/base/error-text.ts'
import { Failure } from '#foundation/base/failure.ts'
import { ObjectStoreError } from '#foundation/objects/object-store.ts'
import type { Converter, ErasedRow, RowChange } from '../convert/converter.ts'
import { LASTING_REMARK_KINDS, REMARK_KINDS, Remarks } from '../convert/remarks.ts'
import { storedBody } from '../convert/stored-body.ts'
import { ERASED_COMMIT_PROPERTY } from '../maintenance/erasure.ts'
import { DataFileIndex, type IndexedFile } from '../maintenance/file-index.ts'
import { erasureProgressProperties } from '../maintenance/unfinished-erasures.ts'
import type { DataFile, DataFileRef } from '../table/data-file.ts'
import { type IcebergSchema, isSameIcebergSchema } from '../table/schema.ts'
import type { IcebergTable } from '../table/table.ts'
import { isMissingObject } from '../table/warehouse.ts'
import { uploadDataFiles } from '../writer/table/commit-draft.ts'
import {
  tableGapsOf,
  gapProperties,
  RAW_COMMIT_PROPERTY,
  rawCommitOf,
  remarkProperties,
  remarksOf,
} from '../writer/table-gaps.ts'
import { storeErasedOffsets } from './erased-offsets.ts'
import type { PartialChange, SharedTable } from './shared-table.ts'

export interface RewriteOptions {
  readonly converter: Pick<Converter, 'rewrite'>
  readonly change: RowChange
  readonly onProgress: (counts: RewriteCounts) => void
  /** An override for tests and the simulation. */
  readonly filesPerCommitMax?: number
}

export class RewriteCounts {
  readFiles = 0
  rewrittenFiles = 0
  erasedRows = 0
  /** How many fewer rows have a `_kafka_error`. */
  repairedRows = 0
  /** The keys of the erased rows, in hex. */
  readonly erasedKeys = new Set<string>()
}

interface Replacement {
  readonly input: DataFileRef
  readonly outputs: readonly DataFile[]
  readonly erased: readonly ErasedRow[]
  readonly addedErrors: number
}

export interface RewriteBatch {
  /** The schema of the version on which the batch began, and the one that its files need. */
  readonly baseSchema: IcebergSchema
  schema: IcebergSchema
  readonly replacements: Replacement[]
}

interface AppliedBatch {
  readonly applied: readonly Replacement[]
  readonly live: ReadonlyMap<string, IndexedFile>
  /** Whether the commit completes the rewrite. */
  readonly isLast: boolean
  readonly change: RowChange
  readonly remarks: Remarks
}

const FILES_PER_COMMIT_MAX = 200
const BYTES_PER_COMMIT_MAX = 256 * 1024 * 1024
const ERASED_ROWS_PER_COMMIT_MAX = 1_000_000
const PASSES_MAX = 50

export class TableRewrite {
  readonly counts = new RewriteCounts()
  readonly #shared: SharedTable
  readonly #options: RewriteOptions
  readonly #index = new DataFileIndex(Infinity)
  /** The files that need no change. */
  readonly #done = new Set<string>()
  readonly #remarks = new Remarks()

  constructor(shared: SharedTable, options: RewriteOptions) {
    this.#shared = shared
    this.#options = options
  }

  /**
   * Returns a version whose offsets tell which rows the rewrite has covered. Throws like `SharedTable` and the
   * converter.
   */
  async run(): Promise<IcebergTable> {
    let first: IcebergTable | undefined
    for (let pass = 0; pass < PASSES_MAX; pass++) {
      const { table, files } = await this.#current()
      first ??= table
      const pending = [...files.keys()].filter((name) => !this.#done.has(name))
      for (const left = [...pending]; left.length > 0;) await this.#commit(await this.#rewriteSome(left), pending)
      if (!this.isComplete(pending)) continue
      const { change } = this.#options
      await (change.kind === 'erase' ? this.#finishErasure(change.keys) : this.#renewRemarks(first))
      return table
    }
    throw new Failure(
      'the writer keeps merging the files that are being rewritten; stop it until the rewrite has finished',
    )
  }

  isComplete(names: readonly string[]): boolean {
    return names.every((name) => this.#done.has(name))
  }

  #current(): Promise<{ table: IcebergTable; files: ReadonlyMap<string, IndexedFile> }> {
    return this.#shared.withCurrent(async (table) => ({ table, files: await this.#liveFilesOf(table) }))
  }

  async #liveFilesOf(table: IcebergTable): Promise<ReadonlyMap<string, IndexedFile>> {
    const indexed = await this.#index.update(table)
    return new Map(indexed.flatMap(({ smallFiles }) => smallFiles.map((file) => [file.name, file])))
  }

  /** Takes files from the end of `names`. */
  async #rewriteSome(names: string[]): Promise<RewriteBatch> {
    const { filesPerCommitMax = FILES_PER_COMMIT_MAX, onProgress } = this.#options
    const { table, files } = await this.#current()
    const batch: RewriteBatch = { baseSchema: table.schema, schema: table.schema, replacements: [] }
    let [count, bytes, erased] = [0, 0, 0]
    while (
      names.length > 0 &&
      count < filesPerCommitMax &&
      bytes < BYTES_PER_COMMIT_MAX &&
      erased < ERASED_ROWS_PER_COMMIT_MAX
    ) {
      this.#shared.options.signal.throwIfAborted()
      const input = files.get(names.pop()!)
      if (input === undefined) continue
      try {
        erased += await this.#rewriteFile(table, input, batch)
      } catch (error) {
        if (!isMissingObject(error) || (await this.#current()).files.has(input.name)) throw errorOfFile(error, input)
      }
      count += 1
      bytes += input.bytes
      this.counts.readFiles += 1
      onProgress(this.counts)
    }
    return batch
  }

  /** Returns the number of erased rows. */
  async #rewriteFile(table: IcebergTable, input: DataFileRef, batch: RewriteBatch): Promise<number> {
    const { converter, change } = this.#options
    const { store } = table.context.warehouse
    const { name, bytes, day, recordCount } = input
    const request = { schema: batch.schema, file: storedBody(store, name, bytes), day, recordCount, change }
    const { schema, files, erased, addedErrors, remarks } = await converter.rewrite(request)
    this.#remarks.addAll(remarks)
    if (files === undefined) this.#done.add(name)
    else batch.replacements.push({ input, outputs: await uploadDataFiles(table, store, files), erased, addedErrors })
    batch.schema = schema
    return erased.length
  }

  /** `pending` are the files of the whole pass. */
  async #commit(batch: RewriteBatch, pending: readonly string[]): Promise<void> {
    if (batch.replacements.length === 0) return
    const erased = batch.replacements.flatMap((replacement) => replacement.erased)
    // Store the erased offsets, so that `chronik iceberg verify` does not report their rows as missing.
    if (erased.length > 0) await this.#shared.withCurrent((table) => storeErasedOffsets(table, erased))
    let applied: readonly Replacement[] = []
    const committed = await this.#shared.commit(async (table) => {
      const live = await this.#liveFilesOf(table)
      applied = this.#applicable(batch, table, live)
      if (applied.length === 0) return undefined
      const replaced = new Set(applied.map(({ input }) => input.name))
      const isLast = pending.every((name) => this.#done.has(name) || replaced.has(name))
      return changeOf(table, batch, { applied, live, isLast, change: this.#options.change, remarks: this.#remarks })
    })
    if (committed === undefined) return
    const { counts } = this
    for (const { input, outputs, erased: rows, addedErrors } of applied) {
      for (const { name } of [input, ...outputs]) this.#done.add(name)
      for (const { key } of rows) counts.erasedKeys.add(key)
      counts.rewrittenFiles += 1
      counts.erasedRows += rows.length
      if (rows.length === 0) counts.repairedRows -= addedErrors
    }
  }

  /** If both the batch and somebody else have added columns, the same field ids mean different fields. */
  #applicable(batch: RewriteBatch, table: IcebergTable, live: ReadonlyMap<string, unknown>): readonly Replacement[] {
    if (batch.schema !== batch.baseSchema && !isSameIcebergSchema(table.schema, batch.baseSchema)) return []
    return batch.replacements.filter(({ input }) => live.has(input.name))
  }

  async #finishErasure(keys: ReadonlySet<string>): Promise<void> {
    await this.#shared.commit((table) => {
      const properties = erasureProgressProperties(table, { keys, isFinished: true })
      return Promise.resolve(Object.keys(properties).length === 0 ? undefined : { properties })
    })
  }

  /**
   * Removes the remarks that no longer apply. The rows behind them keep their bytes, apart from `LASTING_REMARK_KINDS`,
   * so a rewrite that has decoded every row has met each remaining cause again.
   */
  async #renewRemarks(first: IcebergTable): Promise<void> {
    const { change } = this.#options
    if (change.kind !== 'decode' || change.mode === 'raw') return
    const before = remarksOf(first.properties)
    await this.#shared.commit((table) => {
      const [known, next] = [remarksOf(table.properties), new Remarks()]
      for (const kind of REMARK_KINDS) {
        const seen = LASTING_REMARK_KINDS.has(kind) ? [] : before.of(kind)
        for (const text of known.of(kind)) if (!seen.includes(text)) next.add(kind, text)
      }
      // In mode `raw`, rows hold undecoded values, and `rawCommit` is the latest commit that added such rows. A writer
      // that had not seen the new mode yet may have added further raw rows meanwhile.
      const rawCommit = rawCommitOf(table.properties)
      const properties = {
        ...remarkProperties(table.properties, next.addAll(this.#remarks)),
        ...(rawCommit > 0 && rawCommit <= first.commitCount && { [RAW_COMMIT_PROPERTY]: '0' }),
      }
      return Promise.resolve(Object.keys(properties).length === 0 ? undefined : { properties })
    })
  }
}

function changeOf(
  table: IcebergTable,
  { schema, baseSchema }: RewriteBatch,
  { applied, live, isLast, change, remarks }: AppliedBatch,
): PartialChange {
  const tableGaps = tableGapsOf(table.properties)
  const undecodableRecords = applied.reduce((sum, { addedErrors }) => sum + addedErrors, tableGaps.undecodableRecords)
  const addedFiles = applied.flatMap(({ outputs }) => outputs)
  return {
    operation: addedFiles.length === 0 ? 'delete' : 'overwrite',
    addedFiles,
    removedFiles: new Set(applied.map(({ input }) => input.name)),
    rewrittenManifests: new Set(applied.map(({ input }) => live.get(input.name)!.manifestUrl)),
    schema: schema === baseSchema ? table.schema : schema,
    properties: {
      ...gapProperties({ ...tableGaps, undecodableRecords: Math.max(0, undecodableRecords) }),
      ...remarkProperties(table.properties, remarksOf(table.properties).addAll(remarks)),
      ...(change.kind === 'erase' && {
        [ERASED_COMMIT_PROPERTY]: String(table.commitCount + 1),
        ...erasureProgressProperties(table, { keys: change.keys, isFinished: isLast }),
      }),
    },
  }
}

/** DuckDB's errors have no class, and name only the file's copy in the scratch directory. */
function errorOfFile(error: unknown, { name }: DataFileRef): unknown {
  const isOfFile = error instanceof ObjectStoreError || (error as Error).constructor === Error
  return isOfFile ? new Failure(`cannot rewrite ${name}: ${messageOfError(error)}`, { cause: error }) : error
}
