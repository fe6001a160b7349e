// Runs one SQL query or text search over topics. There is no index and no second copy: the query scans the logs through the Kafka
// protocol.
//
// The user's SQL is not trusted, so it runs in the engine, a child process with DuckDB and limited resources. This
// side, in the CLI or a node, is the runner. It starts the engine, answers its calls for records and schemas, enforces
// ACLs and limits, and passes on the result. Parquet output goes to a draft file, which is kept only on success. See
// src/side-processes/query/README.md.

import type { ConfinedExit, ConfinedProcess, ConfinedProcesses } from '#foundation/env/confined-process.ts'
import { requireDuckDb } from './engine/duckdb-package.ts'
import type { EngineJob, EngineReport, FromEngine, SearchJob, ToEngine } from './engine-messages.ts'
import type { QueryContext, QueryLimits, QueryListener, QueryRequest, QuerySummary, SearchRequest } from './query.ts'
import { QueryError } from './result.ts'
import { QuerySession } from './runner/query-session.ts'
import { ResultRelay } from './runner/result-relay.ts'

type Engine = ConfinedProcess<ToEngine, FromEngine>

const ENGINE_URL = new URL(
  import.meta.filename.endsWith('.ts') ? './engine/program.ts' : '../cli/engine.js',
  import.meta.url,
).href
const MIB = 1024 * 1024
const MEMORY_BYTES_DEFAULT = 256 * MIB
const SQL_CHARACTERS_MAX = 1_000_000
/** The runner parses a row in one turn of its event loop. A record of 1 MiB fits this with all its columns. */
const ROW_BYTES_MIN = 4 * MIB
/** Below V8's limit on the length of a string. */
const MESSAGE_BYTES_MAX = 480 * MIB

/** A query whose engine is starting. A caller that has yet to connect does that meanwhile. */
export interface StartedQuery {
  /** Like `runQuery`. Call it once. */
  run(context: QueryContext, listener?: QueryListener): Promise<QuerySummary>
  /** Ends the engine of a query that will not run. Idempotent. */
  stop(): Promise<void>
}

/** Throws QueryError. */
export function startQuery(processes: ConfinedProcesses, request: QueryRequest | SearchRequest): StartedQuery {
  const engine = startEngine(processes, request)
  return { run: (context, listener = {}) => runOn(engine, context, request, listener), stop: () => engine.stop() }
}

/**
 * Resolves only if the answer is complete, or cut by the row limit. Rejects with QueryError, or with what a function of
 * `context` or `listener` threw. Either way, the engine process has ended by then.
 */
export async function runQuery(
  context: QueryContext,
  request: QueryRequest | SearchRequest,
  listener?: QueryListener,
): Promise<QuerySummary> {
  return startQuery(context.processes, request).run(context, listener)
}

async function runOn(
  engine: Engine,
  context: QueryContext,
  request: QueryRequest | SearchRequest,
  listener: QueryListener,
): Promise<QuerySummary> {
  const { clock, timers } = context.cluster.env
  const startMs = clock.monotonicMs()
  const { limits = {}, signal } = request
  const interruption = Promise.withResolvers<never>()
  const cancel = (): void => interruption.reject(new QueryError('cancelled', 'The query was cancelled.'))
  const timer =
    limits.timeMs === undefined ? undefined : timers.after(limits.timeMs, () => interruption.reject(timeLimit(limits)))
  signal?.addEventListener('abort', cancel)
  if (signal?.aborted === true) cancel()

  // With `pushdown`, the query's filters narrow the offset ranges that are read.
  const session = new QuerySession(context, 'search' in request || request.pushdown !== false, listener)
  const result = new ResultRelay(limits, listener)
  try {
    engine.createFiles()
    engine.send(jobOf(request, engine))
    const report = await Promise.race([interruption.promise, serve(engine, session, result, limits)])
    if (engine.draftFile !== undefined) await engine.keepOutput()
    const elapsedMs = clock.monotonicMs() - startMs
    return { ...result.summary(), ...session.summary(), ...report.counts, warnings: report.warnings, elapsedMs }
  } finally {
    timer?.cancel()
    signal?.removeEventListener('abort', cancel)
    session.close()
    await engine.stop()
  }
}

const rowBytesOf = ({ resultBytes }: QueryLimits): number | undefined =>
  resultBytes === undefined ? undefined : Math.max(ROW_BYTES_MIN, Math.floor(resultBytes / 4))

