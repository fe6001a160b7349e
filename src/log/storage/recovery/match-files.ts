// The recovery step that makes the segment files match the recovered state: it deletes stale files and checks that
// required ones exist. It reads a segment only if it is too short, to see how much is left. The journal alone
// determines where a log ends (law R3 in docs/laws.md).
//
// A swap file is valid only if the journal has its revision. A segment is `indexed` if its index files are complete and
// fsynced.

import { FeatureLevel } from '#foundation/base/format-level.ts'
import type { DirectoryEntry, Disk } from '#foundation/env/disk.ts'
import { isDiskError, unlinkIfExists } from '../files.ts'
import { findDamage, type SegmentDamage } from './find-damage.ts'
import { trimOffsetIndex } from '../indexes/index-files.ts'
import { listIfExists } from '../segments/log-files.ts'
import { fitLogFolderName } from '../segments/log-folder.ts'
import type { JournaledLogState, SegmentState } from '../journal/log-state.ts'
import type { JournaledNodeState } from '../journal/node-state.ts'
import type { StoreEnv } from '../options.ts'
import { isLogFile, parseSegmentFile, parseSwapFile, segmentFile } from '../segments/segment-files.ts'

const DIRECTORIES_AT_ONCE = 8

export interface ReconciledFiles {
  /** The ranges missing from segment files, by log incarnation. */
  readonly damaged: ReadonlyMap<number, readonly SegmentDamage[]>
  /** Includes the name of every log's folder that exists. */
  readonly folders: ReadonlySet<string>
}

/** `level` is the feature level of the data directory, not of the cluster. */
export async function reconcileSegmentFiles(
  env: StoreEnv,
  logsDirectory: string,
  state: JournaledNodeState,
  level: number,
): Promise<ReconciledFiles> {
  const { disk } = env
  const damaged = new Map<number, SegmentDamage[]>()
  const byDirectory = new Map<string, JournaledLogState>()
  const present = await disk.list(logsDirectory)
  for (const log of state.logs.values()) {
    shortenImpossibleFolderName(log, present)
    byDirectory.set(log.directory, log)
  }
  // Skip stray files such as .DS_Store. A log's folder may be a symbolic link.
  const ours = present.filter(({ name, kind }) => kind === 'directory' || byDirectory.has(name))
  const names = new Set(ours.map(({ name }) => name))
  await inParallel([...names], async (name) => {
    const log = byDirectory.get(name)
    if (log !== undefined) {
      const damage = await matchLog(env, `${logsDirectory}/${name}`, log, level)
      if (damage.length > 0) damaged.set(log.incarnation, damage)
      return
    }
    const path = `${logsDirectory}/${name}`
    if (isDroppedLog(name, byDirectory) && (await removeFolder(disk, path))) return
    env.log.warn('a folder holds files that Chronik did not write, and is left in place', { path })
  })
  for (const log of state.logs.values()) {
    if (names.has(log.directory) || log.segments.length === 0) continue
    damaged.set(log.incarnation, log.segments.map(missing))
  }
  for (const [incarnation, ranges] of damaged) {
    const { id, directory } = state.logs.get(incarnation)!
    for (const { from, to } of ranges)
      env.log.error('a segment is missing or too short', { event: 'damage', id, directory, from, to })
  }
  return { damaged, folders: names }
}

/**
 * Versions up to 0.3.0 journaled folder names that were too long to create, so such a log's records are all in the
 * journal. The checkpoint that ends recovery stores the new name. A folder that exists keeps its name, since a few file
 * systems allow longer ones.
 */
function shortenImpossibleFolderName(log: JournaledLogState, present: readonly DirectoryEntry[]): void {
  const fitted = fitLogFolderName(log.directory)
  if (fitted !== log.directory && !present.some(({ name }) => name === log.directory)) log.directory = fitted
}

