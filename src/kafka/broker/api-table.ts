// The table of the APIs that this node serves. Each entry is fully implemented and advertised in exactly these
// versions; clients see no other API. It has the same keys as the codec's table, so that none is forgotten.
//
// An entry says whether its handler sees a name that a request repeats (`keep-repeats`) or sees it once
// (`drop-repeats`). It also lists the ACL operations that the API needs: the handler checks those under `each` for
// every resource, and the dispatcher checks the one under `request` on the cluster.

import { APIS, type KnownApi } from '#foundation/protocol/apis.ts'
import { AclOperation, type PerResourcePermissions } from '#foundation/security/acls/acl-operations.ts'
import { consumerGroupApis } from './api-tables/consumer-group.ts'
import { membershipApis } from './api-tables/membership.ts'
import { shareFetchApis } from './api-tables/share-fetch.ts'
import { shareGroupApis } from './api-tables/share-group.ts'
import { streamsGroupApis } from './api-tables/streams-group.ts'
import { transactionApis } from './api-tables/transaction.ts'
import { defineServedApi, type ServedApi } from './dispatcher.ts'
import { AlterClientQuotasHandler } from './handlers/alter-client-quotas.ts'
import { AlterConfigsHandler } from './handlers/alter-configs.ts'
import { AlterUserScramCredentialsHandler } from './handlers/alter-user-scram-credentials.ts'
import { ApiVersionsHandler, type AdvertisedApi } from './handlers/api-versions.ts'
import { CreateAclsHandler } from './handlers/create-acls.ts'
import { CreateDelegationTokenHandler } from './handlers/create-delegation-token.ts'
import { CreatePartitionsHandler } from './handlers/create-partitions.ts'
import { CreateTopicsHandler } from './handlers/create-topics.ts'
import { DeleteAclsHandler } from './handlers/delete-acls.ts'
import { DeleteRecordsHandler } from './handlers/delete-records.ts'
import { DeleteTopicsHandler } from './handlers/delete-topics.ts'
import { DescribeAclsHandler } from './handlers/describe-acls.ts'
import { DescribeClientQuotasHandler } from './handlers/describe-client-quotas.ts'
import { DescribeClusterHandler } from './handlers/describe-cluster.ts'
import { DescribeConfigsHandler } from './handlers/describe-configs.ts'
import { DescribeDelegationTokenHandler } from './handlers/describe-delegation-token.ts'
import { DescribeLogDirsHandler } from './handlers/describe-log-dirs.ts'
import { DescribeProducersHandler } from './handlers/describe-producers.ts'
import { DescribeQuorumHandler } from './handlers/describe-quorum.ts'
import { DescribeTopicPartitionsHandler } from './handlers/describe-topic-partitions.ts'
import { DescribeUserScramCredentialsHandler } from './handlers/describe-user-scram-credentials.ts'
import { ElectLeadersHandler } from './handlers/elect-leaders.ts'
import { ExpireDelegationTokenHandler } from './handlers/expire-delegation-token.ts'
import { FetchHandler } from './handlers/fetch.ts'
import { FindCoordinatorHandler } from './handlers/find-coordinator.ts'
import { groupApiHandlers } from './handlers/group-apis.ts'
import { IncrementalAlterConfigsHandler } from './handlers/incremental-alter-configs.ts'
import { InitProducerIdHandler } from './handlers/init-producer-id.ts'
import { ListConfigResourcesHandler } from './handlers/list-config-resources.ts'
import { ListOffsetsHandler } from './handlers/list-offsets.ts'
import { MetadataHandler } from './handlers/metadata.ts'
import { OffsetForLeaderEpochHandler } from './handlers/offset-for-leader-epoch.ts'
import { ProduceHandler } from './handlers/produce.ts'
import { RenewDelegationTokenHandler } from './handlers/renew-delegation-token.ts'
import { SaslAuthenticateHandler } from './handlers/sasl-authenticate.ts'
import { SaslHandshakeHandler } from './handlers/sasl-handshake.ts'
import { UpdateFeaturesHandler } from './handlers/update-features.ts'
import type { Services } from './services.ts'

type ApiTable = { readonly [Name in KnownApi]: ServedApi }

/**
 * Lower versions carry older batch formats and are rejected. They are still advertised, or old librdkafka versions do
 * not compress.
 */
const PRODUCE_VERSION_MIN = 3

const { read, write, create, alter, describe, delete: remove } = AclOperation
const { describeConfigs, alterConfigs, clusterAction, idempotentWrite } = AclOperation

/** Configs belong to a topic, to a group, or to the cluster. */
const configs = (operation: AclOperation): PerResourcePermissions => ({
  topic: [operation],
  group: [operation],
  cluster: [operation],
})

/** Setting a group's dead-letter topic also needs the Write ACL on that topic. */
const changedConfigs: PerResourcePermissions = {
  ...configs(alterConfigs),
  topic: [alterConfigs, write],
  group: [alterConfigs, read],
}

