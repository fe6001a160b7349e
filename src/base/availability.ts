// Whether a Raft group can go on without some of its voters. The status, `chronik cluster what-if` and a stopping node all decide it
// here (decision 0152).

import { majorityOf } from './voter-set.ts'

export interface WriteQuorum {
  readonly voters: number
  /** The ISR size that `acks=all` requires. */
  readonly minInSync: number
}

export type Availability = 'writable' | 'underMinInSync' | 'offline'

/** How many of `inSync` voters may fail before writes stop. Negative if they have stopped. */
export const spareReplicas = ({ voters, minInSync }: WriteQuorum, inSync: number): number =>
  inSync - Math.max(majorityOf(voters), minInSync)

/** Only in-sync voters count: a suspect one does not vote, and a lagging one commits nothing until it has caught up. */
export function availabilityWith(quorum: WriteQuorum, inSync: number): Availability {
  if (spareReplicas(quorum, inSync) >= 0) return 'writable'
  return inSync < majorityOf(quorum.voters) ? 'offline' : 'underMinInSync'
}
