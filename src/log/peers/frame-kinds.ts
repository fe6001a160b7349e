// The kinds of frames between nodes. The first byte of a frame is its kind. These numbers are sent on the wire, so
// never reuse one.

export const FrameKind = {
  /** Heartbeats, which list the groups that the sender leads and carry ReadIndex rounds (`liveness/`). */
  LIVENESS: 1,
  /** A message of one Raft group (`group-codec.ts`). */
  GROUP: 2,
  /** Announces that the sender has now opened its replica of a group whose earlier messages it could not handle. */
  GROUP_HERE: 3,
  /** An RPC request and its response (`rpc.ts`). */
  CALL: 4,
  ANSWER: 5,
  /** A cluster formation status (`formation.ts`). */
  FORMATION: 6,
  /** Which followers lag in the groups that the sender leads (`in-sync.ts`). */
  LAGGING: 7,
  /** Appends and acknowledgements of many groups (`batched/entry-codec.ts`). */
  GROUP_BATCH: 8,
  /** The durable end of the sender's journal (`history/history-messages.ts`). */
  PROGRESS: 9,
  /** Names a peer that has not answered the sender's heartbeats (`late-partners.ts`). */
  LATE_PARTNER: 10,
} as const

/**
 * The frames accepted before a peer is checked for a restored disk: no vote, ack or heartbeat (law R16 in
 * docs/laws.md).
 */
export const KINDS_BEFORE_ADMISSION: ReadonlySet<number> = new Set([
  FrameKind.CALL,
  FrameKind.ANSWER,
  FrameKind.FORMATION,
])

export const LIVENESS_HEAD = Uint8Array.of(FrameKind.LIVENESS)

export const FORMATION_HEAD = Uint8Array.of(FrameKind.FORMATION)
