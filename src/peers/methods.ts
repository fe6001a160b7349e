// The methods of calls between nodes. Numbers on the wire: never changed, never used again.

export const CallMethod = {
  /** A command for the node that leads the metadata log (`controller/call-codec.ts`). */
  CONTROLLER: 1,
  /** Bytes for a damaged replica (`healing.ts`). */
  FETCH_RANGE: 2,
  /** To the node that leads a group: hand it over (`leader-transfers.ts`). */
  TRANSFER: 3,
  /** To the node that leads a group: how far its voters are (`quorum.ts`). */
  QUORUM: 4,
  /** To the node that leads a group: the caller's replica lost its snapshot (`healing.ts`). */
  SNAPSHOT: 5,
  /** To a node that leads groups: how far they are committed (`admin/metrics/end-offsets.ts`). */
  HIGH_WATERMARKS: 6,
  /** Statistics and events of a node (`admin/watch/watching.ts`). */
  WATCH: 7,
  /** Which of these replicas are suspects there (`replication/loss/lost-groups.ts`). */
  SUSPECTS: 8,
  /** What an operator may have to accept as lost, as the node knows it (`loss-acceptance.ts`). */
  LOSSES: 9,
  /** These replicas are taken for whole (`loss-acceptance.ts`). */
  ACCEPT_LOSS: 10,
  /** The node's new disk takes the place of the lost one, though nobody can vouch for what that held (`loss-acceptance.ts`). */
  ACCEPT_NEW_DISK: 11,
  /** Which build the node is, and which levels of formats it knows (`peer-levels.ts`). */
  BUILD: 12,
  /** Who of two nodes that were told to stop goes first (`stop-order.ts`). Only for builds that say that they know it. */
  STOPPING: 13,
  /** To a transaction coordinator: partition joins, and questions about transactions that stay open. From `Level.TRANSACTIONS`. */
  TRANSACTION_COORDINATOR: 14,
  /** To the leader of partitions: write these transaction markers. From `Level.TRANSACTIONS`. */
  TRANSACTION_MARKERS: 15,
  /** To a share coordinator: initialize, read, write or delete the state of share partitions. From `Level.SHARE_GROUPS`. */
  SHARE_STATE: 16,
  /** To the leader of a share partition or of a dead-letter partition. From `Level.SHARE_GROUPS`. */
  SHARE_PARTITION: 17,
  /** To the leader of partitions: the markers and aborted records ahead of groups, for the lag metrics. From `Level.TRANSACTIONS`. */
  SKIPPED_OFFSETS: 18,
  /** To the leader of the schema registry's partition: a command (`schema-registry/rpc.ts`). From `Level.SCHEMA_REGISTRY`. */
  SCHEMA_REGISTRY: 19,
  /** The progress of the learners of the groups that a node leads (`replication/catch-up/catch-ups.ts`). From `Level.MEMBERSHIP`. */
  CATCH_UPS: 20,
  /** To a throttled follower's node: how many bytes may be sent (`replication/catch-up/catch-up-throttle.ts`). From `Level.MEMBERSHIP`. */
  CATCH_UP_CREDIT: 21,
  /** To a learner's node: verify this range in tiered storage (`replication/catch-up/remote-starts.ts`). From `Level.MEMBERSHIP`. */
  VERIFY_REMOTE: 22,
  /** Free disk space, and the sizes of replicas (`admin/scaling/cluster-probe.ts`). */
  DISK_USAGE: 23,
  /** To every node: deliver nothing to this member of a share group (`share/fetch/pause-calls.ts`). From `Level.SHARE_PAUSES`. */
  SHARE_PAUSE: 24,
} as const

/** What a build says that it answers: all methods up to here. */
export const LAST_CALL_METHOD = Math.max(...Object.values(CallMethod))
