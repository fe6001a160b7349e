// The dialog that checks a schema against a subject, and registers it.

import { useState } from 'preact/hooks'
import type { Api } from '../api/client.ts'
import { SCHEMA_TYPE_NAMES, type SchemaType, type SchemaVersion, subjectSegment } from '../api/registry.ts'
import { useApp } from '../live/app.ts'
import { href } from '../live/route.ts'
import { settled } from '../live/use-api-query.ts'
import { Field, FormDialog } from './dialog.tsx'
import { RegistryModeNotice, useRegistryMode } from './registry-mode.tsx'

interface ReferenceRow {
  readonly name: string
  readonly subject: string
  readonly version: string
}

export interface SchemaDraft {
  readonly subject: string
  readonly schemaType: SchemaType
  readonly schema: string
  readonly references: readonly ReferenceRow[]
}

export const EMPTY_DRAFT: SchemaDraft = { subject: '', schemaType: 'AVRO', schema: '', references: [] }

interface Verdict {
  readonly isGood: boolean
  readonly summary: string
  readonly details?: readonly string[]
}

const bodyOf = ({ schemaType, schema, references }: SchemaDraft) => ({
  schemaType,
  schema,
  references: references.map((reference) => ({ ...reference, version: Number(reference.version) })),
})

export function RegisterSchemaDialog(props: {
  /** If it names a subject, the dialog adds a version to that subject. */
  readonly start: SchemaDraft
  readonly onDone?: () => void
  readonly onClose: () => void
}) {
  const { api, done } = useApp()
  const [draft, setDraft] = useState(props.start)
  // The mode is read once the subject is typed in full, because each denied request is logged.
  const [entered, setEntered] = useState(draft.subject)
  const [checked, setChecked] = useState<{ readonly draft: SchemaDraft; readonly verdict?: Verdict }>()
  const change = (changed: Partial<SchemaDraft>): void => setDraft({ ...draft, ...changed })
  // A subject that the dialog was opened for exists, whatever its spelling.
  const subject = props.start.subject || draft.subject.trim()
  const mode = useRegistryMode(entered === draft.subject ? subject : '')
  const isFilled = subject !== '' && draft.schema.trim() !== ''
  const check = async (form: HTMLFormElement | null): Promise<void> => {
    if (form?.reportValidity() === false) return
    setChecked({ draft })
    const verdict = await checkSchema(api, { ...draft, subject })
    setChecked((now) => (now?.draft === draft ? { draft, verdict } : now))
  }
  const register = async (): Promise<void> => {
    setChecked(undefined)
    const path = `/subjects/${subjectSegment(subject)}/versions`
    const { version, id } = await api.sendToRegistry<SchemaVersion>('POST', path, bodyOf(draft))
    done.say(`The schema is version ${version} of ${subject}, with ID ${id}.`)
    location.hash = href(['schemas', subject], { version: String(version) })
    props.onDone?.()
  }
  const checkButton = (
    <button type="button" disabled={!isFilled} onClick={(event) => void check(event.currentTarget.form)}>
      Check
    </button>
  )
  return (
    <FormDialog
      title={props.start.subject === '' ? 'Register a schema' : `New version of ${subject}`}
      action="Register"
      wide
      ready={isFilled && mode.restricted === undefined}
      act={register}
      otherAction={checkButton}
      input={draft}
      onClose={props.onClose}
    >
      <RegistryModeNotice mode={mode} />
      <div class="columns">
        {props.start.subject === '' && (
          <Field label="Subject" help="Serializers use TOPIC-value and TOPIC-key.">
            <input
              required
              autofocus
              autocomplete="off"
              spellcheck={false}
              value={draft.subject}
              onInput={(event) => change({ subject: event.currentTarget.value })}
              onBlur={(event) => setEntered(event.currentTarget.value)}
            />
          </Field>
        )}
        <FormatField value={draft.schemaType} onChange={(schemaType) => change({ schemaType })} />
      </div>
      <Field label="Schema">
        <textarea
          required
          rows={12}
          spellcheck={false}
          value={draft.schema}
          onInput={(event) => change({ schema: event.currentTarget.value })}
        />
      </Field>
      <References rows={draft.references} onChange={(references) => change({ references })} />
      {checked?.draft === draft && <CheckResult verdict={checked.verdict} />}
    </FormDialog>
  )
}

async function checkSchema(api: Api, draft: SchemaDraft): Promise<Verdict> {
  const { subject } = draft
  const versions = `/subjects/${subjectSegment(subject)}/versions`
  const result = await settled(
    api.sendToRegistry<{ messages: string[] }>('POST', `/compatibility${versions}?verbose=true`, bodyOf(draft)),
  )
  if ('error' in result) return { isGood: false, summary: result.error.message }
  const details = result.data.messages
  if (details.length > 0) return { isGood: false, summary: `${subject} would refuse the schema:`, details }
  // A mistyped subject has no versions and accepts any schema.
  const known = await settled(api.registry(versions, { limit: 1 }))
  const isNew = 'error' in known && known.error.status === 404
  return {
    isGood: true,
    summary: isNew
      ? `The schema is valid. ${subject} has no versions to compare it with.`
      : `The schema is compatible with ${subject}.`,
  }
}

function CheckResult({ verdict }: { readonly verdict: Verdict | undefined }) {
  return (
    <div class={`check-result ${verdict === undefined ? '' : verdict.isGood ? 'good' : 'bad'}`} role="status">
      <p>{verdict?.summary ?? 'Checking…'}</p>
      {verdict?.details && (
        <ul tabIndex={0}>
          {verdict.details.map((line, i) => (
            <li key={i}>{line}</li>
          ))}
        </ul>
      )}
    </div>
  )
}

function FormatField(props: { readonly value: SchemaType; readonly onChange: (type: SchemaType) => void }) {
  return (
    <Field label="Format">
      <select value={props.value} onChange={(event) => props.onChange(event.currentTarget.value as SchemaType)}>
        {Object.entries(SCHEMA_TYPE_NAMES).map(([type, name]) => (
          <option key={type} value={type}>
            {name}
          </option>
        ))}
      </select>
    </Field>
  )
}

const REFERENCE_INPUTS = [
  { part: 'name', label: 'Name', hint: 'Type, import or $ref' },
  { part: 'subject', label: 'Subject', hint: 'Subject' },
  { part: 'version', label: 'Version', hint: 'Version', pattern: '[1-9][0-9]*' },
] as const

function References(props: {
  readonly rows: readonly ReferenceRow[]
  readonly onChange: (rows: readonly ReferenceRow[]) => void
}) {
  const { rows, onChange } = props
  return (
    <fieldset class="pairs references">
      <legend>References</legend>
      {rows.map((row, i) => (
        <div key={i}>
          {REFERENCE_INPUTS.map(({ part, label, hint, ...constraint }) => (
            <input
              key={part}
              required
              aria-label={`${label} of reference ${i + 1}`}
              placeholder={hint}
              spellcheck={false}
              value={row[part]}
              onInput={(event) => onChange(rows.with(i, { ...row, [part]: event.currentTarget.value }))}
              {...constraint}
            />
          ))}
          <button type="button" aria-label={`Remove reference ${i + 1}`} onClick={() => onChange(rows.toSpliced(i, 1))}>
            Remove
          </button>
        </div>
      ))}
      <button type="button" onClick={() => onChange([...rows, { name: '', subject: '', version: '1' }])}>
        Add reference
      </button>
    </fieldset>
  )
}
