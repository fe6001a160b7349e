// Makes each topic of the statement a view over a table function that decodes its records.

import { type DuckDBConnection, type DuckDBDataChunk, DuckDBTableFunction } from '@duckdb/node-api'
import { duckDbTypeOf, writeChunk } from '../columns/duckdb.ts'
import { overrideWarnings } from '../columns/override-usage.ts'
import { type TopicScan, TopicTable } from '../columns/topic-table.ts'
import type { EngineJob } from '../engine-messages.ts'
import { quoteIdentifier } from '../sql-text.ts'
import { boundsOfTopic, TIME_KEYWORDS } from './pushdown.ts'
import { RecordFeed, type RunnerLink } from './runner-link.ts'
import type { SqlStatement } from './statement.ts'

const UNDECODABLE_EXAMPLES_MAX = 5
const ERROR_CHARACTERS_MAX = 1_000

interface ScanState {
  readonly scan: TopicScan
  readonly feed: RecordFeed
}

export class TopicViews {
  readonly tables = new Map<string, TopicTable>()
  /** What a table function threw. DuckDB keeps only the message. */
  failure: { readonly error: unknown } | undefined
  readonly #link: RunnerLink

  constructor(link: RunnerLink) {
    this.#link = link
  }

  async create(connection: DuckDBConnection, { tree, topics }: SqlStatement, job: EngineJob): Promise<void> {
    const link = this.#link
    const plan = async (keywords: readonly string[]): Promise<void> => {
      for (const topic of topics) {
        link.call({ kind: 'plan', topic, bounds: await boundsOfTopic(connection, tree, topic, keywords) })
      }
    }
    await plan(TIME_KEYWORDS)
    for (const topic of topics) {
      const table = new TopicTable({
        topic,
        versions: job.fields ? link.call({ kind: 'versions', topic }).body : [],
        sample: job.fields ? new RecordFeed(link, topic, { sample: true }) : [],
        overrides: job.overrides,
        schemaById: (id, subject) => link.call({ kind: 'schema', topic, id, subject }).body,
      })
      const name = `scan_topic_${this.tables.size}`
      this.tables.set(topic, table)
      connection.registerTableFunction(this.#tableFunction(name, topic, table))
      await connection.run(`CREATE TEMPORARY VIEW ${quoteIdentifier(topic)} AS FROM ${name}()`)
    }
    // The columns depend on the ranges, so only now can a field turn out to hide a keyword.
    if (this.columnNames().some((name) => TIME_KEYWORDS.includes(name.toLowerCase()))) await plan([])
  }

  columnNames(): string[] {
    return [...this.tables.values()].flatMap(({ columns }) => columns.map(({ name }) => name))
  }

  warnings({ overrides }: EngineJob): string[] {
    const tables = [...this.tables.values()]
    const names = overrides.map(({ name }) => name)
    return [...tables.flatMap((table) => table.warnings()), ...overrideWarnings(names, tables)]
  }

  #tableFunction(name: string, topic: string, table: TopicTable): DuckDBTableFunction {
    return DuckDBTableFunction.create({
      name,
      supportsProjectionPushdown: true,
      bindFunction: (info) => {
        for (const column of table.columns) info.addResultColumn(column.name, duckDbTypeOf(column.type))
      },
      initFunction: (info) => {
        const feed = new RecordFeed(this.#link, topic, { sample: false })
        info.setMaxThreads(1)
        info.setInitData({ scan: table.scan(info.getColumnIndexes()), feed } satisfies ScanState)
      },
      mainFunction: (info, chunk) => {
        try {
          this.#fill(topic, info.initData as ScanState, chunk)
        } catch (error) {
          this.failure ??= { error }
          info.setError(String(error))
        }
      },
    })
  }

  /** Waits for a fetch only while it has no rows, so that the rows of a slow scan are not held back. An empty chunk ends the scan. */
  #fill(topic: string, { scan, feed }: ScanState, chunk: DuckDBDataChunk): void {
    const { counts } = this.#link
    while (!scan.isFull) {
      const record = feed.next()
      if (record === undefined) {
        if (scan.rowCount > 0 || !feed.fetch()) break
        continue
      }
      counts.scannedRecords++
      const error = scan.append(feed.partition, record)
      if (error === undefined || ++counts.undecodableRecords > UNDECODABLE_EXAMPLES_MAX) continue
      const { partition } = feed
      counts.undecodable.push({ topic, partition, offset: record.offset, error: error.slice(0, ERROR_CHARACTERS_MAX) })
    }
    writeChunk(scan, chunk)
  }
}
