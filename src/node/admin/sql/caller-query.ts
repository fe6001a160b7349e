// Runs one SQL query or search on behalf of an HTTP caller. Its Kafka client has the caller's ACLs, and the caller's quotas are
// applied here.

import type { BrokerConfigs } from '#foundation/base/config/broker/broker-configs.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import type { ConfinedProcesses } from '#foundation/env/confined-process.ts'
import type { Env } from '#foundation/env/env.ts'
import { Deadline } from '#foundation/env/retry.ts'
import type {
  QueryContext,
  QueryLimits,
  QueryListener,
  QueryRequest,
  QuerySummary,
  Row,
  SearchRequest,
} from '#side-processes/query/query.ts'
import { QueryError } from '#side-processes/query/result.ts'
import { searchTermsOf, searchTermsProblem, type TextSearch } from '#side-processes/query/search/terms.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import type { Requester } from '#foundation/security/acls/authorizer.ts'
import { apiErrorOfClientError } from '../api/client-errors.ts'
import type { CallerIdentity, IsAuthorized, OperationInput, OperationResponse } from '../api/operation.ts'
import type { sqlOperations } from '../api/operations/sql.ts'
import type { QuotaMeter } from '../api/quota-meter.ts'
import type { UnframedRequest } from '../api/unframed-fields.ts'
import { ApiError } from '../errors.ts'
import { CallerSchemas, type SqlRegistry } from './caller-schemas.ts'
import { apiErrorOfQueryError, rowLimitError, undecodableError, withHttpAdvice } from './query-errors.ts'
import type { SqlMetrics } from './sql-metrics.ts'
import type { CallerTraffic } from '../traffic/cluster-traffic.ts'

export type SqlRequest = OperationInput<(typeof sqlOperations)['sql']>['body'] | SearchBody
type SearchBody = OperationInput<(typeof sqlOperations)['searchTopic']>['body']
export type SqlResult = OperationResponse<(typeof sqlOperations)['sql']>

export interface SqlCaller {
  readonly requester: Requester
  readonly may: IsAuthorized
  /** The caller's login. `holds` turns false when it ends. */
  readonly visit: Pick<CallerIdentity, 'holds' | 'watchExchange'>
  readonly meter: Pick<QuotaMeter, 'beginFetch' | 'throttleFetch'>
  readonly traffic?: Pick<CallerTraffic, 'fetched'>
}

/** What the queries of a node share. */
export interface SqlServiceParts {
  readonly env: Pick<Env, 'clock' | 'timers' | 'log'>
  readonly config: BrokerConfigs
  readonly metrics: SqlMetrics
  readonly registry: SqlRegistry
  /** Starts the restricted child process in which a query runs. */
  readonly processes: ConfinedProcesses
  /** Each query has its own client, so that it shares neither cached metadata nor a connection with other requests. */
  readonly openClient: (requester: Requester) => Cluster
  readonly runQuery: (
    context: QueryContext,
    request: QueryRequest | SearchRequest,
    listener: QueryListener,
  ) => Promise<QuerySummary>
}

export class CallerQuery {
  /** The topics that the statement names. Empty until it is parsed. */
  topics: readonly string[] = []
  fetchedBytes = 0
  readonly #parts: SqlServiceParts
  readonly #caller: SqlCaller
  readonly #otherQueries: number
  readonly #ended = new AbortController()
  readonly #schemas: CallerSchemas

  /** `otherQueries` is the number of queries that are already running. */
  constructor(parts: SqlServiceParts, caller: SqlCaller, otherQueries: number) {
    this.#otherQueries = otherQueries
    this.#parts = parts
    this.#caller = caller
    const { requester, may } = caller
    this.#schemas = new CallerSchemas(parts.registry, { requester, may, signal: this.#ended.signal })
  }

