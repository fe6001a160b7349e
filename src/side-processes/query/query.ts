// The types that callers of `runQuery` use: what a query needs, its limits, and what it returns.
//
// Every topic also has the `_kafka_` columns, which hold the record's own parts, such as its partition, offset and key.

import type { PrimitiveFormat } from '#foundation/base/text/primitive-formats.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import type { ConfinedProcesses } from '#foundation/env/confined-process.ts'
import type { FramedSchemaId } from '#foundation/schemas/records/framing.ts'
import type { RecordSchema } from '#foundation/schemas/records/record-schema.ts'
import type { SchemaWithReferences } from '#foundation/schemas/schema.ts'
import type { Cell, CellKind } from './result.ts'
import type { TextSearch } from './search/terms.ts'

export { type Cell, type CellKind, QueryError, type QueryErrorCode } from './result.ts'

/**
 * What a query reads from, and as whom. An error that one of these functions throws fails the query, and is passed on
 * unchanged.
 */
export interface QueryContext {
  /** The query opens and closes its own fetch connections, and leaves the client open. */
  readonly cluster: Cluster
  readonly processes: ConfinedProcesses
  /** Without a registry, a record that names a schema is undecodable. */
  readonly schemas?: SchemaSource | undefined
  /**
   * Whether the caller may read the topic. It is asked before every request for the topic. Omit it if the brokers check
   * ACLs.
   */
  readonly mayRead?: (topic: string) => boolean
  /** Called once with the topics that the statement names, before they are authorized. */
  readonly onTopics?: (topics: readonly string[]) => void
  /**
   * Called after each fetch. The records are not used until the returned promise resolves, so a quota can throttle the
   * scan.
   */
  readonly onFetched?: (topic: string, bytes: number, records: number) => void | Promise<void>
}

/** A schema registry, as the caller may see it. Its methods reject if the registry is unavailable. */
export interface SchemaSource {
  /**
   * Resolves to the schema, or to the reason why there is none, which becomes the `_kafka_error` of the records that
   * name it.
   */
  byId(schemaId: FramedSchemaId, subject: string): Promise<RecordSchema | string>
  /**
   * Resolves to the subject's versions, oldest first, or to none if the subject does not exist. With `mayBeStale`, the
   * newest may be missing, unless `byId` has returned it.
   */
  versions(subject: string, options?: { readonly mayBeStale: boolean }): Promise<readonly SchemaWithReferences[]>
  /** Resolves to the Protobuf schema that the user gave for a topic's keys or values without a schema id. */
  unframed?(subject: string): Promise<RecordSchema | undefined>
}

/** An absent limit does not apply. */
export interface QueryLimits {
  readonly timeMs?: number | undefined
  /** DuckDB's `memory_limit`. Default: 256 MiB. */
  readonly memoryBytes?: number | undefined
  /**
   * The operating system's limit on the engine process. The query is refused if the machine or container has less
   * available.
   */
  readonly processMemoryBytes?: number | undefined
  /** Default: all cores. */
  readonly threads?: number | undefined
  /** A result with more rows is truncated. */
  readonly rows?: number | undefined
  /**
   * A result whose cells take more bytes as JSON fails. So does a row that exceeds both a quarter of this and 4 MiB.
   */
  readonly resultBytes?: number | undefined
  /** Whether DuckDB may spill to a private temporary directory. Default: false. */
  readonly spill?: boolean | undefined
}

/** Adds a column or overrides its type, as `--column amount=DOUBLE` does. */
export interface ColumnOverride {
  readonly name: string
  readonly type: string
  /** Default: every topic of the query. */
  readonly topic?: string | undefined
}

/**
 * How keys, values and headers without a schema are read, as by `chronik consume --key-format`. They apply to every
 * topic of the query.
 */
export interface RecordFormats {
  readonly key?: PrimitiveFormat | undefined
  readonly value?: PrimitiveFormat | undefined
  /** Only for the headers that are not text. */
  readonly header?: PrimitiveFormat | undefined
}

