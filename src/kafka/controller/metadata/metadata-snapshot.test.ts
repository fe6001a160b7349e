// Tests that metadata snapshots round-trip any state, and that snapshots of earlier versions stay readable.

import assert from 'node:assert/strict'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { asNodeId, asOffset } from '#foundation/base/brand.ts'
import type { BrokerImage } from './metadata-image.ts'
import type { MetadataRecord } from './metadata-records.ts'
import {
  decodeMetadataSnapshot,
  encodeMetadataSnapshot,
  joinMetadataSnapshots,
  recordsOfSnapshot,
} from './metadata-snapshot.ts'
import { metadataImageForBackup, revocationsForBackup } from './backup-image.ts'
import { applyMetadata, applyRecord, EMPTY_METADATA, type MetadataState } from './metadata-state.ts'

const ID = (n: number): string => Buffer.alloc(16, n + 1).toString('base64url')

const broker = (id: number): BrokerImage => ({
  nodeId: asNodeId(id),
  directoryId: `directory-${id}`,
  rack: id === 1 ? null : `rack-${id}`,
  listeners: [{ name: 'PLAINTEXT', host: `host-${id}`, port: 9092, securityProtocol: 'PLAINTEXT' }],
  raft: id === 1 ? null : `host-${id}:9192`,
  http: null,
})

const nodes = (...ids: number[]) => ids.map(asNodeId)

/** One record of each type, a topic that is created and deleted, and a topic created before one of its brokers registered. */
const RECORDS: readonly MetadataRecord[] = [
  { type: 'cluster', clusterId: ID(0) },
  { type: 'feature', name: 'chronik.metadata', level: 1 },
  { type: 'broker', broker: broker(1) },
  { type: 'topic', id: ID(1), name: 'early.topic', isInternal: false, assignments: [nodes(1, 2), nodes(2, 1)] },
  { type: 'broker', broker: broker(2) },
  { type: 'topic', id: ID(2), name: 'gone', isInternal: false, assignments: [nodes(1)] },
  { type: 'topic', id: ID(3), name: '__consumer_offsets', isInternal: true, assignments: [nodes(2, 1)] },
  { type: 'partitions', topicId: ID(1), assignments: [nodes(1, 2)] },
  { type: 'topicConfig', topicId: ID(1), name: 'retention.ms', value: '5' },
  { type: 'topicConfig', topicId: ID(3), name: 'cleanup.policy', value: 'compact' },
  { type: 'brokerConfig', broker: '', name: 'log.retention.ms', value: '7' },
  { type: 'brokerConfig', broker: '2', name: 'log.retention.ms', value: '9' },
  { type: 'producerIds', next: 3000 },
  { type: 'draining', nodeId: asNodeId(2), draining: true },
  { type: 'topicDeleted', topicId: ID(2) },
]
const STATE = applyMetadata(EMPTY_METADATA, RECORDS, asOffset(RECORDS.length))

/** Normalizes the state, so that the insertion order of maps does not matter. */
function plain(state: MetadataState): unknown {
  const sorted = (map: ReadonlyMap<string, unknown>): unknown =>
    [...map]
      .map(([key, value]) => [key, value instanceof Map ? sorted(value) : value])
      .toSorted(([a], [b]) => (String(a) < String(b) ? -1 : 1))
  const { topics, topicsById, brokers, brokerConfigs, features, namesByCollision, users } = state
  const { accessRules, delegationTokens, clientQuotas, tiers, formerManifests } = state
  return {
    ...state,
    topics: sorted(topics),
    topicsById: sorted(topicsById),
    brokers: sorted(brokers),
    brokerConfigs: sorted(brokerConfigs),
    groupConfigs: sorted(state.groupConfigs),
    features: sorted(features),
    users: sorted(users),
    delegationTokens: sorted(delegationTokens),
    revocations: sorted(state.revocations),
    logouts: sorted(state.logouts),
    deniedGroups: sorted(state.deniedGroups),
    webhooks: sorted(state.webhooks),
    clientQuotas: sorted(clientQuotas),
    tiers: sorted(tiers),
    icebergTables: sorted(state.icebergTables),
    icebergWriters: sorted(state.icebergWriters),
    formerManifests: sorted(formerManifests),
    namesByCollision: sorted(namesByCollision),
    accessRules: Array.from(accessRules, (rule) => JSON.stringify(rule)).toSorted(),
  }
}

