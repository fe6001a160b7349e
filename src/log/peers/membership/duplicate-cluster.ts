// Decides whether this node's cluster duplicates another cluster's founders, which happens if they started on empty
// directories while the other members were unreachable (law R6 in docs/laws.md, decision 0058). A cluster that only
// reuses an address is not a duplicate.

import type { NodeId } from '#foundation/base/brand.ts'
import { isSameAddress, type Member, type MemberList, memberOf } from './member-list.ts'

export interface LocalClusterInfo {
  readonly nodeId: NodeId
  readonly list: MemberList
  readonly founders: readonly NodeId[]
  /** Shards per machine. A machine's shards listen on consecutive ports. */
  readonly shards: number
  /** This node's advertised Kafka ports. */
  readonly kafkaPorts: readonly number[]
}

/**
 * What a calling node reports about its own, different cluster. The caller has authenticated with this cluster's
 * secret.
 */
export interface ForeignClusterInfo {
  readonly list: MemberList
  /** The caller's own entry in that list. */
  readonly caller: Member
  /**
   * The advertised Kafka ports that the other cluster has on record for this node's address, if the caller reports
   * them.
   */
  readonly kafkaPorts: readonly number[] | undefined
}

export function isDuplicateCluster(own: LocalClusterInfo, other: ForeignClusterInfo): boolean {
  const self = memberOf(own.list, own.nodeId)
  const founders = own.list.members.filter(({ nodeId }) => own.founders.includes(nodeId))
  if (self === undefined || founders.length < own.founders.length) return false
  // If the caller runs at the address of a member of this cluster, the conflict is mutual, and there is no telling
  // which cluster is the duplicate.
  if (own.list.members.some((member) => isSameAddress(member, other.caller))) return false
  const takesPlace = (founder: Member): boolean => {
    const original = memberOf(other.list, founder.nodeId)
    if (original === undefined) return other.list.removed.includes(founder.nodeId)
    return isSameAddress(original, founder)
  }
  const isShard = (member: Member): boolean =>
    founders.some(({ host, port }) => member.host === host && member.port > port && member.port < port + own.shards)
  // A cluster that has removed a node, or added a machine unknown to the other cluster, was scaled deliberately and is
  // not an accidental duplicate.
  const wasScaled =
    own.list.removed.length > 0 ||
    own.list.members.some(
      (member) =>
        !founders.includes(member) &&
        !isShard(member) &&
        !other.list.members.some((candidate) => isSameAddress(candidate, member)),
    )
  // Without the ports, assume so unless this node has ever announced a new address, which raises its `addressEpoch`.
  const reachesItsClients = other.kafkaPorts?.some((port) => own.kafkaPorts.includes(port)) ?? self.addressEpoch === 0
  return founders.every(takesPlace) && !wasScaled && reachesItsClients
}
