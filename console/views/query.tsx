// The Query page: runs SQL over topics. The URL holds the query, but only the user runs it, because a scan can be
// expensive.

import { useLayoutEffect, useRef, useState } from 'preact/hooks'
import { invalidInputError } from '../api/client.ts'
import type { Editor } from '../editor/editor.ts'
import { changeQuery, useIsNavigating } from '../live/route.ts'
import { loadAllTopics, type TopicList } from '../live/topic-list.ts'
import { useApiQuery } from '../live/use-api-query.ts'
import { useObservable } from '../live/use-observable.ts'
import { useSqlSession } from '../live/use-sql-session.ts'
import { Page } from '../parts/page.tsx'
import { type RecordFormats, recordFormatsOf, RecordFormatSelects } from '../parts/query/record-formats.tsx'
import { type Presentation, RunOutcome } from '../parts/query/run-outcome.tsx'
import { SqlEditor } from '../parts/query/sql-editor.tsx'
import { SqlGate } from '../parts/query/sql-gate.tsx'
import { TopicColumnList } from '../parts/query/topic-columns.tsx'
import { EmptyPlaceholder } from '../parts/state.tsx'
import { parseColumnTypes } from '../words/query/column-types.ts'
import type { ViewProps } from './views.ts'

/** Browsers limit how often a page may change its URL. */
const SAVE_MS = 350

const presentation: Presentation = {
  activity: 'query',
  rowNoun: 'row',
  fileName: 'query',
  idle: (
    <EmptyPlaceholder title="Every topic is a table">
      Its columns are the fields of its values, and <code>_kafka_timestamp</code>, <code>_kafka_key</code> and others. A
      result with a time and a number is also drawn as a chart. Tab completes a name, and Ctrl+Enter runs the query.
    </EmptyPlaceholder>
  ),
  noRows: <EmptyPlaceholder title="The query returned no rows" />,
  truncationAdvice: (
    <>
      Narrow the query, or run it with <code>chronik sql</code>, which has no row limit.
    </>
  ),
}

const TOPICS_REFRESH_MS = 30_000

export function Query({ query }: ViewProps) {
  return (
    <Page title="Query">
      <SqlGate command="chronik sql">
        <Workbench sql={query['sql'] ?? ''} types={query['types'] ?? ''} formats={recordFormatsOf(query)} />
      </SqlGate>
    </Page>
  )
}

interface Draft {
  readonly sql: string
  readonly types: string
}

function Workbench({ formats, ...inUrl }: Draft & { readonly formats: RecordFormats }) {
  const session = useSqlSession()
  const run = useObservable(session.run)
  const topics = useApiQuery<TopicList>(
    'topics',
    (api, signal, meanwhile) => loadAllTopics(api, {}, signal, meanwhile),
    TOPICS_REFRESH_MS,
  )
  const editor = useRef<Editor>(undefined)
  const [draft, edit] = useDraft(inUrl, (sql) => editor.current?.setText(sql))
  const start = (): void => {
    const { sql, types } = draft.current
    const columns = parseColumnTypes(types)
    if (sql.trim() === '')
      session.refuse(invalidInputError('Write a query first, such as: SELECT count(*) FROM orders'))
    else if (columns !== undefined) session.start({ query: sql, columns, ...formats })
    else session.refuse(invalidInputError('Write column types as NAME=TYPE, such as: amount=DOUBLE, id=VARCHAR'))
  }
  return (
    <>
      <div class="workbench">
        <div>
          <SqlEditor
            text={draft.current.sql}
            catalog={{
              topics: () => topics.data?.rows.map(({ name }) => name) ?? [],
              columnsOf: (topic) => session.columnsOf(topic),
            }}
            onChange={(sql) => edit({ sql })}
            onRun={start}
            onReady={(ready) => (editor.current = ready)}
          />
          <form
            class="tools"
            onSubmit={(event) => {
              event.preventDefault()
              start()
            }}
          >
            <button type="submit" class="primary" aria-keyshortcuts="Control+Enter" title="Ctrl+Enter">
              Run
            </button>
            <button type="button" disabled={run.status !== 'running'} onClick={() => session.cancel()}>
              Cancel
            </button>
            <input
              type="text"
              aria-label="Column types"
              placeholder="Column types: amount=DOUBLE"
              spellcheck={false}
              value={draft.current.types}
              onInput={(event) => edit({ types: event.currentTarget.value })}
            />
            <RecordFormatSelects formats={formats} onChange={(changed) => changeQuery(['query'], changed)} />
          </form>
        </div>
        <TopicColumnList topics={topics} session={session} insert={(name) => editor.current?.insertName(name)} />
      </div>
      <RunOutcome run={run} as={presentation} />
    </>
  )
}

/**
 * Keeps what the user types, and writes it to the URL when typing pauses. Any other change of the URL, such as a link,
 * replaces it. The draft is a ref, so that Ctrl+Enter sees the last keystroke before the next render.
 */
function useDraft(
  { sql, types }: Draft,
  onReplaced: (sql: string) => void,
): [{ readonly current: Draft }, (changed: Partial<Draft>) => void] {
  const draft = useRef<Draft>({ sql, types })
  const saved = useRef(draft.current)
  const isNavigating = useIsNavigating()
  const [, draw] = useState({})
  const edit = (changed: Partial<Draft>): void => {
    draft.current = { ...draft.current, ...changed }
    draw({})
  }
  useLayoutEffect(() => {
    if (sql === saved.current.sql && types === saved.current.types) return
    saved.current = { sql, types }
    edit(saved.current)
    onReplaced(sql)
  }, [sql, types])
  useLayoutEffect(() => {
    const timer = setTimeout(() => {
      if (isNavigating()) return
      saved.current = draft.current
      changeQuery(['query'], { ...draft.current })
    }, SAVE_MS)
    return () => clearTimeout(timer)
  }, [draft.current])
  return [draft, edit]
}
