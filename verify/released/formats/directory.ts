// The formats of a data directory's files other than logs. Also fills a whole directory with one build, so that another build can open it.

import { asLogId, asNodeId, asOffset } from '#foundation/base/brand.ts'
import type { Env } from '#foundation/env/env.ts'
import { fillerBatch } from '#foundation/records/filler.ts'
import { readWholeFile, writeFileAtomically } from '#log/storage/files.ts'
import { createEmptyDataLayout } from '#log/storage/directory/format.ts'
import { IDENTITY_FILE } from '#log/storage/directory/identity.ts'
import { openStore } from '#log/storage/open-store.ts'
import { REPLACED_DIRECTORIES_FILE, ReplacedDirectories } from '#log/storage/directory/replaced-directories.ts'
import type { SegmentInfo, StoredLog } from '#log/storage/store.ts'
import {
  resetDamagedDirectory,
  writeDataLossMarker,
  hasDataLossMarker,
  DATA_LOSS_MARKER_FILE,
} from '#log/storage/recovery/data-loss-marker.ts'
import { SMALL_LOG_CONFIG, SMALL_STORE_OPTIONS } from '#log/storage/testing/batches.ts'
import { appendTestBatch, DIRECTORY, position, StoreTestMachine } from '#log/storage/testing/world.ts'
import { type Format, format } from './format.ts'

/** Runs `work`, and returns the content of the file that it wrote. */
async function fileOf(name: string, work: (world: StoreTestMachine) => Promise<unknown>): Promise<Uint8Array> {
  const world = new StoreTestMachine()
  await world.do(world.env.disk.makeDirectory(DIRECTORY))
  await work(world)
  return world.do(readWholeFile(world.env.disk, `${DIRECTORY}/${name}`))
}

/** Writes the file, and returns the result of running `work` on it. */
async function withFile<T>(name: string, bytes: Uint8Array, work: (env: Env) => Promise<T>): Promise<T> {
  const world = new StoreTestMachine()
  await world.do(world.env.disk.makeDirectory(DIRECTORY))
  await world.do(writeFileAtomically(world.env.disk, DIRECTORY, name, bytes))
  return world.do(work(world.env))
}

/** Returns an environment whose random source generates `id` as a new directory's id. */
function drawing(env: Env, id: string): Env {
  const { random } = env
  const drawn = Buffer.from(id, 'base64url')
  const bytes = (count: number): Uint8Array => (count === drawn.length ? drawn : random.bytes(count))
  return { ...env, random: { bytes, float: () => random.float(), below: (bound) => random.below(bound) } }
}

/** Release 0.8.0 formats a directory at level 1, and raises it to this one with its cluster. */
const RELEASED_LEVEL = 36

const identity = format<string>({
  name: 'identity',
  values: ['F5cWq0Xe9aLmF5cWq0Xe9Q'],
  write: (id) =>
    fileOf(IDENTITY_FILE, async (world) => {
      const store = await world.do(openStore(drawing(world.env, id), { ...SMALL_STORE_OPTIONS, directory: DIRECTORY }))
      await world.do(store.raiseLevel(RELEASED_LEVEL))
    }),
  read: (bytes) =>
    withFile(IDENTITY_FILE, bytes, async (env) => {
      await createEmptyDataLayout(env.disk, DIRECTORY)
      return (await openStore(env, { ...SMALL_STORE_OPTIONS, directory: DIRECTORY })).directoryId
    }),
})

const replaced = format<readonly string[]>({
  name: 'replaced directories',
  values: [['F5cW+1.q0Xe', 'x+12.y']],
  write: (ids) =>
    fileOf(REPLACED_DIRECTORIES_FILE, async (world) => {
      const known = await world.do(ReplacedDirectories.open(world.env.disk, DIRECTORY))
      await world.do(known.accept(ids))
    }),
  read: (bytes) =>
    withFile(
      REPLACED_DIRECTORIES_FILE,
      bytes,
      async ({ disk }) => (await ReplacedDirectories.open(disk, DIRECTORY)).all,
    ),
})

