// Sends a stored message again: as it is or edited, to its own topic or another one.

import { useState } from 'preact/hooks'
import { type Api, ApiError, invalidInputError, partialResultOf } from '../../api/client.ts'
import type { RecordRow } from '../../api/types.ts'
import { useApp } from '../../live/app.ts'
import type { RecordSearch } from '../../live/records.ts'
import { count } from '../../words/format.ts'
import { isEdited } from '../../words/resend/draft.ts'
import {
  editedParts,
  type MessageDraft,
  messageDraftOf,
  PARTS,
  produceBodyOf,
  type TopicSchemas,
} from '../../words/resend/message.ts'
import { type ResendNote, resendNotes } from '../../words/resend/notes.ts'
import { Field, FormDialog, MAY_BE_STORED } from '../dialog.tsx'
import { KEY_OR_VALUE_LABELS } from '../formats.tsx'
import { PartitionOptions } from '../partition-select.tsx'
import { WarningBanner } from '../state.tsx'
import { DraftEditor } from './draft-editor.tsx'
import { HeaderEditor } from './header-editor.tsx'
import { type Target, useTarget } from './target.ts'

const TOPIC_NAME_LENGTH_MAX = 249
const MAY_BE_ABORTED =
  'This message may belong to an open or aborted transaction. Every consumer will receive the copy.'

export function ResendDialog(props: {
  readonly search: RecordSearch
  readonly record: RecordRow
  readonly onSent: (topic: string) => void
  readonly onClose: () => void
}) {
  const { search, record } = props
  const { api, done } = useApp()
  const [typed, setTyped] = useState(search.topic)
  const [chosen, setChosen] = useState<string>()
  const [draft, setDraft] = useState(() => messageDraftOf(record))
  const name = typed.trim()
  const { data: target, error, again } = useTarget(name)
  const { topic, schemas = {} } = target ?? {}
  // The original's producer may hash keys differently from the node, so only its partition keeps the messages of a key
  // in order.
  const partition = chosen ?? (name === search.topic && !isEdited(draft.key) ? String(record.partition) : '')
  const problem = error?.message ?? (target && targetProblem(name, target))
  const notes: readonly ResendNote[] = [
    ...(search.isolation === '' ? [] : [{ text: MAY_BE_ABORTED }]),
    ...(topic === undefined || topic.internal ? [] : resendNotes(draft, topic, schemas)),
  ]
  const retarget = (text: string): void => {
    setTyped(text)
    setChosen(undefined)
  }
  const send = async (): Promise<void> => {
    const body = produceBodyOf(draft, { partition: partition === '' ? undefined : Number(partition), schemas })
    if (typeof body === 'string') throw invalidInputError(body)
    done.say(await produce(api, name, body))
    props.onSent(name)
  }
  return (
    <FormDialog
      ifOutcomeUnknown={MAY_BE_STORED}
      title="Send message again"
      action="Send"
      wide
      ready={topic !== undefined && problem === undefined}
      act={send}
      onClose={props.onClose}
    >
      <p class="quiet">
        From {search.topic}, partition {record.partition}, offset {count(record.offset)}. The copy gets a new timestamp.
      </p>
      <div class="columns">
        <TopicField value={typed} suggestions={target?.suggestions ?? []} onChange={retarget} />
        <Field label="Partition">
          <PartitionOptions count={topic?.partitions ?? 0} none="Automatic" value={partition} onChange={setChosen} />
        </Field>
      </div>
      {problem !== undefined && (
        <p class="problem" role="status">
          {problem}{' '}
          {error !== undefined && error.status !== 404 && (
            <button type="button" onClick={again}>
              Try again
            </button>
          )}
        </p>
      )}
      <MessageEditor draft={draft} schemas={schemas} onChange={setDraft} />
      {notes.map((note) => (
        <Note key={note.text} note={note} draft={draft} onChange={setDraft} />
      ))}
      <p class="quiet" role="status">
        {summaryOf(editedParts(draft, record.headers))}
      </p>
    </FormDialog>
  )
}

function TopicField(props: {
  readonly value: string
  readonly suggestions: readonly string[]
  readonly onChange: (value: string) => void
}) {
  return (
    <Field label="To topic">
      <input
        autofocus
        list="resend-topics"
        autocomplete="off"
        spellcheck={false}
        maxLength={TOPIC_NAME_LENGTH_MAX}
        value={props.value}
        onInput={(event) => props.onChange(event.currentTarget.value)}
      />
      <datalist id="resend-topics">
        {props.suggestions.map((suggestion) => (
          <option key={suggestion} value={suggestion} />
        ))}
      </datalist>
    </Field>
  )
}

function MessageEditor(props: {
  readonly draft: MessageDraft
  readonly schemas: TopicSchemas
  readonly onChange: (draft: MessageDraft) => void
}) {
  const { draft, schemas, onChange } = props
  return (
    <>
      <div class="drafts">
        {PARTS.map((part) => (
          <DraftEditor
            key={part}
            noun={part}
            title={<b>{KEY_OR_VALUE_LABELS[part]}</b>}
            draft={draft[part]}
            topicSchema={schemas[part]}
            onChange={(changed) => onChange({ ...draft, [part]: changed })}
          />
        ))}
      </div>
      <HeaderEditor headers={draft.headers} onChange={(headers) => onChange({ ...draft, headers })} />
    </>
  )
}

function targetProblem(name: string, { topic }: Target): string | undefined {
  if (name === '') return 'Enter the name of a topic.'
  if (topic === undefined) return `There is no topic ${name}, or you are not authorized to describe it.`
  return topic.internal ? `Only the cluster writes to the internal topic ${name}. Enter another topic.` : undefined
}

function summaryOf(edited: readonly string[]): string {
  if (edited.length === 0) return 'Not edited: the whole key, value and headers are sent byte for byte.'
  return `Edited: ${edited.join(', ')}.${edited.length < 3 ? ' The rest is sent byte for byte.' : ''}`
}

function Note(props: {
  readonly note: ResendNote
  readonly draft: MessageDraft
  readonly onChange: (draft: MessageDraft) => void
}) {
  const { note, draft, onChange } = props
  const remove = (names: RegExp): void =>
    onChange({ ...draft, headers: draft.headers.filter(({ name }) => !names.test(name)) })
  const { headers } = note
  return (
    <WarningBanner>
      {note.text}{' '}
      {headers !== undefined && (
        <button type="button" onClick={() => remove(headers)}>
          Remove these headers
        </button>
      )}
    </WarningBanner>
  )
}

/** Returns the confirmation. Throws ApiError unless the message is certainly stored. */
async function produce(
  api: Api,
  name: string,
  body: Exclude<ReturnType<typeof produceBodyOf>, string>,
): Promise<string> {
  const { results } = await partialResultOf(api.send('POST', '/topics/{name}/records/batch', { name, ...body }))
  const { status, partition, offset, code = 'OTHER', message } = results[0]!
  if (status === 'unknown') throw new ApiError(504, code, message ?? code)
  if (status === 'refused') throw new ApiError(400, code, `Not sent: ${message}`)
  return `Sent to ${name}, partition ${partition}, offset ${offset}.`
}
