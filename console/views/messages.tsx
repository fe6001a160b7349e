// The message browser: searches a topic's records by offset, time and content, and tails, exports, produces and resends
// them.

import { useState } from 'preact/hooks'
import type { RecordRow } from '../api/types.ts'
import type { RecordSearch } from '../live/records.ts'
import { changeQuery, href } from '../live/route.ts'
import { parsePrimitiveFormat } from '../parts/formats.tsx'
import { BlockedPartitionsNotice } from '../parts/held-back.tsx'
import { LatestOfKey } from '../parts/latest-of-key.tsx'
import { Page } from '../parts/page.tsx'
import { ProduceDialog } from '../parts/produce.tsx'
import { RecordList } from '../parts/record-list.tsx'
import { ResendDialog } from '../parts/resend/resend-dialog.tsx'
import { SearchForm } from '../parts/search-form.tsx'
import { WarningBanner } from '../parts/state.tsx'
import { TopicPicker } from '../parts/topic-choice.tsx'
import { FIELDS_MAX, parseFieldList } from '../words/record-fields.ts'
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
      <RecordList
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
