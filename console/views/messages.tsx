// The message browser: searches a topic's records by offset, time and content, and tails, exports, produces and resends
// them.

import { useEffect, useMemo, useState } from 'preact/hooks'
import type { RecordRow } from '../api/types.ts'
import { useApp } from '../live/app.ts'
import { isFiltered, RecordReader, type RecordSearch } from '../live/records.ts'
import { changeQuery, href } from '../live/route.ts'
import { useObservable } from '../live/use-observable.ts'
import { ChooseFieldsDialog } from '../parts/choose-fields.tsx'
import { ExportRecords } from '../parts/export-records.tsx'
import { SerializerFormatHint, parsePrimitiveFormat } from '../parts/formats.tsx'
import { BlockedPartitionsNotice } from '../parts/held-back.tsx'
import { LatestOfKey } from '../parts/latest-of-key.tsx'
import { Page } from '../parts/page.tsx'
import { ProduceDialog } from '../parts/produce.tsx'
import { RecordTable } from '../parts/record-table.tsx'
import { ResendDialog } from '../parts/resend/resend-dialog.tsx'
import { SearchForm } from '../parts/search-form.tsx'
import { WarningBanner, EmptyPlaceholder, ErrorPanel } from '../parts/state.tsx'
import { TopicPicker } from '../parts/topic-choice.tsx'
import { count, pluralize } from '../words/format.ts'
import { FIELDS_MAX, formatFieldList, parseFieldList } from '../words/record-fields.ts'
import { unevaluatedFilterNotes } from '../words/untested.ts'
import { TopicSearch } from './topic-search.tsx'
import type { ViewProps } from './views.ts'

const starts = ['newest', 'oldest', 'offset', 'time'] as const

export function Messages({ path, query }: ViewProps) {
  const [topic, subview] = path
  const [writing, setWriting] = useState(false)
  const [written, setWritten] = useState(0)
  const [resending, setResending] = useState<RecordRow>()
  if (topic === undefined) {
    return (
      <Page title="Messages">
        <TopicPicker choose={(name) => void (location.hash = href(['messages', name]))} />
      </Page>
    )
  }
  if (subview === 'search') return <TopicSearch topic={topic} query={query} />
  const { partition = '', from, at = '', key = '', contains = '' } = query
  const { headerKey = '', headerValue = '', jsonPath = '', jsonValue = '' } = query
  const filters = { key, contains, headerKey, headerValue, jsonPath, jsonValue }
  const start = starts.find((start) => start === from) ?? 'newest'
  const isolation = query['isolation'] === 'read_uncommitted' ? 'read_uncommitted' : ''
  const jsonIn = query['jsonIn'] === 'key' ? 'key' : ''
  const formats = {
    keyFormat: parsePrimitiveFormat(query['keyFormat']),
    valueFormat: parsePrimitiveFormat(query['valueFormat']),
    valueSchema: query['valueSchema'] ?? '',
    valueMessage: query['valueMessage'] ?? '',
  }
  const search: RecordSearch = { topic, partition, from: start, at, isolation, jsonIn, ...filters, ...formats }
  const find = (changed: Partial<RecordSearch>): void => changeQuery(['messages', topic], changed)
  const { fields, ignored } = parseFieldList(query['fields'])
  return (
    <Page
      title={topic}
      above={{ name: 'Messages', href: href(['messages']) }}
      actions={
        <>
          <a class="button" href={href(['topics', topic])}>
            Topic details
          </a>
          <button type="button" class="primary" onClick={() => setWriting(true)}>
            Produce message
          </button>
        </>
      }
    >
      <SearchForm search={search} find={find} />
      {isolation === '' ? (
        <BlockedPartitionsNotice topic={topic} partition={partition} />
      ) : (
        <WarningBanner>
          This list includes the messages of open and aborted transactions, which read_committed consumers do not
          receive.
        </WarningBanner>
      )}
      {ignored.length > 0 && (
        <WarningBanner>
          Not shown, because a field needs a valid path and the list shows at most {FIELDS_MAX}:{' '}
          <bdi>{ignored.join(', ')}</bdi>
        </WarningBanner>
      )}
      {key !== '' && <LatestOfKey search={search} fields={fields} onResend={setResending} />}
      <Found
        key={`${JSON.stringify(search)}${written}`}
        search={search}
        fields={fields}
        find={find}
        onResend={setResending}
      />
      {resending && (
        <ResendDialog
          search={search}
          record={resending}
          onSent={(to) => to === topic && setWritten(written + 1)}
          onClose={() => setResending(undefined)}
        />
      )}
      {writing && (
        <ProduceDialog search={search} onWritten={() => setWritten(written + 1)} onClose={() => setWriting(false)} />
      )}
    </Page>
  )
}

