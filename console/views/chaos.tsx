// Lists the reports of `chronik chaos` runs: the injected faults, and whether any data was lost.

import { API_PATH } from '#node/admin/api-path.ts'
import { ApiError, expandPath } from '../api/client.ts'
import type { ChaosReport } from '../api/types.ts'
import { useApp } from '../live/app.ts'
import { download } from '../live/download.ts'
import { RARE_CHANGES_MS, useApiQuery } from '../live/use-api-query.ts'
import { Page } from '../parts/page.tsx'
import { type Column, SortedTable } from '../parts/sorting.tsx'
import { EmptyPlaceholder, QueryResultView } from '../parts/state.tsx'
import { count, duration, formatDateToSecond } from '../words/format.ts'

const moods = { passed: 'good', failed: 'bad', inconclusive: 'warn' } as const

const columns: readonly Column<ChaosReport>[] = [
  { title: 'Started', value: ({ startedMs }) => startedMs, show: (report) => <ReportLink report={report} /> },
  { title: 'Scenario', value: ({ scenario }) => scenario },
  {
    title: 'Verdict',
    value: ({ verdict }) => verdict.outcome,
    show: ({ verdict }) => <span class={`mark ${moods[verdict.outcome]} wrap`}>{verdict.headline}</span>,
  },
  {
    title: 'Acknowledged',
    value: ({ acknowledged }) => acknowledged,
    show: ({ acknowledged }) => count(acknowledged),
    number: true,
  },
  { title: 'Anomalies', value: ({ anomalies }) => anomalies, number: true },
  {
    title: 'Duration',
    value: ({ durationMs }) => durationMs,
    show: ({ durationMs }) => duration(durationMs),
    number: true,
    minor: true,
  },
]

export function Chaos() {
  const reports = useApiQuery('chaos', (api, signal) => api.get('/chaos', {}, signal), RARE_CHANGES_MS)
  return (
    <Page title="Chaos reports">
      <p class="lead">
        <code>chronik chaos</code> injects failures into a cluster under load, then verifies every message.
      </p>
      <QueryResultView answer={reports}>
        {({ directory, reports: found }) =>
          found.length === 0 ? (
            <Nothing directory={directory} />
          ) : (
            <SortedTable label="Chaos reports" columns={columns} rows={found} keyOf={({ id }) => id} down />
          )
        }
      </QueryResultView>
    </Page>
  )
}

function Nothing({ directory }: { readonly directory: string | null }) {
  if (directory === null) {
    return (
      <EmptyPlaceholder title="No report directory is configured">
        Start the node with <code>--set chaos.reports.dir=DIR</code>, and run{' '}
        <code>chronik chaos leader-kill --report DIR</code>.
      </EmptyPlaceholder>
    )
  }
  return (
    <EmptyPlaceholder title="There are no reports yet">
      Create one: <code>chronik chaos leader-kill --report {directory}</code>
    </EmptyPlaceholder>
  )
}

/** A link can't send a token, so with token authentication the report is fetched and downloaded as a file. */
function ReportLink({ report }: { readonly report: ChaosReport }) {
  const { api, done } = useApp()
  const { target } = expandPath('/chaos/{id}/html', { id: report.id })
  const name = formatDateToSecond(report.startedMs)
  if (!api.hasToken) {
    return (
      <a href={`${API_PATH}${target}`} target="_blank" rel="noopener">
        {name}
      </a>
    )
  }
  const save = async (): Promise<void> => {
    try {
      const answer = await api.request('GET', target)
      download(`${report.id}.html`, await answer.blob())
    } catch (error) {
      if (!(error instanceof ApiError)) throw error
      done.say(`The report could not be downloaded: ${error.message}`)
    }
  }
  return (
    <button type="button" onClick={() => void save()}>
      Download {name}
    </button>
  )
}
