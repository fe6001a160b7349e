// The converter that writes Parquet with DuckDB, in this process. Load it with `import()`, because DuckDB is optional.

import { assert } from '../../../base/assert.ts'
import type { Disk } from '../../../env/disk.ts'
import type { IcebergField } from '../../table/schema.ts'
import { writtenFields } from '../columns/written-fields.ts'
import type {
  Conversion,
  Converter,
  ConvertRequest,
  MergeRequest,
  DataFilesRequest,
  RowDigest,
  ScratchFile,
} from '../converter.ts'
import { conformParquet } from '../parquet/conform.ts'
import { type ConversionPlan, planConversion } from '../rows/conversion-plan.ts'
import { dayOfMicroseconds } from '../rows/days.ts'
import { type Database, openDatabase } from './database.ts'
import { checkMerged } from './merge.ts'
import { checkFieldIds, describeParquet, parquetSource, writeParquet } from './parquet.ts'
import { DigestTable } from './row-digests.ts'
import { RowFeed } from './row-feed.ts'
import { ScratchFolder } from './scratch-folder.ts'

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
    return this.#run(this.#conversions, () => this.#write(plan))
  }

  merge(request: MergeRequest): Promise<ScratchFile> {
    return this.#run(this.#merges, () => this.#merge(request))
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
        await digests.add(`${folder}/${i}`)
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

  async #write({ schema, rest, fields: { kafka, value }, days }: ConversionPlan): Promise<Conversion> {
    const fields = [...kafka, ...value]
    const paths: string[] = []
    const files: ScratchFile[] = []
    let undecodableRows = 0
    try {
      for (const { day, sets } of days) {
        const { database, feed } = (this.#writer ??= await this.#openWriter())
        const path = this.#scratch.newPath()
        paths.push(path)
        undecodableRows += await feed.write(path, fields, sets)
        const recordCount = sets.reduce((sum, { rows }) => sum + rows.length, 0)
        files.push(await this.#finish(database, path, { fields, day, recordCount }))
      }
    } catch (error) {
      // After some errors, DuckDB refuses all further queries.
      this.#closeWriter()
      for (const path of paths) await this.#scratch.remove(path)
      throw error
    }
    return { schema, files, undecodableRows, rest }
  }

  async #openWriter(): Promise<{ database: Database; feed: RowFeed }> {
    const database = await openDatabase(this.#scratch.path)
    return { database, feed: new RowFeed(database.connection) }
  }

  #closeWriter(): void {
    this.#writer?.database.close()
    this.#writer = undefined
  }

  async #merge({ schema, files, day, recordCount }: MergeRequest): Promise<ScratchFile> {
    assert(files.length > 0, 'a merge has inputs')
    const { kafka, value } = writtenFields(schema)
    const fields = [...kafka, ...value]
    const scratch = this.#scratch
    const folder = await scratch.newFolder()
    const output = scratch.newPath()
    let database: Database | undefined
    try {
      const inputs = files.map((_, i) => `${folder}/${i}`)
      for (const [i, file] of files.entries()) await scratch.download(file, inputs[i]!)
      database = await openDatabase(scratch.path)
      const { connection } = database
      await checkFieldIds(connection, inputs, { fields, isExhaustive: true })
      await writeParquet(connection, { from: parquetSource(inputs, fields), fields, path: output })
      const merged = await this.#finish(database, output, { fields, day, recordCount })
      await checkMerged(connection, { fields, inputs, output })
      return merged
    } catch (error) {
      await scratch.remove(output)
      throw error
    } finally {
      database?.close()
      await scratch.remove(folder)
    }
  }

  /** Completes the file, and checks it against what its manifest will say, because a wrong count or day would hide rows. */
  async #finish(
    { connection }: Database,
    path: string,
    {
      fields,
      day,
      recordCount,
    }: Pick<ScratchFile, 'day' | 'recordCount'> & { readonly fields: readonly IcebergField[] },
  ): Promise<ScratchFile> {
    await conformParquet(this.#scratch.disk, path)
    const found = await describeParquet(connection, path, fields)
    if (found.recordCount !== recordCount) {
      throw new Error(`A new data file has ${found.recordCount} rows instead of ${recordCount}.`)
    }
    const timestampId = fields.find(({ name }) => name === '_kafka_timestamp')!.id
    const { nullCount, lower, upper } = found.columns.find(({ fieldId }) => fieldId === timestampId)!
    const isInDay =
      day === null
        ? nullCount === recordCount
        : nullCount === 0 && [lower!, upper!].every((bound) => dayOfMicroseconds(bound) === day)
    if (!isInDay) throw new Error(`A new data file has timestamps outside its day, ${day}.`)
    let removal: Promise<void> | undefined
    const remove = (): Promise<void> => (removal ??= this.#scratch.remove(path))
    return { body: await this.#scratch.bodyOf(path), day, recordCount, columns: found.columns, remove }
  }
}
