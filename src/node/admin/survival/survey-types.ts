// The results of a survey. The types have their own file, because the console must not depend on the code that takes
// the survey.

import type { LogId, NodeId } from '#foundation/base/brand.ts'

/** Null if the list is too long to be sent, which leaves the state of all logs that it could name unknown. */
type LogList = readonly LogId[] | null

/** What one node says of its replicas. The faults are names of `ReplicaFault`, or ones that a later version knows. */
export interface ReplicaReport {
  /** The faults of the node, which apply to all of its replicas. */
  readonly faults: readonly string[]
  /** The peers that the node considers down. */
  readonly unreachable: readonly NodeId[]
  /** The faults of single replicas. */
  readonly replicas: readonly { readonly fault: string; readonly logs: LogList }[]
  /** The reachable voters of the groups that the node leads. */
  readonly followers: readonly {
    readonly nodeId: NodeId
    /** It is not in the ISR. */
    readonly lagging: LogList
    /** It is in the ISR, but has not caught up with this leader yet, as for a round trip after each election. */
    readonly unconfirmed: LogList
    /** It is not known to have every committed record. */
    readonly lacksCommit: LogList
  }[]
  /** The voter sets of the groups whose logs are ahead of the voters that the metadata records. */
  readonly voters: readonly { readonly log: LogId; readonly sets: readonly (readonly NodeId[])[] }[]
  /** The controller's metadata offset. Null on the other nodes. */
  readonly metadataOffset: number | null
}

export interface ReplicaSurvey {
  /**
   * By node. A node that is down or did not respond has no entry. The `unconfirmed` followers have been so for some
   * time.
   */
  readonly reports: ReadonlyMap<number, ReplicaReport>
  readonly elapsedMs: number
  /** False if this node lacks metadata that the controller had, and so may not know all partitions and their voters. */
  readonly isMetadataCurrent: boolean
  /**
   * False once the node has gained or lost a leadership since it was asked, so that its report may not cover a group
   * that it leads.
   */
  readonly leadsAsReported: (nodeId: number) => boolean
  /** The followers that the node last announced as lagging when it led the group, even if it is down now. */
  readonly lastLagging: (log: LogId, leader: number) => readonly number[]
}
