// Names the topics that have offline partitions.

import { href } from '../live/route.ts'
import { RARE_CHANGES_MS, useApiQuery } from '../live/use-api-query.ts'
import { count } from '../words/format.ts'
import { METADATA_TOPIC } from '../words/moves.ts'
import { UnknownNotice } from './state.tsx'

const TOPICS_MAX = 10

export function OfflineTopics() {
  const { data, error } = useApiQuery(
    'losses',
    (api, signal) => api.get('/cluster/losses', {}, signal),
    RARE_CHANGES_MS,
  )
  if (error !== undefined) return <UnknownNotice what="the offline topics" error={error} />
  const topics = [...new Set(data?.partitions.map(({ topic }) => topic))].filter((topic) => topic !== METADATA_TOPIC)
  if (topics.length === 0) return null
  return (
    <p class="detail">
      Affected topics:{' '}
      {topics.slice(0, TOPICS_MAX).map((topic, i) => [
        i > 0 && ', ',
        <a key={topic} href={href(['topics', topic])}>
          {topic}
        </a>,
      ])}
      {topics.length > TOPICS_MAX && ` and ${count(topics.length - TOPICS_MAX)} more`}
    </p>
  )
}
