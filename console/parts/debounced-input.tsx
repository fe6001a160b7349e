// Inputs that report their text once typing pauses.

import { useLayoutEffect, useState } from 'preact/hooks'
import { useIsNavigating } from '../live/route.ts'
import { Search as SearchField } from './search.tsx'

const TYPING_MS = 350

/**
 * Debounces an input: calls `done` once typing pauses. An outside change of `value`, such as a link, replaces the text.
 */
export function useDebouncedInput(value: string, done: (value: string) => void): [string, (value: string) => void] {
  const [typed, setTyped] = useState(value)
  const isNavigating = useIsNavigating()
  useLayoutEffect(() => setTyped(value), [value])
  // `useLayoutEffect` cancels the old timer as soon as the text changes. `useEffect` would cancel it one frame too
  // late.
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

interface FilterInputProps {
  readonly label: string
  readonly hint?: string
  readonly type: 'text' | 'number'
  readonly value: string
}

export function DebouncedInput({ done, ...props }: FilterInputProps & { readonly done: (value: string) => void }) {
  const [typed, setTyped] = useDebouncedInput(props.value, done)
  return <FilterInput {...props} value={typed} onInput={setTyped} />
}

export function FilterInput(props: FilterInputProps & { readonly onInput: (value: string) => void }) {
  const common = {
    class: 'typed',
    'aria-label': props.label,
    placeholder: props.hint ?? props.label,
    spellcheck: false,
    value: props.value,
    onInput: (event: { readonly currentTarget: HTMLInputElement }) => props.onInput(event.currentTarget.value),
  }
  if (props.type === 'number') return <input type="number" min={0} {...common} />
  return <input type="text" {...common} />
}
