// The dialog that previews and redrives the dead jobs of a queue, or one of them.

import { useState } from 'preact/hooks'
import { ApiError, partialResultOf } from '../../api/client.ts'
import type { QueueJob, QueueStatus, RedrivePreview } from '../../api/types.ts'
import { useApp } from '../../live/app.ts'
import { useApiQuery } from '../../live/use-api-query.ts'
import { count, pluralize } from '../../words/format.ts'
import { escapeInvisibleCharacters } from '../../words/visible.ts'
import { Field, FormDialog } from '../dialog.tsx'
import { type Column, SortedTable } from '../sorting.tsx'
import { QueryResultView, WarningBanner } from '../state.tsx'
import { bytesColumn } from './job-cells.tsx'
import { jobLabelOf } from './job-table.tsx'

type Letter = RedrivePreview['letters'][number]

const OUTCOMES = { original: 'is sent', copy: 'its copy is sent', duplicate: 'a duplicate, skipped', failed: 'stays' }

const PREVIEW_COLUMNS: readonly Column<Letter>[] = [
  { title: 'Job', value: ({ original }) => original && `${original.partition}:${original.offset}` },
  bytesColumn('Value', (row) => row.value),
  {
    title: 'Result',
    value: ({ outcome, message }) =>
      OUTCOMES[outcome] + (message === undefined ? '' : `: ${escapeInvisibleCharacters(message)}`),
  },
]

const sentBy = ({ original, copy }: RedrivePreview): number => original + copy

export function RedriveDialog(props: {
  readonly status: QueueStatus
  /** Without it, the dialog covers all dead jobs. */
  readonly job: QueueJob | undefined
  readonly onDone: () => void
  readonly onClose: () => void
}) {
  const { status, job, onDone, onClose } = props
  const { api, done } = useApp()
  const [typed, setTyped] = useState({ where: '', to: '' })
  // A preview reads the dead letters and their originals, so it does not follow every keystroke.
  const [previewed, setPreviewed] = useState(typed)
  const [allGroups, setAllGroups] = useState(false)
  const request = {
    id: status.group,
    from: status.deadLetterTopic!,
    topic: status.topic,
    ...(job && { jobs: [{ partition: job.partition!, offset: job.offset! }] }),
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
        if (result.isComplete || (job && sent > 0)) return done.say(`Redrove ${pluralize(sent, 'job')}.${failed}`)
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
      title={job ? `Redrive job ${jobLabelOf(job)}?` : `Redrive the dead jobs of ${status.topic}`}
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
      {!job && <Field label="Only where">{input('where', 'every job, or a condition such as customer.id=7')}</Field>}
      <Field label="Send to">{input('to', status.topic)}</Field>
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
        <SortedTable
          label="Preview"
          columns={PREVIEW_COLUMNS}
          rows={letters}
          keyOf={({ partition, offset }) => `${partition}:${offset}`}
        />
      )}
    </>
  )
}
