// The nodes of the cluster as the metadata records them. Every registered broker is a member. A node that has joined is
// a member before it is a broker, so placement ignores it until it has caught up with the metadata and registered.

import type { NodeId } from '#foundation/base/brand.ts'

/** The maximum cluster size. Nodes form a full mesh (decision 0227). */
export const MEMBERS_MAX = 256
/** The size up to which every pair of nodes can exchange regular heartbeats. Larger clusters need quiet peers. */
export const WATCHED_MEMBERS_MAX = 64
export const SHARDS_MAX = 64

export interface MemberImage {
  readonly nodeId: NodeId
  /** The directory id by which Raft groups know the node (law R6 in docs/laws.md). A replacement disk keeps it. */
  readonly directoryId: string
  /** The `host:port` of the node's Raft listener. Null if it has none or has not registered yet. */
  readonly raft: string | null
  /** Nodes on one machine never hold replicas of the same partition. Null if the node does not share its machine. */
  readonly machine: string | null
  /** The node gets no new replicas, and is removed once it holds none and is no metadata voter. */
  readonly leaving: boolean
}

export interface MembersImage {
  readonly members: ReadonlyMap<NodeId, MemberImage>
  /** The directory ids of removed nodes. Neither a node id nor a directory in here is ever admitted again. */
  readonly removedMembers: ReadonlyMap<NodeId, string>
}

export const isLeaving = ({ members }: Pick<MembersImage, 'members'>, nodeId: NodeId): boolean =>
  members.get(nodeId)?.leaving === true
