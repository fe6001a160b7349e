// The formats in and beside replicated logs: metadata, committed offsets and groups, producer state, and voter sets.

import { asLeaderEpoch, asNodeId, asOffset } from '#foundation/base/brand.ts'
import {
  directoryGeneration,
  isSuccessorDirectoryId,
  successorDirectoryId,
  originalDirectoryId,
} from '#foundation/base/directory-id.ts'
import {
  type BrokerImage,
  partitionDirectoryName,
  logIdOf,
  METADATA_LOG_DIRECTORY,
  METADATA_LOG_ID,
} from '#kafka/controller/metadata/metadata-image.ts'
import {
  decodeMetadataRecord,
  encodeMetadataRecord,
  type MetadataRecord,
} from '#kafka/controller/metadata/metadata-records.ts'
import { decodeMetadataSnapshot, encodeMetadataSnapshot } from '#kafka/controller/metadata/metadata-snapshot.ts'
import { applyMetadata, EMPTY_METADATA } from '#kafka/controller/metadata/metadata-state.ts'
import { offsetsPartitionForGroup } from '#kafka/groups/group-partition.ts'
import {
  decodeGroupRecord,
  encodeGroupRecord,
  type GroupMetadataRecord,
  type OffsetEntry,
  type OffsetRecord,
} from '#kafka/groups/group-records.ts'
import {
  decodeRaftConfiguration,
  encodeRaftConfiguration,
  type RaftConfiguration,
} from '#log/replication/group/descriptor.ts'
import { decodeProducerSnapshot, encodeProducerSnapshot } from '#kafka/partition/producers/producer-snapshot.ts'
import type { ProducerEntry } from '#kafka/partition/producers/producer-entry.ts'
import { ProducerState } from '#kafka/partition/producers/producer-state.ts'
import { type Format, format } from './format.ts'

const LARGE = 2 ** 40 + 77
const TOPIC = 'kX3tPq9WQ0mZr5uYf2bN1A'
const OTHER_TOPIC = 'a-_cPq9WQ0mZr5uYf2bN1A'
const [one, two] = [asNodeId(1), asNodeId(2 ** 31 - 1)]

const broker: BrokerImage = {
  nodeId: one,
  directoryId: 'F5cW+1.q0Xe',
  rack: 'Süd',
  raft: 'a:1',
  http: 'a:2',
  listeners: [
    { name: 'PLAINTEXT', host: 'a', port: 9092, securityProtocol: 'PLAINTEXT' },
    { name: 'LAN', host: '::1', port: 65_535, securityProtocol: 'SASL_SSL' },
  ],
}
const plainBroker: BrokerImage = { nodeId: two, directoryId: 'x', rack: null, raft: null, http: null, listeners: [] }

/** Record types that have no sample here. The fixtures of the releases hold them. */
type Later =
  | 'level'
  | 'member'
  | 'memberRemoved'
  | 'accessRule'
  | 'user'
  | 'decoySeed'
  | 'delegationToken'
  | 'revocation'
  | 'logouts'
  | 'deniedGroups'
  | 'webhook'
  | 'reservedEra'
  | 'clientQuota'
  | 'partitionVoters'
  | 'metadataVoters'
  | 'tier'
  | 'bucketLease'
  | 'topicLink'
  | 'linkReport'
  | `iceberg${string}`
  | 'warehouseLease'
  | 'groupConfig'

/** Samples keyed by record type, so that the compiler reports a missing one. */
const metadataRecords: {
  readonly [Type in Exclude<MetadataRecord['type'], Later>]: readonly (MetadataRecord & { readonly type: Type })[]
} = {
  cluster: [{ type: 'cluster', clusterId: TOPIC }],
  feature: [{ type: 'feature', name: 'some.version', level: 32_767 }],
  broker: [
    { type: 'broker', broker },
    { type: 'broker', broker: plainBroker },
  ],
  brokerConfig: [
    { type: 'brokerConfig', broker: '', name: 'log.retention.ms', value: '5' },
    { type: 'brokerConfig', broker: '1', name: 'log.retention.ms', value: null },
  ],
  draining: [{ type: 'draining', nodeId: two, draining: true }],
  producerIds: [{ type: 'producerIds', next: LARGE }],
  topic: [
    { type: 'topic', id: TOPIC, name: 'a.b', isInternal: true, assignments: [[two, one], [one]] },
    { type: 'topic', id: OTHER_TOPIC, name: 'gone', isInternal: false, assignments: [[]] },
  ],
  partitions: [{ type: 'partitions', topicId: TOPIC, assignments: [[one], [two]] }],
  directories: [{ type: 'directories', topicId: TOPIC, first: 1, directories: [['old'], ['x']] }],
  topicConfig: [
    { type: 'topicConfig', topicId: TOPIC, name: 'segment.bytes', value: '4096' },
    { type: 'topicConfig', topicId: TOPIC, name: 'retention.ms', value: null },
  ],
  topicDeleted: [{ type: 'topicDeleted', topicId: OTHER_TOPIC }],
}
const allMetadataRecords = Object.values(metadataRecords).flat()

const metadataRecord = format<MetadataRecord>({
  name: 'metadata record',
  values: allMetadataRecords,
  write: encodeMetadataRecord,
  read: decodeMetadataRecord,
})

