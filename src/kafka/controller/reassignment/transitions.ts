// Pure functions that compute a Raft group's next `RaftGroupMembership`.
//
// The group's leader may already be executing a published reassignment step. So a step is never dropped, only replaced
// by one with a higher id, and a reassignment ends only when the leader has confirmed the last step.
//
// `superseded` lists the nodes that a replaced step was adding. They keep their replicas, because they may already have
// become voters.

import type { Voter } from '#foundation/base/voter.ts'
import type { MetadataImage } from '../metadata/metadata-image.ts'
import type { VoterSetReport } from './commands.ts'
import {
  areSameVoters,
  type RaftGroupMembership,
  hasVoter,
  replicaHoldersOf,
  unionOfVoters,
  votersWithout,
} from './membership.ts'

export interface ReassignmentStepStamp {
  /** The id for any step that this decision sets (`stepIdOf`). */
  readonly stepId: number
  readonly nowMs: number
}

/**
 * Step ids jump by this much after each accepted metadata loss, so that they keep increasing even if the metadata log
 * got shorter.
 */
const STEP_IDS_PER_ERA = 1_000_000_000_000

export const stepIdOf = ({ offset }: Pick<MetadataImage, 'offset'>, era: number): number =>
  era * STEP_IDS_PER_ERA + offset

/** Starts a reassignment, or gives the running one another target. Returns its argument if nothing changes. */
export function withNewTarget(
  group: RaftGroupMembership,
  target: readonly Voter[],
  { stepId, nowMs }: ReassignmentStepStamp,
): RaftGroupMembership {
  const running = group.reassignment
  const before = running?.target ?? group.voters
  if (areSameVoters(before, target) && before.every((voter, i) => voter.nodeId === target[i]!.nodeId)) {
    return group
  }
  const reassignment = {
    ...(running ?? { original: group.voters, step: undefined, superseded: [], startedMs: nowMs }),
    target,
  }
  const next = { ...group, reassignment }
  if (reassignment.step === undefined) return settled(next)
  // Keep the running step if it also leads towards the new target, so that the data already copied is not discarded.
  const added = votersWithout(reassignment.step.voters, group.voters)
  const removed = votersWithout(group.voters, reassignment.step.voters)
  const isOnTheWay =
    added.every((voter) => hasVoter(target, voter)) && removed.every((voter) => !hasVoter(target, voter))
  return isOnTheWay ? next : withReassignmentStep(next, group.voters, stepId)
}

/** Sets the next step of a running reassignment. Passing the group's current voters cancels the step in progress. */
export function withReassignmentStep(
  group: RaftGroupMembership,
  voters: readonly Voter[],
  stepId: number,
): RaftGroupMembership {
  const reassignment = group.reassignment!
  const superseded = votersWithout(replicaHoldersOf(group), unionOfVoters(group.voters, voters))
  const id = Math.max(stepId, (reassignment.step?.id ?? 0) + 1)
  return { ...group, reassignment: { ...reassignment, step: { voters, id }, superseded } }
}

/**
 * Records what the leader has committed, even if no step asked for it. Returns its argument if the report says nothing
 * new.
 */
export function withVoterSetReport(
  group: RaftGroupMembership,
  report: VoterSetReport,
  stepId: number,
): RaftGroupMembership {
  const { epoch, startOffset } = report
  const isKnown = areSameVoters(group.voters, report.voters)
  // Ignore stale reports. A different voter set must come with a higher epoch, because each epoch has exactly one
  // configuration.
  if (group.epoch !== undefined && epoch < group.epoch + (isKnown ? 0 : 1)) return group
  const kept = group.voters.filter((voter) => hasVoter(report.voters, voter))
  const recorded = { ...group, voters: unionOfVoters(kept, report.voters), epoch, startOffset }
  const { reassignment } = group
  const step = reassignment?.step
  if (reassignment === undefined || step === undefined) {
    return isKnown && epoch === group.epoch ? group : settled(recorded)
  }
  if (!areSameVoters(step.voters, report.voters)) {
    // The group completed a step that had been cancelled. Cancel the current step too, because it was planned from the
    // old voters.
    if (!isKnown) return withReassignmentStep(recorded, recorded.voters, stepId)
  } else if (report.stepId === step.id) {
    const confirmed = { ...reassignment, step: undefined, superseded: [] }
    return settled({ ...recorded, reassignment: confirmed })
  }
  return isKnown && epoch === group.epoch ? group : recorded
}

/** Ends a reassignment that has no step and has reached its target. */
function settled(group: RaftGroupMembership): RaftGroupMembership {
  const target = group.reassignment?.target
  if (target === undefined || !areSameVoters(group.voters, target)) return group
  return { ...group, voters: target, reassignment: undefined }
}
