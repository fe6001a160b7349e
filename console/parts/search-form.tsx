// The record search form: the start position and the filters.

import { useLayoutEffect, useState } from 'preact/hooks'
import type { RecordSearch } from '../live/records.ts'
import { href, useIsNavigating } from '../live/route.ts'
import { parseLocalTime } from '../words/when.ts'
import { SerializerFormatSelect } from './formats.tsx'
import { PartitionSelect } from './partition-select.tsx'
import { Search as SearchField } from './search.tsx'
import { TimeInput } from './time-input.tsx'

const TYPING_MS = 350

const FILTER_FIELDS = [
  ['key', 'Key', 'Key'],
  ['headerKey', 'Header name', 'Header name'],
  ['headerValue', 'Header value', 'Header value'],
  ['jsonPath', 'JSON field', 'JSON field: a.b'],
  ['jsonValue', 'JSON field value', 'Field value'],
] as const

export function SearchForm(props: {
  readonly search: RecordSearch
  readonly find: (changed: Partial<RecordSearch>) => void
}) {
  const { search, find } = props
  const [text, setText] = useDebouncedInput(search.contains, (contains) => find({ contains }))
  return (
    <>
      <div class="tools">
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
          <Typed label="Offset" type="number" value={search.at} done={(at) => find({ at })} />
        )}
        {search.from === 'time' && <Time value={search.at} done={(at) => find({ at })} />}
        <PartitionSelect
          topic={search.topic}
          none="All partitions"
          value={search.partition}
          onChange={(partition) => find({ partition })}
        />
        <select
          aria-label="Isolation level"
          value={search.isolation}
          onChange={(event) => find({ isolation: event.currentTarget.value as RecordSearch['isolation'] })}
        >
          <option value="">Committed only</option>
          <option value="read_uncommitted">Also open and aborted</option>
        </select>
        <SearchField label="Find text in messages" value={text} onChange={setText} />
        <a
          class="button"
          href={href(['messages', search.topic, 'search'], { words: text, partition: search.partition })}
        >
          Search whole topic
        </a>
      </div>
      <div class="tools filters" role="group" aria-label="Filters">
        {FILTER_FIELDS.map(([name, label, hint]) => (
          <Typed
            key={name}
            label={label}
            hint={hint}
            type="text"
            value={search[name]}
            done={(text) => find({ [name]: text })}
          />
        ))}
        {search.jsonPath !== '' && (
          <select
            aria-label="Search in"
            value={search.jsonIn}
            onChange={(event) => find({ jsonIn: event.currentTarget.value as RecordSearch['jsonIn'] })}
          >
            <option value="">Field of the value</option>
            <option value="key">Field of the key</option>
          </select>
        )}
        <SerializerFormatSelect part="key" search={search} find={find} />
        <SerializerFormatSelect part="value" search={search} find={find} />
        <Typed
          label="Protobuf subject"
          type="text"
          value={search.valueSchema ?? ''}
          done={(valueSchema) => find({ valueSchema })}
        />
        {Boolean(search.valueSchema) && (
          <Typed
            label="Protobuf message"
            type="text"
            value={search.valueMessage ?? ''}
            done={(valueMessage) => find({ valueMessage })}
          />
        )}
      </div>
    </>
  )
}

/** Debounces an input: calls `done` once typing pauses. An outside change of `value`, such as a link, replaces the text. */
function useDebouncedInput(value: string, done: (value: string) => void): [string, (value: string) => void] {
  const [typed, setTyped] = useState(value)
  const isNavigating = useIsNavigating()
  useLayoutEffect(() => setTyped(value), [value])
  // `useLayoutEffect` cancels the old timer as soon as the text changes. `useEffect` would cancel it one frame too late.
  useLayoutEffect(() => {
    if (typed === value) return undefined
    const timer = setTimeout(() => {
      if (!isNavigating()) done(typed)
    }, TYPING_MS)
    return () => clearTimeout(timer)
  }, [typed])
  return [typed, setTyped]
}

/** A debounced search field for server-side searches. */
export function DebouncedSearch(props: {
  readonly label: string
  readonly value: string
  readonly done: (value: string) => void
}) {
  const [typed, setTyped] = useDebouncedInput(props.value, props.done)
  return <SearchField label={props.label} value={typed} onChange={setTyped} />
}

/** A time field that triggers the search once its text is a valid time. */
function Time(props: { readonly value: string; readonly done: (value: string) => void }) {
  const [typed, setTyped] = useDebouncedInput(props.value, (text) => {
    if (parseLocalTime(text).ok) props.done(text)
  })
  return <TimeInput value={typed} onInput={setTyped} />
}

function Typed(props: {
  readonly label: string
  readonly hint?: string
  readonly type: 'text' | 'number'
  readonly value: string
  readonly done: (value: string) => void
}) {
  const [typed, setTyped] = useDebouncedInput(props.value, props.done)
  const common = {
    class: 'typed',
    'aria-label': props.label,
    placeholder: props.hint ?? props.label,
    spellcheck: false,
    value: typed,
    onInput: (event: { readonly currentTarget: HTMLInputElement }) => setTyped(event.currentTarget.value),
  }
  if (props.type === 'number') return <input type="number" min={0} {...common} />
  return <input type="text" {...common} />
}