export function servedApis(services: Services, produce = new ProduceHandler(services)): readonly ServedApi[] {
  const versions = new ApiVersionsHandler(services, () => advertised(table))
  const table: ApiTable = {
    ApiVersions: defineServedApi(APIS.ApiVersions, 'keep-repeats', versions, 'nothing'),
    SaslHandshake: defineServedApi(APIS.SaslHandshake, 'keep-repeats', new SaslHandshakeHandler(), 'nothing'),
    SaslAuthenticate: defineServedApi(
      APIS.SaslAuthenticate,
      'keep-repeats',
      new SaslAuthenticateHandler(services),
      'nothing',
    ),
    ...recordApis(services, produce),
    ...groupApis(services),
    ...topicApis(services),
    ...clusterApis(services),
    ...tokenApis(services),
    ...transactionApis(services),
    ...consumerGroupApis(services),
    ...streamsGroupApis(services),
    ...shareGroupApis(services),
    ...shareFetchApis(services),
    ...membershipApis(services),
  }
  return byKey(table)
}

function recordApis(services: Services, produce: ProduceHandler) {
  return {
    Produce: defineServedApi(
      APIS.Produce,
      'keep-repeats',
      produce,
      { each: { topic: [write], transactionalId: [write] } },
      { minVersion: PRODUCE_VERSION_MIN },
    ),
    Fetch: defineServedApi(APIS.Fetch, 'keep-repeats', new FetchHandler(services), {
      each: { topic: [read], cluster: [clusterAction] },
    }),
    ListOffsets: defineServedApi(APIS.ListOffsets, 'keep-repeats', new ListOffsetsHandler(services), {
      each: { topic: [describe] },
    }),
    Metadata: defineServedApi(APIS.Metadata, 'keep-repeats', new MetadataHandler(services), {
      each: { topic: [describe, create], cluster: [describe, create] },
    }),
    DescribeTopicPartitions: defineServedApi(
      APIS.DescribeTopicPartitions,
      'keep-repeats',
      new DescribeTopicPartitionsHandler(services),
      { each: { topic: [describe] } },
    ),
    InitProducerId: defineServedApi(APIS.InitProducerId, 'keep-repeats', new InitProducerIdHandler(services), {
      each: { transactionalId: [write], topic: [write], cluster: [idempotentWrite] },
    }),
    OffsetForLeaderEpoch: defineServedApi(
      APIS.OffsetForLeaderEpoch,
      'keep-repeats',
      new OffsetForLeaderEpochHandler(services),
      { each: { topic: [describe], cluster: [clusterAction] } },
    ),
    FindCoordinator: defineServedApi(APIS.FindCoordinator, 'keep-repeats', new FindCoordinatorHandler(services), {
      each: { group: [describe], transactionalId: [describe] },
    }),
  } satisfies Partial<ApiTable>
}

function groupApis(services: Services) {
  const groups = groupApiHandlers(services)
  return {
    OffsetCommit: defineServedApi(APIS.OffsetCommit, 'keep-repeats', groups.offsetCommit, {
      each: { group: [read], topic: [read] },
    }),
    OffsetFetch: defineServedApi(APIS.OffsetFetch, 'drop-repeats', groups.offsetFetch, {
      each: { group: [describe], topic: [describe] },
    }),
    JoinGroup: defineServedApi(APIS.JoinGroup, 'keep-repeats', groups.joinGroup, { each: { group: [read] } }),
    Heartbeat: defineServedApi(APIS.Heartbeat, 'keep-repeats', groups.heartbeat, { each: { group: [read] } }),
    LeaveGroup: defineServedApi(APIS.LeaveGroup, 'keep-repeats', groups.leaveGroup, { each: { group: [read] } }),
    SyncGroup: defineServedApi(APIS.SyncGroup, 'keep-repeats', groups.syncGroup, { each: { group: [read] } }),
    DescribeGroups: defineServedApi(APIS.DescribeGroups, 'drop-repeats', groups.describeGroups, {
      each: { group: [describe] },
    }),
    ListGroups: defineServedApi(APIS.ListGroups, 'keep-repeats', groups.listGroups, {
      each: { group: [describe], cluster: [describe] },
    }),
    DeleteGroups: defineServedApi(APIS.DeleteGroups, 'keep-repeats', groups.deleteGroups, {
      each: { group: [remove] },
    }),
    OffsetDelete: defineServedApi(APIS.OffsetDelete, 'keep-repeats', groups.offsetDelete, {
      each: { group: [remove], topic: [read] },
    }),
  } satisfies Partial<ApiTable>
}

