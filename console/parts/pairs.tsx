// An editable list of names with values, such as headers or configs. Both are taken exactly as typed.

export interface KeyValueEditorRow {
  readonly key: string
  readonly value: string
}

export function KeyValueEditor(props: {
  /** The lower-case noun for one pair, such as `header`. */
  readonly noun: string
  readonly title: string
  readonly pairs: readonly KeyValueEditorRow[]
  readonly suggestions?: readonly string[]
  readonly onChange: (pairs: readonly KeyValueEditorRow[]) => void
}) {
  const { noun, title, pairs, suggestions = [], onChange } = props
  return (
    <fieldset class="pairs">
      <legend>{title}</legend>
      {pairs.map((pair, i) => (
        <div key={i}>
          <input
            required
            aria-label={`Name of ${noun} ${i + 1}`}
            placeholder="Name"
            list={`${noun}-names`}
            spellcheck={false}
            value={pair.key}
            onInput={(event) => onChange(pairs.with(i, { ...pair, key: event.currentTarget.value }))}
          />
          <input
            aria-label={`Value of ${noun} ${i + 1}`}
            placeholder="Value"
            spellcheck={false}
            value={pair.value}
            onInput={(event) => onChange(pairs.with(i, { ...pair, value: event.currentTarget.value }))}
          />
          <button type="button" aria-label={`Remove ${noun} ${i + 1}`} onClick={() => onChange(pairs.toSpliced(i, 1))}>
            Remove
          </button>
        </div>
      ))}
      <datalist id={`${noun}-names`}>
        {suggestions.map((name) => (
          <option key={name} value={name} />
        ))}
      </datalist>
      <button type="button" onClick={() => onChange([...pairs, { key: '', value: '' }])}>
        Add {noun}
      </button>
    </fieldset>
  )
}
