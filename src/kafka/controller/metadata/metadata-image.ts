// An immutable, consistent view of the cluster metadata at one offset of the metadata log. Each committed batch
// produces a new image, which shares its unchanged parts with the previous one.

import { asLogId, type LogId, type NodeId, type Offset } from '#foundation/base/brand.ts'
import type { ObjectStoreLease } from '#foundation/base/features/bucket-lease.ts'
import { FeatureLevel, CHRONIK_FEATURE_NAME } from '#foundation/base/format-level.ts'
import type { TierState } from '#foundation/base/features/tier-state.ts'
import type { IcebergTableState, IcebergWriterLease } from '#foundation/base/features/iceberg-table.ts'
import type { LinkReport } from '#foundation/base/features/link-report.ts'
import type { TopicLink } from '#foundation/base/features/topic-link.ts'
import type { AclIndex } from '#foundation/security/acls/acl-index.ts'
import type { DelegationToken } from '#foundation/security/identity/delegation-token.ts'
import type { QuotaEntity, QuotaValues } from '#foundation/security/client-quota.ts'
import type { SeenGroups } from '#foundation/security/identity/hidden-groups.ts'
import type { Logouts, Revocations } from '#foundation/security/identity/revocation.ts'
import type { ScramCredential, ScramMechanism } from '#foundation/security/sasl/scram-credential.ts'
import type { Webhook } from '#foundation/security/webhooks/webhook.ts'
import type { RaftGroupMembership, PartitionKey } from '../reassignment/membership.ts'
import type { MembersImage } from '../members/member-image.ts'

export interface MetadataImage extends MembersImage {
  /** 22 characters of URL-safe base64, as Kafka writes ids; '' until the first batch is applied. */
  readonly clusterId: string
  /** The image reflects all records below this offset. */
  readonly offset: Offset
  readonly topics: ReadonlyMap<string, TopicImage>
  readonly topicsById: ReadonlyMap<string, TopicImage>
  /** Keyed by node id, as a string. */
  readonly brokers: ReadonlyMap<string, BrokerImage>
  /** Dynamic broker configs: by node id as text, or '' for the default of all brokers. */
  readonly brokerConfigs: ReadonlyMap<string, ReadonlyMap<string, string>>
  /** Each group's validated config overrides, by group id. Groups without overrides have no entry. */
  readonly groupConfigs: ReadonlyMap<string, ReadonlyMap<string, string>>
  readonly features: ReadonlyMap<string, number>
  /** Drained nodes, which must not lead partitions until the drain is undone. */
  readonly draining: ReadonlySet<NodeId>
  /** SCRAM users, by name. */
  readonly users: ReadonlyMap<string, UserImage>
  /** Keyed by token id. May include recently expired tokens. */
  readonly delegationTokens: ReadonlyMap<string, DelegationToken>
  /** By user name: the time before which that user's credentials are no longer accepted. */
  readonly revocations: Revocations
  /** The web console sessions that were ended, by a digest of the user's name. May include expired sessions. */
  readonly logouts: ReadonlyMap<string, Logouts>
  /** By user name: the groups last seen in the user's OAuth tokens, so that their Deny ACLs always apply. */
  readonly deniedGroups: ReadonlyMap<string, SeenGroups>
  /** By topic id, so that a secret never passes to another topic of the same name. */
  readonly webhooks: ReadonlyMap<string, Webhook>
  /** Seeds the fake SCRAM credentials that hide which users exist. Undefined until the first user is created. */
  readonly decoySeed: Uint8Array | undefined
  /** The partitions that are being reassigned (`movingPartitions`). */
  readonly reassignments: ReadonlyMap<LogId, PartitionKey>
  /**
   * The voters of the metadata log. Undefined until their first change, before which the nodes that formed the cluster
   * are the voters.
   */
  readonly metadataGroup: RaftGroupMembership | undefined
  /** The total over all topics. */
  readonly partitionCount: number
  /** The first producer id that has not been allocated in a block. */
  readonly nextProducerId: number
  /** The highest reserved era; 0 if none. */
  readonly reservedEra: number
  /** The ACLs, which apply if authorization is enabled. */
  readonly accessRules: AclIndex
  /** Keyed by `quotaEntityKey`. */
  readonly clientQuotas: ReadonlyMap<string, ClientQuotaImage>
  /** The tiered storage state of each log. Includes deleted topics whose objects still have to be deleted. */
  readonly tiers: ReadonlyMap<LogId, TierState>
  /**
   * The last manifest of each log that has nothing left in tiered storage. Used to reject delayed changes that would
   * re-create its tiered state.
   */
  readonly formerManifests: ReadonlyMap<LogId, string>
  /** Keeps a clone of this cluster from changing its objects. Undefined until the cluster first uses tiered storage. */
  readonly bucketLease: ObjectStoreLease | undefined
  /** By topic id: the topics that a cluster link copies, or has copied. */
  readonly links: ReadonlyMap<string, TopicLink>
  /** By `linkReportKey`: what each link process could not copy. */
  readonly linkReports: ReadonlyMap<string, LinkReport>
  /** By topic id. Includes the tables of deleted topics. */
  readonly icebergTables: ReadonlyMap<string, IcebergTableState>
  /** The processes that fill Iceberg tables, by writer id. May include expired leases. */
  readonly icebergWriters: ReadonlyMap<string, IcebergWriterLease>
  /** The topics of the latest tables that were dropped, oldest first. */
  readonly icebergRetiredNames: readonly string[]
  /** Like `bucketLease`, for the Iceberg warehouse. Undefined until an Iceberg writer first takes it. */
  readonly warehouseLease: ObjectStoreLease | undefined
}

