// The converter: the interface that turns committed record batches into an Iceberg table's Parquet files, and merges,
// rewrites and reads such files. DuckDB implements it (`duckdb/duckdb-converter.ts`), and so does a test double for the
// simulator. It keeps nothing about a table between calls. Its output lies in a local scratch directory until it is
// uploaded.
//
// Tables are partitioned by day, so a data file has rows of one day. Scattered rows are collected in temporary files
// and split by day later, which avoids many tiny files.
//
// The `_kafka_` columns hold a record's own parts: `_kafka_value` the bytes of its value, and `_kafka_error` the reason
// why they could not be decoded.

import type { ObjectBody } from '#foundation/objects/object-store.ts'
import type { SchemaSource } from '#side-processes/query/query.ts'
import type { IcebergSchema } from '../table/schema.ts'
import type { Remarks } from './remarks.ts'

/**
 * Calls may overlap. Any call may reject, as when the scratch disk is full. It has then changed nothing, and can be
 * repeated.
 */
export interface Converter {
  /**
   * Converts a non-empty prefix of the runs. Rejects with the registry's error if a look-up rejects, and with
   * `UnusableTableError`.
   */
  convert(request: ConvertRequest): Promise<Conversion>
  /** Rewrites files of one day as one file. Rejects if its rows differ from theirs in number or checksum. */
  merge(request: MergeRequest): Promise<ScratchFile>
  /** Returns the rows as one file for each day. */
  split(request: SplitRequest): Promise<ScratchFile[]>
  /**
   * Erases or moves rows of a data file, or decodes their `_kafka_value` again. Rejects like `convert`, and if a
   * checksum shows that anything else has changed.
   */
  rewrite(request: RewriteRequest): Promise<Rewritten>
  /** Yields the rows of all files in the order of partition and offset, some thousands at a time. */
  readRows(request: DataFilesRequest): AsyncIterable<readonly RowDigest[]>
  /** Waits for the running calls, and removes all scratch files. */
  close(): Promise<void>
}

/** Committed data batches of one partition, in order: no control batch, no aborted batch, and CRCs already checked. */
export interface CommittedRun {
  readonly partition: number
  /** Records before this offset are skipped. It may lie inside the first batch. */
  readonly from: number
  readonly batches: Uint8Array
}

export interface ConvertRequest {
  readonly topic: string
  /** With `raw`, keys and values are binary columns. With `schema`, the value's fields are columns too. */
  readonly mode: 'raw' | 'schema'
  /**
   * The table's current schema, with the ids that the catalog returned, or the result of a conversion that is not
   * committed yet.
   */
  readonly schema: IcebergSchema
  readonly runs: readonly CommittedRun[]
  /** Not used in mode `raw`. */
  readonly registry: SchemaSource
  /** At least 1. The conversion ends before a record whose day would need one more file. */
  readonly filesMax: number
  /** With more days than this, all rows are returned in `scattered`. */
  readonly scatteredAbove?: number | undefined
  /** For a comparison with stored rows: fills `_kafka_value` in every row, and never changes the schema. */
  readonly isForComparison?: boolean
}

export interface Conversion {
  /** The request's own object if no column was added or widened. */
  readonly schema: IcebergSchema
  /** One for each day. Empty if the runs have no records, or the rows are scattered. */
  readonly files: readonly ScratchFile[]
  readonly scattered?: ScatteredFile
  /** The number of rows with a `_kafka_error`. */
  readonly undecodableRows: number
  readonly remarks: Remarks
  /**
   * Undefined if all runs were converted. Otherwise the runs before `index` were, and so were the records of that run
   * before `run.from`. `run` is what remains of it, and begins with the batch that holds `run.from`.
   */
  readonly rest: { readonly index: number; readonly run: CommittedRun } | undefined
}

