// What lies in a fixture: the data directories of nodes of a released build as they were when the nodes ended, and beside them, to be
// read by people too, what had been acknowledged until then. A fixture never changes; today's build opens each of them for ever.
//
//   fixtures/RELEASE/KIND/data          the directories, one for each node, and perhaps a bucket and a backup, packed
//   fixtures/RELEASE/KIND/state.json    topics, configs, groups and the like
//   fixtures/RELEASE/KIND/records.jsonl one record a line

import { createHash } from 'node:crypto'
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import type { ListedQuotas } from '../../src/client/admin/quotas.ts'
import type { ListedUser } from '../../src/client/admin/users.ts'
import type { CommittedOffset, OffsetCommitter } from '../../src/client/consumer/group-offsets.ts'
import type { ProducerIdentity } from '../../src/client/producer/produce-batch.ts'
import type { LogRecord } from '../../src/records/read.ts'
import type { AclBinding } from '../../src/security/acl-binding.ts'
import { pack, unpack } from './packing.ts'

export const fixturesDirectory = path.join(import.meta.dirname, 'fixtures')

/** Of the topics and groups that `features.ts` writes and checks. */
export const FEATURE_PREFIX = 'feature.'
export const HTTP_TOKEN = 'the-token-of-the-http-api-of-a-fixture'

/** A record as a line holds it; bytes as `textOf` tells them. */
export interface NotedRecord {
  readonly topic: string
  readonly partition: number
  /** Null: it was sent and never answered, so it may be in the log or not. */
  readonly offset: number | null
  /** Null with the offset: the log may have given it its own. */
  readonly timestampMs: number | null
  readonly key: string | null
  readonly value: string | null
  readonly headers: readonly (readonly [key: string | null, value: string | null])[]
}

export interface NotedTopic {
  readonly name: string
  readonly topicId: string
  readonly replicas: readonly (readonly number[])[]
  readonly logStarts: readonly number[]
  /** What was set for it. */
  readonly configs: Readonly<Record<string, string>>
}

export interface NotedGroup {
  readonly groupId: string
  readonly offsets: readonly CommittedOffset[]
  /** Of a group that had one when the nodes ended. */
  readonly member?: { readonly memberId: string; readonly generationId: number }
}

/** An idempotent producer's batch that was acknowledged: sent once more, it must get the same answer. */
export interface NotedBatch {
  readonly topic: string
  readonly partition: number
  readonly baseOffset: number
  readonly base64: string
}

export interface NotedSecurity {
  readonly users: readonly ListedUser[]
  readonly acls: readonly AclBinding[]
  readonly quotas: readonly ListedQuotas[]
}

/** What a fixture with a bucket and a backup holds besides (`stores.ts`). */
export interface NotedStores {
  readonly security: NotedSecurity
  /** The log end offsets at the time of the backup. */
  readonly backedUp: readonly CommittedOffset[]
}

/** What a fixture of level 14 or later holds besides (`features.ts`). */
export interface NotedFeatures {
  readonly openTransaction: ProducerIdentity
  /** Of the group of the consumer protocol. */
  readonly member: OffsetCommitter
  readonly link: { readonly sourceClusterId: string; readonly sourceTopicId: string; readonly generation: number }
}

export interface NotedState {
  /** The wall clock when the nodes ended: for whoever opens the fixture no time has passed, so that nothing in it expires. */
  readonly endedMs: number
  readonly clusterId: string
  readonly nodes: readonly number[]
  /** Those of `nodes` that are no founders. */
  readonly joined?: readonly number[]
  readonly draining: readonly number[]
  readonly topics: readonly NotedTopic[]
  /** By node, or '' for all. */
  readonly brokerConfigs: Readonly<Record<string, Readonly<Record<string, string>>>>
  readonly groups: readonly NotedGroup[]
  readonly batches: readonly NotedBatch[]
  readonly stores?: NotedStores
  readonly features?: NotedFeatures
}

export interface Fixture {
  readonly state: NotedState
  readonly records: readonly NotedRecord[]
}

const TEXT_BYTES_MAX = 48

/** Short text as it is, other bytes by their digest. It never changes, as the fixtures don't. */
export function textOf(bytes: Uint8Array | null): string | null {
  if (bytes === null) return null
  const text = Buffer.from(bytes).toString()
  const isPlain = bytes.length <= TEXT_BYTES_MAX && Buffer.from(text).equals(bytes)
  if (isPlain) return text
  return `${bytes.length} bytes, SHA-256 ${createHash('sha256').update(bytes).digest('base64url')}`
}

export function notedHeaders(headers: LogRecord['headers']): NotedRecord['headers'] {
  return headers.map(({ key, value }) => [textOf(key), textOf(value)] as const)
}

/** Fails where there is one. `data`: a directory with one for each node, named after it. */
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
    state: JSON.parse(text('state.json')) as NotedState,
    records: lines.map((line) => JSON.parse(line) as NotedRecord),
  }
}

/** Makes the directories of the fixture's nodes in `root`. */
export function unpackData(directory: string, root: string): void {
  unpack(readFileSync(path.join(directory, 'data')), root)
}

/** Those with plain records: not of internal topics, nor of the topics of `features.ts`. */
export function partitionsOf(state: Pick<NotedState, 'topics'>): { topic: string; partition: number }[] {
  return state.topics
    .filter(({ name }) => !name.startsWith('_') && !name.startsWith(FEATURE_PREFIX))
    .flatMap(({ name, replicas }) => replicas.map((_, partition) => ({ topic: name, partition })))
}
