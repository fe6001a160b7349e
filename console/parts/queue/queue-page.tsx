// The page of one queue for one share group: its counts, blocked keys, jobs and settings. All come from one response, so
// they agree with each other and with `chronik queue describe`.

import { useEffect, useRef, useState } from 'preact/hooks'
import type { GroupVerdict } from '#foundation/base/features/group-progress.ts'
import { QUEUE_STATES, type QueueState } from '#foundation/base/features/queue-states.ts'
import type { QueueJob, QueueRow, QueueStatus } from '../../api/types.ts'
import { changeQuery, href } from '../../live/route.ts'
import { useApiQuery } from '../../live/use-api-query.ts'
import { count, pluralize } from '../../words/format.ts'
import { escapeInvisibleCharacters } from '../../words/visible.ts'
import { ClientSuppliedName } from '../name.tsx'
import { Page, Panel } from '../page.tsx'
import { EmptyPlaceholder, QueryResultView } from '../state.tsx'
import { atLeast, JobWarnings } from './job-cells.tsx'
import { type JobActionName, JobTable } from './job-table.tsx'
import { JobDialog, PauseButton } from './queue-controls.tsx'
import { QueueSettings } from './queue-settings.tsx'
import { QueueMark } from './queue-table.tsx'
import { RedriveDialog } from './redrive-dialog.tsx'

interface Props {
  readonly topic: string
  readonly group: string
  /** Undefined for an ordinary topic that a share group reads. */
  readonly queue: QueueRow | undefined
  readonly verdict: GroupVerdict | undefined
  readonly query: Readonly<Record<string, string>>
}

type OnAction = (action: JobActionName, job?: QueueJob) => void

const REFRESH_MS = 2000
const SHOWN_MAX = 50

/** For each state: its title, what it counts, and which of its jobs are listed. */
const STATES: Readonly<Record<QueueState, readonly [title: string, meaning: string, listed: string]>> = {
  waiting: ['Waiting', 'for a first attempt', 'newest'],
  active: ['Active', 'held by workers', 'first'],
  retrying: ['Retrying', 'after a failure', 'first'],
  scheduled: ['Scheduled', 'for later', 'next'],
  repeating: ['Repeating', 'of those scheduled', 'next'],
  dead: ['Dead', 'not redriven yet', 'oldest'],
  completed: ['Completed', 'with their results', 'newest'],
}
/** The page opens at the first of these that has jobs. */
const BY_URGENCY = ['dead', 'retrying', 'active', 'waiting', 'scheduled'] as const

export function QueuePage({ topic, group, queue, verdict, query }: Props) {
  const state = QUEUE_STATES.find((known) => known === query.state)
  const id = state === 'scheduled' || state === 'repeating' ? query.id || undefined : undefined
  // The counts stay while another list loads, and so does the keyboard's focus.
  const answer = useApiQuery(
    JSON.stringify([topic, group]),
    async (api, signal) => ({
      status: await api.get('/queues/{name}', { name: topic, group, jobs: state, id, limit: SHOWN_MAX }, signal),
      listed: `${state} ${id}`,
    }),
    REFRESH_MS,
  )
  const { data, again } = answer
  const listed = useRef(`${state} ${id}`)
  useEffect(() => {
    if (listed.current !== (listed.current = `${state} ${id}`)) again()
    if (state === undefined && data !== undefined)
      changeQuery(['queues', topic], { state: BY_URGENCY.find((urgent) => data.status.counts[urgent]) ?? 'waiting' })
  }, [topic, state, id, data, again])
  const [asked, setAsked] = useState<{ action: JobActionName; job: QueueJob | undefined; status: QueueStatus }>()
  const closing = { onDone: again, onClose: () => setAsked(undefined) }
  const isPaused = data?.status.paused ?? queue?.paused ?? false
  return (
    <Page
      title={topic}
      above={{ name: 'Queues', href: href(['queues']) }}
      actions={queue && <PauseButton name={topic} isPaused={isPaused} onDone={again} />}
    >
      <QueryResultView answer={answer}>
        {({ status }) => {
          const onAction: OnAction = (action, job) => setAsked({ action, job, status })
          const isListed = data?.listed === `${state} ${id}`
          return (
            <div class="queue-page">
              <Lead status={status} queue={queue} verdict={verdict} />
              <JobWarnings warnings={[...notesOf(status, isPaused), ...status.warnings, ...(queue?.warnings ?? [])]} />
              <BlockedKeys status={status} onAction={onAction} />
              <StateLinks status={status} state={state} hasResults={queue?.results === true} />
              {state && <Jobs status={status} state={state} id={id} isListed={isListed} onAction={onAction} />}
              <QueueSettings status={status} />
            </div>
          )
        }}
      </QueryResultView>
      {asked?.action === 'Redrive' && <RedriveDialog {...asked} {...closing} />}
      {asked?.job && asked.action !== 'Redrive' && (
        <JobDialog action={asked.action} job={asked.job} status={asked.status} {...closing} />
      )}
    </Page>
  )
}

