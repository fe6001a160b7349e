// The handlers that move partitions and change the nodes of the cluster, with the ACL operations that each needs.

import { APIS } from '#foundation/protocol/apis.ts'
import { AclOperation } from '#foundation/security/acls/acl-operations.ts'
import { defineServedApi } from '../dispatcher.ts'
import { AlterPartitionReassignmentsHandler } from '../handlers/membership/alter-partition-reassignments.ts'
import { AlterReplicaLogDirsHandler } from '../handlers/membership/alter-replica-log-dirs.ts'
import { ListPartitionReassignmentsHandler } from '../handlers/membership/list-partition-reassignments.ts'
import { RaftVoterHandler } from '../handlers/membership/raft-voters.ts'
import { UnregisterBrokerHandler } from '../handlers/membership/unregister-broker.ts'
import type { Services } from '../services.ts'

export function membershipApis(services: Services) {
  const alter = { request: AclOperation.alter }
  return {
    AlterReplicaLogDirs: defineServedApi(
      APIS.AlterReplicaLogDirs,
      'keep-repeats',
      new AlterReplicaLogDirsHandler(services),
      alter,
    ),
    AlterPartitionReassignments: defineServedApi(
      APIS.AlterPartitionReassignments,
      'keep-repeats',
      new AlterPartitionReassignmentsHandler(services),
      alter,
    ),
    ListPartitionReassignments: defineServedApi(
      APIS.ListPartitionReassignments,
      'drop-repeats',
      new ListPartitionReassignmentsHandler(services),
      { request: AclOperation.describe },
    ),
    UnregisterBroker: defineServedApi(
      APIS.UnregisterBroker,
      'keep-repeats',
      new UnregisterBrokerHandler(services),
      alter,
    ),
    AddRaftVoter: defineServedApi(APIS.AddRaftVoter, 'keep-repeats', new RaftVoterHandler(services, 'add'), alter),
    RemoveRaftVoter: defineServedApi(
      APIS.RemoveRaftVoter,
      'keep-repeats',
      new RaftVoterHandler(services, 'remove'),
      alter,
    ),
  }
}
