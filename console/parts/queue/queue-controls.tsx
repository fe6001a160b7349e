// The dialogs that pause or resume a queue, and that cancel a job in it.

import { useState } from 'preact/hooks'
import type { QueueRow } from '../../api/types.ts'
import { useApp } from '../../live/app.ts'
import { FormDialog } from '../dialog.tsx'

const OUTCOMES = {
  cancelled: 'is cancelled',
  active: 'is running',
  finished: 'had already finished',
  'not-found': 'is not in the queue',
}

export function PauseButton({ queue, onDone }: { readonly queue: QueueRow; readonly onDone: () => void }) {
  const { api, done } = useApp()
  const { topic: name } = queue
  // The dialog keeps its action if somebody else pauses the queue meanwhile.
  const [action, setAction] = useState<'Pause' | 'Resume'>()
  const offered = queue.paused ? 'Resume' : 'Pause'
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

export function CancelJobDialog(props: {
  readonly id: string
  readonly job: { readonly topic: string; readonly partition: number; readonly offset: number }
  readonly label: string
  readonly onDone: () => void
  readonly onClose: () => void
}) {
  const { api, done } = useApp()
  const { id, job, label } = props
  const act = async (): Promise<void> => {
    const { topic, partition, offset } = job
    const { result } = await api.send('POST', '/groups/{id}/jobs/cancel', { id, topic, partition, offset })
    done.say(`Job ${label} ${OUTCOMES[result]}.`)
    props.onDone()
  }
  return (
    <FormDialog
      title={`Cancel job ${label}?`}
      action="Cancel the job"
      closeLabel="Keep it"
      danger
      act={act}
      onClose={props.onClose}
    >
      <p>
        This group will not get it again, and writes no dead letter. A worker that is running it may still finish its
        work.
      </p>
    </FormDialog>
  )
}
