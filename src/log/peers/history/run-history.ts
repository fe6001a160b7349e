// Defines and compares the histories that reveal a rollback (law R16 in docs/laws.md). The node and each of its peers
// keep their own copy of its history, called an *account*. Without a rollback, every peer's account is a prefix of the
// node's own.

import type { NodeId } from '#foundation/base/brand.ts'
import { json } from '#foundation/protocol/json.ts'

/** How many runs a history keeps. Two accounts that are further apart can't be compared. */
export const RUNS_MAX = 16

/** The time in which one process took part in Raft groups. */
export interface Run {
  /** Consecutive from 1. */
  readonly number: number
  /** 32 random bits, which tell apart two runs that began from the same snapshot. */
  readonly id: number
  /** How many runs, including this one, were *recoveries*: they began with every replica marked suspect. */
  readonly recoveries: number
  /** The durable log sequence number of the journal. It is final once another run follows. */
  readonly lsn: number
}

export interface RunHistory {
  readonly node: NodeId
  /** The id that the directory announces to other nodes. */
  readonly directory: string
  /** Oldest first. */
  readonly runs: readonly Run[]
}

export const RUN_HISTORY_JSON: json.Type<RunHistory> = json.object({
  node: json.nodeId,
  directory: json.string,
  runs: json.array(json.object({ number: json.number, id: json.number, recoveries: json.number, lsn: json.number })),
})

/**
 * - `current`: the other account adds nothing.
 * - `behind`: the other account continues this one, or replaces a part of it that the node has since recovered from.
 * - `forked`: the node has continued from one state twice, and did not know it the second time.
 */
export type HistoryOrder = 'current' | 'behind' | 'forked'

export function compareHistories(ours: readonly Run[], theirs: readonly Run[]): HistoryOrder {
  for (const [index, our] of ours.entries()) {
    const at = theirs.findIndex(({ number }) => number === our.number)
    const their = theirs[at]
    if (their === undefined) continue
    if (our.id !== their.id) return orderOfBranches(our, their)
    const [ourNext, theirNext] = [ours[index + 1], theirs[at + 1]]
    if (our.lsn < their.lsn) return ourNext === undefined ? 'behind' : orderOfBranches(ourNext, their)
    if (our.lsn > their.lsn) return theirNext === undefined ? 'current' : orderOfBranches(our, theirNext)
  }
  return (ours.at(-1)?.number ?? 0) < (theirs.at(-1)?.number ?? 0) ? 'behind' : 'current'
}

/**
 * Orders two accounts that diverge at these runs. The branch with more recoveries replaces the other, because a
 * recovering node does not rely on its earlier votes and acknowledgements.
 */
function orderOfBranches(our: Run, their: Run): HistoryOrder {
  if (our.recoveries === their.recoveries) return 'forked'
  return our.recoveries > their.recoveries ? 'current' : 'behind'
}

/** Whether the accounts are known to agree. That needs a run that both have. */
export const historiesAgree = (ours: readonly Run[], theirs: readonly Run[]): boolean =>
  ours.some(({ id }) => theirs.some((run) => run.id === id)) && compareHistories(ours, theirs) !== 'forked'

export function withNewRun(
  runs: readonly Run[],
  { id, lsn, isRecovery }: Pick<Run, 'id' | 'lsn'> & { readonly isRecovery: boolean },
): readonly Run[] {
  const { number = 0, recoveries = 0 } = runs.at(-1) ?? {}
  return [...runs, { number: number + 1, id, recoveries: recoveries + (isRecovery ? 1 : 0), lsn }].slice(-RUNS_MAX)
}

/** Sets the progress of the last run. */
export const withLsn = (runs: readonly Run[], lsn: number): readonly Run[] =>
  runs.map((run, index) => (index === runs.length - 1 ? { ...run, lsn } : run))
