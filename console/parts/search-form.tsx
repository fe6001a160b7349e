// The record search form: the start position, the common filters, and the others on demand.

import { useRef, useState } from 'preact/hooks'
import { RECORD_FILTERS, type RecordSearch } from '../live/records.ts'
import { href } from '../live/route.ts'
import { parseLocalTime } from '../words/when.ts'
import { DebouncedInput, FilterInput, useDebouncedInput } from './debounced-input.tsx'
import { activeFilterGroups, FILTER_GROUPS, type FilterGroup, MoreFilters } from './more-filters.tsx'
import { PartitionSelect } from './partition-select.tsx'
import { Search as SearchField } from './search.tsx'
import { TimeInput } from './time-input.tsx'

export function SearchForm(props: {
  readonly search: RecordSearch
  readonly find: (changed: Partial<RecordSearch>) => void
}) {
  const { search, find } = props
  const [text, setText] = useDebouncedInput(search.contains, (contains) => find({ contains }))
  const [key, setKey] = useDebouncedInput(search.key, (typed) => find({ key: typed }))
  const [isExpanded, setExpanded] = useState(false)
  // A group stays after its last field is emptied, because the user may be about to type again.
  const inUse = useRef(new Set<FilterGroup>())
  for (const group of activeFilterGroups(search)) inUse.current.add(group)
  const toggle = (): void => {
    inUse.current.clear()
    setExpanded(!isExpanded)
  }
  const clear = (): void => {
    inUse.current.clear()
    find({ ...Object.fromEntries(RECORD_FILTERS.map((name) => [name, ''])), jsonIn: '' })
  }
  return (
    <>
      <div class="tools record-search">
        <select
          aria-label="Start from"
          value={search.from}
          onChange={(event) => {
            const from = event.currentTarget.value as RecordSearch['from']
            find({ from, at: '' })
          }}
        >
          <option value="newest">Newest first, live</option>
          <option value="oldest">Oldest first</option>
          <option value="offset">From an offset</option>
          <option value="time">From a timestamp</option>
        </select>
        {search.from === 'offset' && (
          <DebouncedInput label="Offset" type="number" value={search.at} done={(at) => find({ at })} />
        )}
        {search.from === 'time' && <Time value={search.at} done={(at) => find({ at })} />}
        <PartitionSelect
          topic={search.topic}
          none="All partitions"
          value={search.partition}
          onChange={(partition) => find({ partition })}
        />
        <FilterInput label="Key" type="text" value={key} onInput={setKey} />
        <SearchField label="Find text in messages" value={text} onChange={setText} />
        <a class="button" href={wholeTopicHref({ ...search, key, contains: text })}>
          Search whole topic
        </a>
        <button type="button" aria-expanded={isExpanded} aria-controls="more-filters" onClick={toggle}>
          {isExpanded ? 'Fewer filters' : 'More filters'}
        </button>
      </div>
      <MoreFilters
        groups={isExpanded ? FILTER_GROUPS : [...inUse.current]}
        search={search}
        find={find}
        onClear={clear}
      />
    </>
  )
}

/** The search of the whole topic has no filters, so it looks for the key and the header value as text. */
function wholeTopicHref({
  topic,
  key,
  headerValue,
  contains,
  partition,
  keyFormat,
  valueFormat,
}: RecordSearch): string {
  const phrases = [key, headerValue].map((text) => (/\s/.test(text) ? `"${text}"` : text))
  const words = [...phrases, contains].filter((text) => text !== '').join(' ')
  return href(['messages', topic, 'search'], { words, partition, keyFormat, valueFormat })
}

/** A time field that triggers the search once its text is a valid time. */
function Time(props: { readonly value: string; readonly done: (value: string) => void }) {
  const [typed, setTyped] = useDebouncedInput(props.value, (text) => {
    if (parseLocalTime(text).ok) props.done(text)
  })
  return <TimeInput value={typed} onInput={setTyped} />
}
