// One topic in an SQL query. It decodes a feed of records from the runner into chunks for DuckDB, and notices when the
// query's plan no longer fits them.
//
// `use` says what the plan needs from this topic. A new field or a misfit makes the plan stale, and the query starts
// again.
//
// `use.isWhole` means that the result depends on all top-level fields, as with `SELECT *`. `gaps` finds what the rows
// of `latest` would lack.

import { KEY_FIELDS_COLUMN } from '../columns/key-fields.ts'
import {
  keySchemasMessage,
  missingDefaultMessage,
  renamedFieldMessage,
  repeatedFieldMessage,
  unknownFieldMessage,
} from '../columns/messages.ts'
import { RawText, type FormattedPart } from '../columns/raw-text.ts'
import type { CurrentRecord } from '../columns/current-record.ts'
import { MisfitQueryError, type TopicScan } from '../columns/topic-scan.ts'
import { TopicTable } from '../columns/topic-table.ts'
import type { EngineJob } from '../engine-messages.ts'
import { QueryError } from '../result.ts'
import { dottedNameMessages } from '../typing/dotted-names.ts'
import { TopicUse } from '../typing/field.ts'
import { observeColumn, weighStrings } from '../typing/observe.ts'
import type { SeenValues } from '../typing/seen-values.ts'
import { LatestGaps } from './latest-gaps.ts'
import { LatestKeys } from './latest-keys.ts'
import { RecordFeed, type RunnerLink } from './runner-link.ts'
import { foldName } from './syntax-tree.ts'

const OMITTED_PATHS_MAX = 10_000
const NUMBER_FORMAT = /^(int\d+|float|double)$/
const TEXT_COLUMNS: ReadonlyMap<string, FormattedPart> = new Map([
  ['_kafka_key', 'key'],
  ['_kafka_value', 'value'],
  ['_kafka_headers', 'header'],
])

/** Ends a run of the statement, because a scan has met a field or a type that its plan lacks. */
export class StalePlan extends Error {
  readonly source: TopicSource
  /** The rest of the scan. */
  readonly feed: RecordFeed | undefined

  constructor(source: TopicSource, feed?: RecordFeed) {
    super('the plan is stale')
    this.source = source
    this.feed = feed
  }
}

export interface SourceScan {
  readonly scan: TopicScan
  readonly feed: RecordFeed
  readonly projection: readonly number[]
  readonly gaps: LatestGaps | undefined
  /** Set while a record is read: a field without a column that the statement needs. */
  unknown: { readonly path: string; readonly isNamed: boolean } | undefined
}

export class TopicSource {
  readonly topic: string
  readonly table: TopicTable
  use: TopicUse
  /** The number of scans of this run that have reached their end. */
  completeScans = 0
  /** True if the statement calls `latest`, the last record of each key, on this topic. */
  isLatest = false
  /** The names, in lower case, of the fields in which the statement itself looks for Debezium's placeholder. */
  guardedNames: ReadonlySet<string> = new Set()
  readonly keys: LatestKeys = new LatestKeys()
  readonly #link: RunnerLink
  readonly #job: EngineJob
  readonly #isNamed: (name: string) => boolean
  readonly #seen = new Map<string, SeenValues>()
  /** The paths of fields that get no column, whatever is learned. */
  readonly #omitted = new Set<string>()
  #rawText: RawText
  #gaps: LatestGaps[] = []

  /** `names` are those of the statement, in lower case. */
  constructor(link: RunnerLink, topic: string, job: EngineJob, names: ReadonlySet<string>) {
    const hasFields = (job.formats.value ?? 'string') === 'string'
    this.topic = topic
    this.#link = link
    this.#job = job
    this.#isNamed = (name) => names.has(foldName(name))
    this.#rawText = new RawText(job.formats)
    this.table = new TopicTable({
      topic,
      versions: hasFields ? link.call({ kind: 'versions', topic }).body : [],
      sample: hasFields ? this.feed({ sample: true }) : [],
      overrides: job.overrides,
      ...link.schemaLookUps(topic),
      versionsOf: (subject) => (hasFields ? link.call({ kind: 'versions', topic, subject }).body : []),
      formats: job.formats,
      isNamed: this.#isNamed,
    })
    this.use = this.#newUse()
  }

