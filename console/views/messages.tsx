// The records of a topic: found by place, time, key or text, followed as they come, and written.

import { useEffect, useMemo, useState } from 'preact/hooks'
import { useApp } from '../live/app.ts'
import { RecordReader, type Search } from '../live/records.ts'
import { changeQuery, href } from '../live/route.ts'
import { useCell } from '../live/use-cell.ts'
import { Page } from '../parts/page.tsx'
import { Produce } from '../parts/produce.tsx'
import { RecordTable } from '../parts/record-table.tsx'
import { SearchForm } from '../parts/search-form.tsx'
import { Empty, Problem } from '../parts/state.tsx'
import { TopicChoice } from '../parts/topic-choice.tsx'
import { count, many } from '../words/format.ts'
import type { ViewProps } from './views.ts'

const starts = ['newest', 'oldest', 'offset', 'time'] as const

export function Messages({ path, query }: ViewProps) {
  const [topic] = path
  const [writing, setWriting] = useState(false)
  const [written, setWritten] = useState(0)
  if (topic === undefined) {
    return (
      <Page title="Messages">
        <TopicChoice choose={(name) => void (location.hash = href(['messages', name]))} />
      </Page>
    )
  }
  const { partition = '', from, at = '', key = '', contains = '' } = query
  const start = starts.find((one) => one === from) ?? 'newest'
  const search = { topic, partition, from: start, at, key, contains }
  const find = (changed: Partial<Search>): void => changeQuery(['messages', topic], changed)
  return (
    <Page
      title={topic}
      above={{ name: 'Messages', href: href(['messages']) }}
      actions={
        <>
          <a class="button" href={href(['topics', topic])}>
            About the topic
          </a>
          <button type="button" class="primary" onClick={() => setWriting(true)}>
            Write a message
          </button>
        </>
      }
    >
      <SearchForm search={search} find={find} />
      <Found key={`${JSON.stringify(search)}${written}`} search={search} find={find} />
      {writing && (
        <Produce
          topic={topic}
          onWritten={() => setWritten(written + 1)}
          onClose={() => setWriting(false)}
        />
      )}
    </Page>
  )
}

function Found(props: {
  readonly search: Search
  readonly find: (changed: Partial<Search>) => void
}) {
  const { search, find } = props
  const { api } = useApp()
  const reader = useMemo(() => new RecordReader(api, search), [])
  const { records, busy, atEnd, scanned, error, paused, skipped, waiting } = useCell(reader.state)
  const newest = search.from === 'newest'
  const filtered = search.key !== '' || search.contains !== ''
  useEffect(() => {
    void reader.more().then(() => (newest ? reader.follow(() => document.hidden) : undefined))
    return () => reader.stop()
  }, [])
  if (error !== undefined && records.length === 0) {
    return <Problem error={error} again={() => void reader.more()} />
  }
  return (
    <>
      <p class="found" role="status">
        {newest && !busy && (
          <button type="button" aria-pressed={paused} onClick={() => reader.pause(!paused)}>
            {paused ? 'Go on live' : 'Pause'}
          </button>
        )}
        {newest && !busy && !paused && <span class="live-mark">live</span>}
        {many(records.length, 'message')}
        {waiting > 0 && `, ${count(waiting)} more once the pointer leaves them`}
        {skipped && ', the newest of more than can be shown'}
        {filtered && ` of ${count(scanned)} that were looked at`}
        {busy && ' …'}
        {newest && filtered && (
          <button type="button" onClick={() => find({ from: 'oldest', at: '' })}>
            Search all from the oldest on
          </button>
        )}
      </p>
      {records.length > 0 && (
        <div
          onPointerEnter={({ pointerType }) => reader.hold(newest && pointerType === 'mouse')}
          onPointerLeave={() => reader.hold(false)}
        >
          <RecordTable records={records} onOpen={() => reader.pause(true)} />
        </div>
      )}
      {records.length === 0 && !busy && <Nothing filtered={filtered} newest={newest} />}
      {!newest && !atEnd && !busy && (
        <nav class="pager" aria-label="More messages">
          <button type="button" onClick={() => void reader.more()}>
            Show more
          </button>
        </nav>
      )}
    </>
  )
}

function Nothing({ filtered, newest }: { readonly filtered: boolean; readonly newest: boolean }) {
  if (filtered) {
    return (
      <Empty title="No message matches">
        Keys must match whole, texts in the same case.
        {newest && ' Only the newest messages were looked at.'}
      </Empty>
    )
  }
  return (
    <Empty title="There are no messages here">
      {newest
        ? 'New ones appear by themselves. Or write one.'
        : 'Begin earlier, or with the newest.'}
    </Empty>
  )
}
