// Decides whether this node's cluster duplicates another cluster's founders, which happens if they started on empty directories while
// the other members were unreachable (law R6, decision 0058). A cluster that only reuses an address is not a duplicate.

import type { NodeId } from '../../base/brand.ts'
import { isSameAddress, type Member, type MemberList, memberOf } from './member-list.ts'

export interface ThisCluster {
  readonly nodeId: NodeId
  readonly list: MemberList
  readonly founders: readonly NodeId[]
  /** Shards per machine. A machine's shards listen on consecutive ports. */
  readonly shards: number
  /** This node's advertised Kafka ports. */
  readonly kafkaPorts: readonly number[]
}

/** What a caller that has authenticated with this cluster's secret reports about its own cluster. */
export interface OtherCluster {
  readonly list: MemberList
  /** The caller's own entry in that list. */
  readonly caller: Member
  /** The advertised Kafka ports of the member that the caller expects at this node's address, if it reports them. */
  readonly kafkaPorts: readonly number[] | undefined
}

export function isDuplicateOf(own: ThisCluster, other: OtherCluster): boolean {
  const self = memberOf(own.list, own.nodeId)
  const founders = own.list.members.filter(({ nodeId }) => own.founders.includes(nodeId))
  if (self === undefined || founders.length < own.founders.length) return false
  // A caller at the address of one of our members displaces that member too, so either side could be the duplicate.
  if (own.list.members.some((member) => isSameAddress(member, other.caller))) return false
  const takesPlace = (founder: Member): boolean => {
    const original = memberOf(other.list, founder.nodeId)
    if (original === undefined) return other.list.removed.includes(founder.nodeId)
    return isSameAddress(original, founder)
  }
  const isShard = (member: Member): boolean =>
    founders.some(({ host, port }) => member.host === host && member.port > port && member.port < port + own.shards)
  // A removal, or a machine that the other cluster never had, shows that this cluster was scaled on purpose.
  const wasScaled =
    own.list.removed.length > 0 ||
    own.list.members.some(
      (member) =>
        !founders.includes(member) && !isShard(member) && !other.list.members.some((one) => isSameAddress(one, member)),
    )
  const reachesItsClients = other.kafkaPorts?.some((port) => own.kafkaPorts.includes(port)) ?? self.addressEpoch === 0
  return founders.every(takesPlace) && !wasScaled && reachesItsClients
}
