// The search of a whole topic. The node runs it as `chronik search` would.

import { useLayoutEffect, useState } from 'preact/hooks'
import { searchSql } from '#side-processes/query/search/sql.ts'
import {
  literalTermWarning,
  SEARCH_COLUMNS,
  searchTermsOf,
  searchTermsProblem,
} from '#side-processes/query/search/terms.ts'
import { invalidInputError } from '../api/client.ts'
import { changeQuery, href } from '../live/route.ts'
import { useObservable } from '../live/use-observable.ts'
import { useSqlSession } from '../live/use-sql-session.ts'
import { Page } from '../parts/page.tsx'
import { PartitionSelect } from '../parts/partition-select.tsx'
import { type RecordFormats, recordFormatsOf, RecordFormatSelects } from '../parts/query/record-formats.tsx'
import { messageHref } from '../parts/query/result-notes.tsx'
import { type Presentation, RunOutcome } from '../parts/query/run-outcome.tsx'
import { SqlGate } from '../parts/query/sql-gate.tsx'
import { Search } from '../parts/search.tsx'
import { EmptyPlaceholder } from '../parts/state.tsx'
import type { ViewProps } from './views.ts'

const HITS_MAX = 500
const HOUR_MS = 3_600_000

const periods = [
  { since: '', name: 'Any time', ms: undefined },
  { since: '1h', name: 'The last hour', ms: HOUR_MS },
  { since: '24h', name: 'The last 24 hours', ms: 24 * HOUR_MS },
  { since: '7d', name: 'The last 7 days', ms: 7 * 24 * HOUR_MS },
]

interface SearchProps {
  readonly topic: string
  readonly words: string
  readonly since: string
  readonly partition: string
  readonly formats: RecordFormats
}

export function TopicSearch({ topic, query }: { readonly topic: string; readonly query: ViewProps['query'] }) {
  const { words = '', since = '', partition = '' } = query
  const search = {
    topic,
    words,
    since,
    partition: /^\d{1,9}$/.test(partition) ? partition : '',
    formats: recordFormatsOf(query),
  }
  return (
    <Page
      title={`Search ${topic}`}
      above={{ name: 'Messages', href: href(['messages']) }}
      actions={
        <>
          <a class="button" href={href(['messages', topic])}>
            Messages
          </a>
          <a class="button" href={href(['query'], { sql: sqlOf(search), ...search.formats })}>
            Edit as SQL
          </a>
        </>
      }
    >
      <SqlGate command="chronik search">
        <Searcher {...search} />
      </SqlGate>
    </Page>
  )
}

function scopeOf({ topic, since, partition }: SearchProps) {
  const ms = periods.find((period) => period.since === since)?.ms
  return {
    topic,
    ...(ms !== undefined && { sinceMs: Date.now() - ms }),
    ...(partition !== '' && { partitions: [Number(partition)] }),
  }
}

const sqlOf = (search: SearchProps): string => searchSql({ ...scopeOf(search), terms: searchTermsOf(search.words) })

/** Searches for what the URL holds. Typing changes the URL only on Enter, because each search scans the topic. */
function Searcher(search: SearchProps) {
  const { topic, words, since, partition, formats } = search
  const session = useSqlSession()
  const run = useObservable(session.run)
  const [typed, setTyped] = useState(words)
  const start = (): void => {
    const problem = searchTermsProblem(searchTermsOf(words))
    if (words === '') session.reset()
    else if (problem !== undefined) session.refuse(invalidInputError(problem))
    else session.start({ ...scopeOf(search), words, limit: HITS_MAX, ...formats })
  }
  useLayoutEffect(() => setTyped(words), [words])
  useLayoutEffect(start, [words, since, partition, JSON.stringify(formats)])
  const find = (changed: Readonly<Record<string, string>>): void =>
    changeQuery(['messages', topic, 'search'], { words: typed, ...changed })
  return (
    <>
      <form
        class="tools"
        onSubmit={(event) => {
          event.preventDefault()
          if (typed === words) start()
          else find({})
        }}
      >
        <Search label='Words or "a phrase"' value={typed} onChange={setTyped} />
        <select aria-label="Period" value={since} onChange={(event) => find({ since: event.currentTarget.value })}>
          {periods.map((period) => (
            <option key={period.since} value={period.since}>
              {period.name}
            </option>
          ))}
        </select>
        <PartitionSelect
          topic={topic}
          none="All partitions"
          value={partition}
          onChange={(to) => find({ partition: to })}
        />
        <RecordFormatSelects formats={formats} onChange={find} />
        <button type="submit" class="primary">
          Search
        </button>
        <button type="button" disabled={run.status !== 'running'} onClick={() => session.cancel()}>
          Cancel
        </button>
      </form>
      <RunOutcome run={run} as={presentationOf(search)} />
    </>
  )
}

function presentationOf({ topic, words }: SearchProps): Presentation {
  const rule = 'Each word or quoted phrase must occur in the key, the value or a header, in upper or lower case.'
  const [partition, offset] = [SEARCH_COLUMNS.indexOf('partition'), SEARCH_COLUMNS.indexOf('offset')]
  return {
    activity: 'search',
    rowNoun: 'message',
    fileName: `${topic}-search`,
    idle: <EmptyPlaceholder title="Search all committed messages of this topic">{rule}</EmptyPlaceholder>,
    noRows: (
      <EmptyPlaceholder title="No message matches">{literalTermWarning(searchTermsOf(words)) ?? rule}</EmptyPlaceholder>
    ),
    truncationAdvice: (
      <>
        These are the first that were found, not the newest. Add words, select a period, or use{' '}
        <code>chronik search</code>.
      </>
    ),
    rowActions: (row) => (
      <a class="button" href={messageHref(topic, row[partition] ?? '', row[offset] ?? '')}>
        Show in the message list
      </a>
    ),
  }
}
