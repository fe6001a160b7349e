// The engine's main loop: plans and runs one SQL query.
//
// If a scan meets a field or type that the sample lacked, the plan is stale. The engine then surveys the topic (reads
// more records only to learn their types), and plans and runs again. A plan is provisional if another may follow it.

import type { DuckDBConnection, DuckDBPreparedStatement } from '@duckdb/node-api'
import type { ParentPipe } from '#foundation/env/confined-process.ts'
import type { EngineJob, FromEngine, ToEngine } from '../engine-messages.ts'
import { QueryError } from '../result.ts'
import { quoteString } from '../sql-text.ts'
import { hasTemplates, printWithTemplates } from '../typing/templates.ts'
import { openLockedDatabase } from './database.ts'
import { explainEngineError } from './errors.ts'
import { ResultSender } from './result-sender.ts'
import { resultColumnsOf, streamRows, writeResultAsParquet } from './results.ts'
import { RunnerLink } from './runner-link.ts'
import { parseStatement, type SqlStatement } from './statement.ts'
import { type SqlNode, sqlNodesIn } from './syntax-tree.ts'
import { StalePlan } from './topic-source.ts'
import { TopicViews } from './topic-views.ts'

/** After this many plans for each topic, the whole range is surveyed at once. */
const PARTIAL_SURVEYS_MAX = 2
/** The last plan is final: a field or type that it lacks causes an error or a warning instead of another plan. */
const PLANS_PER_TOPIC_MAX = 6
const SURVEY_RECORDS_MIN = 20_000
/** An unknown name is usually mistyped, so the search for such a field is limited to about a second. */
const SEARCHED_RECORDS_MAX = 200_000

export async function executeJob(pipe: ParentPipe<FromEngine, ToEngine>, job: EngineJob): Promise<void> {
  const link = new RunnerLink(pipe)
  const views = new TopicViews(link, job)
  try {
    const connection = await openLockedDatabase(job)
    let statement = await parseStatement(connection, job.sql)
    link.openTopics(statement.topics)
    if (statement.listsTopics) {
      const names = link.call({ kind: 'list-topics' }).body.map(quoteString)
      statement = await parseStatement(connection, `SELECT unnest([${names.join()}]::VARCHAR[]) AS name`)
    }
    await views.open(connection, statement)
    await new Execution({ connection, link, views, statement, job }).run()
  } catch (error) {
    const { code, message } = explainEngineError(views.failure?.error ?? error, job, views.tables)
    pipe.send({ kind: 'failed', code, message })
  }
}

interface ExecutionParts {
  readonly connection: DuckDBConnection
  readonly link: RunnerLink
  readonly views: TopicViews
  readonly statement: SqlStatement
  readonly job: EngineJob
}

const isBinderError = (error: unknown): error is Error =>
  error instanceof Error && /\bBinder Error: /.test(error.message)

class Execution {
  #parts: ExecutionParts
  /** The topics whose whole range was surveyed. */
  readonly #surveyed = new Set<string>()
  #prepared: DuckDBPreparedStatement | undefined

  constructor(parts: ExecutionParts) {
    this.#parts = parts
  }

  async run(): Promise<void> {
    const { link, views } = this.#parts
    const topics = views.sources.length
    for (let plans = 1; ; plans++) {
      try {
        return await this.#runOnce(plans < PLANS_PER_TOPIC_MAX * topics)
      } catch (thrown) {
        const stale = views.failure?.error ?? thrown
        if (!(stale instanceof StalePlan)) throw stale
        await this.#reset()
        const { source, feed } = stale
        if (feed !== undefined && plans <= PARTIAL_SURVEYS_MAX * topics) {
          source.survey(feed, { recordsMax: Math.max(SURVEY_RECORDS_MIN, 4 * link.counts.scannedRecords) })
        } else if (feed !== undefined) {
          source.survey(source.feed())
          this.#surveyed.add(source.topic)
        }
        await this.#expandLatestAgain()
        link.restart()
      }
    }
  }

