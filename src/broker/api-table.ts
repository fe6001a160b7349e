// The table of the APIs that this node serves. Each entry is fully implemented and advertised in exactly these versions; clients see
// no other API. It has the same keys as the codec's table, so that none is forgotten.

import { APIS, type KnownApi } from '../protocol/apis.ts'
import { AclOperation, type PerResourcePermissions } from '../security/acl-operations.ts'
import { consumerGroupApis } from './api-tables/consumer-group.ts'
import { membershipApis } from './api-tables/membership.ts'
import { shareFetchApis } from './api-tables/share-fetch.ts'
import { shareGroupApis } from './api-tables/share-group.ts'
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

/** Lower versions carry older batch formats and are rejected. They are still advertised, or old librdkafka versions do not compress. */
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
const changedConfigs: PerResourcePermissions = { ...configs(alterConfigs), topic: [alterConfigs, write] }

export function servedApis(services: Services): readonly ServedApi[] {
  const versions = new ApiVersionsHandler(services, () => advertised(table))
  const table: ApiTable = {
    ApiVersions: defineServedApi(APIS.ApiVersions, versions, 'nothing'),
    SaslHandshake: defineServedApi(APIS.SaslHandshake, new SaslHandshakeHandler(), 'nothing'),
    SaslAuthenticate: defineServedApi(APIS.SaslAuthenticate, new SaslAuthenticateHandler(services), 'nothing'),
    ...recordApis(services),
    ...groupApis(services),
    ...topicApis(services),
    ...clusterApis(services),
    ...tokenApis(services),
    ...transactionApis(services),
    ...consumerGroupApis(services),
    ...shareGroupApis(services),
    ...shareFetchApis(services),
    ...membershipApis(services),
  }
  return byKey(table)
}

/** The APIs that producers and consumers use. */
function recordApis(services: Services) {
  return {
    Produce: defineServedApi(
      APIS.Produce,
      new ProduceHandler(services),
      { each: { topic: [write], transactionalId: [write] } },
      { minVersion: PRODUCE_VERSION_MIN },
    ),
    Fetch: defineServedApi(APIS.Fetch, new FetchHandler(services), {
      each: { topic: [read], cluster: [clusterAction] },
    }),
    ListOffsets: defineServedApi(APIS.ListOffsets, new ListOffsetsHandler(services), { each: { topic: [describe] } }),
    Metadata: defineServedApi(APIS.Metadata, new MetadataHandler(services), {
      each: { topic: [describe, create], cluster: [describe, create] },
    }),
    DescribeTopicPartitions: defineServedApi(
      APIS.DescribeTopicPartitions,
      new DescribeTopicPartitionsHandler(services),
      { each: { topic: [describe] } },
    ),
    InitProducerId: defineServedApi(APIS.InitProducerId, new InitProducerIdHandler(services), {
      each: { transactionalId: [write], topic: [write], cluster: [idempotentWrite] },
    }),
    OffsetForLeaderEpoch: defineServedApi(APIS.OffsetForLeaderEpoch, new OffsetForLeaderEpochHandler(services), {
      each: { topic: [describe], cluster: [clusterAction] },
    }),
    FindCoordinator: defineServedApi(APIS.FindCoordinator, new FindCoordinatorHandler(services), {
      each: { group: [describe], transactionalId: [describe] },
    }),
  } satisfies Partial<ApiTable>
}

function groupApis(services: Services) {
  const groups = groupApiHandlers(services)
  return {
    OffsetCommit: defineServedApi(APIS.OffsetCommit, groups.offsetCommit, { each: { group: [read], topic: [read] } }),
    OffsetFetch: defineServedApi(APIS.OffsetFetch, groups.offsetFetch, {
      each: { group: [describe], topic: [describe] },
    }),
    JoinGroup: defineServedApi(APIS.JoinGroup, groups.joinGroup, { each: { group: [read] } }),
    Heartbeat: defineServedApi(APIS.Heartbeat, groups.heartbeat, { each: { group: [read] } }),
    LeaveGroup: defineServedApi(APIS.LeaveGroup, groups.leaveGroup, { each: { group: [read] } }),
    SyncGroup: defineServedApi(APIS.SyncGroup, groups.syncGroup, { each: { group: [read] } }),
    DescribeGroups: defineServedApi(APIS.DescribeGroups, groups.describeGroups, { each: { group: [describe] } }),
    ListGroups: defineServedApi(APIS.ListGroups, groups.listGroups, {
      each: { group: [describe], cluster: [describe] },
    }),
    DeleteGroups: defineServedApi(APIS.DeleteGroups, groups.deleteGroups, { each: { group: [remove] } }),
    OffsetDelete: defineServedApi(APIS.OffsetDelete, groups.offsetDelete, { each: { group: [remove], topic: [read] } }),
  } satisfies Partial<ApiTable>
}

