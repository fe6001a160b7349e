// An input for absolute or relative times that shows how the text is interpreted.

import { useMemo } from 'preact/hooks'
import { describeParsedTime } from '../words/when.ts'

const suggestions = ['-15m', '-1h', '-24h', 'today', 'yesterday']

export function TimeInput(props: { readonly value: string; readonly onInput: (value: string) => void }) {
  const { value, onInput } = props
  // A relative time stays what it was when it was typed.
  const meaning = useMemo(() => (value === '' ? '' : describeParsedTime(value)), [value])
  return (
    <span class="time-input">
      <input
        type="text"
        required
        aria-label="Time"
        placeholder="yesterday, 2026-12-20 08:00"
        list="times"
        value={value}
        onInput={(event) => onInput(event.currentTarget.value)}
      />
      <datalist id="times">
        {suggestions.map((text) => (
          <option key={text} value={text} />
        ))}
      </datalist>
      <small role="status">{meaning}</small>
    </span>
  )
}
