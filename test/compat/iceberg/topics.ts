// The topics of `write_topics.py` on one cluster, with the rows that their tables must have.

import assert from 'node:assert/strict'
import path from 'node:path'
import { type Engine, prepareEngine } from '../../../harness/iceberg/engine.ts'
import type { Lake } from '../../../harness/iceberg/lake.ts'
import {
  differencesOfRows,
  type Filter,
  filtersFor,
  isSelected,
  positionOf,
  type Row,
} from '../../../harness/iceberg/rows.ts'
import type { Program } from '../../../harness/program.ts'
import type { SuiteContext } from '../suite.ts'
import { failsOnNarrowerFiles, failsOnOlderStructs, prunesWrongDay, withoutFalseEmpties } from './engine-faults.ts'

export const RAW_TOPIC = 'raw.records-v1'
export const ALL_TOPICS = [
  ...['avro', 'protobuf', 'json'].map((format) => `${format}_types`),
  ...['avro', 'protobuf', 'json_schema', 'plain_json'].map((format) => `${format}_evolution`),
  RAW_TOPIC,
]
/** After this many steps, every type and every change of schema has been produced. */
export const STEPS = 5

export class Topics {
  readonly lake: Lake
  readonly rows: ReadonlyMap<string, Row[]>
  readonly #producer: Program
  readonly #nextLine: () => Promise<string>

  private constructor(lake: Lake, names: readonly string[], producer: Program) {
    this.lake = lake
    this.rows = new Map(names.map((name) => [name, []]))
    this.#producer = producer
    this.#nextLine = producer.lineReader()
  }

  static async create(context: SuiteContext, lake: Lake, names: readonly string[]): Promise<Topics> {
    for (const name of names) {
      const mode = `chronik.iceberg.mode=${name === RAW_TOPIC ? 'raw' : 'schema'}`
      const anyTimestamp = ['retention.ms=-1', `message.timestamp.after.max.ms=${Number.MAX_SAFE_INTEGER}`]
      await lake.createTopic(name, 2, [mode, 'chronik.iceberg.commit.ms=1000', ...anyTimestamp])
    }
    const cwd = path.join(context.directory, 'producer')
    const { python, env } = await prepareEngine('PyIceberg', cwd)
    const args = [path.join(import.meta.dirname, 'write_topics.py'), lake.cluster.bootstrap(), lake.registry, ...names]
    return new Topics(lake, names, context.start(python, args, { cwd, env }))
  }

  /** Produces each topic's next records. */
  async produce(): Promise<void> {
    this.#producer.write('\n')
    const produced = JSON.parse(await this.#nextLine()) as Record<string, Row[]>
    for (const [name, rows] of this.rows) rows.push(...produced[name]!)
  }

  /** Produces and waits for the commits, so that each step has data files of its own. */
  async step(count = 1): Promise<void> {
    for (let i = 0; i < count; i++) {
      await this.produce()
      for (const [name, rows] of this.rows) await this.lake.waitForRows(name, rows)
    }
  }

  /** Asserts that the engine lists the tables, and returns exactly the produced rows, with and without filters. */
  async assertReadBy(engine: Engine, { isCompacted = false } = {}): Promise<void> {
    assert.deepEqual((await engine.tables()).toSorted(), [...this.rows.keys()].toSorted())
    const problems: string[] = []
    for (const [name, rows] of this.rows) {
      const filters = filtersFor(rows).filter(
        (filter) =>
          !prunesWrongDay(engine.name, filter) &&
          (isCompacted || !(failsOnNarrowerFiles(engine.name, filter) || failsOnOlderStructs(engine.name, filter))),
      )
      for (const compare of [compareRows, compareFilters]) {
        const found = await compare(engine, name, rows, filters).catch((error: unknown) => [String(error)])
        problems.push(...found.slice(0, 20).map((problem) => `${name}: ${problem}`))
      }
    }
    assert.ok(problems.length === 0, problems.join('\n'))
  }
}

export async function compareRows(engine: Engine, table: string, rows: readonly Row[]): Promise<string[]> {
  return differencesOfRows(withoutFalseEmpties(engine.name, await engine.rows(table), rows), rows)
}

async function compareFilters(
  engine: Engine,
  table: string,
  rows: readonly Row[],
  filters: readonly Filter[],
): Promise<string[]> {
  const matches = await engine.matches(table, filters)
  return filters.flatMap((filter, i) => {
    const actual = matches[i]!.map((position) => position.join('@')).toSorted()
    const expected = rows.filter((row) => isSelected(row, filter)).map(positionOf)
    if (actual.join() === expected.toSorted().join()) return []
    const condition = `${filter.column.join('.')} ${filter.operator} ${filter.value ?? ''}`.slice(0, 100)
    return [`${condition} selects [${actual.join()}], not [${expected.join()}]`]
  })
}