const metadataSnapshot = format<readonly MetadataRecord[]>({
  name: 'metadata snapshot',
  // Leave out the record that deletes a node's last config, because the resulting empty entry does not survive a snapshot round trip.
  values: [[], allMetadataRecords.filter((one) => one !== metadataRecords.brokerConfig[1])],
  write: (records) => encodeMetadataSnapshot(stateAfter(records)),
  read: (bytes) => decodeMetadataSnapshot(bytes, asOffset(LARGE)),
  means: stateAfter,
})

function stateAfter(records: readonly MetadataRecord[]): typeof EMPTY_METADATA {
  return applyMetadata(EMPTY_METADATA, records, asOffset(LARGE))
}

const entry: OffsetEntry = {
  offset: LARGE,
  leaderEpoch: 7,
  metadata: 'Grüße',
  topicId: TOPIC,
  commitTimestampMs: LARGE + 1,
  expireTimestampMs: -1,
}
const NO_TOPIC_ID = 'AAAAAAAAAAAAAAAAAAAAAA'
const offset = { type: 'offset', group: 'g', topic: 't', partition: 3 } as const
const member = {
  memberId: 'm-1',
  groupInstanceId: 'static',
  clientId: 'c',
  clientHost: '/127.0.0.1',
  rebalanceTimeout: 60_000,
  sessionTimeout: 45_000,
  subscription: Uint8Array.of(0, 1),
  assignment: Uint8Array.of(2),
}
const group = {
  protocolType: 'consumer',
  generation: 2 ** 31 - 1,
  protocol: 'range',
  leader: 'm-1',
  currentStateTimestamp: LARGE,
  members: [member, { ...member, groupInstanceId: null }],
}

/** Samples of `__consumer_offsets` records. An offset commit has three layouts: with a topic id, without one, and with an expiry time. */
const groupRecord = format<OffsetRecord | GroupMetadataRecord>({
  name: 'record of __consumer_offsets',
  values: [
    { ...offset, entry },
    { ...offset, entry: { ...entry, topicId: NO_TOPIC_ID } },
    { ...offset, entry: { ...entry, topicId: NO_TOPIC_ID, leaderEpoch: -1, expireTimestampMs: LARGE + 2 } },
    { ...offset, entry: null },
    { type: 'group', group: 'g', metadata: group },
    { type: 'group', group: 'empty', metadata: { ...group, protocol: null, leader: null, members: [] } },
    { type: 'group', group: 'g', metadata: null },
  ],
  write: (record) => {
    const { key, value } = encodeGroupRecord(record)
    return Buffer.concat([Uint8Array.of(key.length), key, value ?? new Uint8Array(0)])
  },
  read: (bytes) => {
    const keyEnd = 1 + bytes[0]!
    const value = bytes.length === keyEnd ? null : bytes.subarray(keyEnd)
    return decodeGroupRecord({ key: bytes.subarray(1, keyEnd), value })
  },
})

const produced = {
  firstSequence: 0,
  lastSequence: 2 ** 31 - 1,
  leaderEpoch: asLeaderEpoch(5),
  baseOffset: asOffset(LARGE),
  lastOffset: asOffset(LARGE + 9),
}

/** Release 0.8.0 takes its feature level too. */
const encodeAtLevel: (state: ProducerState, level: number) => Uint8Array = encodeProducerSnapshot

const producerSnapshot = format<readonly Omit<ProducerEntry, 'earlierRecords'>[]>({
  name: 'producer snapshot',
  values: [
    [],
    [
      { producerId: LARGE, producerEpoch: 32_767, lastSeenMs: LARGE, batches: [produced, produced] },
      { producerId: 1, producerEpoch: 0, lastSeenMs: 0, batches: [] },
    ],
  ],
  write: (entries) => {
    const state = new ProducerState()
    for (const one of entries) state.restore({ ...one, earlierRecords: 0 })
    return encodeAtLevel(state, 36)
  },
  read(bytes) {
    const entries = decodeProducerSnapshot(bytes)?.entries
    return entries && Array.from(entries, ({ earlierRecords: _, ...stored }) => stored)
  },
})

const voters = [
  { nodeId: one, directoryId: 'F5cW' },
  { nodeId: two, directoryId: 'q0Xe' },
]

const descriptor = format<RaftConfiguration>({
  name: 'descriptor of a replica',
  values: [{ voters }, { voters, clusterId: TOPIC }],
  write: encodeRaftConfiguration,
  read: decodeRaftConfiguration,
})

/** Names that each node derives locally from a topic's metadata. They are never sent, so all builds must derive them identically. */
const names = format<string>({
  name: 'names that follow from others',
  values: ['a.b', 'Grüße'],
  write: (name) => {
    const topic = stateAfter([{ ...metadataRecords.topic[0]!, name }]).topics.get(name)!
    const logs = [METADATA_LOG_ID, METADATA_LOG_DIRECTORY, logIdOf(topic, 1), partitionDirectoryName(topic, 1)]
    return Buffer.from([...logs, offsetsPartitionForGroup(name, 50), successorDirectoryId('F5cW+1.q0Xe', 'x')].join())
  },
  read: (bytes) => {
    const [, , , , , successor = ''] = Buffer.from(bytes).toString().split(',')
    return [originalDirectoryId(successor), directoryGeneration(successor), isSuccessorDirectoryId(successor, 'x')]
  },
  means: () => ['F5cW', 2, true],
})

export const replicated: readonly Format[] = [
  metadataRecord,
  metadataSnapshot,
  groupRecord,
  producerSnapshot,
  descriptor,
  names,
]