  /** Rejects with ApiError, unless there is a bug. The query's process has ended when the promise settles. */
  async run(body: SqlRequest): Promise<SqlResult> {
    const { config, openClient, runQuery } = this.#parts
    const request: QueryRequest | SearchRequest = {
      ...('query' in body
        ? { sql: body.query, columns: body.columns, explain: body.explain, delivery: 'whole' }
        : { search: searchOf(body) }),
      formats: { key: body.keyFormat, value: body.valueFormat, header: body.headerFormat },
      limits: limitsOf(config, body.limit),
      signal: this.#ended.signal,
    }
    const rows: Row[] = []
    const onRows = (found: readonly Row[]): void => {
      for (const row of found) rows.push(row)
    }
    const cluster = openClient(this.#caller.requester)
    try {
      const summary = await runQuery(this.#context(cluster, body), request, { onRows })
      // The query may have computed for a long time since its last fetch.
      this.#checkCaller()
      if (body.limit === undefined && summary.truncated) throw rowLimitError(summary.rowCount)
      if (summary.undecodableRecords > 0 && 'query' in body && !revealsErrors(body.query, summary))
        throw undecodableError(summary, this.#schemas)
      const { rowCount: _, elapsedMs, ...rest } = summary
      return { ...rest, rows, warnings: rest.warnings.map(withHttpAdvice), elapsedMs: Math.round(elapsedMs) }
    } catch (error) {
      if (!(error instanceof QueryError)) throw apiErrorOfClientError(error) ?? error
      throw apiErrorOfQueryError(error, { wasSchemaDenied: this.#schemas.wasDenied })
    } finally {
      this.#ended.abort()
      cluster.close()
    }
  }

  cancel(): void {
    this.#ended.abort()
  }

  /** `unframed` names the schemas of the records that have no schema id. */
  #context(cluster: Cluster, unframed: UnframedRequest): QueryContext {
    const { env, config, processes, metrics } = this.#parts
    const { may, meter } = this.#caller
    const deadline = new Deadline(env.clock, config['chronik.sql.timeout.ms'])
    // Running queries may yet grow to their limit, and Kubernetes kills the whole container when it runs out of memory.
    const reservedBytes = this.#otherQueries * processMemoryBytesOf(config)
    return {
      cluster,
      processes: {
        start: (programUrl, confinement) => processes.start(programUrl, confinement),
        availableMemoryBytes: () => Math.max(0, processes.availableMemoryBytes() - reservedBytes),
      },
      schemas: this.#schemas.withUnframed(unframed),
      mayRead: (topic) => {
        this.#checkCaller()
        return may(AclOperation.read, AclResource.topic, topic)
      },
      onTopics: (topics) => (this.topics = topics),
      onFetched: (topic, bytes, records) => {
        this.#caller.traffic?.fetched(topic, { bytes, records })
        this.fetchedBytes += bytes
        metrics.fetchedBytes.add(bytes)
        return meter.throttleFetch(bytes, deadline, this.#ended.signal)
      },
    }
  }

  #checkCaller(): void {
    if (!this.#caller.visit.holds) {
      throw new ApiError('UNAUTHORIZED', "the caller's login or password became invalid during the query")
    }
    this.#schemas.checkStillAuthorized()
  }
}

function searchOf({ topic, words, sinceMs, untilMs, partitions }: SearchBody): TextSearch {
  const terms = searchTermsOf(words)
  const problem = searchTermsProblem(terms)
  if (problem !== undefined) throw new ApiError('BAD_REQUEST', `words: ${problem}`)
  if ((sinceMs ?? 0) >= (untilMs ?? Infinity)) throw new ApiError('BAD_REQUEST', 'sinceMs must be less than untilMs')
  return { topic, terms, sinceMs, untilMs, partitions }
}

/** Whether the caller has dealt with undecodable records, or sees them. A filter on a field drops them unseen. */
const revealsErrors = (sql: string, { columns }: QuerySummary): boolean =>
  /\b_kafka_error\b/i.test(sql) || (columns.some(({ name }) => name === '_kafka_error') && !/\bwhere\b/i.test(sql))

const processMemoryBytesOf = (config: BrokerConfigs): number =>
  config['chronik.sql.memory.bytes'] + config['chronik.sql.process.overhead.bytes']

function limitsOf(config: BrokerConfigs, rows = Infinity): QueryLimits {
  return {
    timeMs: config['chronik.sql.timeout.ms'],
    memoryBytes: config['chronik.sql.memory.bytes'],
    processMemoryBytes: processMemoryBytesOf(config),
    threads: config['chronik.sql.threads'],
    rows: Math.min(rows, config['chronik.sql.result.rows.max']),
    resultBytes: config['chronik.sql.result.bytes.max'],
  }
}