const accessRule = {
  type: 'accessRule',
  isThere: true,
  resourceType: 2,
  resourceName: 'orders.',
  patternType: 4,
  principal: 'User:CN=alice,O=example',
  host: '*',
  operation: 3,
  permission: 3,
} as const
/** Allow and deny ACLs, and one ACL that is created and deleted. */
const ACCESS_RULES: readonly MetadataRecord[] = [
  { type: 'level', level: 2 },
  accessRule,
  { ...accessRule, operation: 4 },
  { ...accessRule, resourceType: 4, resourceName: 'kafka-cluster', patternType: 3, permission: 2 },
  { ...accessRule, principal: 'User:*', host: '10.0.0.1' },
  { ...accessRule, operation: 4, isThere: false },
]
const key = (first: number): Uint8Array => new Uint8Array(64).fill(first)
const credential = (mechanism: number) => ({
  mechanism,
  iterations: 4096 + mechanism,
  salt: key(mechanism),
  storedKey: key(7),
  serverKey: key(8),
})
const USERS: readonly MetadataRecord[] = [
  { type: 'decoySeed', seed: key(1).slice(32) },
  { type: 'user', name: 'älice', credentials: [credential(1), credential(2)] },
  { type: 'user', name: 'bob', credentials: [credential(1)] },
  { type: 'user', name: 'bob', credentials: [credential(2)] },
  { type: 'user', name: 'gone', credentials: [credential(2)] },
  { type: 'user', name: 'gone', credentials: [] },
]
const principal = (name: string) => ({ type: 'User', name })
const token = {
  owner: principal('älice'),
  requester: principal('bob'),
  renewers: [principal('CN=carl,O=example'), principal('bob')],
  madeMs: 1_800_000_000_000,
  expiresMs: 1_800_000_000_005,
  endsMs: Number.MAX_SAFE_INTEGER,
}
/** One token that is renewed, and one that is removed. */
const TOKENS: readonly MetadataRecord[] = [
  { type: 'level', level: 4 },
  { type: 'delegationToken', id: ID(7), token },
  { type: 'delegationToken', id: ID(8), token: { ...token, renewers: [] } },
  { type: 'delegationToken', id: ID(9), token },
  { type: 'delegationToken', id: ID(8), token: { ...token, renewers: [], expiresMs: 7 } },
  { type: 'delegationToken', id: ID(9), token: null },
]
const REVOCATIONS: readonly MetadataRecord[] = [
  { type: 'level', level: 24 },
  ...['älice', 'gone'].flatMap((user): MetadataRecord[] => [
    { type: 'revocation', user, revocation: { notBeforeMs: 2 ** 41, by: 'User:admin' } },
    { type: 'logouts', owner: user, logouts: { sessions: [{ id: 's', expiresMs: 2 ** 42 }], endedThroughMs: 7 } },
    { type: 'deniedGroups', user, seen: { groups: ['sso:a', 'sso:b'], issuedMs: 2 ** 40 } },
  ]),
  { type: 'revocation', user: 'gone', revocation: null },
  { type: 'logouts', owner: 'gone', logouts: null },
  { type: 'deniedGroups', user: 'gone', seen: null },
]
const WITH_USERS = USERS.reduce(applyRecord, applyRecord(STATE, { type: 'level', level: 2 }))

const quotasOf = (
  entity: Readonly<Record<string, string | null>>,
  values: Readonly<Record<string, number>>,
): MetadataRecord => ({
  type: 'clientQuota',
  entity: Object.entries(entity).map(([type, name]) => ({ type, name })),
  values: Object.entries(values).map(([name, value]) => ({ name, value })),
})
/** A quota that is overwritten, a default, one for a user and client id, one for an address, and one that is removed. */
const QUOTAS: readonly MetadataRecord[] = [
  { type: 'level', level: 4 },
  quotasOf({ user: 'älice' }, { producer_byte_rate: 1 }),
  quotasOf({ user: 'älice' }, { producer_byte_rate: 2 ** 40, request_percentage: 12.5 }),
  quotasOf({ user: null, 'client-id': 'é,=' }, { consumer_byte_rate: 1000 }),
  quotasOf({ 'client-id': null }, { controller_mutation_rate: 0.25 }),
  quotasOf({ ip: '10.0.0.1' }, { connection_creation_rate: 7 }),
  quotasOf({ user: 'gone' }, { producer_byte_rate: 1 }),
  quotasOf({ user: 'gone' }, {}),
]