function startEngine(processes: ConfinedProcesses, request: QueryRequest | SearchRequest): Engine {
  const { limits = {} } = request
  const query = 'search' in request ? undefined : request
  if (query !== undefined) {
    if (query.sql.length > SQL_CHARACTERS_MAX || query.sql.includes('\0')) {
      throw new QueryError('invalid-query', `A query may have up to ${SQL_CHARACTERS_MAX} characters, and no NUL.`)
    }
    requireDuckDb()
  }
  const { timeMs, threads, processMemoryBytes } = limits
  if (processMemoryBytes !== undefined && processes.availableMemoryBytes() < processMemoryBytes) {
    const [needed, available] = [processMemoryBytes, processes.availableMemoryBytes()].map(inMebibytes)
    throw new QueryError('no-memory', `A query needs ${needed} of memory, but only ${available} is available.`)
  }
  return processes.start<ToEngine, FromEngine>(query === undefined ? `${ENGINE_URL}?search` : ENGINE_URL, {
    scratch: limits.spill === true,
    outputFile: query?.explain === true ? undefined : query?.parquetFile,
    memoryBytes: processMemoryBytes,
    // The runner enforces the time limit. This CPU limit ends an engine whose runner has died, and allows for the
    // thread that decodes.
    cpuSeconds: timeMs === undefined ? undefined : Math.ceil((timeMs / 1000) * ((threads ?? 64) + 1)) + 1,
    background: processMemoryBytes !== undefined,
    // A message has some smaller rows before its last one.
    messageBytesMax: Math.min((rowBytesOf(limits) ?? Infinity) + 4 * MIB, MESSAGE_BYTES_MAX),
  })
}

function jobOf(request: QueryRequest | SearchRequest, engine: Engine): EngineJob | SearchJob {
  const { formats = {}, limits = {} } = request
  if ('search' in request) return { search: request.search, formats, rowBytes: rowBytesOf(limits) }
  const { sql, explain = false } = request
  return {
    sql,
    overrides: request.columns ?? [],
    formats,
    // How long the engine holds rows back, so that it can still plan the query again if it meets a new field. With
    // `immediate` it holds none back, and with `whole` all of them until the end.
    delivery: request.parquetFile === undefined ? (request.delivery ?? 'immediate') : 'whole',
    rowsMax: limits.rows,
    resultBytes: limits.resultBytes,
    explain,
    memoryBytes: limits.memoryBytes ?? MEMORY_BYTES_DEFAULT,
    threads: limits.threads,
    rowBytes: rowBytesOf(limits),
    scratchDirectory: engine.scratchDirectory,
    parquetFile: engine.draftFile,
  }
}

async function serve(
  engine: Engine,
  session: QuerySession,
  result: ResultRelay,
  limits: QueryLimits,
): Promise<EngineReport> {
  for (;;) {
    const received = await engine.receive()
    session.throwIfClosed()
    if ('exit' in received) throw exitError(received.exit, limits)
    const message = received.body
    if (message.kind === 'failed') throw new QueryError(message.code, message.message)
    if (message.kind === 'columns') {
      result.begin(message.columns)
    } else if (message.kind === 'rows' || message.kind === 'done') {
      if (message.kind === 'rows') await result.add(message.rows)
      else result.addRowsInFile(message.rowsInFile)
      if (message.kind === 'rows' && !result.isTruncated) continue
      await session.confirmTopics()
      return message.report
    } else {
      const { reply, bytes } = await session.answer(message)
      engine.send(reply, bytes)
    }
  }
}

function exitError({ cause, detail }: ConfinedExit, limits: QueryLimits): QueryError {
  switch (cause) {
    case 'cpu':
      return timeLimit(limits)
    case 'memory': {
      const limit = limits.processMemoryBytes === undefined ? 'was available' : inMebibytes(limits.processMemoryBytes)
      return new QueryError('memory-limit', `The query needed more memory than ${limit}. Select fewer rows or columns.`)
    }
    case 'message-size':
      return new QueryError('result-limit', 'A row of the result is too large. Select fewer or shorter columns.')
    case 'other':
      return new QueryError('engine-failed', `The query engine ended unexpectedly: ${detail}`)
  }
}

function timeLimit({ timeMs = 0 }: QueryLimits): QueryError {
  const advice = 'Narrow it with a condition on _kafka_timestamp, _kafka_offset or _kafka_partition.'
  return new QueryError('time-limit', `The query took longer than ${timeMs / 1000} s. ${advice}`)
}

const inMebibytes = (bytes: number): string => `${Math.round(bytes / MIB)} MiB`