function topicApis(services: Services) {
  return {
    CreateTopics: defineServedApi(APIS.CreateTopics, 'keep-repeats', new CreateTopicsHandler(services), {
      each: { topic: [create, describeConfigs], cluster: [create] },
    }),
    DeleteTopics: defineServedApi(APIS.DeleteTopics, 'keep-repeats', new DeleteTopicsHandler(services), {
      each: { topic: [remove, describe], cluster: [remove] },
    }),
    DeleteRecords: defineServedApi(APIS.DeleteRecords, 'keep-repeats', new DeleteRecordsHandler(services), {
      each: { topic: [remove] },
    }),
    CreatePartitions: defineServedApi(APIS.CreatePartitions, 'keep-repeats', new CreatePartitionsHandler(services), {
      each: { topic: [alter] },
    }),
    DescribeConfigs: defineServedApi(APIS.DescribeConfigs, 'drop-repeats', new DescribeConfigsHandler(services), {
      each: configs(describeConfigs),
    }),
    AlterConfigs: defineServedApi(APIS.AlterConfigs, 'keep-repeats', new AlterConfigsHandler(services), {
      each: changedConfigs,
    }),
    IncrementalAlterConfigs: defineServedApi(
      APIS.IncrementalAlterConfigs,
      'keep-repeats',
      new IncrementalAlterConfigsHandler(services),
      { each: changedConfigs },
    ),
    ListConfigResources: defineServedApi(
      APIS.ListConfigResources,
      'drop-repeats',
      new ListConfigResourcesHandler(services),
      { request: describeConfigs },
    ),
  } satisfies Partial<ApiTable>
}

function clusterApis(services: Services) {
  return {
    DescribeAcls: defineServedApi(APIS.DescribeAcls, 'keep-repeats', new DescribeAclsHandler(services), {
      request: describe,
    }),
    CreateAcls: defineServedApi(APIS.CreateAcls, 'keep-repeats', new CreateAclsHandler(services), { request: alter }),
    DeleteAcls: defineServedApi(APIS.DeleteAcls, 'keep-repeats', new DeleteAclsHandler(services), { request: alter }),
    DescribeLogDirs: defineServedApi(APIS.DescribeLogDirs, 'drop-repeats', new DescribeLogDirsHandler(services), {
      request: describe,
    }),
    ElectLeaders: defineServedApi(APIS.ElectLeaders, 'keep-repeats', new ElectLeadersHandler(services), {
      request: alter,
    }),
    DescribeClientQuotas: defineServedApi(
      APIS.DescribeClientQuotas,
      'keep-repeats',
      new DescribeClientQuotasHandler(services),
      { request: describeConfigs },
    ),
    AlterClientQuotas: defineServedApi(APIS.AlterClientQuotas, 'keep-repeats', new AlterClientQuotasHandler(services), {
      request: alterConfigs,
    }),
    DescribeUserScramCredentials: defineServedApi(
      APIS.DescribeUserScramCredentials,
      'keep-repeats',
      new DescribeUserScramCredentialsHandler(services),
      { request: describe },
    ),
    AlterUserScramCredentials: defineServedApi(
      APIS.AlterUserScramCredentials,
      'keep-repeats',
      new AlterUserScramCredentialsHandler(services),
      { request: alter },
    ),
    DescribeQuorum: defineServedApi(APIS.DescribeQuorum, 'drop-repeats', new DescribeQuorumHandler(services), {
      request: describe,
    }),
    UpdateFeatures: defineServedApi(APIS.UpdateFeatures, 'keep-repeats', new UpdateFeaturesHandler(services), {
      request: alter,
    }),
    DescribeCluster: defineServedApi(APIS.DescribeCluster, 'keep-repeats', new DescribeClusterHandler(services), {
      each: { cluster: [describe] },
    }),
    DescribeProducers: defineServedApi(APIS.DescribeProducers, 'drop-repeats', new DescribeProducersHandler(services), {
      each: { topic: [read] },
    }),
  } satisfies Partial<ApiTable>
}

/** Operations on a principal's own tokens need no ACL. */
function tokenApis(services: Services) {
  return {
    CreateDelegationToken: defineServedApi(
      APIS.CreateDelegationToken,
      'keep-repeats',
      new CreateDelegationTokenHandler(services),
      { each: { user: [AclOperation.createTokens] } },
    ),
    RenewDelegationToken: defineServedApi(
      APIS.RenewDelegationToken,
      'keep-repeats',
      new RenewDelegationTokenHandler(services),
      'nothing',
    ),
    ExpireDelegationToken: defineServedApi(
      APIS.ExpireDelegationToken,
      'keep-repeats',
      new ExpireDelegationTokenHandler(services),
      'nothing',
    ),
    DescribeDelegationToken: defineServedApi(
      APIS.DescribeDelegationToken,
      'keep-repeats',
      new DescribeDelegationTokenHandler(services),
      { each: { delegationToken: [describe], user: [AclOperation.describeTokens] } },
    ),
  } satisfies Partial<ApiTable>
}

function byKey(table: ApiTable): readonly ServedApi[] {
  return Object.values(table).toSorted((a, b) => a.key - b.key)
}

function advertised(table: ApiTable): AdvertisedApi[] {
  return byKey(table).map(({ key, advertisedMinVersion, maxVersion }) => ({
    apiKey: key,
    minVersion: advertisedMinVersion,
    maxVersion,
  }))
}
