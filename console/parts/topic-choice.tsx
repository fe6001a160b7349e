// A topic picker with search.

import { useState } from 'preact/hooks'
import { RARE_CHANGES_MS, useApiQuery } from '../live/use-api-query.ts'
import { bytes, count, pluralize } from '../words/format.ts'
import { Search } from './search.tsx'
import { EmptyPlaceholder, QueryResultView } from './state.tsx'

const SHOWN = 50

export function TopicPicker({ choose }: { readonly choose: (name: string) => void }) {
  const [search, setSearch] = useState('')
  const topics = useApiQuery(
    `choice ${search}`,
    (api, signal) => api.get('/topics', { search, limit: SHOWN }, signal),
    RARE_CHANGES_MS,
  )
  return (
    <>
      <p class="lead">Select a topic.</p>
      <div class="tools">
        <Search label="Find a topic" value={search} onChange={setSearch} />
      </div>
      <QueryResultView answer={topics}>
        {({ topics: found, total }) =>
          found.length === 0 ? (
            <EmptyPlaceholder title={search === '' ? 'There are no topics yet' : 'No topic matches'}>
              {search === '' ? 'Create one on the Topics page.' : undefined}
            </EmptyPlaceholder>
          ) : (
            <ul class="choices">
              {found.map(({ name, records, bytes: size }) => (
                <li key={name}>
                  <button type="button" onClick={() => choose(name)}>
                    <strong>{name}</strong>
                    <span>
                      {(records ?? 0) > 0 && 'up to '}
                      {pluralize(records, 'message')}, {bytes(size)}
                    </span>
                  </button>
                </li>
              ))}
              {total > found.length && (
                <li class="quiet">and {count(total - found.length)} more; search by name to find them</li>
              )}
            </ul>
          )
        }
      </QueryResultView>
    </>
  )
}
