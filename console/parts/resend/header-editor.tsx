// Edits the headers of a message that is sent again. They keep their order, and a name may occur several times.

import { useLayoutEffect, useRef } from 'preact/hooks'
import { type Draft, draftOf, opened } from '../../words/resend/draft.ts'
import type { HeaderDraft } from '../../words/resend/message.ts'
import { HeaderKey } from '../record-detail.tsx'
import { DraftEditor } from './draft-editor.tsx'

export function HeaderEditor(props: {
  readonly headers: readonly HeaderDraft[]
  readonly onChange: (headers: readonly HeaderDraft[]) => void
}) {
  const { headers, onChange } = props
  const list = useRef<HTMLFieldSetElement>(null)
  const addButton = useRef<HTMLButtonElement>(null)
  const isAdding = useRef(false)
  useLayoutEffect(() => {
    if (isAdding.current) list.current?.querySelector<HTMLElement>('.draft:last-of-type input')?.focus()
    isAdding.current = false
  })
  const add = (): void => {
    isAdding.current = true
    onChange([...headers, { id: (headers.at(-1)?.id ?? 0) + 1, name: '', value: opened(draftOf({ text: '' })) }])
  }
  const remove = (i: number): void => {
    addButton.current?.focus({ preventScroll: true })
    onChange(headers.toSpliced(i, 1))
  }
  return (
    <fieldset ref={list} class="drafts">
      <legend>Headers</legend>
      {headers.map((header, i) => (
        <DraftEditor
          key={header.id}
          noun={`value of header ${i + 1}`}
          title={
            <Name header={header} number={i + 1} onChange={(name) => onChange(headers.with(i, { ...header, name }))} />
          }
          draft={header.value}
          onChange={(value) => onChange(headers.with(i, withValue(header, value)))}
        >
          <button type="button" aria-label={`Remove header ${i + 1}`} onClick={() => remove(i)}>
            Remove
          </button>
        </DraftEditor>
      ))}
      <button ref={addButton} type="button" onClick={add}>
        Add header
      </button>
    </fieldset>
  )
}

/** Reverting the value reverts the name too. */
function withValue(header: HeaderDraft, value: Draft): HeaderDraft {
  return { ...header, value, name: value.edit === undefined ? (header.storedName ?? header.name) : header.name }
}

function Name(props: {
  readonly header: HeaderDraft
  readonly number: number
  readonly onChange: (name: string) => void
}) {
  const { name, nameBase64, value } = props.header
  // An input cannot hold line breaks, or bytes that are not text.
  if (value.edit === undefined || nameBase64 !== undefined || /[\r\n]/.test(name)) {
    return <HeaderKey name={name} base64={nameBase64} />
  }
  return (
    <input
      aria-label={`Name of header ${props.number}`}
      placeholder="Name"
      spellcheck={false}
      value={name}
      onInput={(event) => props.onChange(event.currentTarget.value)}
    />
  )
}
