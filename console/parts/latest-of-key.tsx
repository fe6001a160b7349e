// Shows the latest record of the key that the message browser filters by. It comes from the topic's key index, so it is
// found however old it is, whereas the list below searches only as far as it has scanned.

import type { RecordRow } from '../api/types.ts'
import type { RecordSearch } from '../live/records.ts'
import { useApiQuery } from '../live/use-api-query.ts'
import { useTopic } from '../live/use-topic.ts'
import { Panel } from './page.tsx'
import { RecordTable } from './record-table.tsx'
import { WarningBanner } from './state.tsx'

const REFRESH_MS = 3000

interface LatestOfKeyProps {
  readonly search: RecordSearch
  readonly fields: readonly string[]
  readonly onResend: (record: RecordRow) => void
}

export function LatestOfKey(props: LatestOfKeyProps) {
  const { data } = useTopic(props.search.topic)
  if (data === undefined) return null
  return (
    <div class="latest-of-key">
      {data.hasKeyIndex ? (
        <LatestMessage {...props} />
      ) : (
        <p>
          With the topic config <code>chronik.key.index=true</code>, a key's latest message is found at once.
        </p>
      )}
    </div>
  )
}

function LatestMessage(props: LatestOfKeyProps) {
  const { topic: name, key, partition, keyFormat, valueFormat, valueSchema, valueMessage } = props.search
  const formats = { ...(keyFormat && { keyFormat }), ...(valueFormat && { valueFormat }) }
  const unframed = valueSchema ? { valueSchema, ...(valueMessage && { valueMessage }) } : {}
  const request = { name, key, partition, ...formats, ...unframed, decode: 'true' }
  const { data, error } = useApiQuery(
    `latest of ${JSON.stringify(request)}`,
    (api, signal) => api.get('/topics/{name}/keys/{key}', request, signal),
    REFRESH_MS,
  )
  if (data === undefined && error === undefined) return null
  return (
    <Panel title="Latest message of the key" note="from the index of the whole topic">
      {error === undefined ? (
        <RecordTable records={[data!]} fields={props.fields} onOpen={() => undefined} onResend={props.onResend} />
      ) : error.code === 'KEY_NOT_FOUND' ? (
        <p role="status">There is none: {error.message}.</p>
      ) : (
        <WarningBanner>The key could not be looked up: {error.message}</WarningBanner>
      )}
    </Panel>
  )
}