async function matchLog(env: StoreEnv, path: string, log: JournaledLogState, level: number): Promise<SegmentDamage[]> {
  const { disk, clock } = env
  // Below this level, an older build may have truncated a segment without trimming its offset index.
  const mayBeStale = level < FeatureLevel.TRIMMED_INDEXES
  const segments = new Map(log.segments.map((segment) => [segment.baseOffset, segment]))
  const damage: SegmentDamage[] = []
  const seen = new Set<number>()
  for (const { name } of await finishSwaps(disk, path, log)) {
    const parsed = parseSegmentFile(name)
    if (parsed === undefined) continue
    const segment = segments.get(parsed.base)
    if (segment === undefined) {
      await unlinkIfExists(disk, `${path}/${name}`)
      continue
    }
    if (parsed.kind !== 'log') {
      // Delete index files that may be wrong. An unsealed time index can't be verified on use, and a rewritten
      // segment's offset index may belong to the old file.
      const isUsable = segment.indexed || (parsed.kind === 'index' && segment.revision === 0 && !mayBeStale)
      if (!isUsable) await unlinkIfExists(disk, `${path}/${name}`)
      continue
    }
    seen.add(parsed.base)
    const bytes = (await disk.stat(`${path}/${name}`))?.bytes ?? 0
    if (segment.maxTimestampMs < 0 || segment.maxTimestampMs > clock.nowMs()) {
      segment.writtenMs = await disk.modifiedMs(`${path}/${name}`)
    }
    if (bytes < segment.bytes) {
      await trimOffsetIndex(disk, path, segment.baseOffset, bytes)
      damage.push(...(await shortened(disk, path, log, segment)))
    }
    if (bytes > segment.bytes) await truncateSegment(disk, path, segment.baseOffset, segment.bytes)
  }
  // Fsync the deletions, including the previous process's, so that a stale index can't reappear after the feature level
  // is raised.
  if (mayBeStale && log.segments.some(({ indexed }) => !indexed)) await disk.syncDirectory(path)
  for (const segment of segments.values()) {
    if (!seen.has(segment.baseOffset)) damage.push(missing(segment))
  }
  return damage
}

/**
 * Renames the swap files of journaled replacements into place and deletes all others. The renames are fsynced, because
 * the previous process may have died before it did that. Returns the folder's entries afterwards.
 */
async function finishSwaps(disk: Disk, path: string, log: JournaledLogState): Promise<DirectoryEntry[]> {
  const entries = await disk.list(path)
  for (const { name } of entries) {
    const swap = parseSwapFile(name)
    if (swap === undefined) continue
    const counts = log.segments.some(
      ({ baseOffset, revision }) => baseOffset === swap.base && revision === swap.revision,
    )
    if (counts) await disk.rename(`${path}/${name}`, segmentFile(path, swap.base, 'log'))
    else await unlinkIfExists(disk, `${path}/${name}`)
  }
  if (log.segments.some(({ revision }) => revision > 0)) await disk.syncDirectory(path)
  return entries.some(({ name }) => parseSwapFile(name) !== undefined) ? disk.list(path) : entries
}

function missing({ baseOffset, endOffset, bytes }: SegmentState): SegmentDamage {
  const [from, to] = [baseOffset, endOffset]
  return { segment: baseOffset, from, to, position: 0, endPosition: bytes }
}

async function shortened(
  disk: Disk,
  path: string,
  log: JournaledLogState,
  segment: SegmentState,
): Promise<SegmentDamage[]> {
  const { baseOffset: base, endOffset: end, bytes } = segment
  const file = await disk.open(segmentFile(path, base, 'log'), 'read')
  try {
    const damage = await findDamage(file, {
      base,
      end,
      bytes,
      epochAt: (offset) => (offset < log.localStart ? undefined : log.epochs.epochAt(offset)),
    })
    return damage === undefined ? [] : [damage]
  } finally {
    await file.close()
  }
}

async function truncateSegment(
  disk: Disk,
  path: string,
  base: JournaledLogState['endOffset'],
  bytes: number,
): Promise<void> {
  await trimOffsetIndex(disk, path, base, bytes)
  const file = await disk.open(segmentFile(path, base, 'log'), 'write')
  try {
    await file.truncate(bytes)
  } finally {
    await file.close()
  }
}

/** Whether the name looks like a log's folder, and is not a copy of a live one such as `orders-0.7.20260101`. */
function isDroppedLog(folder: string, live: ReadonlyMap<string, JournaledLogState>): boolean {
  const [, stem] = /^(.+)\.\d+$/.exec(folder) ?? []
  return stem !== undefined && !live.has(stem)
}

/** Deletes a log's files and its folder. Returns false if the folder remains because it also holds other files. */
async function removeFolder(disk: Disk, path: string): Promise<boolean> {
  for (const name of (await listIfExists(disk, path)) ?? []) {
    if (isLogFile(name)) await unlinkIfExists(disk, `${path}/${name}`)
  }
  try {
    await disk.removeDirectory(path)
    return true
  } catch (error) {
    if (isDiskError(error, 'ENOTEMPTY')) return false
    throw error
  }
}

async function inParallel<T>(items: readonly T[], body: (item: T) => Promise<void>): Promise<void> {
  const queue = items.values()
  const worker = async (): Promise<void> => {
    for (const item of queue) await body(item)
  }
  await Promise.all(Array.from({ length: DIRECTORIES_AT_ONCE }, worker))
}
