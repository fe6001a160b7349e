// The handlers that move partitions and change the nodes of the cluster, with the ACL operations that each needs.

import { APIS } from '../../protocol/apis.ts'
import { AclOperation } from '../../security/acl-operations.ts'
import { serveApi } from '../dispatcher.ts'
import { AlterPartitionReassignmentsHandler } from '../handlers/membership/alter-partition-reassignments.ts'
import { AlterReplicaLogDirsHandler } from '../handlers/membership/alter-replica-log-dirs.ts'
import { ListPartitionReassignmentsHandler } from '../handlers/membership/list-partition-reassignments.ts'
import { RaftVoterHandler } from '../handlers/membership/raft-voters.ts'
import { UnregisterBrokerHandler } from '../handlers/membership/unregister-broker.ts'
import type { Services } from '../services.ts'

export function membershipApis(services: Services) {
  const alter = { request: AclOperation.alter }
  return {
    AlterReplicaLogDirs: serveApi(APIS.AlterReplicaLogDirs, new AlterReplicaLogDirsHandler(services), alter),
    AlterPartitionReassignments: serveApi(
      APIS.AlterPartitionReassignments,
      new AlterPartitionReassignmentsHandler(services),
      alter,
    ),
    ListPartitionReassignments: serveApi(
      APIS.ListPartitionReassignments,
      new ListPartitionReassignmentsHandler(services),
      { request: AclOperation.describe },
    ),
    UnregisterBroker: serveApi(APIS.UnregisterBroker, new UnregisterBrokerHandler(services), alter),
    AddRaftVoter: serveApi(APIS.AddRaftVoter, new RaftVoterHandler(services, 'add'), alter),
    RemoveRaftVoter: serveApi(APIS.RemoveRaftVoter, new RaftVoterHandler(services, 'remove'), alter),
  }
}
