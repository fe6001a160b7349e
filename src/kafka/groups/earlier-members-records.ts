// The records in `__consumer_offsets` that say which members were running at a loss (`earlier-members.ts`). Their types
// are Chronik's own, which Kafka's readers skip. A cluster that has had no loss writes none.

import { decodeVersioned, defineVersionedRecord, encodeVersioned, peekVersion } from '#foundation/protocol/message.ts'
import { array, field, int32, int64, nullable, string, struct } from '#foundation/protocol/schema.ts'
import type { KeyValue } from './group-records.ts'

/** For members that are older than the latest era if that began shortly before `notedAtMs`. */
export const UNKNOWN_ERA = -1

/** The members that a group had when its coordinator learned of a loss. Names are CRC-32C hashes, to bound the size. */
export interface Cohort {
  /** The cluster's era before that loss, or `UNKNOWN_ERA`. */
  readonly era: number
  readonly notedAtMs: number
  readonly members: readonly number[]
  /** The topics in which they may hold a position that they have never committed. Null for all topics. */
  readonly topics: readonly number[] | null
}

/** The losses for which a coordinator partition has noted the members of all its groups. */
export interface NotedEras {
  /** The highest era that the controller had reserved. */
  readonly clusterEra: number
  /** The era of the coordinator's own log. */
  readonly logEra: number
}

/** Null is a tombstone. */
export type EarlierMembersRecord =
  | { readonly type: 'cohorts'; readonly group: string; readonly cohorts: readonly Cohort[] | null }
  | { readonly type: 'noted-eras'; readonly noted: NotedEras | null }

const COHORTS_TYPE = 10_000
const NOTED_ERAS_TYPE = 10_001

const cohortsKey = defineVersionedRecord({
  name: 'CohortsKey',
  versions: [COHORTS_TYPE, COHORTS_TYPE],
  fields: [field('group', string)],
})

const cohort = struct([
  field('era', int32),
  field('notedAtMs', int64),
  field('members', array(int32)),
  field('topics', nullable(array(int32))),
])

const cohortsValue = defineVersionedRecord({
  name: 'CohortsValue',
  versions: [0, 0],
  flexibleSince: 0,
  fields: [field('cohorts', array(cohort))],
})

const notedErasKey = defineVersionedRecord({
  name: 'NotedErasKey',
  versions: [NOTED_ERAS_TYPE, NOTED_ERAS_TYPE],
  fields: [],
})

const notedErasValue = defineVersionedRecord({
  name: 'NotedErasValue',
  versions: [0, 0],
  flexibleSince: 0,
  fields: [field('clusterEra', int32), field('logEra', int32)],
})

export function encodeEarlierMembersRecord(record: EarlierMembersRecord): KeyValue {
  if (record.type === 'noted-eras') {
    const value = record.noted && encodeVersioned(notedErasValue, 0, record.noted)
    return { key: encodeVersioned(notedErasKey, NOTED_ERAS_TYPE, {}), value }
  }
  const { group, cohorts } = record
  const value = cohorts && encodeVersioned(cohortsValue, 0, { cohorts })
  return { key: encodeVersioned(cohortsKey, COHORTS_TYPE, { group }), value }
}

/** Returns undefined for another record type. Throws ProtocolError on a malformed record. */
export function decodeEarlierMembersRecord({ key, value }: KeyValue): EarlierMembersRecord | undefined {
  const type = peekVersion(key)
  if (type === NOTED_ERAS_TYPE)
    return { type: 'noted-eras', noted: value && decodeVersioned(notedErasValue, value).value }
  if (type !== COHORTS_TYPE) return undefined
  const { group } = decodeVersioned(cohortsKey, key).value
  return { type: 'cohorts', group, cohorts: value && decodeVersioned(cohortsValue, value).value.cohorts }
}

/** The committed records of one coordinator partition. */
export class StoredEarlierMembers {
  readonly cohorts = new Map<string, readonly Cohort[]>()
  noted: NotedEras | undefined

  apply(record: EarlierMembersRecord): void {
    if (record.type === 'noted-eras') this.noted = record.noted ?? undefined
    else if (record.cohorts === null) this.cohorts.delete(record.group)
    else this.cohorts.set(record.group, record.cohorts)
  }

  clear(): void {
    this.cohorts.clear()
    this.noted = undefined
  }
}
