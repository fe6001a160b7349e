// The records of the metadata log, in a Chronik-specific format. The value is an int16 record type, an int16 version,
// and then the fields in Kafka's primitive encoding. Keys are null. An unknown type or version comes from a later
// release and is rejected, because replay must not continue past it.

import { assert } from '#foundation/base/assert.ts'
import type { NodeId } from '#foundation/base/brand.ts'
import { SUPPORTED_FEATURE_LEVELS, type FeatureLevelRange } from '#foundation/base/format-level.ts'
import {
  icebergNameRetired,
  icebergReport,
  icebergTable,
  icebergTableDropped,
  icebergWriter,
  warehouseLease,
} from '../iceberg/iceberg-records.ts'
import { member, memberRemoved } from '../members/member-records.ts'
import { aclRecord } from '../records/acl.ts'
import { broker } from '../records/broker.ts'
import { brokerConfig } from '../records/broker-config.ts'
import { bucketLease } from '../records/bucket-lease.ts'
import { clientQuota } from '../records/client-quota.ts'
import { cluster } from '../records/cluster.ts'
import type { RecordDefinition } from '../records/definition.ts'
import { decoySeed } from '../records/decoy-seed.ts'
import { delegationToken } from '../records/delegation-token.ts'
import { deniedGroupsRecord } from '../records/denied-groups.ts'
import { partitionDirectoryIdsRecord } from '../records/directories.ts'
import { nodeDrainRecord } from '../records/draining.ts'
import { feature } from '../records/feature.ts'
import { groupConfig } from '../records/group-config.ts'
import { featureLevelRecord } from '../records/level.ts'
import { linkReport } from '../records/link-report.ts'
import { topicLink } from '../records/topic-link.ts'
import { metadataVoters, partitionVoters } from '../records/voters.ts'
import { partitionsAddedRecord } from '../records/partitions.ts'
import { producerIds } from '../records/producer-ids.ts'
import { reservedEraRecord } from '../records/reserved-era.ts'
import { logoutsRecord, revocationRecord } from '../records/revocation.ts'
import { tierStateRecord } from '../records/tier.ts'
import { topic } from '../records/topic.ts'
import { topicConfig } from '../records/topic-config.ts'
import { topicDeleted } from '../records/topic-deleted.ts'
import { splitPartitionsIntoRecords } from '../records/topics.ts'
import { user } from '../records/user.ts'
import { webhookRecord } from '../records/webhook.ts'

/**
 * In snapshot order: each type follows those that it depends on. The feature level comes first, because any other
 * record may require it.
 */
const KINDS = {
  level: featureLevelRecord,
  cluster,
  feature,
  broker,
  member,
  memberRemoved,
  brokerConfig,
  groupConfig,
  draining: nodeDrainRecord,
  accessRule: aclRecord,
  producerIds,
  reservedEra: reservedEraRecord,
  user,
  decoySeed,
  delegationToken,
  revocation: revocationRecord,
  logouts: logoutsRecord,
  deniedGroups: deniedGroupsRecord,
  clientQuota,
  tier: tierStateRecord,
  bucketLease,
  topic,
  partitions: partitionsAddedRecord,
  directories: partitionDirectoryIdsRecord,
  partitionVoters,
  metadataVoters,
  topicConfig,
  webhook: webhookRecord,
  topicLink,
  linkReport,
  icebergTable,
  icebergReport,
  icebergTableDropped,
  icebergNameRetired,
  icebergWriter,
  warehouseLease,
  topicDeleted,
}

type Kinds = typeof KINDS
type FieldsOf<D> = D extends RecordDefinition<infer Fields> ? Fields : never

export type MetadataRecord = { [Type in keyof Kinds]: { readonly type: Type } & FieldsOf<Kinds[Type]> }[keyof Kinds]

/** Brokers by partition, the preferred leader first. */
export type ReplicaAssignments = readonly (readonly NodeId[])[]

/** A record definition with its field type erased. It must only be given fields of its own type. */
type AnyKind = RecordDefinition<object>

const BY_TYPE = KINDS as unknown as Readonly<Record<keyof Kinds, AnyKind>>
export const METADATA_RECORD_KINDS: readonly AnyKind[] = Object.values(BY_TYPE)
const BY_ID: ReadonlyMap<number, readonly [type: string, kind: AnyKind]> = new Map(
  Object.entries(BY_TYPE).map(([type, kind]) => [kind.id, [type, kind]]),
)
assert(BY_ID.size === METADATA_RECORD_KINDS.length, 'two kinds of metadata records have one number')

export const metadataRecordKindOf = ({ type }: MetadataRecord): AnyKind => BY_TYPE[type]

const ID_BYTES = 2

export function encodeMetadataRecord(record: MetadataRecord): Uint8Array {
  return encodeRecordOfKind(metadataRecordKindOf(record), record)
}

export function encodeRecordOfKind({ id, form }: AnyKind, fields: object): Uint8Array {
  const body = form.encode(fields)
  const value = new Uint8Array(ID_BYTES + body.length)
  value[1] = id
  value.set(body, ID_BYTES)
  return value
}

/** Whether the record holds secrets that only nodes may see. */
export function isSecretRecord(value: Uint8Array | null): boolean {
  if (value === null || value.length < ID_BYTES) return false
  return BY_ID.get((value[0]! << 8) | value[1]!)?.[1].isSecret === true
}

/** Throws on a record that this version does not support. */
export function decodeMetadataRecord(
  value: Uint8Array | null,
  known: FeatureLevelRange = SUPPORTED_FEATURE_LEVELS,
): MetadataRecord {
  assert(value !== null && value.length > ID_BYTES, 'a metadata record without a value')
  const id = (value[0]! << 8) | value[1]!
  const found = BY_ID.get(id)
  if (found === undefined) {
    throw new Error(`metadata record of type ${id}: written by a later version of Chronik`)
  }
  const [type, { form, problem }] = found
  const fields = form.decode(value.subarray(ID_BYTES))
  const refusal = problem?.(fields, known)
  if (refusal !== undefined) throw new Error(refusal)
  return { type, ...fields } as MetadataRecord
}

export function newTopicRecords(created: Extract<MetadataRecord, { type: 'topic' }>): MetadataRecord[] {
  const [first, ...rest] = splitPartitionsIntoRecords(created.assignments)
  const more = rest.map(({ piece }) => ({ topicId: created.id, assignments: piece }))
  return [
    { ...created, assignments: first?.piece ?? [] },
    ...more.map((record) => ({ type: 'partitions', ...record }) as const),
  ]
}

export function newPartitionRecords(topicId: string, added: ReplicaAssignments): MetadataRecord[] {
  return splitPartitionsIntoRecords(added).map(({ piece }) => ({ type: 'partitions', topicId, assignments: piece }))
}
