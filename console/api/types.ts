// Type aliases for the HTTP API responses that the console reads. They derive from the API's table of operations, which
// documents each field. Only types are imported, so no server code ends up in the page.

import type { OperationResponse, BodyOf } from '#node/admin/api/operation.ts'
import type { Operations } from '#node/admin/api/operations.ts'

type Answer<Name extends keyof Operations> = OperationResponse<Operations[Name]>

export type ClusterStatus = Answer<'cluster'>
export type NodeStatus = ClusterStatus['nodes'][number]
export type PartitionTotals = ClusterStatus['partitions']
export type Reassignments = Answer<'reassignments'>

/** A node that is down has no counters. */
export type NodeStats = Answer<'stats'>['nodes'][number]
export type LiveNodeStats = Extract<NodeStats, { up: true }>
export type StatsHistory = Answer<'statsHistory'>

export type TopReport = Answer<'top'>
export type TrafficRates = TopReport['total']
export type ClientTraffic = TopReport['producers'][number]

export type ClusterEvent = Answer<'events'>['events'][number]

export type TopicRow = Answer<'topics'>['topics'][number]
export type TopicDetail = Answer<'topic'>
export type PartitionDetail = TopicDetail['partitionsDetail'][number]

export type ConfigEntry = Answer<'configs'>['configs'][number]
export type ConfigChange = BodyOf<Operations['changeConfigs']>

export type RecordPage = Answer<'records'>
export type RecordRow = RecordPage['records'][number]
/** The bytes of a key or value: text if they are valid text, otherwise base64. */
export type KeyOrValueData = RecordRow['value']

export type GroupPage = Answer<'groups'>
export type GroupRow = GroupPage['groups'][number]
export type GroupDetail = Answer<'group'>
export type GroupMember = GroupDetail['memberList'][number]
export type GroupOffset = GroupDetail['offsets'][number]
export type ShareGroupCounts = NonNullable<GroupDetail['queue']>

export type RedrivePreview = Answer<'redrive'>
export type QueueRow = Answer<'listQueues'>['queues'][number]
export type QueueStatus = Answer<'queueStatus'>
export type QueueJob = QueueStatus['blocking'][number]

export type IcebergStatus = Answer<'icebergStatus'>
export type LinkedTopicPage = Answer<'links'>
export type TransactionPage = Answer<'transactions'>
export type TransactionRow = TransactionPage['transactions'][number]
export type TransactionDetail = Answer<'transaction'>
export type TransactionBlockedPartition = Answer<'topicTransactions'>['partitions'][number]

export type OffsetResetResult = Answer<'resetOffsets'>['offsets'][number]

export type OffsetReset = BodyOf<Operations['resetOffsets']>

export type UserRow = Answer<'users'>['users'][number]
export type Acl = Answer<'acls'>['acls'][number]
export type QuotaRow = Answer<'quotas'>['quotas'][number]

export type SqlRequest = BodyOf<Operations['sql']>
export type SearchRequest = BodyOf<Operations['searchTopic']>
/** Every cell is text or null, so 64-bit integers and decimals are exact. */
export type SqlResult = Answer<'sql'>
export type SqlTable = Pick<SqlResult, 'columns' | 'rows'>

export type ChaosReport = Answer<'chaosReports'>['reports'][number]

export type ConsoleSession = Answer<'session'>
