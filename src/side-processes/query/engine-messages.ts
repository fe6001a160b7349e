// The messages between the two processes of an SQL query or a search. The runner sends the job, and from then on only replies to
// the engine's blocking calls. Before it scans a topic, the engine reads a sample of records to infer the columns.

import type { FramedSchemaId, RecordPart } from '#foundation/schemas/records/framing.ts'
import type { RecordSchema } from '#foundation/schemas/records/record-schema.ts'
import type { SchemaWithReferences } from '#foundation/schemas/schema.ts'
import type {
  ColumnOverride,
  QueryErrorCode,
  RecordFormats,
  ResultColumn,
  Row,
  RowDelivery,
  UndecodableRecord,
} from './query.ts'
import type { TextSearch } from './search/terms.ts'

export interface EngineJob {
  readonly sql: string
  /** The column types that the user has chosen. */
  readonly overrides: readonly ColumnOverride[]
  readonly formats: RecordFormats
  /** How long rows are held back. A query can be planned again with other columns until its first row is sent. */
  readonly delivery: RowDelivery
  /** The runner's limits on the result. Rows beyond them are not held back. */
  readonly rowsMax: number | undefined
  readonly resultBytes: number | undefined
  readonly explain: boolean
  readonly memoryBytes: number
  readonly threads: number | undefined
  /** The limit on one row of the result, as JSON. */
  readonly rowBytes: number | undefined
  readonly scratchDirectory: string | undefined
  readonly parquetFile: string | undefined
}

export interface SearchJob extends Pick<EngineJob, 'formats' | 'rowBytes'> {
  readonly search: TextSearch
}

/** Conditions that all rows of interest meet. Every limit is inclusive, and an absent one does not apply. */
export interface ScanBounds {
  partitions?: readonly number[]
  partitionMin?: number
  partitionMax?: number
  offsetMin?: number
  offsetMax?: number
  timestampMsMin?: number
}

/**
 * `bytes` bytes of committed data batches, of which the records from offset `from` up to, but not including, `to`
 * count.
 */
export interface BatchRun {
  readonly partition: number
  readonly from: number
  readonly to: number
  readonly bytes: number
  /** In a sample, how many more records are wanted. */
  readonly recordsMax?: number | undefined
}

/**
 * A topic that does not exist, with those that the caller may read. The engine picks a similar name to suggest, because
 * comparing thousands of names would stall a node's event loop.
 */
export interface UnknownTopic {
  readonly name: string
  readonly readable: readonly string[]
}

export interface EngineCalls {
  /** Authorizes and looks up the statement's topics. The other calls accept only these. */
  topics: { args: { readonly names: readonly string[] }; reply: UnknownTopic | null }
  'list-topics': { args: object; reply: readonly string[] }
  /** Fixes the topic's offset ranges, and returns the number of its partitions. */
  plan: { args: { readonly topic: string; readonly bounds: ScanBounds }; reply: number }
  /** The subject is `<topic>-value`, or one that a reply to `schema` has named. */
  versions: { args: { readonly topic: string; readonly subject?: string }; reply: readonly SchemaWithReferences[] }
  /** The schemas that the user gave for keys and values without a schema id. */
  unframed: { args: { readonly topic: string }; reply: { readonly [Part in RecordPart]?: RecordSchema } }
  schema: {
    args: { readonly topic: string; readonly id: FramedSchemaId; readonly subject: string }
    reply: RecordSchema | string
  }
  /** Begins a scan of the topic's ranges or of its sample, and returns the scan's number. */
  open: { args: { readonly topic: string; readonly sample: boolean }; reply: number }
  /** Abandons all scans, because the query is planned again. The ranges stay. */
  restart: { args: object; reply: null }
  /** The runs' batches follow the reply in the same order. No runs: the scan is complete. */
  next: { args: { readonly scan: number; readonly counts: EngineCounts }; reply: readonly BatchRun[] }
}

export type EngineCall = {
  [Kind in keyof EngineCalls]: { readonly kind: Kind } & EngineCalls[Kind]['args']
}[keyof EngineCalls]

export interface EngineCounts {
  scannedRecords: number
  undecodableRecords: number
  binaryRecords: number
  readonly undecodable: UndecodableRecord[]
}

/** What the engine has seen so far. Every part of the result carries it, because the runner may stop at any of them. */
export interface EngineReport {
  readonly counts: EngineCounts
  readonly warnings: readonly string[]
}

export type FromEngine =
  | EngineCall
  | { readonly kind: 'columns'; readonly columns: readonly ResultColumn[] }
  | { readonly kind: 'rows'; readonly rows: readonly Row[]; readonly report: EngineReport }
  | { readonly kind: 'done'; readonly rowsInFile: number; readonly report: EngineReport }
  | { readonly kind: 'failed'; readonly code: QueryErrorCode; readonly message: string }

export type ToEngine = EngineJob | SearchJob | EngineCalls[keyof EngineCalls]['reply']
