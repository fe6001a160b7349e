// Runs one SQL query or search for a command: prints its result, reports what the result lacks, and turns errors into failures.

import { Failure } from '#foundation/base/failure.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import {
  QueryError,
  type QueryErrorCode,
  type QueryRequest,
  type QuerySummary,
  type SearchRequest,
} from '#side-processes/query/query.ts'
import { type StartedQuery, startQuery } from '#side-processes/query/run-query.ts'
import { withCluster } from '#commands/cli-common/connect/cluster-access.ts'
import { expectedRegistryClusterId } from '../schema/cluster-registry.ts'
import { bytesText, plural } from '#commands/cli-common/terminal/amounts.ts'
import { suggestedCommand } from '#commands/cli-common/terminal/suggestion.ts'
import { QueryDisplay } from './query-display.ts'
import type { ResultFormat } from './result-formats.ts'
import { openSchemaSource } from './schema-source.ts'
import type { QueryCommandOptions, SqlCliContext } from './sql-context.ts'

export interface QueryJob {
  readonly request: Omit<QueryRequest, 'signal'> | Omit<SearchRequest, 'signal'>
  readonly format: ResultFormat
  /** What the messages call a row of the result. */
  readonly noun: 'row' | 'hit'
  readonly warningIfEmpty?: string | undefined
  /** Stops the query, as a stop signal of the process does. */
  readonly signal?: AbortSignal
}

/**
 * Records are decoded on one thread. While one of DuckDB's own threads waits for them, the thread that awaits the
 * result spins.
 */
const ENGINE_THREADS = 1

const RANGE_COLUMNS = [
  { name: 'topic', type: 'VARCHAR', kind: 'text' },
  ...['partition', 'start', 'end', 'offsets'].map((name) => ({ name, type: 'BIGINT', kind: 'number' as const })),
] as const

/**
 * Throws `Failure` unless the whole result was printed and every record could be decoded, or the reader has closed the
 * pipe.
 */
export async function executeQuery(context: SqlCliContext, options: QueryCommandOptions, job: QueryJob): Promise<void> {
  const { format, noun } = job
  const formats = { key: options.keyFormat, value: options.valueFormat, header: options.headerFormat }
  const request = { ...job.request, formats, limits: { ...job.request.limits, threads: ENGINE_THREADS } }
  const { explain, parquetFile } = sqlOptionsOf(job)
  const stop = new AbortController()
  const signal = AbortSignal.any([stop.signal, ...(job.signal === undefined ? [] : [job.signal])])
  let denial: string | undefined
  const display = new QueryDisplay(context, {
    format: explain === true || parquetFile !== undefined ? undefined : format,
    showsProgress: options.quiet !== true,
    onClosed: () => stop.abort(),
  })
  let summary: QuerySummary | undefined
  let ignoreStopSignals = (): void => undefined
  let query: StartedQuery | undefined
  try {
    const started = (query = startQuery(context.processes, { ...request, signal }))
    const connected = Promise.withResolvers<Cluster>()
    const schemas = await openSchemaSource(
      context,
      options,
      signal,
      (message) => (denial ??= message),
      async (registry) => expectedRegistryClusterId(await connected.promise, registry),
    )
    summary = await withCluster(context, options, (cluster) => {
      connected.resolve(cluster)
      if (cluster.rack !== undefined && cluster.nodesInRack.length === 0) {
        context.say(`warning: no running node is in rack ${cluster.rack}, so the query reads from the leaders`)
      }
      // Until now there was nothing to clean up, so Ctrl-C ended the process at once.
      ignoreStopSignals = context.onStop(() => stop.abort())
      return started.run({ cluster, processes: context.processes, schemas }, display)
    })
  } catch (error) {
    if (context.output.isClosed) return
    const cut = display.rowCount > 0 ? ` after ${plural(display.rowCount, noun)}; the result is incomplete` : ''
    // Ctrl-C may also have reached the engine's process, so the error need not say "cancelled".
    if (signal.aborted) throw new Failure(`stopped${cut}`, { cause: error })
    const failure = error instanceof QueryError ? failureOfQuery(context, options, error, denial) : error
    if (cut === '' || !(failure instanceof Failure)) throw failure
    throw new Failure(`${failure.message}\nThe query failed${cut}.`, { cause: error })
  } finally {
    ignoreStopSignals()
    // End any request to the registry that is still being retried.
    stop.abort()
    await query?.stop()
    await display.end(summary !== undefined)
  }
  if (explain === true) await printRanges(context, format, summary)
  if (!context.output.isClosed)
    report(context, options, job, { ...summary, warnings: [...summary.warnings, ...display.warnings()] })
}

