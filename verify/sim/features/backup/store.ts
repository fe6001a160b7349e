// Where the main cluster's backup is stored, and what it holds at one point in time.

import assert from 'node:assert/strict'
import type { OffsetsOfGroup } from '#side-processes/cluster-reader/offsets-of-group.ts'
import { PointInTimeBackupView, readRange } from '#side-processes/backup/open-backup.ts'
import { MemoryStore } from '#side-processes/backup/testing/memory-store.ts'
import { fetchPositionKey } from '#clients/client/consumer/fetch-session.ts'
import { isTopicIncludedInBackup } from '#kafka/controller/internal-topics.ts'
import type { Env } from '#foundation/env/env.ts'
import { SIM_EPOCH_MS } from '#foundation/env/sim/sim-clock.ts'
import type { ObjectStore } from '#foundation/objects/object-store.ts'
import type { Cut } from '#foundation/records/cut.ts'
import type { TransactionMode } from '#side-processes/restore/chosen-topics.ts'
import { chooseCut, DOUBT } from '#side-processes/restore/cut-choice.ts'
import { formatTopicPartition, type SimTopicPartition } from '../../client/client.ts'
import { parseBatches } from '../../client/fetch.ts'
import type { FeatureGroup } from '../../world/feature.ts'
import type { World } from '../../world/world.ts'
import { piecesOf } from '#side-processes/backup/testing/pieces.ts'

export const BACKUP_NAME = 'main'
/** The backup shares the bucket with tiered storage. */
const PREFIX = 'backups/'

export const backupStoreOf = (world: World, env: Env): ObjectStore => world.store.storeOf(env, { prefix: PREFIX })

export interface BackedUpPartition extends SimTopicPartition {
  readonly isCompacted: boolean
  readonly start: number
  readonly end: number
  /** With a cut, `start` is an earlier log start offset. Records up to the last one may have been deleted before they were read. */
  readonly trimmedBelow?: number
  /** Set if the partition is empty, although it began at this lower offset at the cut. */
  readonly emptyFrom?: number | undefined
  /** Set if the backup names the partition as stale: it claims only the records that were acknowledged before this time. */
  readonly staleMs?: number | undefined
}

export interface BackedUpOffset extends SimTopicPartition {
  readonly group: FeatureGroup
  readonly offset: number
}

/** What the backup's index says. Times are simulated time. */
export interface BackupPoint {
  /** The backup claims to have every record that was acknowledged before this time, except in stale partitions. */
  readonly upToMs: number
  /** Nothing in it is as new as this time. */
  readonly writtenBeforeMs: number
  /** By `formatTopicPartition`. */
  readonly partitions: ReadonlyMap<string, BackedUpPartition>
  /** The latest offsets, and the safe ones if they differ. */
  readonly offsets: readonly BackedUpOffset[]
  readonly safeOffsets?: readonly BackedUpOffset[] | undefined
}

/** A point as a restore takes it: with the log start offsets and group offsets of its cut, if it has one. */
export interface RestoredPoint extends BackupPoint {
  /** What the operator must choose, because the restore refuses otherwise. */
  readonly mode: TransactionMode | undefined
  readonly cut: Cut | undefined
  /** True if the restore promises to keep transactions whole: it has a cut, and no warning about it. */
  readonly isWhole: boolean
  /** The offsets of the partition's records that the backup has. */
  offsetsIn(place: SimTopicPartition): Promise<ReadonlySet<number>>
}

/** Reads the point that a restore with `--at` this wall-clock time would choose, bypassing the network and the store's faults. */
export async function readBackupPoint(world: World, atMs: number | undefined): Promise<BackupPoint> {
  return pointOf((await openView(world, atMs)).view)
}

/** A mere doubt excuses nothing: any plain topic that loses records raises one, and would switch the checks off. */
export const excusesTear = (warnings: readonly string[]): boolean =>
  warnings.some((warning) => !warning.endsWith(DOUBT))

