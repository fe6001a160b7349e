// The judge of laws R9.24 to R9.26, and R9.28: priorities, the pause, cancellations, and giving up.

import type { Problem, ProblemName } from '../../world/problems.ts'

export interface ControlledJob {
  readonly offset: number
  /** 0 if it has none. */
  readonly priority: number
  /** Infinity unless its producer got an acknowledgement. So for each of the other times, if that has not happened. */
  addedMs: number
  /** The position of its first acquisition among all, even if no worker saw it. */
  firstAcquisition: number
  acceptSentMs: number
  acceptedMs: number
  cancelSentMs: number
  cancelledMs: number
  giveUpSentMs: number
  givenUpMs: number
  /** What DescribeJob said at the end. */
  finalProgress?: string
}

export interface ControlledDelivery {
  readonly job: ControlledJob
  readonly count: number
  /** When the poll began, and when it returned. */
  readonly askedMs: number
  readonly atMs: number
  /** The position of the job's latest acquisition at `atMs`. */
  readonly acquisition: number
  /** The partition's leader epoch at `atMs`. */
  readonly epoch: number
}

/** From the end of a call that paused the queue until the start of the call that resumed it. */
export interface Pause {
  readonly fromMs: number
  readonly untilMs: number
  /** The leader epoch before the call. A later leader may not know of the pause yet. */
  readonly epoch: number
}

export function checkJobControls(
  jobs: readonly ControlledJob[],
  deliveries: readonly ControlledDelivery[],
  pauses: readonly Pause[],
): Problem[] {
  const problems: Problem[] = []
  const report = (name: ProblemName, { offset, priority }: ControlledJob, text: string): void =>
    void problems.push({ name, where: `the job at offset ${offset} with priority ${priority}`, text })
  for (const { job, count, askedMs, atMs, acquisition, epoch } of deliveries) {
    const isPassed = (other: ControlledJob): boolean =>
      (other.priority - job.priority || other.offset - job.offset) < 0 &&
      other.addedMs < askedMs &&
      other.firstAcquisition > acquisition &&
      other.cancelSentMs > atMs
    const passed = count === 1 ? jobs.find(isPassed) : undefined
    if (passed !== undefined)
      report('priority-overtaken', job, `it passed offset ${passed.offset} with priority ${passed.priority}`)
    if (pauses.some((pause) => pause.fromMs < askedMs && atMs < pause.untilMs && pause.epoch === epoch))
      report('delivered-in-pause', job, `it was delivered at ${atMs.toFixed(1)} ms`)
    if (job.cancelledMs < askedMs) report('redelivered', job, `it was cancelled at ${job.cancelledMs.toFixed(1)} ms`)
    if (job.givenUpMs < askedMs) report('redelivered', job, `it was given up at ${job.givenUpMs.toFixed(1)} ms`)
  }
  for (const job of jobs) {
    const [isCancelled, isAccepted] = [job.cancelledMs < Infinity, job.acceptedMs < Infinity]
    if (isCancelled && isAccepted) report('finished-twice', job, 'its cancellation and its acceptance were confirmed')
    if (job.givenUpMs < Infinity && (isCancelled || isAccepted))
      report('finished-twice', job, 'it was given up, and its cancellation or its acceptance was confirmed')
    if (job.addedMs < Infinity && Math.min(job.acceptSentMs, job.cancelSentMs, job.giveUpSentMs) === Infinity)
      report('record-dropped', job, 'it was neither accepted, cancelled nor given up')
    const expected = isCancelled ? 'gone' : isAccepted ? 'finished' : job.finalProgress
    if (job.finalProgress !== expected) report('wrong-job-state', job, `it is ${job.finalProgress}, not ${expected}`)
  }
  return problems
}