const sqlOptionsOf = ({ request }: QueryJob): Pick<QueryRequest, 'explain' | 'parquetFile'> =>
  'search' in request ? {} : request

/** `denial` says why a schema could not be read, which may be why the query found no such column. */
function failureOfQuery(
  context: SqlCliContext,
  options: QueryCommandOptions,
  error: QueryError,
  denial?: string,
): Failure {
  const hints: Partial<Record<QueryErrorCode, string>> = {
    'unknown-topic': `${suggestedCommand(context, options, 'topic list')} lists the topics`,
    'memory-limit': '"chronik sql --memory 2GB" gives a query more',
  }
  if (denial !== undefined && error.code === 'invalid-query') {
    return new Failure(`${error.message}\nColumns may be missing, because ${denial}`, { cause: error })
  }
  const hint = hints[error.code]
  return new Failure(hint === undefined ? error.message : `${error.message} (${hint})`, {
    exitCode: error.code === 'invalid-query' ? 2 : 1,
    cause: error,
  })
}

async function printRanges(context: SqlCliContext, format: ResultFormat, { ranges }: QuerySummary): Promise<void> {
  const formatter = format(RANGE_COLUMNS)
  const rows = ranges.map(({ topic, partition, start, end }) => [topic, partition, start, end, end - start].map(String))
  await context.output.write(formatter.add(rows) + formatter.flush())
}

function report(context: SqlCliContext, options: QueryCommandOptions, job: QueryJob, summary: QuerySummary): void {
  const { warnings, undecodable, undecodableRecords } = summary
  for (const warning of warnings) context.say(`warning: ${warning}`)
  if (summary.rowCount === 0 && job.warningIfEmpty !== undefined) context.say(`warning: ${job.warningIfEmpty}`)
  for (const { topic, partition, offset, error } of undecodable) {
    context.say(`warning: cannot decode the record at ${topic}-${partition} offset ${offset}: ${error}`)
  }
  if (options.quiet !== true) context.say(summaryText(job, summary))
  if (undecodableRecords === 0) return
  const consequence =
    job.noun === 'hit' ? 'only the raw bytes were searched' : 'the fields are NULL, and _kafka_error has the reason'
  throw new Failure(`${plural(undecodableRecords, 'record')} could not be decoded; ${consequence}`)
}

function summaryText(job: QueryJob, summary: QuerySummary): string {
  const request = sqlOptionsOf(job)
  const { rowCount, ranges, scannedRecords, fetchedBytes, elapsedMs } = summary
  if (request.explain === true) {
    const offsets = ranges.reduce((sum, { start, end }) => sum + end - start, 0)
    return `the query would read up to ${plural(offsets, 'offset')} in ${plural(ranges.length, 'partition')}`
  }
  const written = request.parquetFile === undefined ? '' : ` written to ${request.parquetFile}`
  const scanned = scannedRecords === 0 ? '' : ` from ${plural(scannedRecords, 'record')} (${bytesText(fetchedBytes)})`
  const binary =
    summary.binaryRecords === 0 ? '' : `; ${plural(summary.binaryRecords, 'record')} could not be read as text`
  const open = summary.heldBack.length === 0 ? '' : '; records in open transactions do not count'
  return `${plural(rowCount, job.noun)}${written}${scanned} in ${(elapsedMs / 1000).toFixed(1)} s${binary}${open}`
}
