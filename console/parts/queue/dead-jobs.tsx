// The dead letters of a share group that were not redriven, and the dialog that previews and sends them.

import type { ComponentChildren } from 'preact'
import { useState } from 'preact/hooks'
import { ApiError, partialResultOf } from '../../api/client.ts'
import type { DeadLetterRow, DeadLetters, RedrivePreview } from '../../api/types.ts'
import { useApp } from '../../live/app.ts'
import { href } from '../../live/route.ts'
import { type ApiQueryResult, useApiQuery } from '../../live/use-api-query.ts'
import { count, formatDateTime, pluralize } from '../../words/format.ts'
import { escapeInvisibleCharacters } from '../../words/visible.ts'
import { Field, FormDialog } from '../dialog.tsx'
import { Panel } from '../page.tsx'
import { type Column, SortedTable } from '../sorting.tsx'
import { EmptyPlaceholder, QueryResultView, WarningBanner } from '../state.tsx'
import { bytesColumn, deadLetterKey, originalColumn } from './job-cells.tsx'

const COLUMNS: readonly Column<DeadLetterRow>[] = [
  {
    title: 'Failed at',
    value: (row) => row.timestampMs,
    show: (row) => <span class="excerpt">{formatDateTime(row.timestampMs)}</span>,
  },
  originalColumn,
  bytesColumn('Key', (row) => row.key, true),
  bytesColumn('Value', (row) => row.value),
  { title: 'Attempts', value: (row) => row.deliveryCount, number: true, minor: true },
  {
    title: 'Error',
    value: (row) => row.reason,
    show: ({ reason }) => <bdi class="job-error">{escapeInvisibleCharacters(reason ?? '')}</bdi>,
  },
]

/** Long, because counting reads the dead letters. */
const REFRESH_MS = 5000

/** `from` is needed if the group's queues have several dead-letter topics. */
export function useDeadJobs(id: string, from: string | undefined): ApiQueryResult<DeadLetters> {
  return useApiQuery(
    JSON.stringify([id, from]),
    (api, signal) =>
      api.get('/groups/{id}/dead-letters', { id, from }, signal).catch((error: unknown) => {
        // The broker creates a queue's dead-letter topic at its first dead letter.
        if (from === undefined || !(error instanceof ApiError) || error.status !== 404) throw error
        return { topic: null, count: 0, isComplete: true, letters: [] }
      }),
    REFRESH_MS,
  )
}

const OUTCOMES = { original: 'is sent', copy: 'its copy is sent', duplicate: 'a duplicate, skipped', failed: 'stays' }

const PREVIEW_COLUMNS: readonly Column<RedrivePreview['letters'][number]>[] = [
  originalColumn,
  bytesColumn('Value', (row) => row.value),
  {
    title: 'Result',
    value: ({ outcome, message }) =>
      OUTCOMES[outcome] + (message === undefined ? '' : `: ${escapeInvisibleCharacters(message)}`),
  },
]

export function DeadJobs({
  id,
  dead,
  children,
}: {
  readonly id: string
  readonly children?: ComponentChildren
  readonly dead: ApiQueryResult<DeadLetters>
}) {
  const [isOpen, setOpen] = useState(false)
  const { topic = null, count: total = 0, letters = [] } = dead.data ?? {}
  const note = topic !== null && (
    <>
      <span>
        {letters.length < total && `the first ${count(letters.length)} `}in{' '}
        <a href={href(['messages', topic])}>{topic}</a>
      </span>
      <button type="button" disabled={total === 0 && dead.data?.isComplete} onClick={() => setOpen(true)}>
        Redrive
      </button>
    </>
  )
  return (
    <Panel
      title="Dead jobs"
      note={
        <>
          {children}
          {note}
        </>
      }
    >
      <QueryResultView answer={dead}>
        {({ isComplete }) =>
          letters.length > 0 ? (
            <SortedTable label="Dead jobs" columns={COLUMNS} rows={letters} keyOf={deadLetterKey} />
          ) : (
            <EmptyPlaceholder title={isComplete ? 'No dead jobs' : 'No dead jobs in the part that was read'}>
              {topic === null
                ? 'The group names no dead-letter topic, or that topic does not exist yet.'
                : 'Jobs that are rejected or run out of attempts appear here.'}
            </EmptyPlaceholder>
          )
        }
      </QueryResultView>
      {isOpen && topic !== null && (
        <RedriveDialog id={id} topic={topic} onDone={dead.again} onClose={() => setOpen(false)} />
      )}
    </Panel>
  )
}

