// Kafka's ACL operations and resource types with their protocol codes (Kafka's AclOperation, ResourceType and
// AclEntry), and the type that declares the permissions that a request needs.

export const AclOperation = {
  read: 3,
  write: 4,
  create: 5,
  delete: 6,
  alter: 7,
  describe: 8,
  clusterAction: 9,
  describeConfigs: 10,
  alterConfigs: 11,
  idempotentWrite: 12,
  createTokens: 13,
  describeTokens: 14,
} as const
export type AclOperation = (typeof AclOperation)[keyof typeof AclOperation]

export const AclResource = { topic: 2, group: 3, cluster: 4, transactionalId: 5, delegationToken: 6, user: 7 } as const
export type AclResource = (typeof AclResource)[keyof typeof AclResource]

export const CLUSTER_RESOURCE_NAME = 'kafka-cluster'

/**
 * ACLs for schema registry subjects are stored as topic ACLs with this name prefix, because Kafka's tools have no
 * subject resource type. No real topic name can start with the prefix.
 */
export const SUBJECT_RESOURCE_PREFIX = '/subjects/'

const { read, write, create, alter, describe, clusterAction } = AclOperation
const { delete: remove, describeConfigs, alterConfigs, idempotentWrite } = AclOperation

export const ACL_OPERATIONS_BY_RESOURCE: { readonly [Type in AclResource]: readonly AclOperation[] } = {
  [AclResource.topic]: [read, write, create, remove, alter, describe, describeConfigs, alterConfigs],
  [AclResource.group]: [read, remove, describe, describeConfigs, alterConfigs],
  [AclResource.cluster]: [create, alter, describe, clusterAction, describeConfigs, alterConfigs, idempotentWrite],
  [AclResource.transactionalId]: [write, describe],
  [AclResource.delegationToken]: [describe],
  [AclResource.user]: [AclOperation.createTokens, AclOperation.describeTokens],
}

/**
 * Declares the permissions that a request needs. The declaration is not enforced: each handler calls the authorizer
 * itself, and a test checks that those calls match the declaration.
 */
export type RequiredPermissions =
  /** No permission is required. */
  | 'nothing'
  /** This operation on the cluster is required. Without it, the whole request is rejected before it is processed. */
  | { readonly request: AclOperation }
  /**
   * These operations are required per resource. Each unauthorized resource gets an error or is omitted from the
   * response.
   */
  | { readonly each: PerResourcePermissions }

export interface PerResourcePermissions {
  readonly topic?: readonly AclOperation[]
  readonly group?: readonly AclOperation[]
  readonly transactionalId?: readonly AclOperation[]
  readonly delegationToken?: readonly AclOperation[]
  /** User resources are named in the format of `principalText`. */
  readonly user?: readonly AclOperation[]
  /**
   * Operations on the cluster that the handler also checks, either as an alternative to a per-resource permission or to
   * report them in the response.
   */
  readonly cluster?: readonly AclOperation[]
}
