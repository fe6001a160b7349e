// Decides whether this node's cluster stands in the place of another cluster's founders, as when they started on empty directories
// while the other members could not be heard (law R6, decision 0058). A cluster that only reuses an address does not.

import type { NodeId } from '../../base/brand.ts'
import { isSameAddress, type Member, type MemberList, memberOf } from './member-list.ts'

export interface ThisCluster {
  readonly nodeId: NodeId
  readonly list: MemberList
  readonly founders: readonly NodeId[]
  /** Of each machine; a machine's shards listen on consecutive ports. */
  readonly shards: number
  /** This node's advertised Kafka ports. */
  readonly kafkaPorts: readonly number[]
}

/** What a caller that has proved this cluster's secret says of its own cluster. */
export interface OtherCluster {
  readonly list: MemberList
  /** The caller's own entry in that list. */
  readonly caller: Member
  /** The advertised Kafka ports of the member that it expects at this node's address; undefined: it does not say. */
  readonly kafkaPorts: readonly number[] | undefined
}

export function isDuplicateOf(own: ThisCluster, other: OtherCluster): boolean {
  const self = memberOf(own.list, own.nodeId)
  const founders = own.list.members.filter(({ nodeId }) => own.founders.includes(nodeId))
  if (self === undefined || founders.length < own.founders.length) return false
  // A caller at the address of one of these members stands in that member's place itself, and could be told the same.
  if (own.list.members.some((member) => isSameAddress(member, other.caller))) return false
  const takesPlace = (founder: Member): boolean => {
    const original = memberOf(other.list, founder.nodeId)
    if (original === undefined) return other.list.removed.includes(founder.nodeId)
    return isSameAddress(original, founder)
  }
  const isShard = (member: Member): boolean =>
    founders.some(({ host, port }) => member.host === host && member.port > port && member.port < port + own.shards)
  // A machine that the other cluster never had was added on purpose, and a removal was made on purpose.
  const wasScaled =
    own.list.removed.length > 0 ||
    own.list.members.some(
      (member) =>
        !founders.includes(member) && !isShard(member) && !other.list.members.some((one) => isSameAddress(one, member)),
    )
  const reachesItsClients = other.kafkaPorts?.some((port) => own.kafkaPorts.includes(port)) ?? self.addressEpoch === 0
  return founders.every(takesPlace) && !wasScaled && reachesItsClients
}
