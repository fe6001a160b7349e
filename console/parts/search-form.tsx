// Where to begin with the records of a topic, and which of them to show.

import { useLayoutEffect, useState } from 'preact/hooks'
import type { Search } from '../live/records.ts'
import { useAnswer } from '../live/use-answer.ts'
import { readTime } from '../words/when.ts'
import { Search as SearchField } from './search.tsx'
import { TimeInput } from './time-input.tsx'

const TYPING_MS = 350

export function SearchForm(props: {
  readonly search: Search
  readonly find: (changed: Partial<Search>) => void
}) {
  const { search, find } = props
  const { topic: name } = search
  const topic = useAnswer(`topic ${name}`, (api, signal) =>
    api.get('/topics/{name}', { name }, signal),
  )
  const partitions = topic.data?.partitions ?? 0
  return (
    <div class="tools">
      <select
        aria-label="Where to begin"
        value={search.from}
        onChange={(event) => {
          const from = event.currentTarget.value as Search['from']
          find({ from, at: '' })
        }}
      >
        <option value="newest">Newest first, live</option>
        <option value="oldest">From the oldest on</option>
        <option value="offset">From an offset on</option>
        <option value="time">From a time on</option>
      </select>
      {search.from === 'offset' && (
        <Typed label="Offset" type="number" value={search.at} done={(at) => find({ at })} />
      )}
      {search.from === 'time' && <Time value={search.at} done={(at) => find({ at })} />}
      <select
        aria-label="Partition"
        value={search.partition}
        onChange={(event) => find({ partition: event.currentTarget.value })}
      >
        <option value="">All partitions</option>
        {Array.from({ length: partitions }, (_, i) => (
          <option key={i} value={String(i)}>
            Partition {i}
          </option>
        ))}
      </select>
      <Typed label="Key" type="text" value={search.key} done={(key) => find({ key })} />
      <Text value={search.contains} done={(contains) => find({ contains })} />
    </div>
  )
}

/** What is typed is told once the typing rests. A value from elsewhere, such as a link, takes its place. */
function useTyped(value: string, done: (value: string) => void): [string, (value: string) => void] {
  const [typed, setTyped] = useState(value)
  useLayoutEffect(() => setTyped(value), [value])
  // The timer ends with the drawing that outdates it. A plain effect would let it run for another frame.
  useLayoutEffect(() => {
    if (typed === value) return undefined
    const timer = setTimeout(() => done(typed), TYPING_MS)
    return () => clearTimeout(timer)
  }, [typed])
  return [typed, setTyped]
}

function Text(props: { readonly value: string; readonly done: (value: string) => void }) {
  const [typed, setTyped] = useTyped(props.value, props.done)
  return <SearchField label="Find text in messages" value={typed} onChange={setTyped} />
}

/** Searches once what was typed is a time. */
function Time(props: { readonly value: string; readonly done: (value: string) => void }) {
  const [typed, setTyped] = useTyped(props.value, (text) => {
    if (readTime(text).ok) props.done(text)
  })
  return <TimeInput value={typed} onInput={setTyped} />
}

function Typed(props: {
  readonly label: string
  readonly type: 'text' | 'number'
  readonly value: string
  readonly done: (value: string) => void
}) {
  const [typed, setTyped] = useTyped(props.value, props.done)
  const common = {
    class: 'typed',
    'aria-label': props.label,
    placeholder: props.label,
    value: typed,
    onInput: (event: { readonly currentTarget: HTMLInputElement }) =>
      setTyped(event.currentTarget.value),
  }
  if (props.type === 'number') return <input type="number" min={0} {...common} />
  return <input type="text" {...common} />
}
