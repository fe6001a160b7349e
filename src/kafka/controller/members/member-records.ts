// The metadata records for cluster membership. Founding nodes become members through their broker records.

import type { NodeId } from '#foundation/base/brand.ts'
import { bool, field, nullable, string } from '#foundation/protocol/schema.ts'
import type { BrokerImage } from '../metadata/metadata-image.ts'
import { defineRecord, recordFormat, nodeIdType } from '../records/definition.ts'
import type { MemberImage, MembersImage } from './member-image.ts'

/**
 * A node joins, or its entry changes. `machine` is a name that the nodes on one machine share, or null. `leaving` is
 * true while the node is being removed.
 */
export const member = defineRecord({
  id: 32,
  form: recordFormat('MemberRecord', [
    field('nodeId', nodeIdType),
    field('directoryId', string),
    field('raft', nullable(string)),
    field('machine', nullable(string)),
    field('leaving', bool),
  ]),
  apply: (state, { nodeId: id, directoryId, raft, machine, leaving }) => {
    const entry = { nodeId: id, directoryId, raft, machine, leaving }
    return { ...state, members: new Map(state.members).set(id, entry) }
  },
  snapshot: {
    // Omit members that their broker record fully describes.
    ofCluster: ({ members, brokers }) =>
      [...members.values()].filter(
        (member) => member.leaving || member.machine !== null || !brokers.has(String(member.nodeId)),
      ),
  },
  changes: 'brokersChanged',
})

/** A node is removed permanently, with its registration and its dynamic configs. */
export const memberRemoved = defineRecord({
  id: 33,
  form: recordFormat('MemberRemovedRecord', [field('nodeId', nodeIdType), field('directoryId', string)]),
  apply: (state, { nodeId: id, directoryId }) => ({
    ...state,
    members: new Map([...state.members].filter(([other]) => other !== id)),
    removedMembers: new Map(state.removedMembers).set(id, directoryId),
    brokers: state.brokers.without(String(id)),
    brokerConfigs: state.brokerConfigs.without(String(id)),
    draining: new Set([...state.draining].filter((other) => other !== id)),
  }),
  snapshot: {
    ofCluster: ({ removedMembers }) => Array.from(removedMembers, ([id, directoryId]) => ({ nodeId: id, directoryId })),
  },
  changes: 'brokersChanged',
})

export function withBrokerAsMember(
  members: MembersImage['members'],
  { nodeId: id, directoryId, raft }: BrokerImage,
): ReadonlyMap<NodeId, MemberImage> {
  const { machine = null, leaving = false } = members.get(id) ?? {}
  return new Map(members).set(id, { nodeId: id, directoryId, raft, machine, leaving })
}
