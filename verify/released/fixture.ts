// A fixture holds the data directories that the nodes of a released build left behind, and a readable record of what they had
// acknowledged. A fixture never changes, and every later build must be able to open it.
//
//   fixtures/RELEASE/KIND/data          an archive of each node's directory, and possibly a bucket and a backup
//   fixtures/RELEASE/KIND/state.json    topics, configs, groups and similar state
//   fixtures/RELEASE/KIND/records.jsonl one record per line

import { createHash } from 'node:crypto'
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import type { AclReach } from '#foundation/base/features/acl-reach.ts'
import { PUSH_ERRORS_TOPIC, PUSH_GROUP_PREFIX } from '#foundation/base/features/push-terms.ts'
import type { ListedQuotas } from '#clients/client/admin/quotas.ts'
import type { ListedUser } from '#clients/client/admin/users.ts'
import type { CommittedOffset, OffsetCommitter } from '#clients/client/consumer/group-offsets.ts'
import type { ProducerIdentity } from '#clients/client/producer/produce-batch.ts'
import type { LogRecord } from '#foundation/records/read.ts'
import type { AclBinding } from '#foundation/security/acls/acl-binding.ts'
import { pack, unpack } from './packing.ts'

export const fixturesDirectory = path.join(import.meta.dirname, 'fixtures')

/** The name prefix of the topics and groups that `features.ts` writes and checks. */
export const FEATURE_PREFIX = 'feature.'
/** A push endpoint's group can't have that prefix. */
export const isFeatureGroup = (id: string): boolean => id.startsWith(FEATURE_PREFIX) || id.startsWith(PUSH_GROUP_PREFIX)
/** A file in a data directory, which builds write from feature level 22 on. */
export const CLEANER_CHECKPOINT = 'journal/cleaner.checkpoint'
export const HTTP_TOKEN = 'the-token-of-the-http-api-of-a-fixture'

/** One line of records.jsonl. Bytes are encoded by `encodeFixtureBytes`. */
export interface FixtureRecord {
  readonly topic: string
  readonly partition: number
  /** Null if the produce got no response, so the record may or may not be in the log. */
  readonly offset: number | null
  /** Null if the offset is null, because the log may have assigned its own timestamp. */
  readonly timestampMs: number | null
  readonly key: string | null
  readonly value: string | null
  readonly headers: readonly (readonly [key: string | null, value: string | null])[]
}

export interface FixtureTopic {
  readonly name: string
  readonly topicId: string
  readonly replicas: readonly (readonly number[])[]
  readonly logStarts: readonly number[]
  /** The configs that were set explicitly on the topic. */
  readonly configs: Readonly<Record<string, string>>
}

export interface FixtureGroup {
  readonly groupId: string
  readonly offsets: readonly CommittedOffset[]
  /** Set if the group had a member when the nodes stopped. */
  readonly member?: { readonly memberId: string; readonly generationId: number }
}

/** An acknowledged batch of an idempotent producer. Resending it must return the same offset. */
export interface FixtureBatch {
  readonly topic: string
  readonly partition: number
  readonly baseOffset: number
  readonly base64: string
}

export interface FixtureSecurityState {
  readonly users: readonly ListedUser[]
  readonly acls: readonly AclBinding[]
  readonly quotas: readonly ListedQuotas[]
}

export interface FixtureRevocation {
  readonly user: string
  readonly notBeforeMs: number
}

/** The additional state of a fixture that has a bucket and a backup (`stores.ts`). */
export interface FixtureObjectStoreState {
  readonly security: FixtureSecurityState
  /** From feature level 24 (`protection.ts`). */
  readonly revocations?: readonly FixtureRevocation[]
  /** From feature level 37 (`protection.ts`). That level makes the earlier fixtures strict. */
  readonly aclReach?: AclReach
  /** The log end offsets at the time of the backup. */
  readonly backedUp: readonly CommittedOffset[]
}

