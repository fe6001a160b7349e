// A node registers under its addresses, once for each change of them.

import { type CommandResult, DONE, failed } from './commands.ts'
import type { BrokerImage } from './metadata/metadata-image.ts'
import type { MetadataRecord } from './metadata/metadata-records.ts'
import type { MetadataState } from './metadata/metadata-state.ts'

export function decideRegistration(
  { brokers, members, removedMembers }: MetadataState,
  broker: BrokerImage,
): { readonly changes: readonly MetadataRecord[]; readonly response: CommandResult } {
  if (removedMembers.has(broker.nodeId)) {
    const response = failed('BROKER_ID_NOT_REGISTERED', `Node ${broker.nodeId} has been removed.`)
    return { changes: [], response }
  }
  const known = brokers.get(String(broker.nodeId))
  const member = members.get(broker.nodeId)
  if (member !== undefined && member.directoryId !== broker.directoryId) {
    return { changes: [], response: failed('DUPLICATE_BROKER_REGISTRATION', otherDirectory(broker)) }
  }
  const same = JSON.stringify(known) === JSON.stringify(canonical(broker))
  return { changes: same ? [] : [{ type: 'broker', broker: canonical(broker) }], response: DONE }
}

/** Law R6: another directory is another replica, whatever the node is called. */
function otherDirectory({ nodeId, directoryId }: BrokerImage): string {
  return `Node ${nodeId} is registered with a data directory other than ${directoryId}; start it with its own directory.`
}

/** With the fields in one order, so that equal registrations compare equal. */
function canonical(broker: BrokerImage): BrokerImage {
  const { nodeId, directoryId, rack, listeners, raft, http } = broker
  return {
    nodeId,
    directoryId,
    rack,
    listeners: listeners.map(({ name, host, port, securityProtocol }) => ({ name, host, port, securityProtocol })),
    raft,
    http,
  }
}
