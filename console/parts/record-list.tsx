// The records that a search of the message browser finds, with what the list leaves out and why.

import { useEffect, useMemo, useState } from 'preact/hooks'
import type { RecordRow, TopicDetail } from '../api/types.ts'
import { useApp } from '../live/app.ts'
import { isFiltered, type RecordListState, RecordReader, type RecordSearch } from '../live/records.ts'
import { changeQuery } from '../live/route.ts'
import type { ApiQueryResult } from '../live/use-api-query.ts'
import { useObservable } from '../live/use-observable.ts'
import { useTopic } from '../live/use-topic.ts'
import { count, pluralize } from '../words/format.ts'
import { formatFieldList } from '../words/record-fields.ts'
import { unevaluatedFilterNotes } from '../words/untested.ts'
import { ChooseFieldsDialog } from './choose-fields.tsx'
import { ExportRecords } from './export-records.tsx'
import { SerializerFormatHint } from './formats.tsx'
import { RecordTable } from './record-table.tsx'
import { EmptyPlaceholder, ErrorPanel, WarningBanner } from './state.tsx'

export function RecordList(props: {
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
  const { busy, scanned, field, error, paused, waiting, isWaitingPartial } = reading
  const topic = useTopic(search.topic)
  const records = useMemo(() => stillStored(reading.records, topic), [reading.records, topic.data, topic.error])
  const hasMore = reading.hasMore && (records.length > 0 || topic.data?.records !== 0)
  const newest = search.from === 'newest'
  const filtered = isFiltered(search)
  const rest = newest ? 'older' : 'newer'
  useEffect(() => {
    void reader.more().then(() => (newest ? reader.follow(document) : undefined))
    return () => reader.stop()
  }, [])
  if (error !== undefined && records.length === 0 && !isChoosing) {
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
          {waiting > 0 &&
            `; ${isWaitingPartial ? 'at least ' : ''}${count(waiting)} new, shown when the pointer leaves the list`}
          {busy && ' …'}
        </span>
        {records.length > 0 && (
          <ExportRecords topic={search.topic} records={records} fields={fields} isNewestFirst={newest} />
        )}
      </div>
      {isChoosing && (
        <ChooseFieldsDialog
          records={records}
          fields={fields}
          onChoose={(chosen) => changeQuery(['messages', search.topic], { fields: formatFieldList(chosen) })}
          onClose={() => setChoosing(false)}
        />
      )}
      {notesOf(search, reading, reading.records.length - records.length).map((note, i) => (
        <WarningBanner key={i}>{note}</WarningBanner>
      ))}
      <SerializerFormatHint part="key" search={search} find={find} records={records} />
      <SerializerFormatHint part="value" search={search} find={find} records={records} />
      {reading.hasEarlier && (
        <nav class="pager before" aria-label="Earlier messages">
          <button type="button" onClick={() => busy || void reader.earlier()}>
            Show earlier messages
          </button>
        </nav>
      )}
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

/** Leaves out the records that retention or a user has deleted since they were read. */
function stillStored(
  records: readonly RecordRow[],
  { data, error }: ApiQueryResult<TopicDetail>,
): readonly RecordRow[] {
  if (error?.status === 404) return []
  return records.filter(({ partition, offset }) => offset >= (data?.partitionsDetail[partition]?.logStart ?? 0))
}

function notesOf(search: RecordSearch, reading: RecordListState, deleted: number): string[] {
  const { error, gaps, hasSkipped, hasMore } = reading
  return [
    error !== undefined && `This list may be incomplete: ${error.message}`,
    gaps.length > 0 &&
      `The topic has changed while this list was open: ${gaps.map(({ message }) => message).join('. Also, ')}.`,
    deleted > 0 && `${pluralize(deleted, 'message')} of this list ${deleted === 1 ? 'has' : 'have'} been deleted.`,
    hasSkipped &&
      hasMore &&
      'More messages arrived than the list can follow, so it skipped to the newest. The button below it loads the others.',
    ...unevaluatedFilterNotes(search, reading),
  ].filter((note) => note !== false)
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
