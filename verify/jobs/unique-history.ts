// Checks what producers and workers have seen of ids that stay unique until their job has finished. The simulation and the run with real
// processes share it. All times are on one clock.

/** One call of `add`, and its job if it was not dropped. */
export interface UniqueAdd {
  readonly token: string
  readonly id: string
  readonly sentMs: number
  /** Unset if the call has failed, whether or not it added the job. */
  ackedMs?: number
  /** Set once a worker has received the job: a number that orders the jobs of an id. */
  order?: number
  firstSeenMs?: number
  /** When the last request began that delivered the job. */
  lastAskedMs?: number
  /** When a worker first sent an acknowledgement that would finish the job, and when one was confirmed. */
  finishSentMs?: number
  finishedMs?: number
}

export interface UniqueFindings {
  /** A job was added while the one before it was unfinished. */
  readonly overlaps: string[]
  /** A call was acknowledged and dropped, although no job with its id can have been unfinished meanwhile. */
  readonly drops: string[]
  readonly jobs: number
  /** The acknowledged calls that began when every earlier job of their id was known to be finished, and so had to be followed by a job. */
  readonly afterFinish: number
}

/** Every job must have run by now. */
export function checkUniqueHistory(all: readonly UniqueAdd[]): UniqueFindings {
  const findings = { overlaps: [] as string[], drops: [] as string[], jobs: 0, afterFinish: 0 }
  for (const adds of Map.groupBy(all, ({ id }) => id).values()) {
    const jobs = adds.filter(({ order }) => order !== undefined).toSorted((a, b) => a.order! - b.order!)
    const addedByMs = (job: UniqueAdd | undefined): number =>
      Math.min(job?.ackedMs ?? Infinity, job?.firstSeenMs ?? Infinity)
    const finishedByMs = (i: number): number => Math.min(jobs[i]!.finishedMs ?? Infinity, addedByMs(jobs[i + 1]))
    findings.jobs += jobs.length
    for (const [i, job] of jobs.slice(0, -1).entries()) {
      if (Math.max(job.finishSentMs ?? Infinity, job.lastAskedMs!) > addedByMs(jobs[i + 1]))
        findings.overlaps.push(JSON.stringify([job, jobs[i + 1]]))
    }
    for (const add of adds) {
      if (add.ackedMs === undefined) continue
      const next = jobs.find((_, i) => finishedByMs(i) >= add.sentMs)
      if (next === undefined || next.sentMs >= add.sentMs) findings.afterFinish++
      if (next === undefined || next.sentMs > add.ackedMs) findings.drops.push(JSON.stringify(add))
    }
  }
  return findings
}
