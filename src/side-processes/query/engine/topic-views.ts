// Presents each topic of an SQL query to DuckDB as a view over a table function, which decodes records one chunk at a
// time. It also types the statement: it adds conversions so that JSON and text compare by their values. Those choices
// rest on a sample of records, so they are checked against every chunk. If one no longer holds, StalePlan starts the
// query again.

import { type DuckDBConnection, DuckDBTableFunction } from '@duckdb/node-api'
import { quoteExcerpt } from '#foundation/schemas/errors.ts'
import { duckDbTypeOf, writeChunk } from '../columns/duckdb.ts'
import { overrideWarnings } from '../columns/override-usage.ts'
import type { TopicTable } from '../columns/topic-table.ts'
import type { EngineJob } from '../engine-messages.ts'
import { QueryError } from '../result.ts'
import { quoteIdentifier } from '../sql-text.ts'
import { fieldText } from '../typing/lineage.ts'
import { type TypedStatement, typeStatement } from '../typing/queries.ts'
import { hasAny, Seen } from '../typing/seen-values.ts'
import { namesTestedForPlaceholder } from './latest-gaps.ts'
import { boundsOfTopic, TIME_KEYWORDS } from './pushdown.ts'
import type { RunnerLink } from './runner-link.ts'
import type { SqlStatement } from './statement.ts'
import { foldName, sqlNodesIn } from './syntax-tree.ts'
import { type SourceScan, StalePlan, TopicSource } from './topic-source.ts'

/** What a run of the statement tells its scans. */
export interface RunState {
  readonly mayReplan: boolean
  /** Called before each chunk of a scan. */
  onChunk(): void
}

export class TopicViews {
  readonly sources: TopicSource[] = []
  /** What a table function threw. DuckDB keeps only the message. */
  failure: { readonly error: unknown } | undefined
  readonly #link: RunnerLink
  readonly #job: EngineJob
  #typed: TypedStatement | undefined
  #functions = 0

  constructor(link: RunnerLink, job: EngineJob) {
    this.#link = link
    this.#job = job
  }

  get tables(): TopicTable[] {
    return this.sources.map(({ table }) => table)
  }

  /** Fixes the topics' ranges, and reads their samples. */
  async open(connection: DuckDBConnection, { tree, topics, latestTopics }: SqlStatement): Promise<void> {
    const link = this.#link
    const plan = async (keywords: readonly string[]): Promise<void> => {
      for (const topic of topics) {
        link.call({ kind: 'plan', topic, bounds: await boundsOfTopic(connection, tree, topic, keywords) })
      }
    }
    await plan(TIME_KEYWORDS)
    const names = sqlNodesIn(tree).flatMap((node) => node.column_names ?? node.using_columns ?? node.exclude_list ?? [])
    const folded = new Set(names.map((name) => foldName(name)))
    for (const topic of topics) this.sources.push(new TopicSource(link, topic, this.#job, folded))
    // The SQL function `latest` reads a topic as the last record of each key.
    for (const source of this.sources) {
      source.isLatest = latestTopics.includes(source.topic)
      if (source.isLatest) source.guardedNames = namesTestedForPlaceholder(tree)
    }
    // A field named like `current_date` hides that keyword, so bounds that used it are wrong. We can only tell now,
    // because the columns are sampled from the ranges.
    const hidesKeyword = ({ columns }: TopicTable): boolean =>
      columns.some(({ name }) => TIME_KEYWORDS.includes(name.toLowerCase()))
    if (this.tables.some(hidesKeyword)) await plan([])
  }

  /**
   * Types the statement from all that was learned. The values of the fields that this depends on are first looked up in
   * the sample.
   */
  type(statement: SqlStatement): TypedStatement {
    for (const source of this.sources) source.adoptColumns()
    for (;;) {
      this.#typed = typeStatement(
        statement.tree,
        this.sources.map(({ use }) => use),
      )
      // The statement looks inside a field that has had only nulls. That field becomes JSON, so type it again.
      const entered = this.sources.some(({ use }) => use.enteredPaths.size > 0)
      if (entered) return this.type(statement)
      const unsampled = this.sources.filter(({ use }) => use.needsSample)
      if (unsampled.length === 0) return this.#typed
      for (const source of unsampled) {
        source.use.needsSample = false
        source.survey(source.feed({ sample: true }), { learnsColumns: false })
      }
    }
  }

  /** Whether the statement would be planned differently now. */
  hasLearned(): boolean {
    return (
      this.tables.some((table) => table.hasLearned()) ||
      this.#typed!.conversions.choices.some((choice) => !choice.isCurrent())
    )
  }

  async create(connection: DuckDBConnection, run: RunState): Promise<void> {
    this.failure = undefined
    for (const source of this.sources) {
      const name = `scan_topic_${this.#functions++}`
      source.beginRun()
      connection.registerTableFunction(this.#tableFunction(name, source, run))
      await connection.run(`CREATE OR REPLACE TEMPORARY VIEW ${quoteIdentifier(source.topic)} AS FROM ${name}()`)
    }
  }

  warnings(): string[] {
    // An override is a column type that the user has chosen.
    const names = this.#job.overrides.map(({ name }) => name)
    const hasScanned = this.#link.counts.scannedRecords > 0
    return [
      ...this.sources.flatMap((source) => source.warnings()),
      ...(hasScanned ? (this.#typed?.conversions.warnings() ?? []) : []),
      ...overrideWarnings(names, this.tables),
    ]
  }

  #tableFunction(name: string, source: TopicSource, run: RunState): DuckDBTableFunction {
    return DuckDBTableFunction.create({
      name,
      supportsProjectionPushdown: true,
      bindFunction: (info) => {
        for (const column of source.table.columns) info.addResultColumn(column.name, duckDbTypeOf(column.type))
      },
      initFunction: (info) => {
        info.setMaxThreads(1)
        info.setInitData(source.startScan(info.getColumnIndexes()))
      },
      mainFunction: (info, chunk) => {
        try {
          if (this.failure !== undefined) throw this.failure.error
          const state = info.initData as SourceScan
          run.onChunk()
          source.fill(state, run.mayReplan)
          this.#checkChoices(source, state, run)
          const refusal = this.#typed!.conversions.refusal() ?? source.refusal()
          if (refusal !== undefined) throw new QueryError('query-failed', refusal)
          writeChunk(state.scan, chunk)
        } catch (error) {
          this.failure ??= { error }
          info.setError(String(error))
        }
      },
    })
  }

  /** DuckDB must not see a chunk whose values a conversion would change or misread. */
  #checkChoices(source: TopicSource, { feed }: SourceScan, { mayReplan }: RunState): void {
    const stale = this.#typed!.conversions.choices.find(
      (choice) => (mayReplan || !choice.isHarmless) && !choice.isCurrent(),
    )
    if (stale === undefined) return
    if (mayReplan) throw new StalePlan(source, feed)
    const [field] = stale.lineage.fields
    const path = quoteExcerpt(field!.path).slice(1, -1)
    const { facts = 0, otherText } = field!.seen ?? {}
    const isStray = otherText !== undefined && hasAny(facts, Seen.mostlyNumbers | Seen.mostlyTimes)
    throw new QueryError(
      'query-failed',
      `${fieldText(stale.lineage)} has a type of value in partition ${feed.partition} that the earlier records lacked. ` +
        (isStray ? `Its strings include ${quoteExcerpt(otherText)}. ` : '') +
        `Say which type it has, as in TRY_CAST(${path} AS DOUBLE) or TRY_CAST(${path} AS TIMESTAMPTZ).`,
    )
  }
}
