// A task that makes data files from other files, with a database and a folder of its own.

import type { DuckDBConnection } from '@duckdb/node-api'
import type { ObjectBody } from '../../../objects/object-store.ts'
import type { IcebergField } from '../../table/schema.ts'
import type { ScratchFile } from '../converter.ts'
import { conformParquet } from '../parquet/conform.ts'
import { dayOfMicroseconds } from '../rows/days.ts'
import { type Database, openDatabase } from './database.ts'
import { describeParquet, writeParquet } from './parquet.ts'
import type { ScratchFolder } from './scratch-folder.ts'

/** What a file's manifest entry will say. */
export interface ExpectedFile extends Pick<ScratchFile, 'day' | 'recordCount'> {
  readonly fields: readonly IcebergField[]
}

export interface FileJob {
  readonly scratch: ScratchFolder
  readonly connection: DuckDBConnection
  /** Returns the path of a copy that lasts as long as the job. */
  download(body: ObjectBody): Promise<string>
  /** `from` has the fields under their aliases. The file is removed if the job fails. */
  write(from: string, expected: ExpectedFile): Promise<{ readonly path: string; readonly file: ScratchFile }>
}

export async function withFileJob<T>(scratch: ScratchFolder, work: (job: FileJob) => Promise<T>): Promise<T> {
  const folder = await scratch.newFolder()
  const outputs: string[] = []
  let inputs = 0
  let database: Database | undefined
  try {
    database = await openDatabase(scratch.path, undefined, `${folder}/spill`)
    const { connection } = database
    return await work({
      scratch,
      connection,
      async download(body) {
        const path = `${folder}/${++inputs}`
        await scratch.download(body, path)
        return path
      },
      async write(from, expected) {
        const path = scratch.newPath()
        outputs.push(path)
        await writeParquet(connection, { from, fields: expected.fields, path })
        return { path, file: await finishDataFile({ scratch, connection }, path, expected) }
      },
    })
  } catch (error) {
    for (const path of outputs) await scratch.remove(path)
    throw error
  } finally {
    database?.close()
    await scratch.remove(folder)
  }
}

/** Completes the file, and checks it against what its manifest will say, because a wrong count or day would hide rows. */
export async function finishDataFile(
  { scratch, connection }: Pick<FileJob, 'scratch' | 'connection'>,
  path: string,
  { fields, day, recordCount }: ExpectedFile,
): Promise<ScratchFile> {
  await conformParquet(scratch.disk, path)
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
  return { ...(await scratch.fileAt(path)), day, recordCount, columns: found.columns }
}