function Found(props: {
  readonly search: RecordSearch
  readonly fields: readonly string[]
  readonly find: (changed: Partial<RecordSearch>) => void
  readonly onResend: (record: RecordRow) => void
}) {
  const { search, fields, find } = props
  const [isChoosing, setChoosing] = useState(false)
  const { api } = useApp()
  const reader = useMemo(() => new RecordReader(api, search), [])
  const reading = useObservable(reader.state)
  const { records, busy, hasMore, scanned, field, error, paused, waiting, gaps } = reading
  const newest = search.from === 'newest'
  const filtered = isFiltered(search)
  const rest = newest ? 'older' : 'newer'
  useEffect(() => {
    void reader.more().then(() => (newest ? reader.follow(document) : undefined))
    return () => reader.stop()
  }, [])
  if (error !== undefined && records.length === 0) {
    return <ErrorPanel error={error} again={() => void reader.more()} />
  }
  return (
    <>
      <div class="found">
        <button type="button" onClick={() => setChoosing(true)}>
          Choose fields
        </button>
        {newest && !busy && (
          <button type="button" aria-pressed={paused} onClick={() => reader.pause(!paused)}>
            {paused ? 'Resume' : 'Pause'}
          </button>
        )}
        {newest && !busy && !paused && error === undefined && <span class="live-mark">live</span>}
        <span role="status">
          {pluralize(records.length, 'message')}
          {filtered && ` found in ${count(scanned)} scanned`}
          {hasMore && (filtered ? `; ${rest} ones are not searched yet` : `; the topic has ${rest} ones`)}
          {waiting > 0 && `; ${count(waiting)} new, shown when the pointer leaves the list`}
          {busy && ' …'}
        </span>
        {records.length > 0 && <ExportRecords topic={search.topic} records={newest ? records.toReversed() : records} />}
      </div>
      {isChoosing && (
        <ChooseFieldsDialog
          records={records}
          fields={fields}
          onChoose={(chosen) => changeQuery(['messages', search.topic], { fields: formatFieldList(chosen) })}
          onClose={() => setChoosing(false)}
        />
      )}
      {error !== undefined && <WarningBanner>This list may be incomplete: {error.message}</WarningBanner>}
      {gaps.length > 0 && (
        <WarningBanner>
          The topic has changed while this list was open: {gaps.map(({ message }) => message).join('. Also, ')}.
        </WarningBanner>
      )}
      {unevaluatedFilterNotes(search, reading).map((note, i) => (
        <WarningBanner key={i}>{note}</WarningBanner>
      ))}
      <SerializerFormatHint part="key" search={search} find={find} records={records} />
      <SerializerFormatHint part="value" search={search} find={find} records={records} />
      {records.length > 0 && (
        <div
          onPointerEnter={({ pointerType }) => reader.hold(newest && pointerType === 'mouse')}
          onPointerLeave={() => reader.hold(false)}
        >
          <RecordTable records={records} fields={fields} onOpen={() => reader.pause(true)} onResend={props.onResend} />
        </div>
      )}
      {records.length === 0 && !busy && (
        <Nothing filtered={filtered} newest={newest} hasMore={hasMore} example={field?.example} />
      )}
      {hasMore && !busy && (
        <nav class="pager" aria-label="More messages">
          <button type="button" onClick={() => void reader.more()}>
            {!newest ? 'Show more' : filtered ? 'Search older messages' : 'Show older messages'}
          </button>
        </nav>
      )}
    </>
  )
}

function Nothing(props: {
  readonly filtered: boolean
  readonly newest: boolean
  readonly hasMore: boolean
  readonly example: string | undefined
}) {
  const { filtered, newest, hasMore, example } = props
  if (filtered) {
    return (
      <EmptyPlaceholder title={hasMore ? 'None of the newest messages matches' : 'No message matches'}>
        Keys, headers and JSON fields must match exactly. The text search is case-sensitive, and covers keys and values.
        {example !== undefined && (
          <>
            {' '}
            In one message, the JSON field is <bdi>{example}</bdi>.
          </>
        )}
      </EmptyPlaceholder>
    )
  }
  return (
    <EmptyPlaceholder title={hasMore ? 'The newest offsets hold no messages' : 'There are no messages here'}>
      {newest ? 'New messages appear here as they are produced.' : 'Start earlier, or from the newest.'}
    </EmptyPlaceholder>
  )
}