/** The quotas of one user, client id or IP address, or the default for such entities. Never empty. */
export interface ClientQuotaImage {
  readonly entity: QuotaEntity
  readonly values: QuotaValues
}

/** A user's SCRAM credentials, by mechanism. Never empty. */
export type UserImage = ReadonlyMap<ScramMechanism, ScramCredential>

export interface TopicImage {
  readonly name: string
  /** 22 characters of URL-safe base64; never used again after the topic is deleted. */
  readonly id: string
  readonly isInternal: boolean
  /** By index. */
  readonly partitions: readonly PartitionImage[]
  /** The topic's validated config overrides, as strings. */
  readonly configs: ReadonlyMap<string, string>
}

export interface PartitionImage {
  readonly index: number
  /**
   * As Kafka shows them: the preferred leader first; during a reassignment the target, then the replicas that are being
   * removed.
   */
  readonly replicas: readonly NodeId[]
  /** The data directory ids of `replicas`, in the same order (law R6 in docs/laws.md). */
  readonly directories: readonly string[]
  /**
   * Absent until the first reassignment; until then, `replicas` are the voters. Use `membershipOf` to handle both
   * cases.
   */
  readonly membership?: RaftGroupMembership
}

export interface BrokerImage {
  readonly nodeId: NodeId
  /** Identity of its data directory (law R6). */
  readonly directoryId: string
  readonly rack: string | null
  /** As advertised to clients. */
  readonly listeners: readonly BrokerListener[]
  /** The `host:port` for peers. Null for a standalone node, or if not registered. */
  readonly raft: string | null
  /** The `host:port` of the HTTP API. Null if HTTP is off, or if not registered. */
  readonly http: string | null
}

export interface BrokerListener {
  readonly name: string
  readonly host: string
  readonly port: number
  /** `PLAINTEXT`, `SSL`, `SASL_PLAINTEXT` or `SASL_SSL`. */
  readonly securityProtocol: string
}

/** What one committed batch changed. */
export interface MetadataChange {
  readonly before: MetadataImage
  readonly image: MetadataImage
  readonly topicsCreated: readonly TopicImage[]
  readonly topicsDeleted: readonly TopicImage[]
  /** Existing topics whose partition count, replicas or configs changed. */
  readonly topicsChanged: readonly TopicImage[]
  /** Dynamic broker configs changed, so the effective configs of any topic may have changed. */
  readonly brokerConfigsChanged: boolean
  /** The effective configs of a group may have changed: its own, or the broker's defaults. */
  readonly groupConfigsChanged: boolean
  readonly brokersChanged: boolean
  readonly drainingChanged: boolean
  readonly accessRulesChanged: boolean
  /** A user was added, removed or revoked, a password or a delegation token changed, or a session ended. */
  readonly usersChanged: boolean
  readonly clientQuotasChanged: boolean
}

/** The active feature level. No format of a higher level may be written or sent (`base/format-level.ts`). */
export const activeFeatureLevelOf = ({ features }: Pick<MetadataImage, 'features'>): number =>
  features.get(CHRONIK_FEATURE_NAME) ?? FeatureLevel.FIRST

export function logIdOf(topic: { readonly id: string }, partition: number): LogId {
  return asLogId(`${topic.id}-${partition}`)
}

/** The human-readable part of a partition's directory name, as in Kafka. */
export function partitionDirectoryName(topic: TopicImage, partition: number): string {
  return `${topic.name}-${partition}`
}

export const METADATA_TOPIC = '__cluster_metadata'
export const METADATA_LOG_ID = asLogId(`${METADATA_TOPIC}-0`)
export const METADATA_LOG_DIRECTORY = `${METADATA_TOPIC}-0`

export const OFFSETS_TOPIC = '__consumer_offsets'
export const TRANSACTIONS_TOPIC = '__transaction_state'