export async function readRestoredPoint(world: World, atMs: number | undefined): Promise<RestoredPoint> {
  const { store, view: uncut } = await openView(world, atMs)
  const metadata = await uncut.metadata()
  const request = { mode: undefined, topicIds: new Set(metadata.topicsById.keys()), earlierCuts: [] }
  const { cut, warnings, refusals } = await chooseCut(uncut, metadata, request)
  const view = cut === undefined ? uncut : uncut.withCut(cut)
  const all = await piecesOf(view, 'all')
  const [point, last] = [await pointOf(view), await pointOf(uncut)]
  const partitions = Array.from(
    point.partitions,
    ([name, one]) => [name, { ...one, trimmedBelow: last.partitions.get(name)!.start }] as const,
  )
  return {
    ...point,
    partitions: new Map(partitions),
    offsets: await offsetsIn(view.committedOffsets()),
    mode: refusals.length === 0 ? undefined : cut === undefined ? 'latest' : 'cut',
    cut: cut?.cut,
    isWhole: cut !== undefined && !excusesTear(warnings),
    async offsetsIn({ topic, partition }) {
      const { pieces = [] } = all.get(fetchPositionKey({ topicId: metadata.topics.get(topic)!.id, partition })) ?? {}
      const read = pieces.map(({ object, at, bytes }) => readRange(store, object, { from: at, to: at + bytes }))
      const batches = (await Promise.all(read)).flatMap(parseBatches)
      return new Set(batches.flatMap(({ entries }) => entries.map(({ offset }) => offset)))
    },
  }
}

async function openView(world: World, atMs: number | undefined) {
  const store = new MemoryStore()
  for (const [name, { bytes }] of world.store.server.objects) {
    if (name.startsWith(PREFIX)) store.objects.set(name.slice(PREFIX.length), bytes)
  }
  const view = await PointInTimeBackupView.open(store, { backup: BACKUP_NAME, atMs })
  assert.ok(view !== undefined, `no copy is complete at ${atMs}, although one was before the faults`)
  return { store, view }
}

async function pointOf(view: PointInTimeBackupView): Promise<BackupPoint> {
  const [{ topics }, pieces] = [await view.metadata(), await piecesOf(view, 'all')]
  const partitions = [...topics.values()].filter(isTopicIncludedInBackup).flatMap((topic) =>
    topic.partitions.map(({ index: partition }): BackedUpPartition => {
      const { logStart = 0, next = 0, emptyFrom } = pieces.get(fetchPositionKey({ topicId: topic.id, partition })) ?? {}
      const isCompacted = topic.configs.get('cleanup.policy') === 'compact'
      const stale = view.staleness.partitions.find((one) => one.topicId === topic.id && one.partition === partition)
      const staleMs = stale && stale.upToMs - SIM_EPOCH_MS
      return { topic: topic.name, partition, isCompacted, start: logStart, end: next, emptyFrom, staleMs }
    }),
  )
  return {
    upToMs: view.recordsUpToMs - SIM_EPOCH_MS,
    // The backup's clock has whole milliseconds.
    writtenBeforeMs: view.atMs - SIM_EPOCH_MS + 1,
    partitions: new Map(partitions.map((one) => [formatTopicPartition(one), one])),
    offsets: await offsetsIn(view.withLatestOffsets().committedOffsets()),
    safeOffsets: view.holdsOffsetsBack || view.upToMs < 0 ? await offsetsIn(await view.safeOffsets()) : undefined,
  }
}

async function offsetsIn(groups: AsyncIterable<OffsetsOfGroup> | Iterable<OffsetsOfGroup>): Promise<BackedUpOffset[]> {
  const offsets: BackedUpOffset[] = []
  for await (const stored of groups) {
    const group = { name: stored.group, kind: stored.isShareGroup ? 'share' : 'consumer' } as const
    for (const { name: topic, partitions: positions } of stored.topics) {
      offsets.push(...positions.map(({ partition, offset }) => ({ group, topic, partition, offset })))
    }
  }
  return offsets
}