function* notesOf({ counts: { failing } }: QueueStatus, isPaused: boolean): Iterable<string> {
  if (isPaused) yield 'This queue is paused, so its workers get no jobs'
  if (failing)
    yield `${pluralize(failing, 'failed job waits for its dead letter', 'failed jobs wait for their dead letters')}`
}

function Lead({ status, queue, verdict }: Pick<Props, 'queue' | 'verdict'> & { readonly status: QueueStatus }) {
  const { topic, group, hasStarted } = status
  const others = queue?.groups.filter(({ groupId }) => groupId !== group) ?? []
  return (
    <p class="lead">
      {hasStarted === false ? (
        `No worker of group ${escapeInvisibleCharacters(group)} has read it yet.`
      ) : (
        <>
          <QueueMark status={status} verdict={verdict} /> for group{' '}
          <a href={href(['groups', group])}>
            <ClientSuppliedName text={group} />
          </a>
          .
        </>
      )}{' '}
      {status.isQueue === false && 'This is an ordinary topic, not a queue. '}
      {others.length > 0 && 'Its other groups:'}
      {others.map(({ groupId }) => (
        <a key={groupId} class="other-group" href={href(['queues', topic], { group: groupId })}>
          <ClientSuppliedName text={groupId} />
        </a>
      ))}
    </p>
  )
}

function BlockedKeys({ status, onAction }: { readonly status: QueueStatus; readonly onAction: OnAction }) {
  const { blocking, counts } = status
  if (blocking.length === 0) return null
  const isPart = blocking.length < (counts.blockedKeys ?? 0)
  return (
    <Panel
      title="Blocked keys"
      note={isPart ? `the ${blocking.length} with the most jobs behind them` : 'their later jobs wait for a failed one'}
    >
      <JobTable label="Blocked keys" status={status} kind="blocking" jobs={blocking} onAction={onAction} />
    </Panel>
  )
}

function StateLinks(props: {
  readonly status: QueueStatus
  readonly state: QueueState | undefined
  readonly hasResults: boolean
}) {
  const { topic, group, counts, hasCountedAllDead } = props.status
  return (
    <nav class="queue-states" aria-label="States">
      {QUEUE_STATES.filter((state) => state !== 'completed' || props.hasResults).map((state) => (
        <a key={state} href={href(['queues', topic], { group, state })} aria-current={state === props.state}>
          <span>{STATES[state][0]}</span>
          <strong class={state === 'dead' && counts.dead ? 'alarming' : ''}>
            {state === 'completed' ? 'latest' : atLeast(counts[state], state !== 'dead' || hasCountedAllDead)}
          </strong>
          <small>{STATES[state][1]}</small>
        </a>
      ))}
    </nav>
  )
}

function Jobs(props: {
  readonly status: QueueStatus
  readonly state: QueueState
  readonly id: string | undefined
  /** False while the status still has the jobs of another state. */
  readonly isListed: boolean
  readonly onAction: OnAction
}) {
  const { status, state, id, isListed, onAction } = props
  const { topic, jobs, deadLetterTopic } = status
  const [title, , which] = STATES[state]
  const total = state === 'completed' ? undefined : status.counts[state]
  const note = (
    <>
      {isListed && jobs?.length === SHOWN_MAX && total !== SHOWN_MAX && (
        <span>
          the {which} {count(SHOWN_MAX)}
        </span>
      )}
      {(state === 'scheduled' || state === 'repeating') && (
        <input
          key={state}
          type="search"
          aria-label="Job ID"
          placeholder="Find by ID"
          defaultValue={id}
          onChange={(event) => changeQuery(['queues', topic], { id: event.currentTarget.value })}
        />
      )}
      {state === 'dead' && deadLetterTopic !== null && (
        <>
          <span>
            in <a href={href(['messages', deadLetterTopic])}>{deadLetterTopic}</a>
          </span>
          <button type="button" disabled={total === 0 && status.hasCountedAllDead} onClick={() => onAction('Redrive')}>
            Redrive all
          </button>
        </>
      )}
    </>
  )
  const isPartial = state === 'dead' && !status.hasCountedAllDead
  const nothing = id ? 'No pending job has this ID' : `No ${state} jobs${isPartial ? ' in the part that was read' : ''}`
  return (
    <Panel title={`${title} jobs`} note={note}>
      {!isListed ? (
        <p class="loading" role="status">
          Loading…
        </p>
      ) : jobs?.length ? (
        <JobTable label={`${title} jobs`} status={status} kind={state} jobs={jobs} onAction={onAction} />
      ) : (
        <EmptyPlaceholder title={jobs === null ? `The ${state} jobs are unknown` : nothing} />
      )}
    </Panel>
  )
}