/** Topic administration and configs. */
function topicApis(services: Services) {
  return {
    CreateTopics: defineServedApi(APIS.CreateTopics, new CreateTopicsHandler(services), {
      each: { topic: [create, describeConfigs], cluster: [create] },
    }),
    DeleteTopics: defineServedApi(APIS.DeleteTopics, new DeleteTopicsHandler(services), {
      each: { topic: [remove, describe], cluster: [remove] },
    }),
    DeleteRecords: defineServedApi(APIS.DeleteRecords, new DeleteRecordsHandler(services), {
      each: { topic: [remove] },
    }),
    CreatePartitions: defineServedApi(APIS.CreatePartitions, new CreatePartitionsHandler(services), {
      each: { topic: [alter] },
    }),
    DescribeConfigs: defineServedApi(APIS.DescribeConfigs, new DescribeConfigsHandler(services), {
      each: configs(describeConfigs),
    }),
    AlterConfigs: defineServedApi(APIS.AlterConfigs, new AlterConfigsHandler(services), { each: changedConfigs }),
    IncrementalAlterConfigs: defineServedApi(
      APIS.IncrementalAlterConfigs,
      new IncrementalAlterConfigsHandler(services),
      { each: changedConfigs },
    ),
    ListConfigResources: defineServedApi(APIS.ListConfigResources, new ListConfigResourcesHandler(services), {
      request: describeConfigs,
    }),
  } satisfies Partial<ApiTable>
}

function clusterApis(services: Services) {
  return {
    DescribeAcls: defineServedApi(APIS.DescribeAcls, new DescribeAclsHandler(services), { request: describe }),
    CreateAcls: defineServedApi(APIS.CreateAcls, new CreateAclsHandler(services), { request: alter }),
    DeleteAcls: defineServedApi(APIS.DeleteAcls, new DeleteAclsHandler(services), { request: alter }),
    DescribeLogDirs: defineServedApi(APIS.DescribeLogDirs, new DescribeLogDirsHandler(services), { request: describe }),
    ElectLeaders: defineServedApi(APIS.ElectLeaders, new ElectLeadersHandler(services), { request: alter }),
    DescribeClientQuotas: defineServedApi(APIS.DescribeClientQuotas, new DescribeClientQuotasHandler(services), {
      request: describeConfigs,
    }),
    AlterClientQuotas: defineServedApi(APIS.AlterClientQuotas, new AlterClientQuotasHandler(services), {
      request: alterConfigs,
    }),
    DescribeUserScramCredentials: defineServedApi(
      APIS.DescribeUserScramCredentials,
      new DescribeUserScramCredentialsHandler(services),
      { request: describe },
    ),
    AlterUserScramCredentials: defineServedApi(
      APIS.AlterUserScramCredentials,
      new AlterUserScramCredentialsHandler(services),
      { request: alter },
    ),
    DescribeQuorum: defineServedApi(APIS.DescribeQuorum, new DescribeQuorumHandler(services), { request: describe }),
    UpdateFeatures: defineServedApi(APIS.UpdateFeatures, new UpdateFeaturesHandler(services), { request: alter }),
    DescribeCluster: defineServedApi(APIS.DescribeCluster, new DescribeClusterHandler(services), {
      each: { cluster: [describe] },
    }),
    DescribeProducers: defineServedApi(APIS.DescribeProducers, new DescribeProducersHandler(services), {
      each: { topic: [read] },
    }),
  } satisfies Partial<ApiTable>
}

/** Operations on a principal's own tokens need no ACL. */
function tokenApis(services: Services) {
  return {
    CreateDelegationToken: defineServedApi(APIS.CreateDelegationToken, new CreateDelegationTokenHandler(services), {
      each: { user: [AclOperation.createTokens] },
    }),
    RenewDelegationToken: defineServedApi(
      APIS.RenewDelegationToken,
      new RenewDelegationTokenHandler(services),
      'nothing',
    ),
    ExpireDelegationToken: defineServedApi(
      APIS.ExpireDelegationToken,
      new ExpireDelegationTokenHandler(services),
      'nothing',
    ),
    DescribeDelegationToken: defineServedApi(
      APIS.DescribeDelegationToken,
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