/**
 * How long rows are held back. A query can be planned again, for a field or type that the sample lacked, until its
 * first row is passed on.
 * - `immediate`: not at all.
 * - `delayed`: for the first part of the scan.
 * - `export`: likewise, but a result that shows all fields waits until they are known, or fails.
 * - `whole`: like `export`, but until the end, for a caller that limits the result and collects it.
 */
export type RowDelivery = 'immediate' | 'delayed' | 'export' | 'whole'

export interface QueryRequest {
  readonly sql: string
  readonly columns?: readonly ColumnOverride[] | undefined
  readonly formats?: RecordFormats | undefined
  /** Default: `immediate`. */
  readonly delivery?: RowDelivery | undefined
  /** Resolves the columns and the offset ranges, but does not run the query. */
  readonly explain?: boolean | undefined
  /**
   * Writes the result to this Parquet file instead of calling `onRows`, whatever its size. The file appears only when
   * it is complete.
   */
  readonly parquetFile?: string | undefined
  /** Set it to false to scan whole topics whatever the filters say. The rows must be the same. */
  readonly pushdown?: boolean | undefined
  readonly limits?: QueryLimits | undefined
  readonly signal?: AbortSignal | undefined
}

/** A text search. Its rows have the `SEARCH_COLUMNS`, and are passed on as they are found. It needs no DuckDB. */
export interface SearchRequest extends Pick<QueryRequest, 'formats' | 'limits' | 'signal'> {
  readonly search: TextSearch
}

export interface ResultColumn {
  readonly name: string
  /** DuckDB's name of the type, such as `DECIMAL(10,2)`. */
  readonly type: string
  readonly kind: CellKind
}

export type Row = readonly Cell[]

export interface QueryListener {
  /** Called once, before any rows. */
  onColumns?(columns: readonly ResultColumn[]): void
  /**
   * Called as rows are found. The query waits for the returned promise. Rows are an answer only once `runQuery` has
   * resolved.
   */
  onRows?(rows: readonly Row[]): void | Promise<void>
  /** Called after each fetch. */
  onProgress?(progress: QueryProgress): void
}

export interface QueryProgress {
  readonly scannedRecords: number
  readonly fetchedBytes: number
  /** The offsets read so far, and the offsets in all ranges. A `LIMIT` may end the query before they meet. */
  readonly offsetsDone: number
  readonly offsetsTotal: number
}

/** The offsets of one partition that the query covers: from `start` up to, but not including, `end`. */
export interface OffsetRange {
  readonly topic: string
  readonly partition: number
  readonly start: number
  readonly end: number
}

/** A partition with an open transaction. The query has left out its records, and read the committed ones after them. */
export interface HeldBackPartition {
  readonly topic: string
  readonly partition: number
  readonly lastStableOffset: number
  readonly highWatermark: number
}

export interface UndecodableRecord {
  readonly topic: string
  readonly partition: number
  readonly offset: number
  readonly error: string
}

export interface QuerySummary {
  readonly columns: readonly ResultColumn[]
  readonly rowCount: number
  /** True if the row limit cut the result short. */
  readonly truncated: boolean
  /** Partitions that a filter excludes are absent. */
  readonly ranges: readonly OffsetRange[]
  readonly heldBack: readonly HeldBackPartition[]
  /** A record counts once for each reference to its topic that read it. */
  readonly scannedRecords: number
  readonly fetchedBytes: number
  readonly undecodableRecords: number
  /** The first few undecodable records. */
  readonly undecodable: readonly UndecodableRecord[]
  /**
   * The records with a binary key, value or header that the query searched or compared as text. A warning describes
   * them.
   */
  readonly binaryRecords: number
  /** Messages for the user about the columns, such as a field that the sample lacked. */
  readonly warnings: readonly string[]
  readonly elapsedMs: number
}
