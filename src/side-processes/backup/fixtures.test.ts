// Backups written by earlier versions must stay readable forever. A new format adds a fixture folder, and existing ones
// never change. `CHRONIK_WRITE_FIXTURE=backup-v<n> node --test src/side-processes/backup/fixtures.test.ts` writes the
// fixture of a format that has none yet.

import assert from 'node:assert/strict'
import { existsSync, mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { asLeaderEpoch, asNodeId, asOffset } from '#foundation/base/brand.ts'
import type { MetadataRecord } from '#kafka/controller/metadata/metadata-records.ts'
import { encodeMetadataSnapshot } from '#kafka/controller/metadata/metadata-snapshot.ts'
import { applyRecord, EMPTY_METADATA } from '#kafka/controller/metadata/metadata-state.ts'
import { nodeEnv } from '#foundation/env/node/node-env.ts'
import { DirectoryStore } from '#foundation/objects/directory-store.ts'
import type { ObjectStore } from '#foundation/objects/object-store.ts'
import { peekVersion } from '#foundation/protocol/message.ts'
import { ZERO_UUID } from '#foundation/protocol/schema.ts'
import { ATTRIBUTES_FIELD_POS, CONTROL_BIT, putInt16, TRANSACTIONAL_BIT } from '#foundation/records/batch-header.ts'
import { fillerBatch } from '#foundation/records/filler.ts'
import { setProducer } from '#foundation/records/rewrite.ts'
import { SecretSealer } from '#foundation/security/crypto/sealed.ts'
import { openChainTail } from './chain.ts'
import type { FetchedRecordRange } from './chunk-draft.ts'
import { encodeOffsets, PendingClusterState } from './cluster-state.ts'
import { findCut } from './cuts/find-cut.ts'
import { indexFromObjectTail } from './object-footer.ts'
import { PointInTimeBackupView } from './open-backup.ts'
import { BackupPositions } from './positions.ts'
import { readBootHistory } from './restarts.ts'
import { listStaleItems } from './stale-items.ts'
import { CutBackup } from './testing/cut-backup.ts'
import { MemoryStore } from './testing/memory-store.ts'
import {
  CLUSTER_ID,
  cutAt,
  markerBatch,
  rangeOfBatches,
  recordBatch,
} from '#side-processes/cluster-reader/testing/transactions.ts'
import { collectAsync, openWriter, TEST_BACKUP_BASE_FOLDER, writeChunk, writerEnv } from './testing/written-backup.ts'
import { testRecordRange, TOPIC_ID } from '#side-processes/cluster-reader/testing/ranges.ts'
import { verifyBackup } from './verify.ts'
import { piecesOf } from './testing/pieces.ts'
import { RECOPY, writeRecopies } from './testing/recopied-backup.ts'

const fixtureOf = (name: string): string => join(import.meta.dirname, 'fixtures', name)
const KEY = 'a text that an operator keeps'

const DELETED_ID = 'AAAAAAAAAAAAAAAAAAAAAw'

const key = (first: number): Uint8Array => new Uint8Array(32).fill(first)
const RECORDS: readonly MetadataRecord[] = [
  { type: 'cluster', clusterId: CLUSTER_ID },
  { type: 'topic', id: TOPIC_ID, name: 'orders', isInternal: false, assignments: [[asNodeId(1)], [asNodeId(2)]] },
  { type: 'topicConfig', topicId: TOPIC_ID, name: 'retention.ms', value: '5' },
  {
    type: 'user',
    name: 'alice',
    credentials: [{ mechanism: 1, iterations: 4096, salt: key(1), storedKey: key(2), serverKey: key(3) }],
  },
]
const GROUPS = [
  {
    group: 'billing',
    isShareGroup: false,
    topics: [
      {
        name: 'orders',
        topicId: ZERO_UUID,
        partitions: [{ partition: 1, offset: 7, leaderEpoch: 3, metadata: 'noted' }],
      },
    ],
  },
]

const DEFAULTS: ReadonlyMap<string, string> = new Map([['retention.ms', '-1']])

const SHARE_GROUP = {
  group: 'workers',
  isShareGroup: true,
  topics: [
    { name: 'orders', topicId: TOPIC_ID, partitions: [{ partition: 0, offset: 4, leaderEpoch: 3, metadata: null }] },
  ],
}

/** A transactional batch with one offset, for partition 0. The backup reads only the batch header. */
function transactional(offset: number, producerId: number, bits = 0): FetchedRecordRange {
  const piece = testRecordRange(offset, offset + 1)
  putInt16(piece.batches, ATTRIBUTES_FIELD_POS, TRANSACTIONAL_BIT | bits)
  setProducer(piece.batches, 0, { producerId, producerEpoch: 0, baseSequence: 0 })
  return piece
}

async function write(store: ObjectStore): Promise<void> {
  const env = writerEnv()
  const state = RECORDS.reduce(applyRecord, EMPTY_METADATA)
  const parts = new PendingClusterState(new SecretSealer(KEY), env.random)
  parts.takeMetadata({
    clusterId: CLUSTER_ID,
    offset: 1,
    open: encodeMetadataSnapshot(state, 'open'),
    secret: encodeMetadataSnapshot(state, 'secret'),
    deletedTopics: [DELETED_ID],
  })
  parts.takeOffsets(encodeOffsets(GROUPS, new Map()))
  parts.takeTopicDefaults(DEFAULTS)
  const writer = await openWriter(store, { env, pageChunks: 2, clusterId: CLUSTER_ID })
  await writeChunk(writer, [testRecordRange(0, 4), testRecordRange(5, 9, { partition: 1, logStart: 5 })], {
    parts: parts.drain(),
  })
  await writeChunk(writer, [testRecordRange(4, 5)])
  await writeChunk(writer, [testRecordRange(9, 10, { partition: 1, logStart: 7 })], { upToMs: 5 })
  const ended = [transactional(5, 7), transactional(6, 8), transactional(7, 7, CONTROL_BIT)]
  await writeChunk(await openWriter(store, { env }), ended, { upToMs: 6 })
  parts.takeOffsets(encodeOffsets([SHARE_GROUP], new Map([['orders', TOPIC_ID]])))
  const next = await openWriter(store, { env, pageChunks: 2 })
  await writeChunk(next, [], { parts: parts.drain(), upToMs: 7 })
}

const BOOT_IDS = [{ nodeId: 1, bootId: 'a process' }]

/** A partial copy: one partition was never read, and one group is stale. */
async function writePartial(store: ObjectStore): Promise<void> {
  const parts = {
    metadata: encodeMetadataSnapshot(RECORDS.reduce(applyRecord, EMPTY_METADATA), 'open'),
    offsets: null,
    latestOffsets: encodeOffsets(GROUPS, new Map()).bytes,
    bootIds: BOOT_IDS,
  }
  const coverage = {
    recordsUpToMs: 90_000,
    staleTopics: [{ topicId: TOPIC_ID, partitions: [{ partition: 1, upToMs: -1 }] }],
    safeOffsetsMs: -1,
    latestOffsets: { readMs: 89_000, listedMs: 20_000, staleGroups: [{ group: 'billing', readMs: 10_000 }] },
  }
  const writer = await openWriter(store, { clusterId: CLUSTER_ID, pageChunks: 1 })
  await writeChunk(writer, [testRecordRange(0, 4)], { parts, coverage, upToMs: -1 })
}

const CHANGE = {
  group: 'g',
  topic: 'orders',
  topicId: TOPIC_ID,
  partition: 0,
  offset: 1,
  leaderEpoch: 3,
  metadata: 'x',
}
const BEYOND_CUT = rangeOfBatches(2, [recordBatch(1), markerBatch(1, 5)])

/** A cut, after which a transaction commits, and its input is deleted and compacted. */
async function writeCut(store: ObjectStore): Promise<void> {
  const backup = new CutBackup(store)
  backup.take(rangeOfBatches(0, [recordBatch(1), markerBatch(1, 4)]))
  backup.take(testRecordRange(0, 4, { partition: 1 }))
  backup.cut(5, { changes: [CHANGE], inputs: [{ topicId: TOPIC_ID, partition: 1 }] })
  backup.take(testRecordRange(4, 4, { partition: 1, logStart: 3 }))
  await backup.write()
  backup.take(BEYOND_CUT)
  backup.take(
    rangeOfBatches(4, [fillerBatch(asOffset(0), asOffset(0), asLeaderEpoch(3))], { partition: 1, logStart: 3 }),
  )
  await backup.write()
}

async function writePages(store: ObjectStore): Promise<void> {
  const writer = await openWriter(store, { pageChunks: 1, listedPagesMax: 2 })
  for (let offset = 0; offset < 6; offset++) await writeChunk(writer, [testRecordRange(offset, offset + 1)])
}

const QUEUE_GROUP = {
  ...SHARE_GROUP,
  topics: SHARE_GROUP.topics.map((topic) => ({
    ...topic,
    partitions: topic.partitions.map((one) => ({ ...one, shareState: { endOffset: 6, data: Uint8Array.of(1, 2) } })),
  })),
}

async function writeQueue(store: ObjectStore): Promise<void> {
  const parts = new PendingClusterState(undefined, writerEnv().random)
  parts.takeOffsets(encodeOffsets([QUEUE_GROUP], new Map([['orders', TOPIC_ID]])))
  const metadata = encodeMetadataSnapshot(RECORDS.reduce(applyRecord, EMPTY_METADATA), 'open')
  await writeChunk(await openWriter(store), [testRecordRange(0, 6)], { parts: { ...parts.drain(), metadata } })
}

const wanted = process.env['CHRONIK_WRITE_FIXTURE'] ?? ''
if (wanted.startsWith('backup-')) {
  test(`write the fixture ${wanted}`, () => {
    const directory = fixtureOf(wanted)
    assert.ok(!existsSync(directory), `${directory} is there, and fixtures never change`)
    mkdirSync(directory, { recursive: true })
    const writers = {
      cut: writeCut,
      partial: writePartial,
      recopy: writeRecopies,
      pages: writePages,
      queue: writeQueue,
    }
    const writer = writers[wanted.split('-').at(-1) as keyof typeof writers] ?? write
    return writer(new DirectoryStore(directory, nodeEnv()))
  })
}

for (const name of ['backup-v0', 'backup-v0-topic-defaults']) {
  test(`the fixture ${name} is read`, async () => {
    const store = new DirectoryStore(fixtureOf(name), nodeEnv())
    const backup = await PointInTimeBackupView.open(store, { backup: 'test' })
    assert.ok(backup !== undefined)
    assert.deepEqual([backup.clusterId, backup.upToMs], [CLUSTER_ID, 5])
    assert.deepEqual(backup.topicDefaults, name === 'backup-v0' ? undefined : DEFAULTS)
    const verified = await verifyBackup(store, backup, { sealer: new SecretSealer(KEY) })
    const { chunks, partitions, topics, groups, users, problems } = verified
    assert.deepEqual(
      { chunks, partitions, topics, groups, users, problems },
      { chunks: 3, partitions: 2, topics: 1, groups: 1, users: 1, problems: [] },
    )
    const metadata = await backup.metadata(new SecretSealer(KEY))
    assert.equal(metadata.topics.get('orders')?.configs.get('retention.ms'), '5')
    assert.deepEqual(metadata.users.get('alice')?.get('SCRAM-SHA-256')?.storedKey, key(2))
    for await (const group of backup.committedOffsets()) assert.deepEqual(group, GROUPS[0])
    const pieces = await piecesOf(backup, new Set([TOPIC_ID]))
    const found = [...pieces.values()].map(({ partition, logStart, next, pieces: all }) => [
      partition,
      logStart,
      next,
      all.map(({ from, to }) => `${from}-${to}`).join(),
    ])
    assert.deepEqual(found, [
      [0, 0, 5, '0-4,4-5'],
      [1, 7, 10, '5-9,9-10'],
    ])
  })
}

test('the fixture backup-v1 is read, with its transactions and its share group', async () => {
  const written = new MemoryStore()
  await write(written)
  for (const store of [new DirectoryStore(fixtureOf('backup-v1'), nodeEnv()), written]) {
    const backup = (await PointInTimeBackupView.open(store, { backup: 'test' }))!
    const { problems, openTransactions } = await verifyBackup(store, backup, {})
    // The fixture's marker is only a record with the control bit, which a leader refuses.
    assert.match(problems[0]!, /offset 7 is neither a transaction's records nor its marker/)
    assert.deepEqual([problems.length, openTransactions], [1, 2])
    assert.deepEqual(await collectAsync(backup.committedOffsets()), [SHARE_GROUP])
    const marked = [...(await backup.partitions('all')).values()].map(({ isTransactional }) => isTransactional)
    assert.deepEqual(marked, [true, false])
    const versions: number[] = []
    for await (const { object } of backup.chunks()) {
      versions.push(peekVersion(indexFromObjectTail(await store.get(object), object)))
    }
    // Each chunk of version 1 is the first of a resumed writer, which adds an empty chunk. The fixture's writer added none.
    const expected = store === written ? [0, 0, 0, 1, 0, 1, 0] : [0, 0, 0, 1, 1]
    assert.deepEqual(versions, expected, 'only what version 0.2.0 must refuse has version 1')
  }
})

test('the fixture backup-v1-deleted-topics is read, and earlier ones report no deleted topic', async () => {
  const expected = { 'backup-v1': [], 'backup-v1-deleted-topics': [DELETED_ID] }
  for (const [name, ids] of Object.entries(expected)) {
    const store = new DirectoryStore(fixtureOf(name), nodeEnv())
    const backup = (await PointInTimeBackupView.open(store, { backup: 'test' }))!
    assert.deepEqual([...(await backup.deletedTopics())], ids)
  }
})

test('the fixture backup-v1-partial is read, with what is stale in it', async () => {
  const written = new MemoryStore()
  await writePartial(written)
  for (const store of [new DirectoryStore(fixtureOf('backup-v1-partial'), nodeEnv()), written]) {
    const backup = (await PointInTimeBackupView.open(store, { backup: 'test' }))!
    assert.deepEqual([backup.upToMs, backup.recordsUpToMs, backup.holdsOffsetsBack], [-1, 90_000, false])
    assert.deepEqual((await verifyBackup(store, backup, {})).problems, [])
    assert.deepEqual((await readBootHistory(backup)).last, BOOT_IDS)
    assert.deepEqual(
      await collectAsync(backup.committedOffsets()),
      GROUPS.map((group) => ({ ...group, isAhead: true })),
    )
    const topic = { kind: 'topic', name: 'orders', partitions: [1], upToMs: null, behindMs: null }
    assert.deepEqual(await listStaleItems(backup), [
      topic,
      { kind: 'coordinator', upToMs: 20_000, behindMs: 70_000 },
      { kind: 'group', name: 'billing', upToMs: 10_000, behindMs: 80_000 },
    ])
    assert.deepEqual([...(await backup.safeOffsets())], [])
  }
})

test('the fixture backup-v1-cut is read, with its cut and what followed it', async () => {
  const written = new MemoryStore()
  await writeCut(written)
  for (const store of [new DirectoryStore(fixtureOf('backup-v1-cut'), nodeEnv()), written]) {
    const backup = (await PointInTimeBackupView.open(store, { backup: 'test' }))!
    assert.deepEqual((await verifyBackup(store, backup, {})).problems, [])
    const found = await findCut(backup)
    assert.ok(found.expectsCuts && found.cut !== undefined)
    const { cut } = found
    assert.deepEqual([cut.cut, cut.ageMs, cut.isPartial, cut.hasLaterTransactions], [cutAt(5), 2000, false, true])
    const gap = { topicId: TOPIC_ID, partition: 1, logStart: 0, hasTransactions: false, hasHole: true, hasLoss: false }
    assert.deepEqual(cut.gaps, [gap])
    const [group] = await collectAsync(backup.withCut(cut).committedOffsets())
    assert.deepEqual(group?.topics[0]?.partitions, [
      { partition: 1, offset: 0, leaderEpoch: -1, metadata: null },
      { partition: 0, offset: 1, leaderEpoch: 3, metadata: 'x' },
    ])
    const positions = BackupPositions.after(await openChainTail(store, TEST_BACKUP_BASE_FOLDER))
    assert.equal(positions.of(TOPIC_ID, 0)?.lastCrc, BEYOND_CUT.lastCrc)
  }
})

test('the fixture backup-v2-recopy is read, and only its whole recopy replaces records', async () => {
  const written = new MemoryStore()
  await writeRecopies(written)
  for (const store of [new DirectoryStore(fixtureOf('backup-v2-recopy'), nodeEnv()), written]) {
    const backup = (await PointInTimeBackupView.open(store, { backup: 'test' }))!
    assert.deepEqual((await verifyBackup(store, backup, {})).problems, [])
    const found = Array.from((await piecesOf(backup, 'all')).values(), (one) => [
      one.pieces.map(({ to }) => to),
      one.beforeLosses,
      one.uncheckedMs,
    ])
    assert.deepEqual(found, [
      [[2, 6], [], Infinity],
      [[4], [], -1],
    ])
    const { next, anchor, recopy } = BackupPositions.after(await openChainTail(store, TEST_BACKUP_BASE_FOLDER)).of(
      TOPIC_ID,
      1,
    )!
    assert.deepEqual([next, anchor, recopy], [2, { offset: 0, crc: 5 }, RECOPY])
  }
})

test('the fixture backup-v2-pages is read, whose pages list only some of the earlier ones', async () => {
  const store = new DirectoryStore(fixtureOf('backup-v2-pages'), nodeEnv())
  const { chunks, problems } = await verifyBackup(
    store,
    (await PointInTimeBackupView.open(store, { backup: 'test' }))!,
    {},
  )
  assert.deepEqual([chunks, problems], [6, []])
})

test("the fixture backup-v1-queue is read, with its share group's state above the start offset", async () => {
  const written = new MemoryStore()
  await writeQueue(written)
  for (const store of [new DirectoryStore(fixtureOf('backup-v1-queue'), nodeEnv()), written]) {
    const backup = (await PointInTimeBackupView.open(store, { backup: 'test' }))!
    const [group] = await collectAsync(backup.committedOffsets())
    const { offset, shareState } = group!.topics[0]!.partitions[0]!
    assert.deepEqual([offset, shareState?.endOffset, Array.from(shareState?.data ?? [])], [4, 6, [1, 2]])
  }
})
