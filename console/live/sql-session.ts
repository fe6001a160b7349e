// The SQL requests of one page. A node runs one query per user, so they go one at a time: the user's query first, and
// then the DESCRIBE statements that load the topics' columns.

import { quoteIdentifier } from '#side-processes/query/sql-text.ts'
import type { ApiError } from '../api/client.ts'
import type { SearchRequest, SqlRequest, SqlResult } from '../api/types.ts'
import { Observable } from './observable.ts'

export type SqlOutcome = { readonly data: SqlResult } | { readonly error: ApiError }

/** Never rejects. The node ends the query when the request is aborted. */
export type SendSql = (request: SqlRequest | SearchRequest, signal: AbortSignal) => Promise<SqlOutcome>

export type SqlRun =
  | { readonly status: 'idle' | 'running' | 'cancelled' }
  | { readonly status: 'done'; readonly result: SqlResult }
  | { readonly status: 'failed'; readonly error: ApiError }

export interface TopicColumn {
  readonly name: string
  readonly type: string
}

export type TopicColumns =
  | { readonly status: 'loading' }
  | { readonly status: 'done'; readonly columns: readonly TopicColumn[] }
  | { readonly status: 'failed'; readonly error: ApiError }

export class SqlSession {
  readonly run = new Observable<SqlRun>({ status: 'idle' })
  /** The topics whose columns have been asked for. */
  readonly columns = new Observable<ReadonlyMap<string, TopicColumns>>(new Map())
  readonly #send: SendSql
  #inFlight: AbortController | undefined

  constructor(send: SendSql) {
    this.#send = send
  }

  /** Replaces the request in flight. An interrupted DESCRIBE is repeated afterwards. */
  start(request: SqlRequest | SearchRequest): void {
    this.run.set({ status: 'running' })
    void this.#request(request, (outcome) =>
      this.run.set('data' in outcome ? { status: 'done', result: outcome.data } : { status: 'failed', ...outcome }),
    )
  }

  /** Reports a mistake in what the user typed as a failed query. */
  refuse(error: ApiError): void {
    this.cancel()
    this.run.set({ status: 'failed', error })
  }

  /** Ends the query, and forgets its result. */
  reset(): void {
    this.cancel()
    this.run.set({ status: 'idle' })
  }

  cancel(): void {
    if (this.run.value.status !== 'running') return
    this.stop()
    this.run.set({ status: 'cancelled' })
    this.#describeNext()
  }

  /** Aborts the request in flight, and sends no other. */
  stop(): void {
    this.#inFlight?.abort()
    this.#inFlight = undefined
  }

  /** Loads a topic's columns, even if they are known already. */
  describe(topic: string): void {
    this.#setColumns(topic, { status: 'loading' })
    this.#describeNext()
  }

  /** Loads a topic's columns once. Resolves to none if that has failed. */
  columnsOf(topic: string): Promise<readonly TopicColumn[]> {
    if (!this.columns.value.has(topic)) this.describe(topic)
    return new Promise((resolve) => {
      const check = (): void => {
        const entry = this.columns.value.get(topic)
        if (entry?.status === 'loading') return
        unsubscribe()
        resolve(entry?.status === 'done' ? entry.columns : [])
      }
      const unsubscribe = this.columns.subscribe(check)
      check()
    })
  }

  #describeNext(): void {
    const [topic] = [...this.columns.value].find(([, { status }]) => status === 'loading') ?? []
    if (topic === undefined || this.#inFlight !== undefined) return
    void this.#request({ query: `DESCRIBE ${quoteIdentifier(topic)}` }, (outcome) => {
      if ('error' in outcome) return this.#setColumns(topic, { status: 'failed', ...outcome })
      const columns = outcome.data.rows.map(([name, type]) => ({ name: name ?? '', type: type ?? '' }))
      this.#setColumns(topic, { status: 'done', columns })
    })
  }

  async #request(request: SqlRequest | SearchRequest, use: (outcome: SqlOutcome) => void): Promise<void> {
    this.stop()
    const mine = new AbortController()
    this.#inFlight = mine
    const outcome = await this.#send(request, mine.signal)
    if (mine.signal.aborted) return
    this.#inFlight = undefined
    use(outcome)
    this.#describeNext()
  }

  #setColumns(topic: string, columns: TopicColumns): void {
    this.columns.set(new Map(this.columns.value).set(topic, columns))
  }
}
