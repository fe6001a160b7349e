// What there is to be allowed: Kafka's operations on Kafka's types of resources, under the numbers that the protocol gives them
// (AclOperation, ResourceType and AclEntry of Apache Kafka).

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

/** The one resource of the type `cluster` has this name in access rules. */
export const CLUSTER_NAME = 'kafka-cluster'

/** Kafka's tools know no resource type for subjects, so a subject is the topic resource with this prefix, which no topic name has. */
export const SUBJECT_RESOURCE_PREFIX = '/subjects/'

const { read, write, create, alter, describe, clusterAction } = AclOperation
const { delete: remove, describeConfigs, alterConfigs, idempotentWrite } = AclOperation

/** What can be done with a resource of each type. */
export const OPERATIONS_ON: { readonly [Type in AclResource]: readonly AclOperation[] } = {
  [AclResource.topic]: [read, write, create, remove, alter, describe, describeConfigs, alterConfigs],
  [AclResource.group]: [read, remove, describe, describeConfigs, alterConfigs],
  [AclResource.cluster]: [create, alter, describe, clusterAction, describeConfigs, alterConfigs, idempotentWrite],
  [AclResource.transactionalId]: [write, describe],
  [AclResource.delegationToken]: [describe],
  [AclResource.user]: [AclOperation.createTokens, AclOperation.describeTokens],
}

/**
 * What the requester of a request must be allowed to do, as data. Nothing of it decides by itself: whoever serves the request asks the
 * authorizer, and a test compares what is asked with what is said here.
 */
export type Needs =
  /** Whoever reaches the node may ask. */
  | 'nothing'
  /** This on the cluster, or the request is refused as a whole, before anybody looks at what it says. */
  | { readonly request: AclOperation }
  /** These on what the request names or would be told of, which is refused or left out one by one. */
  | { readonly each: NeedsOfEach }

export interface NeedsOfEach {
  readonly topic?: readonly AclOperation[]
  readonly group?: readonly AclOperation[]
  readonly transactionalId?: readonly AclOperation[]
  readonly delegationToken?: readonly AclOperation[]
  /** Named as `principalText` writes them. */
  readonly user?: readonly AclOperation[]
  /** Where a right on the whole cluster stands for one on each of them, or comes with the answer. */
  readonly cluster?: readonly AclOperation[]
}