/** A finished data file on the scratch disk. */
export interface ScratchFile {
  /** For `ObjectStore.put`. */
  readonly body: ObjectBody
  /** Days since 1970, or null for rows without a timestamp. */
  readonly day: number | null
  readonly recordCount: number
  readonly columns: readonly ColumnStats[]
  /** Deletes the file. Call it once the file is uploaded or abandoned. Idempotent. */
  remove(): Promise<void>
}

/** Rows of many days in one file on the scratch disk, which is not a data file. */
export interface ScatteredFile extends Pick<ScratchFile, 'body' | 'remove'> {
  /** By day. */
  readonly recordCounts: ReadonlyMap<number | null, number>
  /** About what the rows take in memory. */
  readonly rowBytes: number
}

export interface SplitRequest {
  readonly schema: IcebergSchema
  readonly files: readonly ScatteredFile[]
}

export interface RowRange {
  readonly partition: number
  readonly from: number
  /** Exclusive. */
  readonly to: number
}

export type RowChange =
  /**
   * Removes the rows in some ranges, and gives those in others the partition `-(movedBy + partition)`. A negative
   * partition marks a row whose record the topic has lost, as after a restore, because new records may reuse such
   * offsets. No ranges overlap.
   */
  | {
      readonly kind: 'offsets'
      readonly removed: readonly RowRange[]
      readonly moved: readonly RowRange[]
      readonly movedBy: number
    }
  /** The keys are in lower-case hex. */
  | { readonly kind: 'erase'; readonly keys: ReadonlySet<string> }
  /** In mode `raw`, a file is only brought to the current format. */
  | ({ readonly kind: 'decode' } & Pick<ConvertRequest, 'topic' | 'mode' | 'registry'>)

export interface RewriteRequest extends Pick<MergeRequest, 'schema' | 'day' | 'recordCount'> {
  readonly file: ObjectBody
  readonly change: RowChange
}

export interface ErasedRow {
  readonly partition: number
  readonly offset: number
  /** In lower-case hex. */
  readonly key: string
}

export interface Rewritten extends Pick<Conversion, 'schema' | 'remarks'> {
  /** What replaces the file: nothing if all its rows are erased. Undefined if the file stays. */
  readonly files: readonly ScratchFile[] | undefined
  readonly erased: readonly ErasedRow[]
  /** How many more rows have a `_kafka_error` than before. Usually negative. */
  readonly addedErrors: number
}

/** Describes a top-level column of type int, long, date, timestamp or timestamptz. */
export interface ColumnStats {
  readonly fieldId: number
  readonly nullCount: number
  /** In the type's unit: days for a date, microseconds for a timestamp. Absent if all values are null. */
  readonly lower?: bigint
  readonly upper?: bigint
}

export interface DataFilesRequest {
  /** The table's current schema. Files are matched to it by field id. */
  readonly schema: IcebergSchema
  /** `storedBody` makes one from an object's name and size. */
  readonly files: readonly ObjectBody[]
}

export interface MergeRequest extends DataFilesRequest {
  readonly day: number | null
  /** The number of rows that the manifests state for the files. */
  readonly recordCount: number
}

/**
 * A row, reduced to what is needed to compare it (`rowDifference`). The digests are comparable only within one process.
 */
export interface RowDigest {
  readonly partition: number
  readonly offset: number
  readonly day: number | null
  readonly timestamp: string
  readonly key: string
  readonly headers: string
  /** Null if `_kafka_value` is null. */
  readonly value: string | null
  readonly schemaId: number | null
  /** Whether `_kafka_error` is filled. */
  readonly hasError: boolean
  /** Covers all columns that hold the value's fields. */
  readonly fields: string
  /** A digest for each scalar field outside maps, separated by commas. It is empty where the field is null. */
  readonly scalars: string
}

/** Somebody has changed the table's schema so that records cannot be written to it. The message has the remedy. */
export class UnusableTableError extends Error {
  override readonly name = 'UnusableTableError'
}

/**
 * The size of the runs that one call of `convert` handles well. Fewer make small files, and more are left in `rest`.
 */
export const CONVERT_BYTES_TARGET = 16 * 1024 * 1024
