// A query engine that reads Iceberg tables, as a process that serves many reads, because Spark takes long to start.

import { mkdirSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { cacheDirectory } from '../install/cache.ts'
import { childProcessEnvironment, Program } from '../program.ts'
import { installDataFramePython, installIcebergPython, installSpark } from './install.ts'
import type { Filter, Row } from './rows.ts'

export const ENGINE_NAMES = ['PyIceberg', 'DuckDB', 'Spark'] as const
/** They get a table's metadata from PyIceberg, so they are tested only on what they do themselves: reading its files. */
export const FILE_READER_NAMES = ['Polars', 'Daft', 'ClickHouse'] as const
export type EngineName = (typeof ENGINE_NAMES | typeof FILE_READER_NAMES)[number]

export interface CatalogAccess {
  readonly url: string
  readonly s3?: { readonly endpoint: string; readonly accessKey: string; readonly secretKey: string } | undefined
  readonly login?: { readonly way: 'basic' | 'oauth'; readonly user: string; readonly password: string }
}

export interface TableDescription {
  /** The Iceberg type of each top-level column. */
  readonly columns: Readonly<Record<string, string>>
  /** The operation of each snapshot, oldest first. */
  readonly operations: readonly string[]
  /** The URLs of the live data files. */
  readonly files: readonly string[]
}

/** Spark stays on loopback, without its UI, and compiles little, because each query runs only once. */
const SPARK_DEFAULTS = {
  'spark.master': 'local[1]',
  'spark.ui.enabled': 'false',
  'spark.ui.showConsoleProgress': 'false',
  'spark.driver.host': '127.0.0.1',
  'spark.driver.bindAddress': '127.0.0.1',
  'spark.driver.extraJavaOptions': '-XX:TieredStopAtLevel=1 -XX:+UseSerialGC',
  'spark.sql.codegen.wholeStage': 'false',
  'spark.sql.session.timeZone': 'UTC',
  'spark.sql.shuffle.partitions': '1',
}

/** Installs an engine, and returns its Python and an environment in which it finds no cloud credentials and no settings of the user. */
export async function prepareEngine(
  name: EngineName,
  home: string,
): Promise<{ python: string; env: NodeJS.ProcessEnv }> {
  mkdirSync(home, { recursive: true })
  const { PATH } = childProcessEnvironment()
  const env = {
    PATH,
    HOME: home,
    TMPDIR: home,
    TZ: 'UTC',
    LC_ALL: 'C.UTF-8',
    AWS_EC2_METADATA_DISABLED: 'true',
    DO_NOT_TRACK: 'true',
    SCARF_NO_ANALYTICS: 'true',
    DAFT_ANALYTICS_ENABLED: '0',
    DAFT_PROGRESS_BAR: '0',
    PYTHONPATH: import.meta.dirname,
    PYTHONPYCACHEPREFIX: path.join(cacheDirectory, 'python-bytecode'),
  }
  if (FILE_READER_NAMES.some((one) => one === name)) return { python: await installDataFramePython(), env }
  if (name !== 'Spark') return { python: await installIcebergPython(), env }
  const { python, jars, javaHome } = await installSpark()
  const settings = { ...SPARK_DEFAULTS, 'spark.local.dir': home }
  const lines = Object.entries(settings).map((setting) => `${setting.join(' ')}\n`)
  writeFileSync(path.join(home, 'spark-defaults.conf'), lines.join(''))
  const spark = {
    PATH: `${path.dirname(python)}:${PATH}`,
    JAVA_HOME: javaHome,
    SPARK_CONF_DIR: home,
    SPARK_LOCAL_IP: '127.0.0.1',
    PYSPARK_PYTHON: python,
    PYSPARK_SUBMIT_ARGS: `--driver-class-path ${jars.join(':')} pyspark-shell`,
  }
  return { python, env: { ...env, ...spark } }
}

/** Tables are named without their namespace, `chronik`. Calls must not overlap. */
export class Engine {
  readonly name: EngineName
  readonly #program: Program
  readonly #nextLine: () => Promise<string>

  private constructor(name: EngineName, program: Program) {
    this.name = name
    this.#program = program
    this.#nextLine = program.lineReader()
  }

  static async start(name: EngineName, directory: string): Promise<Engine> {
    const home = path.join(directory, name)
    const { python, env } = await prepareEngine(name, home)
    // ClickHouse reads local files only below its working directory, and the warehouses are in `directory`.
    const cwd = name === 'ClickHouse' ? directory : home
    const args = [path.join(import.meta.dirname, 'read.py'), name]
    return new Engine(name, new Program(python, args, { cwd, env, group: true }))
  }

  /** Selects the catalog of the following reads, and forgets what was cached of earlier ones. */
  async attach(catalog: CatalogAccess): Promise<void> {
    await this.#call('attach', catalog)
  }

  tables(): Promise<string[]> {
    return this.#call('tables')
  }

  rows(table: string): Promise<Row[]> {
    return this.#call('rows', table)
  }

  /** Returns the partitions and offsets that each filter selects. */
  matches(table: string, filters: readonly Filter[]): Promise<[number, number][][]> {
    return this.#call('matches', table, filters)
  }

  /** Only PyIceberg has it. */
  describe(table: string): Promise<TableDescription> {
    return this.#call('describe', table)
  }

  /** Deletes rows by rewriting their files. Only PyIceberg has it. */
  async delete(table: string, filter: Filter): Promise<void> {
    await this.#call('delete', table, filter)
  }

  /** Makes the current snapshot's parent the current one. Only PyIceberg has it. */
  async rollBack(table: string): Promise<void> {
    await this.#call('roll_back', table)
  }

  async close(): Promise<void> {
    await this.#program.killUnless(this.#program.endInput(), 20_000)
  }

  async #call<T>(method: string, ...args: unknown[]): Promise<T> {
    this.#program.write(`${JSON.stringify({ method, arguments: args })}\n`)
    let line = ''
    while (!line.startsWith('response ')) line = await this.#nextLine()
    const { result, error } = JSON.parse(line.slice('response '.length)) as { result: T; error?: string }
    if (error !== undefined) throw new Error(`${this.name}, ${method} ${JSON.stringify(args[0])}: ${error}`)
    return result
  }
}
