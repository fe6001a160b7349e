// Checks the calls that add jobs with ids against the queue's final log (law R22).

import { checkUniqueHistory, type UniqueAdd } from '../../../jobs/unique-history.ts'
import type { Problem } from '../../world/problems.ts'

/**
 * A `timed` id outlasts the seed, and a `unique` one lasts until its job has finished. A `released` id is timed, and is
 * added again after its release.
 */
export type IdUse = 'none' | 'timed' | 'unique' | 'released'

export interface IdAdd extends UniqueAdd {
  readonly use: IdUse
  readonly producer: number
  /** It went to the schedule topic, whose acknowledgement does not tell a duplicate. */
  readonly isScheduled: boolean
  readonly followsRelease: boolean
  outcome?: 'stored' | 'duplicate' | 'refused' | 'unknown'
}

export interface LoggedJob {
  readonly add: IdAdd
  readonly partition: number
}

type Finding = Pick<Problem, 'name' | 'text'>

/** `adds` are in the order of their calls, and each partition's jobs in the order of their offsets. */
export function checkIdHistory(adds: readonly IdAdd[], logged: readonly LoggedJob[]): Finding[] {
  const findings: Finding[] = []
  const report = (name: Finding['name'], what: string, ...about: unknown[]): number =>
    findings.push({ name, text: `${what}: ${JSON.stringify(about)}` })
  const copies = Map.groupBy(logged, ({ add }) => add)
  for (const add of adds) {
    const count = copies.get(add)?.length ?? 0
    if (add.outcome === 'stored' && !add.isScheduled && count === 0) report('job-dropped', 'it is not in the log', add)
    if (count > (add.outcome === 'refused' ? 0 : 1)) report('job-not-unique', `it was stored ${count} times`, add)
  }
  const timed = adds.filter(({ use }) => use === 'timed' || use === 'released')
  for (const same of Map.groupBy(timed, ({ id }) => id).values()) {
    const stored = same.filter((add) => copies.has(add))
    const acknowledged = same.filter(({ ackedMs }) => ackedMs !== undefined)
    const needed = acknowledged.some(({ followsRelease }) => followsRelease) ? 2 : Math.min(1, acknowledged.length)
    const isAnsweredEarly = acknowledged.some(({ ackedMs }) => stored.every(({ sentMs }) => sentMs > ackedMs!))
    if (stored.length < needed || isAnsweredEarly) report('job-dropped', 'no job stands for a duplicate', ...same)
    if (same[0]!.use === 'timed' && stored.length > 1) report('job-not-unique', 'they share an id', ...stored)
  }
  const ordered = logged.filter(({ add }) => add.outcome === 'stored' && !add.isScheduled)
  const positions = new Map(adds.map((add, i) => [add, i]))
  for (const jobs of Map.groupBy(ordered, ({ add, partition }) => `${add.producer} ${partition}`).values()) {
    const late = jobs.findIndex(({ add }, i) => i > 0 && positions.get(add)! < positions.get(jobs[i - 1]!.add)!)
    if (late > 0) report('key-overtaken', 'a later job came first', jobs[late - 1]!.add, jobs[late]!.add)
  }
  // An id's jobs never overlap, so workers see them in their order.
  const unique = adds.filter(({ use }) => use === 'unique')
  for (const add of unique) if (add.firstSeenMs !== undefined) add.order = add.firstSeenMs
  const { overlaps, drops } = checkUniqueHistory(unique)
  for (const text of overlaps) findings.push({ name: 'job-not-unique', text })
  for (const text of drops) findings.push({ name: 'job-dropped', text })
  return findings
}
