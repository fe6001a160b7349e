// Lets a program that embeds nodes observe their replicas. The simulation uses it to check Raft's invariants.

import type { NodeId } from '#foundation/base/brand.ts'
import type { RaftGroup } from './group/group.ts'
import type { GroupMessage } from './group/group-codec.ts'

/** Called synchronously; must only read, and must not throw. */
export interface GroupObserver {
  /** Called after the replica has opened or taken a Raft step, so any of its state may have changed. */
  stepped(group: ObservedGroup): void
  /**
   * Called before the replica sends a message. Whatever the message promises must already be durable (law R2 in
   * docs/laws.md).
   */
  sent?(group: ObservedGroup, to: NodeId, message: GroupMessage['message']): void
  /** Called when the replica closes, because its node stops or its topic was deleted. */
  closed(group: ObservedGroup): void
}

export type ObservedGroup = Pick<RaftGroup, 'id' | 'voters' | 'stored'> & {
  readonly raft: Pick<
    RaftGroup['raft'],
    'role' | 'term' | 'leader' | 'commit' | 'end' | 'established' | 'suspect' | 'voters' | 'floor'
  >
}