  feed(options = { sample: false }): RecordFeed {
    return new RecordFeed(this.#link, this.topic, options)
  }

  /** Begins a new plan with all that was learned. */
  adoptColumns(): void {
    this.table.adoptColumns(this.use.enteredPaths)
    this.use = this.#newUse()
  }

  /** Call it once `use` is complete. */
  beginRun(): void {
    const examined = [...this.use.examinedPaths].flatMap((path) => TEXT_COLUMNS.get(path.replace(/\.value$/, '')) ?? [])
    this.#rawText = new RawText(this.#job.formats, examined)
    this.completeScans = 0
    this.#gaps = []
    for (const seen of this.#seen.values()) seen.wasSought = false
    this.table.forgetScans()
  }

  /** Says why the query must fail, if it would miss the values of some records. */
  refusal(): string | undefined {
    const { use, table } = this
    const renamed = [...use.namedFields].find(
      ({ names, laterName }) => laterName !== undefined && !use.usesField([...names.slice(0, -1), laterName].join('.')),
    )
    if (renamed !== undefined) return renamedFieldMessage(this.topic, renamed.path, renamed.laterName!)
    const binaryKeys = use.comparesKeyWithText ? this.#rawText.binaryKeyMessage() : undefined
    return binaryKeys ?? dottedNameMessages(use, table.columns)[0]
  }

  warnings(): string[] {
    const { topic, table, use } = this
    const named = new Set([...use.namedFields].map(({ path }) => path))
    const withoutDefault = table.pathsWithoutDefaults().find((path) => named.has(path) || use.showsField(path))
    return [
      ...table.warnings(),
      ...this.#rawText.warnings(),
      ...(use.repeatedPath === undefined ? [] : [repeatedFieldMessage(topic, use.repeatedPath)]),
      ...new Set(this.#gaps.flatMap((gaps) => gaps.warnings())),
      ...(withoutDefault === undefined ? [] : [missingDefaultMessage(topic, withoutDefault)]),
    ]
  }

  /**
   * Reads up to `recordsMax` records only to learn from them: the values of observed fields, and with `learnsColumns`
   * the columns too.
   */
  survey(feed: RecordFeed, { recordsMax = Infinity, learnsColumns = true } = {}): void {
    const { use, table } = this
    const projection = use.columns.flatMap((field, i) => (field.isObserved ? [i] : []))
    const needs = { seeksFields: false, onUnknownField: () => false, warnsOfJson: false }
    const scan = projection.length === 0 ? undefined : table.scan(projection, needs)
    const observe = (): void => {
      if (scan !== undefined) this.#observe(scan, projection)
      scan?.reset()
    }
    let count = 0
    for (const record of feed) {
      if (learnsColumns) table.learn(record, use.isWhole ? undefined : this.#isNamed)
      try {
        scan?.append(record)
      } catch (error) {
        // The run of the query reports it, unless the columns change by then.
        if (!(error instanceof MisfitQueryError)) throw error
      }
      if (scan?.isFull === true) observe()
      if (++count >= recordsMax) break
    }
    observe()
    weighStrings(use.columns)
  }

  startScan(projection: readonly number[]): SourceScan {
    const { use, table } = this
    const showsAll = use.isWhole
    const onUnknownField = (path: string, name: string): boolean => {
      const isNamed = use.missingNames.size > 0 && use.missingNames.has(foldName(name))
      // A table is closed if `SELECT *` should get no further columns, as when it has reached their limit.
      const isShown = path === name ? showsAll : use.showsField(path)
      if (!isNamed && (!isShown || (path === name && table.isClosed) || this.#omitted.has(path))) return isShown
      if (state.unknown?.isNamed !== true) state.unknown = { path, isNamed }
      return true
    }
    const needs = {
      seeksFields: showsAll || use.missingNames.size > 0,
      onUnknownField,
      usesField: (path: string) => use.usesField(path),
      warnsOfJson: use.hasUntypedUse,
    }
    const scan = table.scan(projection, needs, this.#rawText)
    // The statement may also read the topic without `latest`, which needs these two columns.
    const names = projection.map((index) => table.columns[index]?.name)
    const isForLatest = this.isLatest && names.includes('_kafka_key_bytes') && names.includes('_kafka_value_bytes')
    const gaps = isForLatest ? new LatestGaps(use, this.guardedNames) : undefined
    if (gaps !== undefined) this.#gaps.push(gaps)
    const state: SourceScan = { gaps, scan, feed: this.feed(), projection, unknown: undefined }
    return state
  }

  /** Decodes the next chunk, which is empty at the end of the scan. Throws StalePlan only if `mayReplan`. */
  fill(state: SourceScan, mayReplan: boolean): void {
    const { scan, feed } = state
    for (let record = feed.nextFor(scan); record !== undefined; record = feed.nextFor(scan)) {
      if (state.gaps !== undefined) this.#checkKey(record, mayReplan)
      const error = this.#append(state, record, mayReplan)
      state.gaps?.add(record, scan)
      this.#link.count(record, scan.hasBinary, error)
    }
    if (scan.rowCount === 0) {
      // `latest` returns no row before the end of its scan.
      state.gaps?.refusePlaceholders()
      this.completeScans++
    }
    this.#observe(scan, state.projection)
    weighStrings(this.use.columns)
  }

  #checkKey(record: CurrentRecord, mayReplan: boolean): void {
    const { keys, table } = this
    if (table.columns.at(-1)!.name !== KEY_FIELDS_COLUMN) return
    const planned = keys.comparison
    keys.add(table.keySchemaOf(record))
    if (keys.comparison === planned) return
    if (keys.comparison === 'fields' && mayReplan) throw new StalePlan(this)
    throw new QueryError('query-failed', keySchemasMessage(record.position()))
  }

  #append(state: SourceScan, record: CurrentRecord, mayReplan: boolean): string | undefined {
    let reason: string | undefined
    try {
      reason = state.scan.append(record)
    } catch (error) {
      if (error instanceof MisfitQueryError && mayReplan && this.#learnsFrom(record))
        throw new StalePlan(this, state.feed)
      throw error
    }
    const { unknown, feed } = state
    state.unknown = undefined
    if (unknown === undefined || reason !== undefined) return reason
    if (mayReplan && this.#learnsFrom(record)) throw new StalePlan(this, feed)
    // In these two modes of delivering rows, a result that shows all fields must fail rather than lack one.
    const isExport = this.#job.delivery === 'export' || this.#job.delivery === 'whole'
    if (!mayReplan && (unknown.isNamed || isExport)) {
      throw new QueryError('query-failed', unknownFieldMessage(unknown.path, record.position()))
    }
    if (this.#omitted.size < OMITTED_PATHS_MAX) this.#omitted.add(unknown.path)
    return undefined
  }

  #learnsFrom(record: CurrentRecord): boolean {
    this.table.learn(record)
    return this.table.hasLearned()
  }

  #observe(scan: TopicScan, projection: readonly number[]): void {
    for (const [i, index] of projection.entries()) {
      const [field, buffer] = [this.use.columns[index], scan.buffers[i]]
      if (field !== undefined && buffer !== undefined) observeColumn(field, buffer, scan.rowCount)
    }
  }

  #newUse(): TopicUse {
    const use = new TopicUse(this.topic, this.table.columns, this.#seen, (names) => this.table.isInferred(names))
    for (const field of use.columns) {
      const part = TEXT_COLUMNS.get(field.path)
      if (part !== undefined && part !== 'header' && NUMBER_FORMAT.test(this.#job.formats[part] ?? ''))
        field.declareNumbers()
    }
    return use
  }
}
