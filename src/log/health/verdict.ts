// A node's health verdict, as the status, the readiness check and other nodes see it.

import type { NodeId } from '#foundation/base/brand.ts'
import type { ReplicaFault } from '#foundation/base/features/replica-faults.ts'

const HEALTH_CAUSES = [
  'disk-writes',
  'disk-reads',
  'metadata-lag',
  'pauses',
  'link-latency',
  'link-backlog',
  'flapping',
] as const

/** The causes that other modules find. They never demote a node, because it still serves its other listeners or logs well. */
const SERVICE_CAUSES = ['kerberos', 'permissions'] as const

export const REPORTED_CAUSES = [...HEALTH_CAUSES, ...SERVICE_CAUSES] as const

export type HealthCause = (typeof HEALTH_CAUSES)[number]

export interface HealthFinding {
  /** One of `REPORTED_CAUSES`, or a cause that only a later version knows. */
  readonly cause: string
  /** The measurement, for a person to read. */
  readonly detail: string
}

export interface ServiceFinding extends HealthFinding {
  readonly cause: (typeof SERVICE_CAUSES)[number]
}

export interface HealthVerdict {
  /** True if the node transfers its leaderships and receives none. */
  readonly isDemoted: boolean
  /** True if the node is demoted only until its back-off ends. It has no symptom now, and serves clients. */
  readonly isBackingOff: boolean
  /** Empty on a healthy node. A node can have causes without being demoted, for example if all nodes have them. */
  readonly causes: readonly HealthFinding[]
}

export const HEALTHY: HealthVerdict = { isDemoted: false, isBackingOff: false, causes: [] }

/** Whether clients should avoid the node. */
export const isSick = ({ isDemoted, isBackingOff }: HealthVerdict): boolean => isDemoted && !isBackingOff

const LAGGING_CAUSES: readonly string[] = ['disk-writes', 'metadata-lag', 'link-backlog'] satisfies HealthCause[]

/** A sick node may be a bad leader, and still keep up as a follower. One that is backing off has recovered. */
export function faultsOfVerdict(verdict: HealthVerdict | undefined): ReplicaFault[] {
  if (verdict === undefined || verdict.isBackingOff) return []
  const faults: ReplicaFault[] = []
  if (isSick(verdict) && verdict.causes.some(({ cause }) => LAGGING_CAUSES.includes(cause))) faults.push('slow')
  if (verdict.causes.some(({ cause }) => cause === 'disk-reads')) faults.push('unreadable')
  return faults
}

export const describeCauses = (causes: readonly HealthFinding[]): string =>
  causes.map(({ cause, detail }) => `${cause}: ${detail}`).join('; ')

/** Why a node must not authorize requests or answer them from its metadata. */
export interface Staleness {
  /**
   * `behind`: it lacks committed changes. `unconfirmed`: it enforces ACLs, and cannot rule out that they have changed.
   */
  readonly kind: 'behind' | 'unconfirmed'
  readonly reason: string
  /**
   * True if no controller is known. The node cannot catch up then, and an operator may need it in order to restart the
   * metadata log despite lost data.
   */
  readonly isLeaderless: boolean
}

/** What the modules that serve clients need to know. */
export interface NodeHealthView {
  /** Undefined while this node's metadata may be used. */
  staleness(): Staleness | undefined
  /** Whether the node leads nothing and clients should avoid it, so that Metadata responses leave it out. */
  isHidden(node: NodeId): boolean
  /** Calls `listener` when this node has become sick or stale, and its clients should reconnect to other nodes. */
  onShedClients(listener: () => void): void
}
