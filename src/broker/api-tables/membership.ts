// The handlers that move partitions and change the nodes of the cluster, with the ACL operations that each needs.

import { APIS } from '../../protocol/apis.ts'
import { AclOperation } from '../../security/rights.ts'
import { served } from '../dispatcher.ts'
import { AlterPartitionReassignmentsHandler } from '../handlers/membership/alter-partition-reassignments.ts'
import { AlterReplicaLogDirsHandler } from '../handlers/membership/alter-replica-log-dirs.ts'
import { ListPartitionReassignmentsHandler } from '../handlers/membership/list-partition-reassignments.ts'
import { RaftVoterHandler } from '../handlers/membership/raft-voters.ts'
import { UnregisterBrokerHandler } from '../handlers/membership/unregister-broker.ts'
import type { Services } from '../services.ts'

export function membershipApis(services: Services) {
  const alter = { request: AclOperation.alter }
  return {
    AlterReplicaLogDirs: served(APIS.AlterReplicaLogDirs, new AlterReplicaLogDirsHandler(services), alter),
    AlterPartitionReassignments: served(
      APIS.AlterPartitionReassignments,
      new AlterPartitionReassignmentsHandler(services),
      alter,
    ),
    ListPartitionReassignments: served(
      APIS.ListPartitionReassignments,
      new ListPartitionReassignmentsHandler(services),
      { request: AclOperation.describe },
    ),
    UnregisterBroker: served(APIS.UnregisterBroker, new UnregisterBrokerHandler(services), alter),
    AddRaftVoter: served(APIS.AddRaftVoter, new RaftVoterHandler(services, 'add'), alter),
    RemoveRaftVoter: served(APIS.RemoveRaftVoter, new RaftVoterHandler(services, 'remove'), alter),
  }
}
