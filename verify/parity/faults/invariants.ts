// What must hold of the responses of both systems, whatever the faults.

export const INVARIANTS = {
  'connection-order':
    'In one leader epoch, no response reports a log end below one that an earlier response on its connection has reported or acknowledged.',
  'commit-order': 'OffsetFetch returns no offset older than one that its connection has committed.',
  'epoch-order':
    'The leader epoch that a node reports for a partition never decreases, even while there is no leader, or after a restart.',
  'one-leader': 'All responses name the same leader for an epoch.',
  'leader-listed':
    "A leader or controller that a Metadata or DescribeCluster response names is among that response's brokers.",
  'topic-known':
    'A node never forgets a topic that still exists, and never returns to a deleted topic of the same name.',
  'healthy-leader': 'When only a follower is paused, no node reports the partition as leaderless.',
  'no-false-reset':
    'A leader never reports a position that a consumer has reached as out of range, diverged or truncated.',
  'producer-continues': "An idempotent producer's oldest unacknowledged batch gets only retriable errors.",
  'stateless-producer': 'A long-established leader accepts a producer for which it has no state within 10 s.',
  'records-kept':
    "Every record that was acknowledged or read is in the final log once, at that offset. An idempotent producer's records are in order.",
} as const

export type Invariant = keyof typeof INVARIANTS
export type Report = (invariant: Invariant, detail: string) => void
