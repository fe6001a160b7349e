// The metadata state, which changes only by applying records. Replaying the log gives the same state on every node.

import { asOffset, type LogId, type Offset } from '#foundation/base/brand.ts'
import { PersistentMap } from '#foundation/base/collections/persistent-map.ts'
import type { TierState } from '#foundation/base/features/tier-state.ts'
import { AclIndex } from '#foundation/security/acls/acl-index.ts'
import type { MetadataImage, TopicImage } from './metadata-image.ts'
import { metadataRecordKindOf, type MetadataRecord } from './metadata-records.ts'
import type { ReplicaCounts } from './replica-counts.ts'
import type { PartitionKey } from '../reassignment/membership.ts'

/** The image, whose fields `metadata-image.ts` explains, with immutable maps that are cheap to update. */
export interface MetadataState extends MetadataImage {
  readonly topics: PersistentMap<TopicImage>
  readonly topicsById: PersistentMap<TopicImage>
  readonly brokers: MapOf<MetadataImage['brokers']>
  readonly brokerConfigs: MapOf<MetadataImage['brokerConfigs']>
  readonly groupConfigs: MapOf<MetadataImage['groupConfigs']>
  readonly features: MapOf<MetadataImage['features']>
  readonly users: MapOf<MetadataImage['users']>
  readonly delegationTokens: MapOf<MetadataImage['delegationTokens']>
  readonly revocations: MapOf<MetadataImage['revocations']>
  readonly logouts: MapOf<MetadataImage['logouts']>
  readonly deniedGroups: MapOf<MetadataImage['deniedGroups']>
  readonly webhooks: MapOf<MetadataImage['webhooks']>
  readonly clientQuotas: MapOf<MetadataImage['clientQuotas']>
  readonly links: MapOf<MetadataImage['links']>
  readonly linkReports: MapOf<MetadataImage['linkReports']>
  readonly icebergTables: MapOf<MetadataImage['icebergTables']>
  readonly icebergWriters: MapOf<MetadataImage['icebergWriters']>
  readonly tiers: PersistentMap<TierState, LogId>
  readonly formerManifests: PersistentMap<string, LogId>
  readonly reassignments: PersistentMap<PartitionKey, LogId>
  /** Topics with '.' or '_' in their names, keyed by the name with those characters unified, to detect collisions. */
  readonly namesByCollision: PersistentMap<string>
  readonly replicaCounts: ReplicaCounts
}

type MapOf<M> = M extends ReadonlyMap<string, infer V> ? PersistentMap<V> : never

export const EMPTY_METADATA: MetadataState = {
  clusterId: '',
  offset: asOffset(0),
  topics: PersistentMap.empty(),
  topicsById: PersistentMap.empty(),
  brokers: PersistentMap.empty(),
  members: new Map(),
  removedMembers: new Map(),
  brokerConfigs: PersistentMap.empty(),
  groupConfigs: PersistentMap.empty(),
  features: PersistentMap.empty(),
  draining: new Set(),
  users: PersistentMap.empty(),
  delegationTokens: PersistentMap.empty(),
  revocations: PersistentMap.empty(),
  logouts: PersistentMap.empty(),
  deniedGroups: PersistentMap.empty(),
  webhooks: PersistentMap.empty(),
  decoySeed: undefined,
  namesByCollision: PersistentMap.empty(),
  reassignments: PersistentMap.empty(),
  metadataGroup: undefined,
  partitionCount: 0,
  replicaCounts: new Map(),
  nextProducerId: 0,
  reservedEra: 0,
  accessRules: AclIndex.EMPTY,
  clientQuotas: PersistentMap.empty(),
  tiers: PersistentMap.empty(),
  formerManifests: PersistentMap.empty(),
  bucketLease: undefined,
  links: PersistentMap.empty(),
  linkReports: PersistentMap.empty(),
  icebergTables: PersistentMap.empty(),
  icebergWriters: PersistentMap.empty(),
  icebergRetiredNames: [],
  warehouseLease: undefined,
}

/** The state after one batch; `next` is the offset after it. */
export function applyMetadata(state: MetadataState, records: readonly MetadataRecord[], next: Offset): MetadataState {
  return { ...records.reduce(applyRecord, state), offset: next }
}

/** Applies one record, asserting the preconditions that its command checked. */
export function applyRecord(state: MetadataState, record: MetadataRecord): MetadataState {
  return metadataRecordKindOf(record).apply(state, record)
}
