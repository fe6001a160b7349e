// The SQL queries of one node: it admits them, cancels them when the caller disconnects or is logged out or the node
// stops, and accounts for them in the metrics and the audit log. Why: docs/decisions/0074-sql-over-http.md

import { Condition } from '#foundation/env/condition.ts'
import { auditChange, truncateForAudit } from '#foundation/security/audit.ts'
import type { Requester } from '#foundation/security/acls/authorizer.ts'
import { principalText } from '#foundation/security/identity/principal.ts'
import { requireLogin } from '../api/access.ts'
import { ApiError, type ApiErrorCode } from '../errors.ts'
import { CallerQuery, type SqlCaller, type SqlServiceParts, type SqlRequest, type SqlResult } from './caller-query.ts'
import { QuerySlots } from './query-slots.ts'

type QueryOutcome = 'OK' | 'CANCELLED' | ApiErrorCode

export class SqlService {
  readonly #parts: SqlServiceParts
  readonly #slots: QuerySlots
  readonly #running = new Set<CallerQuery>()
  readonly #queryEnded = new Condition()
  #isClosed = false

  constructor(parts: SqlServiceParts) {
    this.#parts = parts
    this.#slots = new QuerySlots(parts.env, {
      perNode: parts.config['chronik.sql.queries.max'],
      perPrincipal: parts.config['chronik.sql.queries.per.principal.max'],
    })
  }

  /** Rejects with ApiError, unless there is a bug. */
  async run(request: SqlRequest, caller: SqlCaller): Promise<SqlResult> {
    const principal = principalText(caller.requester.principal)
    // Aborted when the caller disconnects, its login (`visit`) ends, or the response is sent.
    const exchange = caller.visit.watchExchange()
    await this.#slots.take(principal).catch((error: unknown) => {
      this.#parts.metrics.queries.of(outcomeOf(error)).add()
      throw error
    })
    const release = (): void => this.#slots.release(principal)
    try {
      return await this.#runAdmitted(request, caller, exchange)
    } finally {
      // Keep the slot until the response is sent, or callers that read slowly could each make the node hold a result.
      if (exchange === undefined || exchange.aborted) release()
      else exchange.addEventListener('abort', release)
    }
  }

  /** Cancels all queries, and resolves when their processes have ended. */
  async close(): Promise<void> {
    this.#isClosed = true
    for (const query of this.#running) query.cancel()
    await this.#queryEnded.until(() => this.#running.size === 0)
  }

  async #runAdmitted(request: SqlRequest, caller: SqlCaller, exchange: AbortSignal | undefined): Promise<SqlResult> {
    const { env, metrics } = this.#parts
    const isCancelled = (): boolean => this.#isClosed || exchange?.aborted === true
    const query = new CallerQuery(this.#parts, caller, this.#running.size)
    const cancel = (): void => query.cancel()
    const startMs = env.clock.monotonicMs()
    let outcome: QueryOutcome = 'OK'
    exchange?.addEventListener('abort', cancel)
    metrics.running = this.#running.add(query).size
    try {
      if (isCancelled()) throw stopping()
      caller.meter.beginFetch()
      return await query.run(request)
    } catch (error) {
      outcome = error instanceof ApiError && isCancelled() ? 'CANCELLED' : outcomeOf(error)
      if (outcome !== 'CANCELLED') throw error
      requireLogin(caller.visit)
      throw stopping()
    } finally {
      exchange?.removeEventListener('abort', cancel)
      this.#running.delete(query)
      metrics.running = this.#running.size
      this.#record(query, caller.requester, { outcome, elapsedMs: env.clock.monotonicMs() - startMs })
      this.#queryEnded.wake()
    }
  }

  /** The audit record has neither the query's text nor its error message, because both may hold personal data. */
  #record(
    { topics, fetchedBytes }: CallerQuery,
    requester: Requester,
    { outcome, elapsedMs }: { readonly outcome: QueryOutcome; readonly elapsedMs: number },
  ): void {
    const { env, metrics } = this.#parts
    metrics.queries.of(outcome).add()
    metrics.seconds.observe(elapsedMs / 1000)
    auditChange(env.log, requester, {
      action: 'sql.query',
      message: 'ran a SQL query',
      outcome: outcome === 'OK' ? 'done' : 'failed',
      fields: { result: outcome, fetchedBytes, elapsedMs: Math.round(elapsedMs) },
      ...(topics.length > 0 && { list: { name: 'topics', items: topics.map((topic) => truncateForAudit(topic)) } }),
    })
  }
}

const outcomeOf = (error: unknown): QueryOutcome => (error instanceof ApiError ? error.code : 'INTERNAL')

/** The error of a cancelled query. Only the caller of a stopping node is still there to read it. */
const stopping = (): ApiError => new ApiError('QUERY_UNAVAILABLE', 'the node is stopping; ask another node')