const tierOf = (topic: number, partition: number, manifest: string | null, segments = 0): MetadataRecord => ({
  type: 'tier',
  topicId: ID(topic),
  partition,
  manifest,
  tier:
    segments === 0
      ? null
      : {
          epoch: 7,
          start: 5,
          endEpoch: 6,
          endOffset: 2 ** 40 + 77,
          segments,
          bytes: 2 ** 41,
          endedAt: segments === 3 ? 2 ** 40 : -1,
        },
})
/** Tiers of a live topic and of a deleted topic, one that is recreated, and two that are removed, the second permanently. */
const TIERS: readonly MetadataRecord[] = [
  { type: 'level', level: 6 },
  tierOf(1, 0, 'topics/a/0/manifest-6-a.json', 1),
  tierOf(1, 0, 'topics/a/0/manifest-7-b.json', 2),
  tierOf(2, 0, 'topics/b/0/manifest-7-c.json', 3),
  tierOf(1, 1, 'topics/a/1/manifest-7-d.json', 1),
  tierOf(1, 1, 'topics/a/1/manifest-7-d.json'),
  tierOf(1, 1, 'topics/a/1/manifest-7-e.json', 1),
  tierOf(1, 2, 'topics/a/2/manifest-7-f.json', 1),
  tierOf(1, 2, 'topics/a/2/manifest-7-f.json'),
  tierOf(2, 1, 'topics/b/1/manifest-7-g.json', 1),
  tierOf(2, 1, null),
]

const BUCKET_LEASE: readonly MetadataRecord[] = [
  { type: 'level', level: 7 },
  { type: 'bucketLease', generation: 1, ids: ['00000000000000aa'] },
  { type: 'bucketLease', generation: 2 ** 40, ids: ['00000000000000cc', '00000000000000bb'] },
]

/** A config that is overwritten, one that is deleted, and a group that loses its last config. */
const GROUP_CONFIGS: readonly MetadataRecord[] = [
  { type: 'level', level: 9 },
  { type: 'groupConfig', groupId: 'jöbs', name: 'share.auto.offset.reset', value: 'latest' },
  { type: 'groupConfig', groupId: 'jöbs', name: 'share.auto.offset.reset', value: 'earliest' },
  { type: 'groupConfig', groupId: 'jöbs', name: 'share.delivery.count.limit', value: '3' },
  { type: 'groupConfig', groupId: 'a b', name: 'consumer.session.timeout.ms', value: '50000' },
  { type: 'groupConfig', groupId: 'a b', name: 'consumer.heartbeat.interval.ms', value: '6000' },
  { type: 'groupConfig', groupId: 'a b', name: 'consumer.session.timeout.ms', value: null },
  { type: 'groupConfig', groupId: 'gone', name: 'share.delivery.count.limit', value: '3' },
  { type: 'groupConfig', groupId: 'gone', name: 'share.delivery.count.limit', value: null },
]

const LINK = {
  type: 'topicLink' as const,
  topicId: [...STATE.topicsById.keys()].toSorted()[0]!,
  sourceClusterId: 'söurce',
  sourceTopicId: 'AQIDBAUGBwgJCgsMDQ4PEA',
  generation: 3,
  phase: 0,
  reportedAtMs: 1_767_225_600_000,
  leaseMs: 12_000,
  caughtUpAtMs: 1_767_225_599_000,
  createdAtMs: 1_767_225_000_000,
} as const
const LINKED_PARTITION = {
  index: 0,
  end: 2 ** 40,
  sourceEnd: 2 ** 41,
  missed: 5,
  mayLackTombstones: true,
  copiedEnd: -1,
  stopped: 'diverged',
  epochs: [{ epoch: 7, startOffset: 9 }],
  anchor: { offset: 11, crc: 0xfedc_ba98, recordCount: 2 },
}
const LINKS: readonly MetadataRecord[] = [
  { type: 'level', level: 14 },
  { ...LINK, sequence: 1, partitions: [LINKED_PARTITION] },
  { ...LINK, sequence: 2, partitions: [] },
]
const PROMOTED_LINK: readonly MetadataRecord[] = [
  ...LINKS,
  { ...LINK, sequence: 2, phase: 2, partitions: [{ ...LINKED_PARTITION, copiedEnd: 2 ** 40 - 2 }] },
]

const LINK_REPORT = {
  type: 'linkReport',
  sourceClusterId: 'söurce',
  reportedAtMs: 1_767_225_600_000,
  leaseMs: 12_000,
  problems: [{ kind: 'group', severity: 'error', message: 'stale', names: ['a', 'ü'], count: 3 }],
} as const
const LINK_REPORTS: readonly MetadataRecord[] = [
  { type: 'level', level: 15 },
  { ...LINK_REPORT, selection: 'kept', isRemoved: false },
  { ...LINK_REPORT, selection: 'gone', isRemoved: false },
  { ...LINK_REPORT, selection: 'gone', isRemoved: true },
]

