// Answers the calls of the engine. The SQL is the user's, so no call is trusted: the engine gets only authorized
// topics, and only the offset ranges in each topic's plan. It scans either those ranges or a sample of them, from which
// it infers columns. Records go to it in pieces.

import { assert } from '#foundation/base/assert.ts'
import type { EngineCall, ToEngine } from '../engine-messages.ts'
import type { QueryContext, QueryListener, QuerySummary } from '../query.ts'
import { QueryError } from '../result.ts'
import { RangeFetcher } from './range-fetcher.ts'
import { RangeScan } from './range-scan.ts'
import { planTopic, type TopicPlan } from './topic-plan.ts'
import { QueryTopics } from './query-topics.ts'

/** A scan that a `LIMIT` has ended stays open, because DuckDB does not report that. */
const OPEN_SCANS_MAX = 1_000

interface OpenScan {
  readonly topic: string
  readonly scan: RangeScan
  readonly isSample: boolean
}

interface Answer {
  readonly reply: ToEngine
  readonly bytes?: readonly Uint8Array[]
}

export class QuerySession {
  readonly #context: QueryContext
  readonly #pushdown: boolean
  readonly #listener: QueryListener
  readonly #closing = new AbortController()
  readonly #topics: QueryTopics
  readonly #fetcher: RangeFetcher
  readonly #plans = new Map<string, TopicPlan>()
  readonly #scans = new Map<number, OpenScan>()
  readonly #scanCounts = new Map<string, number>()
  /** The subjects of the schemas that records have named. */
  readonly #subjects = new Set<string>()
  #nextScan = 0
  #offsetsDone = 0

  /** With `pushdown`, the query's filters narrow the offset ranges. Otherwise whole topics are scanned. */
  constructor(context: QueryContext, pushdown: boolean, listener: QueryListener) {
    this.#context = context
    this.#pushdown = pushdown
    this.#listener = listener
    this.#topics = new QueryTopics(context, this.#closing.signal)
    this.#fetcher = new RangeFetcher(context, this.#topics, this.#closing.signal)
  }

  async answer(call: EngineCall): Promise<Answer> {
    const { schemas } = this.#context
    switch (call.kind) {
      case 'topics':
        return { reply: await this.#topics.resolve(call.names) }
      case 'list-topics':
        return { reply: await this.#topics.readable() }
      case 'plan':
        this.#plans.set(call.topic, await planTopic(this.#topics, call.topic, call.bounds, this.#pushdown))
        return { reply: this.#topics.authorized(call.topic).partitions.length }
      case 'versions':
        this.#topics.authorized(call.topic)
        assert(call.subject === undefined || this.#subjects.has(call.subject), 'a record has named the subject')
        return { reply: (await schemas?.versions(call.subject ?? `${call.topic}-value`)) ?? [] }
      // Asks for the schemas that the user gave for keys and values without a schema id.
      case 'unframed': {
        this.#topics.authorized(call.topic)
        const key = await schemas?.unframed?.(`${call.topic}-key`)
        const value = await schemas?.unframed?.(`${call.topic}-value`)
        return { reply: { ...(key && { key }), ...(value && { value }) } }
      }
      case 'schema': {
        this.#topics.authorized(call.topic)
        assert([`${call.topic}-key`, `${call.topic}-value`].includes(call.subject), "the subject is another topic's")
        const reply = (await schemas?.byId(call.id, call.subject)) ?? 'no schema registry is configured'
        if (typeof reply !== 'string' && reply.subject !== undefined) this.#subjects.add(reply.subject)
        return { reply }
      }
      case 'open':
        return { reply: this.#open(call.topic, call.sample) }
      case 'restart':
        this.#restart()
        return { reply: null }
      case 'next':
        return this.#next(call.scan, call.counts.scannedRecords)
    }
  }

  /**
   * Throws if a topic was replaced or truncated during the query. A broker without topic ids in Fetch reports no
   * replacement.
   */
  async confirmTopics(): Promise<void> {
    await this.#topics.confirm()
    await this.#fetcher.confirmPositions()
  }

  summary(): Pick<QuerySummary, 'ranges' | 'heldBack' | 'fetchedBytes'> {
    const plans = [...this.#plans.values()]
    return {
      ranges: plans.flatMap(({ ranges }) => ranges.map(({ tail: _, ...range }) => range)),
      heldBack: plans.flatMap(({ heldBack }) => heldBack),
      fetchedBytes: this.#fetcher.fetchedBytes,
    }
  }

  throwIfClosed(): void {
    this.#closing.signal.throwIfAborted()
  }

  close(): void {
    this.#closing.abort()
    this.#fetcher.close()
  }

  #restart(): void {
    for (const { scan } of this.#scans.values()) scan.abandon()
    this.#scans.clear()
    this.#scanCounts.clear()
    this.#offsetsDone = 0
  }

  #open(topic: string, isSample: boolean): number {
    const plan = this.#plans.get(topic)
    assert(plan !== undefined, 'a topic is planned before it is scanned')
    if (this.#scans.size >= OPEN_SCANS_MAX) {
      throw new QueryError('query-failed', `The query has more than ${OPEN_SCANS_MAX} unfinished scans of topics.`)
    }
    if (!isSample) this.#scanCounts.set(topic, (this.#scanCounts.get(topic) ?? 0) + 1)
    const scan = new RangeScan(this.#fetcher, topic, isSample ? plan.sample : plan.ranges)
    this.#scans.set(this.#nextScan, { topic, scan, isSample })
    return this.#nextScan++
  }

  async #next(id: number, scannedRecords: number): Promise<Answer> {
    const open = this.#scans.get(id)
    assert(open !== undefined, 'the scan is open')
    const pieces = await open.scan.next()
    this.throwIfClosed()
    // The records may have been read ahead, before the caller lost access.
    this.#topics.authorized(open.topic)
    if (pieces.length === 0) this.#scans.delete(id)
    if (!open.isSample) {
      for (const { run } of pieces) this.#offsetsDone += run.to - run.from
      this.#listener.onProgress?.({
        scannedRecords,
        fetchedBytes: this.#fetcher.fetchedBytes,
        offsetsDone: this.#offsetsDone,
        offsetsTotal: this.#offsetsTotal(),
      })
    }
    return { reply: pieces.map(({ run }) => run), bytes: pieces.flatMap(({ batches }) => batches) }
  }

  #offsetsTotal(): number {
    let total = 0
    for (const [topic, { ranges }] of this.#plans) {
      for (const { start, end } of ranges) total += (end - start) * (this.#scanCounts.get(topic) ?? 1)
    }
    return total
  }
}
