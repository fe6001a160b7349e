// Asks a broker who this client is to its authorizer, and what it may do on the cluster.

import { describeCluster } from '#foundation/protocol/messages/describe-cluster.ts'
import { ACL_OPERATIONS_BY_RESOURCE, AclResource } from '#foundation/security/acls/acl-operations.ts'
import { throwIfError } from '../client-error.ts'
import type { Cluster } from '../cluster.ts'
import { callController } from './topics.ts'

export interface DescribedRequester {
  readonly isChronik: boolean
  /** The user, and then its groups. Kafka reports neither these nor the host. */
  readonly principals: readonly string[] | undefined
  readonly host: string | undefined
  /**
   * Those entries of `super.users` that are SCRAM users or among `principals`, separated by semicolons. It needs
   * Chronik, and Alter on the cluster.
   */
  readonly superusers?: string | undefined
  /** Empty without Describe on the cluster. Undefined before Kafka 2.8. */
  readonly clusterOperations: readonly number[] | undefined
}

/** Throws KafkaError, RequestError. */
export function describeRequester(cluster: Cluster): Promise<DescribedRequester> {
  return callController(cluster, true, async (connection) => {
    const { isChronik } = connection
    if (connection.versionOf(describeCluster) === undefined) {
      return { isChronik, principals: undefined, host: undefined, clusterOperations: undefined }
    }
    const response = await connection.request(describeCluster, () => ({
      includeClusterAuthorizedOperations: true,
      includeRequester: isChronik,
    }))
    throwIfError(response.errorCode, 'describing the cluster')
    const isAuthorized = (operation: number): boolean => (response.clusterAuthorizedOperations & (1 << operation)) !== 0
    return {
      isChronik,
      principals: response.requesterPrincipals ?? undefined,
      host: response.requesterHost ?? undefined,
      superusers: response.superusers ?? undefined,
      clusterOperations: ACL_OPERATIONS_BY_RESOURCE[AclResource.cluster].filter(isAuthorized),
    }
  })
}