const ICEBERG_TABLE = {
  type: 'icebergTable',
  tableId: ID(20),
  topicId: ID(21),
  topic: 'deleted.topic',
  catalog: null,
  warehouse: 's3://lake/chronik',
  folder: 'cluster/deleted.topic/table',
  generation: 3,
  writerId: 'writer-1',
  metadata: 'metadata/1.metadata.json',
  createdAtMs: 4,
  committedAtMs: 5,
  offsets: [{ partition: 1, offset: 2 ** 40 }],
} as const
const ICEBERG_REPORT = {
  problem: { isStopped: true, kind: 'diverged', message: 'ü', remedy: 'drop it' },
  undecodableRecords: 6,
  gaps: [{ partition: 1, from: 7, to: 9 }],
  gapCount: 10,
  missedOffsets: 11,
  warnings: [],
}
const ICEBERG: readonly MetadataRecord[] = [
  { type: 'level', level: 16 },
  ICEBERG_TABLE,
  { ...ICEBERG_TABLE, metadata: 'metadata/2.metadata.json', offsets: [{ partition: 0, offset: 12 }] },
  { ...ICEBERG_TABLE, topicId: ID(22), catalog: 'https://catalog', writerId: null, metadata: null, offsets: [] },
  { type: 'icebergReport', topicId: ID(22), report: { ...ICEBERG_REPORT, externalLocation: 's3://other' } },
  { ...ICEBERG_TABLE, topicId: ID(23) },
  { type: 'icebergTableDropped', topicId: ID(23) },
  { type: 'icebergWriter', writerId: 'writer-1', renewedAtMs: 13, leaseMs: 14 },
  { type: 'warehouseLease', generation: 15, ids: ['b', 'a'] },
]

const ICEBERG_WARNINGS: readonly MetadataRecord[] = [
  { type: 'level', level: 19 },
  ICEBERG_TABLE,
  {
    type: 'icebergReport',
    topicId: ICEBERG_TABLE.topicId,
    report: {
      ...ICEBERG_REPORT,
      externalLocation: null,
      warnings: [{ isNote: true, kind: 'k', message: 'm', remedy: 'r' }],
    },
  },
  ...['b', 'a', 'c', 'a'].map((topic) => ({ type: 'icebergNameRetired', topic }) as const),
]

const webhookSecret = { text: 'whsec_änother-secret', createdMs: 2 ** 41, by: 'User:admin' }
const WEBHOOKS: readonly MetadataRecord[] = [...STATE.topicsById.keys()]
  .toSorted()
  .map((topicId, i) => ({
    type: 'webhook',
    topicId,
    webhook: {
      scheme: 2 - (i % 3),
      current: webhookSecret,
      previous: i === 0 ? { text: 'whsec_first', createdMs: 5, by: 'Token:http', expiresMs: 2 ** 42 } : null,
    },
  }))

/** Keyed by feature level. */
const STATES: Readonly<Record<string, MetadataState>> = {
  'metadata-snapshot-v1': STATE,
  'metadata-snapshot-level-2': applyRecord(STATE, { type: 'level', level: 2 }),
  'metadata-snapshot-access-rules': ACCESS_RULES.reduce(applyRecord, STATE),
  'metadata-snapshot-users': WITH_USERS,
  'metadata-snapshot-delegation-tokens': TOKENS.reduce(applyRecord, STATE),
  'metadata-snapshot-revocations': REVOCATIONS.reduce(applyRecord, STATE),
  'metadata-snapshot-webhooks': WEBHOOKS.reduce(applyRecord, STATE),
  'metadata-snapshot-reserved-era': applyRecord(STATE, { type: 'reservedEra', era: 3 }),
  'metadata-snapshot-client-quotas': QUOTAS.reduce(applyRecord, STATE),
  'metadata-snapshot-tiers': TIERS.reduce(applyRecord, STATE),
  'metadata-snapshot-bucket-lease': BUCKET_LEASE.reduce(applyRecord, STATE),
  'metadata-snapshot-group-configs': GROUP_CONFIGS.reduce(applyRecord, STATE),
  'metadata-snapshot-links': LINKS.reduce(applyRecord, STATE),
  'metadata-snapshot-promoted-link': PROMOTED_LINK.reduce(applyRecord, STATE),
  'metadata-snapshot-link-reports': LINK_REPORTS.reduce(applyRecord, STATE),
  'metadata-snapshot-iceberg': ICEBERG.reduce(applyRecord, STATE),
  'metadata-snapshot-iceberg-warnings': ICEBERG_WARNINGS.reduce(applyRecord, STATE),
}
const fixtureOf = (name: string): string => join(import.meta.dirname, '..', 'fixtures', `${name}.bin`)

