// Test support: runs the engine in this process, over records in memory and with a sample of a chosen size.

import type { ParentPipe } from '#foundation/env/confined-process.ts'
import { buildBatch, type RecordToAppend } from '#foundation/records/build.ts'
import type { SchemaWithReferences } from '#foundation/schemas/schema.ts'
import type { EngineJob, EngineReport, FromEngine, ToEngine } from '../engine-messages.ts'
import { executeJob } from '../engine/execute.ts'
import type { RecordFormats, Row } from '../query.ts'
import { QueryError } from '../result.ts'
import { executeSearch } from '../search/search-topic.ts'
import type { TextSearch } from '../search/terms.ts'

/** An object is sent as JSON. */
export type MemoryValue = string | Uint8Array | object | null

export interface MemoryRecord extends Partial<Omit<RecordToAppend, 'value'>> {
  readonly partition?: number
  readonly value: MemoryValue
}

export interface MemoryTopic {
  readonly records: readonly MemoryRecord[]
  /** How many of the first records are sampled. Default: all. */
  readonly sample?: number
  /** The first has the id 1. */
  readonly schemas?: readonly SchemaWithReferences[]
}

export interface EngineAnswer extends EngineReport {
  readonly names: readonly string[]
  readonly types: readonly string[]
  readonly rows: readonly Row[]
  /** How often the query was planned again. */
  readonly restarts: number
}

export const topicOfValues = (values: readonly MemoryValue[], sample?: number): MemoryTopic => ({
  records: values.map((value) => ({ value })),
  ...(sample !== undefined && { sample }),
})

const PARTITIONS = 4

const JOB = {
  overrides: [],
  formats: {},
  delivery: 'whole',
  explain: false,
  memoryBytes: 1 << 28,
  threads: 1,
  rowsMax: undefined,
  resultBytes: undefined,
  rowBytes: undefined,
  scratchDirectory: undefined,
  parquetFile: undefined,
} as const

/** Each fetch returns one record. Rejects with the engine's QueryError. */
export function askEngine(
  topics: Readonly<Record<string, MemoryTopic>>,
  sql: string,
  options: Partial<EngineJob> = {},
): Promise<EngineAnswer> {
  return runJob(topics, (pipe) => executeJob(pipe, { ...JOB, sql, ...options }))
}

export function searchInProcess(
  topic: MemoryTopic,
  search: TextSearch,
  formats: RecordFormats = {},
): Promise<EngineAnswer> {
  return runJob({ [search.topic]: topic }, (pipe) => executeSearch(pipe, { search, formats, rowBytes: undefined }))
}

async function runJob(
  topics: Readonly<Record<string, MemoryTopic>>,
  execute: (pipe: ParentPipe<FromEngine, ToEngine>) => void | Promise<void>,
): Promise<EngineAnswer> {
  const scans: Iterator<[number, MemoryRecord], undefined>[] = []
  const planned = new Map<string, readonly number[] | undefined>()
  const messages: FromEngine[] = []
  const replyTo = (call: FromEngine): { body: ToEngine; bytes?: Uint8Array } => {
    if (call.kind === 'list-topics') return { body: Object.keys(topics) }
    if (call.kind === 'versions') return { body: topics[call.topic]!.schemas ?? [] }
    if (call.kind === 'plan') {
      planned.set(call.topic, call.bounds.partitions)
      return { body: PARTITIONS }
    }
    if (call.kind === 'unframed') return { body: {} }
    if (call.kind === 'schema')
      return { body: ('id' in call.id && topics[call.topic]!.schemas?.[call.id.id - 1]) || 'no such schema' }
    if (call.kind === 'open') {
      const { records, sample } = topics[call.topic]!
      const entries = records.slice(0, call.sample ? sample : undefined).entries()
      const partitions = call.sample ? undefined : planned.get(call.topic)
      return {
        body: scans.push(entries.filter(([, { partition = 0 }]) => partitions?.includes(partition) !== false)) - 1,
      }
    }
    if (call.kind !== 'next') return { body: null }
    const next = scans[call.scan]!.next().value
    if (next === undefined) return { body: [] }
    const [offset, { partition = 0, value, ...rest }] = next
    const record = { key: null, timestampMs: 0, ...rest, value: bytesOf(value) }
    const bytes = buildBatch([record])
    new DataView(bytes.buffer, bytes.byteOffset).setBigInt64(0, BigInt(offset))
    return { body: [{ partition, from: offset, to: offset + 1, bytes: bytes.length }], bytes }
  }
  await execute({
    send: (message) => void messages.push(message),
    receive: () => ({ bytes: new Uint8Array(0), ...replyTo(messages.at(-1)!) }),
  })
  const last = messages.at(-1)!
  if (last.kind !== 'done') throw last.kind === 'failed' ? new QueryError(last.code, last.message) : new Error('no end')
  const columns = messages.flatMap((message) => (message.kind === 'columns' ? message.columns : []))
  return {
    ...last.report,
    names: columns.map(({ name }) => name),
    types: columns.map(({ type }) => type),
    rows: messages.flatMap((message) => (message.kind === 'rows' ? message.rows : [])),
    restarts: messages.filter(({ kind }) => kind === 'restart').length,
  }
}

function bytesOf(value: MemoryValue): Uint8Array | null {
  if (value === null || value instanceof Uint8Array) return value
  return Buffer.from(typeof value === 'string' ? value : JSON.stringify(value))
}
