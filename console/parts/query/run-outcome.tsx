// The state of a query or a search: running, cancelled, failed, or its result with the buttons that export it.

import type { ComponentChildren } from 'preact'
import { useEffect, useMemo, useState } from 'preact/hooks'
import type { SqlResult } from '../../api/types.ts'
import { download } from '../../live/download.ts'
import type { SqlRun } from '../../live/sql-session.ts'
import { bytes, milliseconds, pluralize } from '../../words/format.ts'
import { resultAsCsvLines, resultAsJsonLines } from '../../words/query/export.ts'
import { timeSeriesOf } from '../../words/query/series.ts'
import { EmptyPlaceholder, WarningBanner } from '../state.tsx'
import { ResultChart } from './result-chart.tsx'
import { ResultNotes } from './result-notes.tsx'
import { ResultTable, type RowActions } from './result-table.tsx'

/** What differs between the results of a query and of a search. */
export interface Presentation {
  readonly activity: 'query' | 'search'
  readonly rowNoun: 'row' | 'message'
  /** The name of an exported file, without its extension. */
  readonly fileName: string
  readonly idle: ComponentChildren
  readonly noRows: ComponentChildren
  /** Says how to get the rows that a truncated result lacks. */
  readonly truncationAdvice: ComponentChildren
  readonly rowActions?: RowActions
}

const formats = [
  { label: 'JSON lines', extension: 'jsonl', type: 'application/x-ndjson', linesOf: resultAsJsonLines },
  { label: 'CSV', extension: 'csv', type: 'text/csv', linesOf: resultAsCsvLines },
]

export function RunOutcome({ run, as }: { readonly run: SqlRun; readonly as: Presentation }) {
  switch (run.status) {
    case 'idle':
      return <>{as.idle}</>
    case 'running':
      return <Running />
    case 'cancelled':
      return (
        <div role="status">
          <EmptyPlaceholder title={`The ${as.activity} was cancelled`} />
        </div>
      )
    case 'failed':
      return (
        <div class="query-error" role="alert">
          <strong>
            {run.error.code === 'TOPIC_AUTHORIZATION_FAILED' ? 'Not authorized' : `The ${as.activity} failed`}
          </strong>
          <pre>{run.error.message}</pre>
        </div>
      )
    case 'done':
      return <Result result={run.result} as={as} />
  }
}

function Running() {
  const [seconds, setSeconds] = useState(0)
  useEffect(() => {
    const startedMs = performance.now()
    const timer = setInterval(() => setSeconds(Math.round((performance.now() - startedMs) / 1000)), 1000)
    return () => clearInterval(timer)
  }, [])
  return (
    <p class="loading" role="status">
      Running… <span aria-hidden="true">{seconds > 0 && `${seconds} s`}</span>
    </p>
  )
}

function Result({ result, as }: { readonly result: SqlResult; readonly as: Presentation }) {
  const { rows, truncated } = result
  const series = useMemo(() => timeSeriesOf(result), [result])
  const shown = pluralize(rows.length, as.rowNoun)
  const fileName = truncated ? `${as.fileName}-truncated` : as.fileName
  return (
    <>
      <div class="found">
        <span role="status">
          {shown}; scanned {pluralize(result.scannedRecords, 'record')} ({bytes(result.fetchedBytes)}) in{' '}
          {milliseconds(result.elapsedMs)}
          {result.binaryRecords > 0 && `; ${pluralize(result.binaryRecords, 'record')} could not be read as text`}
        </span>
        {rows.length > 0 && (
          <span class="export">
            {formats.map(({ label, extension, type, linesOf }) => (
              <button
                key={extension}
                type="button"
                onClick={() => download(`${fileName}.${extension}`, new Blob(linesOf(result), { type }))}
              >
                Export {label}
              </button>
            ))}
          </span>
        )}
      </div>
      {truncated && (
        <WarningBanner>
          The result is truncated after {shown}, and so are its exports. {as.truncationAdvice}
        </WarningBanner>
      )}
      <ResultNotes result={result} />
      {series !== undefined && <ResultChart series={series} />}
      {rows.length === 0 ? as.noRows : <ResultTable table={result} actions={as.rowActions} />}
    </>
  )
}
