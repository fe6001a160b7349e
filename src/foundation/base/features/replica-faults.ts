// Decides which replicas count towards a quorum. A *fault* is a state of a replica, or of its node, in which the
// replica can't do all of its job. The table says what a replica can still do with each fault. The cluster status,
// `chronik cluster what-if`, `/readyz?voter`, a stopping node and a leader that checks its followers' disks all use it
// (decision 0152).
//
// Two states are not faults. A demoted node still votes and acknowledges while it keeps up (law R8 in docs/laws.md),
// and a learner is not a voter at all.

/** True, false, or undefined if the cluster can't tell. */
type Ability = boolean | undefined

export interface ReplicaAbilities {
  /** It votes and stores new records, so it counts towards a majority. */
  readonly acknowledges: Ability
  /** It can lead, and serve clients. */
  readonly serves: Ability
  /** It can still supply every record that it has acknowledged. */
  readonly keepsRecords: Ability
}

const NOT_KNOWN = undefined

const row = (acknowledges: Ability, serves: Ability, keepsRecords: Ability, reason: string) => ({
  acknowledges,
  serves,
  keepsRecords,
  reason,
})

const FAULTS = {
  // The faults of a node apply to all of its replicas.
  down: row(false, false, NOT_KNOWN, 'the node is down'),
  unknown: row(NOT_KNOWN, NOT_KNOWN, NOT_KNOWN, 'the state is not known, because the node has not reported it'),
  staleView: row(NOT_KNOWN, NOT_KNOWN, NOT_KNOWN, 'the responding node lacks the latest metadata, so ask another node'),
  full: row(false, false, true, 'the disk is full'),
  hung: row(false, false, NOT_KNOWN, 'the disk does not complete writes'),
  slow: row(NOT_KNOWN, NOT_KNOWN, true, 'the node is demoted, and does not keep up'),
  unreadable: row(true, NOT_KNOWN, false, 'reads from the disk fail or hang'),
  stale: row(true, false, true, 'the node refuses clients, because its metadata is stale'),
  stopping: row(NOT_KNOWN, NOT_KNOWN, true, 'the node is stopping'),

  suspect: row(false, false, false, 'the data was lost or rolled back, and is not recovered yet'),
  damaged: row(false, false, false, 'the data is damaged, and not repaired yet'),
  /** It acknowledges beyond its damage (law R5.19), but it can block an election if it has the longest log. */
  unrepaired: row(NOT_KNOWN, false, false, 'the data is damaged, and no replica could repair it yet'),
  /** It leads despite its damage, because no replica is intact (law R5.20). */
  corrupt: row(true, true, false, 'the data is damaged, and no replica can repair it'),
  /** This includes a replica that is new, or has not responded to its leader yet. */
  lagging: row(false, false, NOT_KNOWN, 'the log is not in sync with the leader'),
} as const

export type ReplicaFault = keyof typeof FAULTS

/** A fault that only a later version knows counts as `unknown`. */
export const parseReplicaFault = (name: string): ReplicaFault =>
  Object.hasOwn(FAULTS, name) ? (name as ReplicaFault) : 'unknown'

export const describeReplicaFault = (fault: ReplicaFault): string => FAULTS[fault].reason

/** Whether a replica that has all of these faults still has the ability. */
export function hasAbility(faults: readonly ReplicaFault[], ability: keyof ReplicaAbilities): Ability {
  let result: Ability = true
  for (const fault of faults) {
    const remains = FAULTS[fault][ability]
    if (remains === false) return false
    if (remains === NOT_KNOWN) result = NOT_KNOWN
  }
  return result
}