const suspect = format<'begun' | 'setting-aside'>({
  name: 'mark of a directory that forgot something',
  values: ['begun', 'setting-aside'],
  write: (stage) =>
    fileOf(DATA_LOSS_MARKER_FILE, async (world) => {
      if (stage === 'begun') return world.do(writeDataLossMarker(world.env, DIRECTORY))
      // Block the renames that would move the data aside, so that only the marker file is written.
      world.disk.holds = ({ operation, path }) => operation === 'rename' && !path.endsWith(DATA_LOSS_MARKER_FILE)
      void resetDamagedDirectory(world.env, DIRECTORY, 'some damage')
      return world.pass(1_000)
    }),
  read: (bytes) => withFile(DATA_LOSS_MARKER_FILE, bytes, (env) => hasDataLossMarker(env, DIRECTORY)),
  means: () => true,
})

const EPOCH = 3

/**
 * Writes records to the journal and to segments, some of them rewritten, plus votes, epochs, a truncation, a snapshot and a dropped
 * log.
 */
export async function fillDirectory(env: Env): Promise<void> {
  const store = await openStore(env, { ...SMALL_STORE_OPTIONS, directory: DIRECTORY })
  const make = (id: string): StoredLog => {
    const log = store.create(asLogId(id), {
      directory: `${id}-0`,
      config: SMALL_LOG_CONFIG,
      descriptor: Uint8Array.of(1, 2),
    })
    log.startEpoch(position(1, 0).epoch)
    return log
  }
  const log = make('a')
  for (const bytes of [9_000, 9_000, 9_000, 100, 200]) {
    appendTestBatch(log, bytes)
    await store.flush()
  }
  log.truncate(position(1, 4))
  log.startEpoch(position(EPOCH, 4).epoch)
  appendTestBatch(log, 300)
  log.saveHardState({ term: EPOCH, votedFor: asNodeId(2), suspect: true })
  log.advanceLogStart(asOffset(1))
  await store.flush()
  const [sealed] = log.segments().filter(({ baseOffset }) => baseOffset > 0)
  const range = { from: sealed!.baseOffset, to: sealed!.endOffset }
  const rewriter = await log.rewriteSegments(range)
  const last = asOffset(range.to - 1)
  await rewriter!.write(fillerBatch(range.from, last, position(1, 0).epoch))
  await rewriter!.commit({ tombstonesRemovedBelow: last })
  await log.snapshots.save(position(1, 3), Uint8Array.of(7))
  make('b').install({ logStart: asOffset(40), epochs: [{ epoch: position(5, 0).epoch, start: asOffset(40) }] })
  make('c')
  store.drop(asLogId('c'))
  await store.flush()
}

/** Opens the directory, and returns everything that it holds. */
export async function readDirectory(env: Env): Promise<unknown> {
  const store = await openStore(env, { ...SMALL_STORE_OPTIONS, directory: DIRECTORY })
  const logs: unknown[] = []
  for (const log of store.logs()) {
    const { id, descriptor, logStart, end, hardState, tombstonesRemovedBelow, damage } = log
    const parts: Uint8Array[] = []
    for (let from = logStart; from < end.offset;) {
      const read = await log.read({ from, below: end.offset, maxBytes: 1 })
      parts.push(...read.chunks)
      from = read.next
    }
    logs.push({
      id,
      descriptor,
      logStart,
      end,
      hardState,
      tombstonesRemovedBelow,
      damage,
      epochs: log.epochs.entries,
      bytes: Buffer.concat(parts),
      segments: log.segments().map(inLog),
      snapshot: await log.snapshots.latest(end.offset),
    })
  }
  return { directoryId: store.directoryId, logs }
}

export const inDirectory: readonly Format[] = [identity, replaced, suspect]

/** The fields of a segment that describe its place in the log, without those that come from its file. */
const inLog = ({ baseOffset, endOffset, bytes, maxTimestampMs, firstTimestampMs }: SegmentInfo) => ({
  baseOffset,
  endOffset,
  bytes,
  maxTimestampMs,
  firstTimestampMs,
})
