// The states by which the command line, the HTTP API and the console count and list a queue's jobs (decision 0255).

/** `repeating` is a part of `scheduled`, and only a queue with results lists its `completed` jobs. */
export const QUEUE_STATES = ['waiting', 'active', 'retrying', 'scheduled', 'repeating', 'dead', 'completed'] as const
export type QueueState = (typeof QUEUE_STATES)[number]

/** The most jobs in a list of a queue's status. */
export const STATUS_JOBS_MAX = 100
/** Their keys, values, errors, progress and results are cut to this size. */
export const JOB_EXCERPT_BYTES = 1024

/** Divides a partition's lag. A `failing` job waits for its dead letter. */
export function unfinishedCountsOf(figures: Readonly<Record<'lag' | 'active' | 'retrying' | 'failing', number>>) {
  const { lag, active, retrying, failing } = figures
  return { waiting: Math.max(0, lag - active - retrying - failing), active, retrying, failing }
}

export const deadLetterWarning = (group: string, error: string): string =>
  `Group ${group} can't write its dead letters or outcomes: ${error}`

/** The value of a push endpoint's option while no process runs the endpoint. */
export const UNKNOWN_SETTING = 'unknown'

/** The value of a queue's setting, as the console and the command line show it. */
export function settingText(setting: Readonly<Record<'config' | 'groupConfig' | 'value', string>>): string {
  const { config, groupConfig, value } = setting
  if (value === '' || value === '-1') return 'none'
  return (groupConfig || config).endsWith('.ms') && value !== UNKNOWN_SETTING ? `${value} ms` : value
}
