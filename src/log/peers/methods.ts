// The numbers of the RPCs between nodes. They are sent on the wire, so never change or reuse one. Each RPC is defined
// next to its handler, with `defineRpc`.

export const RpcMethodId = {
  CONTROLLER: 1,
  FETCH_RANGE: 2,
  TRANSFER: 3,
  QUORUM: 4,
  SNAPSHOT: 5,
  HIGH_WATERMARKS: 6,
  WATCH: 7,
  /** Asks which replicas are suspect. The next three let an operator resume their groups anyway. */
  SUSPECTS: 8,
  LOSSES: 9,
  ACCEPT_LOSS: 10,
  ACCEPT_NEW_DISK: 11,
  BUILD: 12,
  STOPPING: 13,
  TRANSACTION_COORDINATOR: 14,
  TRANSACTION_MARKERS: 15,
  SHARE_STATE: 16,
  SHARE_PARTITION: 17,
  SKIPPED_OFFSETS: 18,
  SCHEMA_REGISTRY: 19,
  CATCH_UPS: 20,
  CATCH_UP_CREDIT: 21,
  VERIFY_REMOTE: 22,
  DISK_USAGE: 23,
  SHARE_PAUSE: 24,
  HEALTH: 25,
  /** Asks the leader whether a damaged replica may discard its log and replicate it again. */
  DISCARD_PERMIT: 26,
  SCRUB: 27,
  SHARE_RECEIPTS: 28,
  SCHEDULE_STATUS: 29,
  SCHEDULE_COPY: 30,
  LIVE_PEERS: 31,
  /** Asks which groups an unreachable node last claimed to lead. */
  PEER_CLAIMS: 32,
  SHARE_QUEUES: 33,
  SCHEDULE_COPY_ONCE: 34,
  /** Compares how far two nodes have seen each other get, to detect a disk that was restored from a snapshot. */
  HISTORY: 35,
  SESSION_GROUPS: 36,
  SCHEDULE_FIND_COPIES: 37,
  SHARE_JOB_PROGRESS: 38,
  /** Asks a leader at which offsets its logs have lost committed records. */
  LOG_ERAS: 39,
  REPLICA_REPORT: 40,
  LAG_PROBE: 41,
  TRAFFIC: 42,
  ACCEPT_LOSS_WITH_FLOORS: 43,
  FIND_ID_HOLDERS: 44,
  FIND_ID_WINDOWS: 45,
} as const

/** The RPCs that `replication/` serves. A defect in their handlers stops the node (decision 0145). */
export const REPLICATION_RPC_IDS: ReadonlySet<number> = new Set([
  RpcMethodId.FETCH_RANGE,
  RpcMethodId.TRANSFER,
  RpcMethodId.QUORUM,
  RpcMethodId.SNAPSHOT,
  RpcMethodId.SUSPECTS,
  RpcMethodId.LOSSES,
  RpcMethodId.ACCEPT_LOSS,
  RpcMethodId.ACCEPT_LOSS_WITH_FLOORS,
  RpcMethodId.ACCEPT_NEW_DISK,
  RpcMethodId.CATCH_UPS,
  RpcMethodId.CATCH_UP_CREDIT,
  RpcMethodId.VERIFY_REMOTE,
  RpcMethodId.DISCARD_PERMIT,
  RpcMethodId.HISTORY,
])

/** A build reports this to its peers as `lastCall`, meaning that it supports all RPCs up to this number. */
export const HIGHEST_RPC_ID = Math.max(...Object.values(RpcMethodId))