  async #expandLatestAgain(): Promise<void> {
    const { connection, views, job } = this.#parts
    const topics = views.sources.filter(({ keys }) => keys.comparison === 'fields').map(({ topic }) => topic)
    if (topics.length > 0)
      this.#parts = { ...this.#parts, statement: await parseStatement(connection, job.sql, topics) }
  }

  /**
   * An error aborts DuckDB's transaction. `now()` is later in the next one, so a lower bound on the time still covers
   * its rows.
   */
  async #reset(): Promise<void> {
    await this.#parts.connection.run('ROLLBACK; BEGIN')
    this.#parts.views.failure = undefined
    // Destroy the statement now. If the garbage collector did so during the next run, it would deadlock: it would wait
    // for the connection, which waits for a scan on this thread.
    this.#prepared?.destroySync()
    this.#prepared = undefined
  }

  async #runOnce(isProvisional: boolean): Promise<void> {
    const { connection, link, views, statement, job } = this.#parts
    const { tree } = views.type(statement)
    // A name that was resolved to an outer query's column would change its meaning if any record had such a field.
    if (isProvisional && !job.explain) this.#surveyTopics(({ use }) => use.hasOuterName)
    const sender = new ResultSender({
      link,
      job,
      report: () => ({ counts: link.counts, warnings: views.warnings() }),
      isProvisional,
      confirmFields: this.#fieldConfirmation(),
    })
    await views.create(connection, sender)
    const { sql, prepared } = await this.#prepare(tree, sender, isProvisional)
    this.#prepared = prepared
    sender.begin(resultColumnsOf(prepared))
    let rowsInFile = 0
    try {
      if (job.parquetFile !== undefined)
        rowsInFile = await writeResultAsParquet(connection, sql, sender.columns, job.parquetFile)
      else if (!job.explain) await streamRows(prepared, job, (rows, characters) => sender.add(rows, characters))
    } catch (error) {
      throw sql === job.sql ? error : withoutPosition(error)
    }
    if (views.failure !== undefined) throw views.failure.error
    sender.finish(rowsInFile)
  }

  async #prepare(
    tree: SqlNode,
    sender: ResultSender,
    isProvisional: boolean,
  ): Promise<{ sql: string; prepared: DuckDBPreparedStatement }> {
    const { connection, views, statement, job } = this.#parts
    const sql = hasTemplates(tree) ? await printWithTemplates(connection, tree) : statement.sql
    try {
      return { sql, prepared: await connection.prepare(sql) }
    } catch (error) {
      if (isBinderError(error) && isProvisional) this.#searchForFields()
      if (sql === job.sql) throw error
      if (sql === statement.sql || !isBinderError(error)) throw withoutPosition(error)
      await this.#reset()
      await views.create(connection, sender)
      const reason = firstLineOf(error)
      this.#prepared = await connection.prepare(statement.sql).catch((own: unknown) => {
        // The original SQL may fail merely because it lacks our conversions. Report its error only if it is the same
        // one, because its position then refers to the user's text.
        throw statement.sql === job.sql && firstLineOf(own) === reason ? own : withoutPosition(error)
      })
      throw new QueryError(
        'invalid-query',
        'The query would compare numbers, times or JSON as text, because it is invalid with their types. Cast each ' +
          `such field to the type that you mean, as in …::DOUBLE or …::VARCHAR.\n${reason}`,
      )
    }
  }

  /** A name that does not bind may be a field that the sample lacked, or that had only nulls in it. */
  #searchForFields(): void {
    const { views } = this.#parts
    const doubtful = views.sources.filter(({ use }) => use.missingNames.size > 0 || use.hasUnknownType)
    for (const source of doubtful) source.survey(source.feed(), { recordsMax: SEARCHED_RECORDS_MAX })
    if (doubtful.length > 0 && views.hasLearned()) throw new StalePlan(doubtful[0]!)
  }

  /** Surveys the whole range of the chosen topics, once each. Throws StalePlan if that changes the plan. */
  #surveyTopics(isChosen: (source: TopicViews['sources'][number]) => boolean): void {
    const { views } = this.#parts
    const sources = views.sources.filter((source) => isChosen(source) && !this.#surveyed.has(source.topic))
    for (const source of sources) {
      source.survey(source.feed())
      this.#surveyed.add(source.topic)
    }
    if (sources.length > 0 && views.hasLearned()) throw new StalePlan(sources[0]!)
  }

  /**
   * For an export that shows all fields of JSON, returns a function that surveys the topics before rows are sent, so
   * that no column is missing. A LIMIT may end the scan early, so its query does not wait for a survey.
   */
  #fieldConfirmation(): (() => void) | undefined {
    const { views, statement, job } = this.#parts
    const hasLimit = statement.tree.modifiers?.some(({ type }) => type === 'LIMIT_MODIFIER') === true
    const open = views.sources.filter(({ use, table }) => table.hasJson && use.showsNewFields)
    if (job.delivery !== 'export' || hasLimit || open.every(({ topic }) => this.#surveyed.has(topic))) return undefined
    const references = (topic: string): number =>
      sqlNodesIn(statement.tree).filter((node) => node.table_name === topic).length
    return () =>
      this.#surveyTopics((source) => open.includes(source) && source.completeScans < references(source.topic))
  }
}

const firstLineOf = (error: unknown): string => /Binder Error: (.*)/.exec(String(error))?.[1] ?? ''

/** The position in DuckDB's message is one in SQL that the user did not write. */
function withoutPosition(error: unknown): unknown {
  if (!(error instanceof Error) || !/\n+LINE \d+:/.test(error.message)) return error
  return new Error(error.message.replace(/\n+LINE \d+:[^]*/, ''), { cause: error })
}
