// `chronik search`: prints the records of a topic that contain some words.

import { Command } from 'commander'
import { usageError } from '#foundation/base/failure.ts'
import { parseWholeNumber } from '#foundation/base/parse-options.ts'
import { formatLocalTime } from '#foundation/env/node/dates.ts'
import type { Row } from '#side-processes/query/query.ts'
import { searchSql } from '#side-processes/query/search/sql.ts'
import {
  literalTermWarning,
  searchTermsOf,
  searchTermsProblem,
  type TextSearch,
} from '#side-processes/query/search/terms.ts'
import { collectRepeatedOption, parseTimeOptionMs } from '#commands/cli-common/connect/cluster-access.ts'
import { executeQuery } from '../sql/execute.ts'
import { realSqlCliContext } from '../sql/real-sql-context.ts'
import { formatOfOptions, type ResultFormat } from '../sql/result-formats.ts'
import { cellInOneLine } from '../sql/result-table.ts'
import { addQueryCommandOptions, type QueryCommandOptions, type SqlCliContext } from '../sql/sql-context.ts'

const helpEnd = `
A record is a hit if each word or "quoted phrase" occurs in its key, its value or a header (as name=value), ignoring case. Records with
a schema are searched as JSON. The command scans the committed records, and prints hits as it finds them: the timestamp in UTC, the
partition and offset, the key, the value and any headers. It needs no index, and also works against Apache Kafka.

A binary key, value or header has no text to match, so a warning counts such records. --key-format, --value-format and
--header-format read what Kafka's standard serializers wrote, such as int64 for LongSerializer.

--since and --until take an age or a date: 2h, 30m, 7d, yesterday, 2026-01-31, "2026-01-31 12:00", 2026-01-31T12:00:00Z. Dates are in
local time unless they include a time zone. --since also skips the older part of the topic.

The exit code is 0 if the search is complete, with or without hits, and every record could be decoded.

Examples:
  chronik search orders 4711
  chronik search logs "login timeout" --since 2h
  chronik search logs '"connection reset" eu-west' --max 10
  chronik search logs '"relation \\"orders\\" does not exist"'
  chronik search counts 4711 --key-format int64
  chronik search logs timeout --json | jq -r .value`

interface SearchOptions extends QueryCommandOptions {
  readonly since?: string
  readonly until?: string
  readonly partition?: readonly string[]
  readonly max?: string
  readonly printSql?: boolean
}

export function command(getContext: () => SqlCliContext = realSqlCliContext): Command {
  return addQueryCommandOptions(new Command('search'))
    .description('Prints the records of a topic that contain some words.')
    .argument('<topic>')
    .argument('<words...>')
    .option('--since <time>', 'only records with this timestamp or a later one, such as 2h or 2026-01-31')
    .option('--until <time>', 'only records with an earlier timestamp')
    .option('-p, --partition <number>', 'search only this partition; may be repeated', collectRepeatedOption)
    .option('-n, --max <count>', 'stop after this many hits')
    .option('--print-sql', 'print the search as a query for "chronik sql", and do not run it')
    .addHelpText('after', helpEnd)
    .action(async (topic: string, words: string[], options: SearchOptions) => {
      const context = getContext()
      const search = searchOf(context, topic, words.join(' '), options)
      const format = formatOfOptions(options, context.outputColumns() !== undefined) ?? hitLinesFormat
      if (options.printSql === true) return context.output.write(`${searchSql(search)}\n`)
      if (options.quiet !== true) sayTimeRange(context, search)
      await executeQuery(context, options, {
        request: { search },
        format,
        noun: 'hit',
        warningIfEmpty: literalTermWarning(search.terms),
      })
    })
}

function searchOf(context: SqlCliContext, topic: string, text: string, options: SearchOptions): TextSearch {
  const terms = searchTermsOf(text)
  const problem = searchTermsProblem(terms)
  if (problem !== undefined) throw usageError(problem)
  const timeMsOf = (time: string | undefined, place: string): number | undefined =>
    time === undefined ? undefined : parseTimeOptionMs(isAge(time) ? `-${time}` : time, place, context)
  const [sinceMs, untilMs] = [timeMsOf(options.since, '--since'), timeMsOf(options.until, '--until')]
  if ((sinceMs ?? -Infinity) >= (untilMs ?? Infinity)) throw usageError('--since must be earlier than --until')
  return {
    topic,
    terms,
    sinceMs,
    untilMs,
    partitions: options.partition?.map((number) => parseWholeNumber(number, '--partition')),
    limit: options.max === undefined ? undefined : parseWholeNumber(options.max, '--max', 1),
  }
}

/** Matches `2h`, `1h 30m` and `3 days`. */
const isAge = (text: string): boolean => /^(\d+(\.\d+)? ?[a-z]+ ?)+$/i.test(text) && !/^\d{8}T/i.test(text)

function sayTimeRange(context: SqlCliContext, { sinceMs, untilMs }: TextSearch): void {
  const since = sinceMs === undefined ? '' : ` since ${formatLocalTime(sinceMs)}`
  const until = untilMs === undefined ? '' : ` until ${formatLocalTime(untilMs)}`
  if (since + until !== '') context.say(`searching${since}${until}`)
}

/** One line for each hit. The cells are those of `SEARCH_COLUMNS`. */
const hitLinesFormat: ResultFormat = (columns) => {
  const line = (row: Row): string => {
    const [partition, offset, timestamp, key, value, headers] = row.map((cell, i) => cellInOneLine(columns[i]!, cell))
    return `${[timestamp, `${partition}:${offset}`, key, value, ...(headers === '[]' ? [] : [headers])].join('  ')}\n`
  }
  return { add: (rows) => rows.map(line).join(''), flush: () => '' }
}
