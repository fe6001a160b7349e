// Converts record batches into an Iceberg table's Parquet files with DuckDB, in this process. A conversion writes one
// file for each day, unless its rows are scattered over many days: those go into one temporary file, which `split`
// divides later. Load this module with `import()`, because DuckDB is optional.

import type { Disk } from '#foundation/env/disk.ts'
import { writtenFields } from '../columns/written-fields.ts'
import type {
  Conversion,
  Converter,
  ConvertRequest,
  MergeRequest,
  DataFilesRequest,
  RewriteRequest,
  Rewritten,
  RowDigest,
  ScratchFile,
  SplitRequest,
} from '../converter.ts'
import { type ConversionPlan, planConversion, type RowSet } from '../rows/conversion-plan.ts'
import { scatteredRowsOf } from '../rows/scattered-rows.ts'
import { type Database, openDatabase } from './database.ts'
import { finishDataFiles, type NewFile, withFileJob } from './file-job.ts'
import { mergeFiles } from './merge.ts'
import { rewriteFile } from './rewrite.ts'
import { DigestTable } from './row-digests.ts'
import { type RowCounts, RowFeed } from './row-feed.ts'
import { ScratchFolder } from './scratch-folder.ts'
import { splitFiles } from './split.ts'

export interface DuckDbConverterOptions {
  readonly disk: Disk
  /** An absolute path that no other converter uses. */
  readonly scratchDirectory: string
}

export async function openDuckDbConverter({ disk, scratchDirectory }: DuckDbConverterOptions): Promise<Converter> {
  return new DuckDbConverter(await ScratchFolder.open(disk, scratchDirectory))
}

/** Runs tasks one after another, which bounds their memory. */
class Lane {
  #last: Promise<unknown> = Promise.resolve()

  run<T>(task: () => Promise<T>): Promise<T> {
    const result = this.#last.then(task)
    // The caller gets the rejection. The lane must not keep the result alive.
    this.#last = Promise.allSettled([result]).then(() => undefined)
    return result
  }
}

class DuckDbConverter implements Converter {
  readonly #scratch: ScratchFolder
  /** Separate, so that a long merge delays no conversion. */
  readonly #conversions = new Lane()
  readonly #merges = new Lane()
  #writer: { readonly database: Database; readonly feed: RowFeed } | undefined
  #closing: Promise<void> | undefined

  constructor(scratch: ScratchFolder) {
    this.#scratch = scratch
  }

  async convert(request: ConvertRequest): Promise<Conversion> {
    // Outside the lane, so that a table that waits for the registry delays no other.
    const plan = await planConversion(request)
    return this.#run(this.#conversions, () => this.#write(plan, request))
  }

  merge(request: MergeRequest): Promise<ScratchFile> {
    return this.#run(this.#merges, () => withFileJob(this.#scratch, (job) => mergeFiles(job, request)))
  }

  split(request: SplitRequest): Promise<ScratchFile[]> {
    return this.#run(this.#merges, () => withFileJob(this.#scratch, (job) => splitFiles(job, request)))
  }

  rewrite(request: RewriteRequest): Promise<Rewritten> {
    return this.#run(this.#merges, () => withFileJob(this.#scratch, (job) => rewriteFile(job, request, this)))
  }

  async *readRows({ schema, files }: DataFilesRequest): AsyncIterable<readonly RowDigest[]> {
    const fields = writtenFields(schema)
    if (files.length === 0) return
    const scratch = this.#scratch
    const folder = await scratch.newFolder()
    let database: Database | undefined
    try {
      database = await openDatabase(scratch.path, `${folder}/digests.duckdb`)
      const digests = new DigestTable(database.connection, fields)
      for (const [i, file] of files.entries()) {
        await scratch.download(file, `${folder}/${i}`)
        await digests.add(scratch.disk, `${folder}/${i}`)
        await scratch.remove(`${folder}/${i}`)
      }
      yield* digests.sorted()
    } finally {
      database?.close()
      await scratch.remove(folder)
    }
  }

  close(): Promise<void> {
    return (this.#closing ??= this.#merges.run(() =>
      this.#conversions.run(() => {
        this.#closeWriter()
        return this.#scratch.close()
      }),
    ))
  }

  #run<T>(lane: Lane, task: () => Promise<T>): Promise<T> {
    return this.#closing === undefined ? lane.run(task) : Promise.reject(new Error('the converter is closed'))
  }

  async #write(plan: ConversionPlan, request: ConvertRequest): Promise<Conversion> {
    const { schema, rest, days } = plan
    const fields = [...plan.fields.kafka, ...plan.fields.value]
    const scratch = this.#scratch
    const counts: RowCounts = { undecodableRows: 0, remarks: plan.remarks }
    const paths: string[] = []
    const write = async (sets: readonly RowSet[]): Promise<string> => {
      const { feed } = (this.#writer ??= await this.#openWriter())
      paths.push(scratch.newPath())
      await feed.write(paths.at(-1)!, fields, sets, counts)
      return paths.at(-1)!
    }
    try {
      const rows = scatteredRowsOf(plan, request)
      if (rows !== undefined) {
        const file = await scratch.fileAt(await write(days.flatMap(({ sets }) => sets)))
        return { schema, rest, files: [], scattered: { ...rows, ...file }, ...counts }
      }
      const written: NewFile[] = []
      for (const { day, sets } of days) {
        written.push({ day, path: await write(sets), recordCount: sets.reduce((sum, set) => sum + set.rows.length, 0) })
      }
      const files =
        written.length === 0 ? [] : await finishDataFiles({ scratch, ...this.#writer!.database }, fields, written)
      return { schema, rest, files, ...counts }
    } catch (error) {
      // After some errors, DuckDB refuses all further queries.
      this.#closeWriter()
      for (const path of paths) await scratch.remove(path)
      throw error
    }
  }

  async #openWriter(): Promise<{ database: Database; feed: RowFeed }> {
    const database = await openDatabase(this.#scratch.path)
    return { database, feed: new RowFeed(database.connection) }
  }

  #closeWriter(): void {
    this.#writer?.database.close()
    this.#writer = undefined
  }
}
