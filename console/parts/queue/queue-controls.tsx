// The dialogs that pause or resume a queue, and that retry, give up or cancel one of its jobs.

import { useState } from 'preact/hooks'
import { jobActionText } from '#foundation/base/features/job-actions.ts'
import type { Api } from '../../api/client.ts'
import type { QueueJob, QueueStatus } from '../../api/types.ts'
import { useApp } from '../../live/app.ts'
import { formatDateTime } from '../../words/format.ts'
import { FormDialog } from '../dialog.tsx'
import { excerptOf } from './job-cells.tsx'
import { type JobActionName, jobLabelOf } from './job-table.tsx'

const CANCEL_OUTCOMES = {
  cancelled: 'is cancelled',
  active: 'is running',
  finished: 'had already finished',
  'not-found': 'is not in the queue',
  unknown: 'is cancelled if it was pending',
  'was-due': 'is cancelled, but it was already due, so it may have been delivered',
  'not-pending': 'was no longer pending',
}

export function PauseButton(props: { readonly name: string; readonly isPaused: boolean; readonly onDone: () => void }) {
  const { api, done } = useApp()
  const { name, isPaused, onDone } = props
  // The dialog keeps its action if somebody else pauses the queue meanwhile.
  const [action, setAction] = useState<'Pause' | 'Resume'>()
  const offered = isPaused ? 'Resume' : 'Pause'
  const act = async (): Promise<void> => {
    await api.request('POST', `/queues/${name}/${action === 'Pause' ? 'pause' : 'resume'}`, {})
    done.say(`Queue ${name} is ${action === 'Pause' ? 'paused' : 'resumed'}.`)
    onDone()
  }
  return (
    <>
      <button type="button" onClick={() => setAction(offered)}>
        {offered}
      </button>
      {action && (
        <FormDialog
          title={`${action} queue ${name}?`}
          action={`${action} the queue`}
          act={act}
          onClose={() => setAction(undefined)}
        >
          <p>
            {action === 'Pause'
              ? 'No worker of any group will get a job. Running jobs go on, and new jobs are stored.'
              : 'The workers of all its groups will get jobs again.'}
          </p>
        </FormDialog>
      )}
    </>
  )
}

interface Question {
  readonly title: string
  readonly submit: string
  readonly effect: string
  /** Resolves with the end of a sentence whose subject is the job. */
  readonly send: (api: Api) => Promise<string>
}

function questionOf(action: Exclude<JobActionName, 'Redrive'>, job: QueueJob, { topic, group }: QueueStatus): Question {
  const [label, { schedule }] = [jobLabelOf(job), job]
  const place = { id: group, topic, partition: job.partition!, offset: job.offset! }
  const includeActive = job.state === 'active'
  if (action === 'Retry now') {
    return {
      title: `Retry job ${label} now?`,
      submit: 'Retry now',
      effect: 'Its back-off ends, and the next free worker gets it. The attempt counts as any other.',
      send: async (api) => jobActionText('retry', (await api.send('POST', '/groups/{id}/jobs/retry', place)).result),
    }
  }
  if (action === 'Give up') {
    return {
      title: `Give up job ${label}?`,
      submit: 'Give up',
      effect:
        'It fails for good, whatever attempts it has left, and the later jobs with its key go on. If the group has a ' +
        `dead-letter topic, you can redrive it.${includeActive ? ' Its worker may still finish its work.' : ''}`,
      send: async (api) =>
        jobActionText(
          'give-up',
          (await api.send('POST', '/groups/{id}/jobs/give-up', { ...place, includeActive })).result,
        ),
    }
  }
  const cancel = (api: Api) =>
    schedule
      ? api.send('POST', '/topics/{name}/schedules/cancel', { name: schedule.topic, id: schedule.id! })
      : api.send('POST', '/groups/{id}/jobs/cancel', place)
  const keyClause = job.key === null ? '' : `has the key ${excerptOf(job.key)}, and `
  return {
    title: `Cancel job ${label}?`,
    submit: 'Cancel the job',
    effect: schedule
      ? `It ${keyClause}is due at ${formatDateTime(job.timeMs)}. ` +
        `No group of ${topic} will get it${schedule.repeat ? ', and it will not repeat' : ''}.`
      : 'This group will not get it again, and writes no dead letter. A worker that is running it may still finish its work.',
    send: async (api) => CANCEL_OUTCOMES[(await cancel(api)).result],
  }
}

export function JobDialog(props: {
  readonly action: Exclude<JobActionName, 'Redrive'>
  readonly job: QueueJob
  readonly status: QueueStatus
  readonly onDone: () => void
  readonly onClose: () => void
}) {
  const { api, done } = useApp()
  const { action, job } = props
  const { title, submit, effect, send } = questionOf(action, job, props.status)
  const act = async (): Promise<void> => {
    done.say(`Job ${jobLabelOf(job)} ${await send(api)}.`)
    props.onDone()
  }
  return (
    <FormDialog
      title={title}
      action={submit}
      closeLabel="Keep it"
      danger={action !== 'Retry now'}
      act={act}
      onClose={props.onClose}
    >
      <p>{effect}</p>
    </FormDialog>
  )
}
