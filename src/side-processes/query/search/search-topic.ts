// The engine of a text search. It decodes a topic into the same chunks of text as an SQL query, and matches them itself,
// so it needs neither DuckDB nor a sample.

import type { ParentPipe } from '#foundation/env/confined-process.ts'
import { RawText } from '../columns/raw-text.ts'
import type { ScanNeeds, TopicScan } from '../columns/topic-scan.ts'
import { TopicTable } from '../columns/topic-table.ts'
import type { EngineReport, FromEngine, SearchJob, ToEngine } from '../engine-messages.ts'
import { sendInMessages } from '../engine/row-messages.ts'
import { RecordFeed, RunnerLink } from '../engine/runner-link.ts'
import { QueryError } from '../result.ts'
import { HIT_COLUMNS, HitFinder } from './hits.ts'

/** A search has no columns for fields, and is warned of all text that it may miss. */
const NEEDS: ScanNeeds = { seeksFields: false, onUnknownField: () => false, usesField: () => true, warnsOfJson: false }

export function executeSearch(pipe: ParentPipe<FromEngine, ToEngine>, job: SearchJob): void {
  try {
    searchTopic(new RunnerLink(pipe), job)
  } catch (error) {
    // The runner reports any other error, and a lack of memory, from the end of this process.
    if (!(error instanceof QueryError)) throw error
    pipe.send({ kind: 'failed', code: error.code, message: error.message })
  }
}

function searchTopic(link: RunnerLink, { search, formats, rowBytes }: SearchJob): void {
  const { topic, partitions, sinceMs } = search
  link.openTopics([topic])
  const bounds = { ...(partitions && { partitions }), timestampMsMin: Math.round(sinceMs ?? 0) }
  const partitionCount = link.call({ kind: 'plan', topic, bounds }).body
  // A partition that does not exist would look like one without hits.
  if (partitions?.some((partition) => partition >= partitionCount) === true)
    throw new QueryError('invalid-query', `The topic ${topic} has only partitions 0 to ${partitionCount - 1}.`)
  const table = new TopicTable({
    topic,
    formats,
    versions: [],
    sample: [],
    overrides: [],
    ...link.schemaLookUps(topic),
  })
  const rawText = new RawText(formats, ['key', 'value', 'header'])
  const projection = HIT_COLUMNS.map(({ name }) => table.columns.findIndex((own) => own.name === `_kafka_${name}`))
  const scan = table.scan(projection, NEEDS, rawText)
  const finder = new HitFinder(search, scan)
  const feed = new RecordFeed(link, topic, { sample: false })
  const report = (): EngineReport => ({ counts: link.counts, warnings: [...table.warnings(), ...rawText.warnings()] })

  link.pipe.send({ kind: 'columns', columns: HIT_COLUMNS })
  for (let wanted = search.limit ?? Infinity; wanted > 0; scan.reset()) {
    fillChunk({ link, feed, table, scan, finder })
    if (scan.rowCount === 0) break
    const hits = finder.find().slice(0, wanted)
    wanted -= hits.length
    sendInMessages({ count: hits.length, rowAt: (i) => finder.cellsAt(hits[i]!), rowBytes }, (rows) =>
      link.pipe.send({ kind: 'rows', rows, report: report() }),
    )
  }
  link.pipe.send({ kind: 'done', rowsInFile: 0, report: report() })
}

interface SearchParts {
  readonly link: RunnerLink
  readonly feed: RecordFeed
  readonly table: TopicTable
  readonly scan: TopicScan
  readonly finder: HitFinder
}

/** The chunk gets the records that may be hits. It stays empty only at the end of the scan. */
function fillChunk({ link, feed, table, scan, finder }: SearchParts): void {
  for (let record = feed.nextFor(scan); record !== undefined; record = feed.nextFor(scan)) {
    const isMiss = table.isPlainText(record) && finder.lacksTerm(record)
    const error = isMiss ? undefined : scan.append(record)
    link.count(record, !isMiss && scan.hasBinary, error)
  }
}
