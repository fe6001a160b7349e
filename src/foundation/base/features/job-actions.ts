// What nodes and clients share about an operator's view of started jobs, and the actions on them (decision 0255).

/** A `failing` job has failed for good, and waits for its dead letter. */
export type StartedState = 'active' | 'retrying' | 'failing'

/** A job that a share group has received and not finished. */
export interface StartedJob {
  readonly offset: number
  readonly state: StartedState
  readonly deliveryCount: number
  /** Empty unless the job is active. */
  readonly memberId: string
  /** When its lock or its back-off ends, on the wall clock. */
  readonly dueAtMs: number
  /** Why its last attempt failed. Empty if that is not known. */
  readonly error: string
  /** The jobs that wait for it because they have its key, as far as the leader has read. */
  readonly behind: number
}

/** The most jobs in each list of a response. */
export const STARTED_JOBS_LISTED_MAX = 100

/** `retry` ends a job's back-off. `give-up` fails it for good, as a worker's rejection does. */
export const JOB_ACTIONS = ['retry', 'give-up'] as const
export type JobAction = (typeof JOB_ACTIONS)[number]

/** `done`, or else the state that kept the action from applying. */
export const JOB_ACTION_OUTCOMES = ['done', 'waiting', 'active', 'finished', 'not-found'] as const
export type JobActionOutcome = (typeof JOB_ACTION_OUTCOMES)[number]

const OUTCOME_TEXTS: Readonly<Record<Exclude<JobActionOutcome, 'done'>, string>> = {
  waiting: 'waits for its first attempt, or for an earlier job with its key',
  active: 'is running',
  finished: 'has already finished',
  'not-found': 'is not in the queue',
}

/** Continues a sentence whose subject is the job. */
export function jobActionText(action: JobAction, outcome: JobActionOutcome): string {
  if (outcome !== 'done') return OUTCOME_TEXTS[outcome]
  return action === 'retry' ? 'is due now' : 'is given up'
}
