// The per-replica part of accepting data loss (law R5 in docs/laws.md): the replica's report to the operator, and the
// Raft events that apply the decision. A suspect replica does not vote, so a group with too many of them has no leader
// until an operator accepts the loss.

import { buildDataLossAcceptEvents, type LossOrder, lossStateOf } from '#log/raft/accepted-loss.ts'
import type { RaftEvent } from '#log/raft/events.ts'
import type { ReplicaDataLossReport } from '#log/raft/loss-verdicts.ts'
import type { RaftGroup } from '../group/group.ts'
import type { WireBatch } from '../group/group-codec.ts'
import type { RaftGroupServices } from '../group/group-services.ts'

type Replica = Pick<RaftGroup, 'raft' | 'stored'>

/** Adds the latest voters in the log, if they have ever changed: one set, or two during joint consensus. */
export function lossReportOf({ raft, stored }: Replica): ReplicaDataLossReport {
  const state = lossStateOf(raft, stored)
  const sets = stored.epochs.entries.at(-1)?.voters?.sets
  return sets === undefined ? state : { ...state, sets }
}

/** Returns the Raft events that carry out the order, or none if that is not possible now. */
export function lossAcceptanceEvents(
  { raft, stored }: Replica,
  node: RaftGroupServices,
  order: LossOrder,
): readonly RaftEvent<WireBatch>[] {
  const { store, clock } = node
  const replica = { directoryId: store.directoryId, nowMs: clock.monotonicMs() }
  return buildDataLossAcceptEvents(raft, stored, { ...order, ...replica }) as readonly RaftEvent<WireBatch>[]
}
