// Shows a stored key, value or header value in one line, and edits it on request.

import type { ComponentChildren } from 'preact'
import { useEffect, useRef } from 'preact/hooks'
import {
  type Draft,
  type DraftEncoding,
  opened,
  ownSchemaOf,
  type SchemaChoice,
  withEncoding,
} from '../../words/resend/draft.ts'
import { decodedOrRaw } from '../../words/data.ts'
import { FORMAT_NAMES } from '../formats.tsx'
import { DataPreview } from '../record-table.tsx'

const ROWS_MAX = 10

export function DraftEditor(props: {
  /** What is edited, in lower case, such as `value of header 2`. */
  readonly noun: string
  readonly title: ComponentChildren
  readonly draft: Draft
  readonly topicSchema?: SchemaChoice | undefined
  readonly onChange: (draft: Draft) => void
  /** Further buttons. */
  readonly children?: ComponentChildren
}) {
  const { noun, draft, topicSchema, onChange } = props
  const { edit } = draft
  const area = useRef<HTMLTextAreaElement>(null)
  useEffect(() => {
    // A new header opens with its name focused.
    if (document.activeElement instanceof HTMLInputElement) return
    area.current?.setSelectionRange(0, 0)
    area.current?.focus()
  }, [edit === undefined])
  return (
    <div class="draft">
      <div class="draft-title">{props.title}</div>
      {edit === undefined ? (
        <span class="preview">
          <DataPreview data={decodedOrRaw(draft.stored, draft.decoded)} />
        </span>
      ) : (
        <select
          aria-label={`Encoding of ${noun}`}
          value={edit.encoding}
          onChange={(event) => onChange(withEncoding(draft, event.currentTarget.value as DraftEncoding))}
        >
          {[...encodingsOf(draft, topicSchema)].map(([encoding, name]) => (
            <option key={encoding} value={encoding}>
              {name}
            </option>
          ))}
        </select>
      )}
      <div class="draft-actions">
        <button
          type="button"
          aria-label={`${edit === undefined ? 'Edit' : 'Revert'} ${noun}`}
          onClick={() => onChange(edit === undefined ? opened(draft) : { ...draft, edit: undefined })}
        >
          {edit === undefined ? 'Edit' : 'Revert'}
        </button>
        {props.children}
      </div>
      {edit !== undefined && edit.encoding !== 'null' && (
        <textarea
          ref={area}
          aria-label={`New ${noun}`}
          placeholder="empty"
          spellcheck={false}
          rows={Math.max(edit.text.split('\n', ROWS_MAX).length, Math.min(Math.ceil(edit.text.length / 60), ROWS_MAX))}
          value={edit.text}
          onInput={(event) => onChange({ ...draft, edit: { ...edit, text: event.currentTarget.value } })}
        />
      )}
    </div>
  )
}

function encodingsOf(draft: Draft, topicSchema: SchemaChoice | undefined): ReadonlyMap<DraftEncoding, string> {
  const own = ownSchemaOf(draft)
  const encodings = new Map<DraftEncoding, string>()
  if (own !== undefined) encodings.set('own-schema', `JSON, with ${own.subject} version ${own.version}`)
  if (topicSchema !== undefined || draft.edit?.encoding === 'topic-schema') {
    encodings.set('topic-schema', `JSON, with the latest ${topicSchema?.subject ?? 'schema of the topic'}`)
  }
  for (const format of [draft.decoded?.format ?? 'string', 'string', 'hex'] as const) {
    encodings.set(format, FORMAT_NAMES[format])
  }
  return encodings.set('null', 'null')
}
