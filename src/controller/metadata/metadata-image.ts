// The cluster's metadata as of one point of its log. An image never changes; each committed batch gives a new one, which
// shares what did not change with the one before. Whoever holds an image sees one consistent state.

import { asLogId, type LogId, type NodeId, type Offset } from '../../base/brand.ts'
import type { BucketLease } from '../../base/bucket-lease.ts'
import { Level, LEVEL_FEATURE } from '../../base/format-level.ts'
import type { TierState } from '../../base/tier-state.ts'
import type { LinkReport } from '../../base/link-report.ts'
import type { TopicLink } from '../../base/topic-link.ts'
import type { AclIndex } from '../../security/acl-index.ts'
import type { DelegationToken } from '../../security/delegation-token.ts'
import type { QuotaEntity, QuotaValues } from '../../security/client-quota.ts'
import type { ScramCredential, ScramMechanism } from '../../security/sasl/scram-credential.ts'
import type { GroupMembership, PartitionKey } from '../reassignment/membership.ts'
import type { MembersImage } from '../members/member-image.ts'

export interface MetadataImage extends MembersImage {
  /** 22 characters of URL-safe base64, as Kafka writes ids; '' until the first batch is applied. */
  readonly clusterId: string
  /** Everything below it is in this image. */
  readonly offset: Offset
  readonly topics: ReadonlyMap<string, TopicImage>
  readonly topicsById: ReadonlyMap<string, TopicImage>
  /** By node id as text. */
  readonly brokers: ReadonlyMap<string, BrokerImage>
  /** Dynamic broker configs: by node id as text, or '' for the default of all brokers. */
  readonly brokerConfigs: ReadonlyMap<string, ReadonlyMap<string, string>>
  /** By group id: the configs that were set, validated, as text; at least one. */
  readonly groupConfigs: ReadonlyMap<string, ReadonlyMap<string, string>>
  readonly features: ReadonlyMap<string, number>
  /** Nodes that are to lead nothing, until they are told otherwise. */
  readonly draining: ReadonlySet<NodeId>
  /** Who may log in, by name. */
  readonly users: ReadonlyMap<string, UserImage>
  /** By id; also those that have expired a moment ago. */
  readonly delegationTokens: ReadonlyMap<string, DelegationToken>
  /** See `decoyOf`; undefined until there was a user. */
  readonly decoySeed: Uint8Array | undefined
  /** The partitions that are being reassigned (`movingPartitions`). */
  readonly reassignments: ReadonlyMap<LogId, PartitionKey>
  /** The voters of the metadata log. Undefined until their first change: the founders vote. */
  readonly metadataGroup: GroupMembership | undefined
  /** Of all topics. */
  readonly partitionCount: number
  /** The first producer id that no block has been given from. */
  readonly nextProducerId: number
  /** Who may do what, where access control is on. */
  readonly accessRules: AclIndex
  /** By `quotaEntityKey`. */
  readonly clientQuotas: ReadonlyMap<string, ClientQuotaImage>
  /** What is in the bucket, also of topics that are deleted: their objects still have to be. */
  readonly tiers: ReadonlyMap<LogId, TierState>
  /** Where nothing is in the bucket any more, the last manifest that was in force: what began before it went must not bring it back. */
  readonly formerManifests: ReadonlyMap<LogId, string>
  /** Undefined until the cluster first uses tiered storage. */
  readonly bucketLease: BucketLease | undefined
  /** By topic id: the topics that a cluster link copies, or has copied. */
  readonly links: ReadonlyMap<string, TopicLink>
  /** By `reportKey`: what each link process could not copy. */
  readonly linkReports: ReadonlyMap<string, LinkReport>
}

/** The quotas of one user, client id or address, or of all that have none of their own; at least one. */
export interface ClientQuotaImage {
  readonly entity: QuotaEntity
  readonly values: QuotaValues
}

/** What a user can log in by; at least one. */
export type UserImage = ReadonlyMap<ScramMechanism, ScramCredential>

export interface TopicImage {
  readonly name: string
  /** 22 characters of URL-safe base64; never used again after the topic is deleted. */
  readonly id: string
  readonly isInternal: boolean
  /** By index. */
  readonly partitions: readonly PartitionImage[]
  /** What was set for this topic, validated, as text. */
  readonly configs: ReadonlyMap<string, string>
}

export interface PartitionImage {
  readonly index: number
  /** As Kafka shows them: the preferred leader first; during a reassignment the target, then the replicas that are being removed. */
  readonly replicas: readonly NodeId[]
  /** Their data directories, in the same order (law R6). */
  readonly directories: readonly string[]
  /** Absent until the first reassignment: `replicas` are the initial voters. Read it with `membershipOf`. */
  readonly membership?: GroupMembership
}

export interface BrokerImage {
  readonly nodeId: NodeId
  /** Identity of its data directory (law R6). */
  readonly directoryId: string
  readonly rack: string | null
  /** As advertised to clients. */
  readonly listeners: readonly BrokerListener[]
  /** Where its peers reach it, `host:port`; null: not a node of a cluster, or not told. */
  readonly raft: string | null
  /** Where operators reach it, `host:port`; null: HTTP is off, or not told. */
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
  /** Topics that were there before and got further partitions, other replicas or other configs. */
  readonly topicsChanged: readonly TopicImage[]
  /** Dynamic broker configs changed: the configs in force of any topic may have. */
  readonly brokerConfigsChanged: boolean
  /** The effective configs of a group may have changed: its own, or the broker's defaults. */
  readonly groupConfigsChanged: boolean
  readonly brokersChanged: boolean
  readonly drainingChanged: boolean
  readonly accessRulesChanged: boolean
  /** Somebody may log in who could not, or no longer, or by another password. */
  readonly usersChanged: boolean
  readonly clientQuotasChanged: boolean
}

/** The level of formats that is in force: nothing of a later one may be written or sent (`base/format-level.ts`). */
export const levelOf = ({ features }: Pick<MetadataImage, 'features'>): number =>
  features.get(LEVEL_FEATURE) ?? Level.FIRST

/** Names the replicated log of a partition. */
export function logIdOf(topic: TopicImage, partition: number): LogId {
  return asLogId(`${topic.id}-${partition}`)
}

/** The readable part of the folder of a partition, as Kafka names it. */
export function directoryOf(topic: TopicImage, partition: number): string {
  return `${topic.name}-${partition}`
}

/** The log of the metadata itself. */
export const METADATA_TOPIC = '__cluster_metadata'
export const METADATA_LOG_ID = asLogId(`${METADATA_TOPIC}-0`)
export const METADATA_LOG_DIRECTORY = `${METADATA_TOPIC}-0`

export const OFFSETS_TOPIC = '__consumer_offsets'
export const TRANSACTIONS_TOPIC = '__transaction_state'