const wanted = process.env['CHRONIK_WRITE_FIXTURE'] ?? ''
const wantedState = STATES[wanted]
if (wantedState !== undefined) {
  test(`write the fixture ${wanted}`, () => {
    const path = fixtureOf(wanted)
    assert.ok(!existsSync(path), `${path} is there, and fixtures never change`)
    writeFileSync(path, encodeMetadataSnapshot(wantedState))
  })
}

test('every record type round-trips, and partitions keep the directories that they were created with', () => {
  const again = decodeMetadataSnapshot(encodeMetadataSnapshot(STATE), STATE.offset)
  assert.deepEqual(plain(again), plain(STATE))
  assert.deepEqual(
    again.topics.get('early.topic')?.partitions.map(({ directories }) => directories),
    [
      ['directory-1', ''],
      ['', 'directory-1'],
      ['directory-1', 'directory-2'],
    ],
  )
  assert.equal(again.topics.get('gone'), undefined)
})

test('users round-trip with their credentials', () => {
  const again = decodeMetadataSnapshot(encodeMetadataSnapshot(WITH_USERS), STATE.offset)
  assert.deepEqual(plain(again), plain(WITH_USERS))
  assert.deepEqual([...again.users.keys()].toSorted(), ['bob', 'älice'])
  assert.deepEqual([...again.users.get('bob')!.keys()], ['SCRAM-SHA-512'])
})

test('secrets are in a separate part, and both parts together give the full state', () => {
  const open = encodeMetadataSnapshot(WITH_USERS, 'open')
  assert.equal(Buffer.from(open).includes(Buffer.from(key(7))), false)
  assert.equal(decodeMetadataSnapshot(open, STATE.offset).users.size, 0)
  const parts = [open, encodeMetadataSnapshot(WITH_USERS, 'secret')]
  const records = parts.flatMap((part) => recordsOfSnapshot(part))
  assert.deepEqual(plain(applyMetadata(EMPTY_METADATA, records, STATE.offset)), plain(WITH_USERS))
})

test('a backup gets the revocations apart from the rest', () => {
  const state = REVOCATIONS.reduce(applyRecord, STATE)
  const open = encodeMetadataSnapshot(metadataImageForBackup(state), 'open')
  assert.equal(Buffer.from(open).includes('älice'), false)
  const whole = decodeMetadataSnapshot(joinMetadataSnapshots(open, revocationsForBackup(state)!), STATE.offset)
  assert.deepEqual([[...whole.revocations], whole.topics.size], [[...state.revocations], state.topics.size])
  assert.equal(revocationsForBackup(STATE), undefined)
})

test('the state after any prefix of the records round-trips', () => {
  const records = [...RECORDS, ...ACCESS_RULES, ...TOKENS, ...REVOCATIONS.slice(1), ...QUOTAS.slice(1), ...TIERS]
  for (let count = 0; count <= records.length; count++) {
    const state = applyMetadata(EMPTY_METADATA, records.slice(0, count), asOffset(count))
    const again = decodeMetadataSnapshot(encodeMetadataSnapshot(state), asOffset(count))
    assert.deepEqual(plain(again), plain(state), `after ${count} records`)
  }
})

for (const [name, expected] of Object.entries(STATES)) {
  test(`the fixture ${name} is read`, () => {
    const bytes = readFileSync(fixtureOf(name))
    assert.deepEqual(plain(decodeMetadataSnapshot(bytes, STATE.offset)), plain(expected))
  })
}

test('an unknown feature level is rejected first, with advice', () => {
  const later = encodeMetadataSnapshot(applyRecord(STATE, { type: 'level', level: 99 }))
  const truncated = later.subarray(0, 20)
  assert.throws(() => decodeMetadataSnapshot(truncated, STATE.offset), /level 99, .* a later one$/)
})

test('a later snapshot version is rejected by name, and so are trailing bytes', () => {
  const bytes = encodeMetadataSnapshot(STATE)
  assert.throws(() => decodeMetadataSnapshot(bytes.with(0, 2), STATE.offset), /version 2/)
  assert.throws(() => decodeMetadataSnapshot(bytes.subarray(0, -1), STATE.offset))
  const longer = Buffer.concat([bytes, Uint8Array.of(0)])
  assert.throws(() => decodeMetadataSnapshot(longer, STATE.offset), /too many/)
})
