// The judge of law R9.27: each job has one outcome, which is stored with its acknowledgement.

import type { Problem, ProblemName } from '../../world/problems.ts'

/** An outcome is `completed TEXT` or `failed TEXT`, with a text that is unique to one delivery, or else `removed`. */
export interface JobWithOutcome {
  readonly id: string
  /** The outcomes that workers and operators have asked for. */
  readonly sent: Set<string>
  readonly confirmed: Set<string>
  /** Those in the events topic. */
  readonly published: Set<string>
  /** What lookups have returned. */
  readonly observed: Set<string>
}

export function checkJobOutcomes(jobs: Iterable<JobWithOutcome>): Problem[] {
  const problems: Problem[] = []
  for (const { id, sent, confirmed, published, observed } of jobs) {
    const report = (name: ProblemName, text: string): void => void problems.push({ name, where: `job ${id}`, text })
    const outcomes = [...confirmed.union(published).union(observed)]
    const shown = JSON.stringify({ confirmed: [...confirmed], published: [...published], observed: [...observed] })
    if (outcomes.length > 1) report('wrong-outcome', `it has several: ${shown}`)
    else if (!outcomes.every((outcome) => sent.has(outcome))) report('wrong-outcome', `nobody has sent it: ${shown}`)
    if (published.size === 0 && !observed.has('removed')) report('outcome-lost', `none was published: ${shown}`)
  }
  return problems
}