/** The additional state of a fixture of feature level 14 or later (`features.ts`). */
export interface FixtureFeatureState {
  readonly openTransaction: ProducerIdentity
  /** The member of the group that uses the consumer protocol. */
  readonly member: OffsetCommitter
  readonly link: { readonly sourceClusterId: string; readonly sourceTopicId: string; readonly generation: number }
}

export interface FixtureState {
  /** The wall clock time when the nodes stopped. Reopened nodes resume from this time, so that nothing in the fixture expires. */
  readonly endedMs: number
  readonly clusterId: string
  readonly nodes: readonly number[]
  /** The nodes in `nodes` that joined after the cluster was formed. */
  readonly joined?: readonly number[]
  readonly draining: readonly number[]
  /** By node id, from feature level 23. */
  readonly racks?: Readonly<Record<string, string>>
  /** The nodes that report a rollback, from feature level 23. */
  readonly rolledBack?: readonly number[]
  readonly topics: readonly FixtureTopic[]
  /** By node id. The key '' holds the cluster-wide defaults. */
  readonly brokerConfigs: Readonly<Record<string, Readonly<Record<string, string>>>>
  readonly groups: readonly FixtureGroup[]
  readonly batches: readonly FixtureBatch[]
  readonly stores?: FixtureObjectStoreState
  readonly features?: FixtureFeatureState
}

export interface Fixture {
  readonly state: FixtureState
  readonly records: readonly FixtureRecord[]
}

const TEXT_BYTES_MAX = 48

/** Returns short text unchanged, and a digest for other bytes. This encoding must never change, because fixtures store it. */
export function encodeFixtureBytes(bytes: Uint8Array | null): string | null {
  if (bytes === null) return null
  const text = Buffer.from(bytes).toString()
  const isPlain = bytes.length <= TEXT_BYTES_MAX && Buffer.from(text).equals(bytes)
  if (isPlain) return text
  return `${bytes.length} bytes, SHA-256 ${createHash('sha256').update(bytes).digest('base64url')}`
}

export function toFixtureHeaders(headers: LogRecord['headers']): FixtureRecord['headers'] {
  return headers.map(({ key, value }) => [encodeFixtureBytes(key), encodeFixtureBytes(value)] as const)
}

/** Throws if the fixture already exists. `data` is a directory with a subdirectory per node, named after its id. */
export function writeFixture(directory: string, { state, records }: Fixture, data: string): void {
  if (existsSync(directory)) throw new Error(`${directory} is there, and fixtures never change`)
  const files = pack(data)
  mkdirSync(directory, { recursive: true })
  writeFileSync(path.join(directory, 'data'), files)
  writeFileSync(path.join(directory, 'state.json'), `${JSON.stringify(state, null, 2)}\n`)
  const lines = records.map((record) => `${JSON.stringify(record)}\n`)
  writeFileSync(path.join(directory, 'records.jsonl'), lines.join(''))
}

export function readFixture(directory: string): Fixture {
  const text = (name: string): string => readFileSync(path.join(directory, name), 'utf8')
  const lines = text('records.jsonl').trimEnd().split('\n')
  return {
    state: JSON.parse(text('state.json')) as FixtureState,
    records: lines.map((line) => JSON.parse(line) as FixtureRecord),
  }
}

/** Extracts the data directories of the fixture's nodes into `root`. */
export function unpackFixtureDataDirs(directory: string, root: string): void {
  unpack(readFileSync(path.join(directory, 'data')), root)
}

/** Returns the partitions with plain records, which excludes internal topics and those of the features, with their dead-letter topics. */
export function partitionsOf(state: Pick<FixtureState, 'topics'>): { topic: string; partition: number }[] {
  return state.topics
    .filter(({ name }) => !name.startsWith('_') && !name.includes(FEATURE_PREFIX) && name !== PUSH_ERRORS_TOPIC)
    .flatMap(({ name, replicas }) => replicas.map((_, partition) => ({ topic: name, partition })))
}