const sentBy = ({ original, copy }: RedrivePreview): number => original + copy

function RedriveDialog(props: {
  readonly id: string
  readonly topic: string
  readonly onDone: () => void
  readonly onClose: () => void
}) {
  const { id, onDone, onClose } = props
  const { api, done } = useApp()
  const [typed, setTyped] = useState({ where: '', to: '' })
  // A preview reads the dead letters and their originals, so it does not follow every keystroke.
  const [previewed, setPreviewed] = useState(typed)
  const [allGroups, setAllGroups] = useState(false)
  const request = {
    id,
    from: props.topic,
    ...(previewed.where && { where: [previewed.where] }),
    ...(previewed.to && { to: previewed.to }),
    ...(allGroups && { allGroups }),
  }
  const preview = useApiQuery(JSON.stringify(request), (asked, signal) =>
    asked.send('POST', '/groups/{id}/redrive', { ...request, execute: false }, signal),
  )
  const isCurrent = typed.where === previewed.where && typed.to === previewed.to
  const act = async (): Promise<void> => {
    if (!isCurrent) return
    const { from, until } = preview.data!
    let sent = 0
    try {
      for (;;) {
        const result = await partialResultOf(
          api.send('POST', '/groups/{id}/redrive', { ...request, from, until, execute: true }),
        )
        sent += sentBy(result)
        const failed = result.failed > 0 ? ` ${count(result.failed)} could not be sent.` : ''
        if (result.isComplete) return done.say(`Redrove ${pluralize(sent, 'job')}.${failed}`)
        if (sentBy(result) + result.duplicate > 0) continue
        throw new ApiError(
          0,
          'OTHER',
          `Stopped after ${pluralize(sent, 'job')}. Use "chronik group redrive" for the rest.`,
        )
      }
    } finally {
      onDone()
    }
  }
  const input = (name: keyof typeof typed, placeholder: string) => (
    <input
      value={typed[name]}
      placeholder={placeholder}
      onInput={(event) => setTyped({ ...typed, [name]: event.currentTarget.value })}
      onKeyDown={(event) => event.key === 'Enter' && (event.preventDefault(), setPreviewed(typed))}
    />
  )
  const { data } = preview
  return (
    <FormDialog
      title={`Redrive dead jobs of ${escapeInvisibleCharacters(id)}`}
      action="Redrive"
      wide
      ready={isCurrent && data !== undefined && (sentBy(data) > 0 || !data.isComplete)}
      input={previewed}
      act={act}
      otherAction={
        <button type="button" disabled={isCurrent} onClick={() => setPreviewed(typed)}>
          Preview
        </button>
      }
      onClose={onClose}
    >
      <Field label="Only where">{input('where', 'every job, or a condition such as customer.id=7')}</Field>
      <Field label="Send to">{input('to', 'the topic that each job came from')}</Field>
      <label class="check">
        <input type="checkbox" checked={allGroups} onChange={(event) => setAllGroups(event.currentTarget.checked)} />
        Let all groups of the topic run the jobs again
      </label>
      <QueryResultView answer={preview}>{(shown) => <Preview preview={shown} />}</QueryResultView>
    </FormDialog>
  )
}

function Preview({ preview }: { readonly preview: RedrivePreview }) {
  const { isComplete, failed, filtered, letters, warnings } = preview
  return (
    <>
      <p>
        {isComplete ? '' : 'At least '}
        {pluralize(sentBy(preview), 'job')} will be sent.
        {filtered > 0 && ` ${pluralize(filtered, 'job does', 'jobs do')} not meet the condition.`}
        {failed > 0 && ` ${pluralize(failed, 'job')} cannot be sent.`}
      </p>
      {warnings.map((warning) => (
        <WarningBanner key={warning}>{escapeInvisibleCharacters(warning)}</WarningBanner>
      ))}
      {letters.length > 0 && (
        <SortedTable label="Preview" columns={PREVIEW_COLUMNS} rows={letters} keyOf={deadLetterKey} />
      )}
    </>
  )
}
