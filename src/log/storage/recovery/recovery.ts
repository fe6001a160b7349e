// Recovery, which runs first at every startup (law R4 in docs/laws.md). The steps are ordered so that after a kill or
// power cut at any point, the next startup recovers to the same state:
//
// 1. Fsync the directories of the checkpoint and the journal files, whose names the previous process relied on.
// 2. Read the checkpoint and the journal, and fsync every journal file that was read, because a killed process may have
//    left it only in the page cache. The last frame is first rewritten in place: if its failed fsync ended the previous
//    process, the kernel may consider its pages clean and would write nothing. Nothing else has been changed so far.
// 3. Compute the final state, and only then make the segment files match it: truncate longer ones and delete stale
//    ones. A segment that is shorter than recorded counts as damage of its log; the log is never shortened to fit.
// 4. Start the new generation with a checkpoint of that state. Tails stay in the old journal files. The files that the
//    checkpoint does not need may be reused only once it is durable.

import type { DirectoryIdentity } from '../directory/identity.ts'
import type { LatestLevelSupportTimer } from '../directory/level-age.ts'
import type { ReplacedDirectories } from '../directory/replaced-directories.ts'
import { assert } from '#foundation/base/assert.ts'
import type { DiskFile } from '#foundation/env/disk.ts'
import { FormatError, NewerFormatError } from '../byte-io.ts'
import { encodeCheckpoint, readCheckpoint, writeCheckpoint, type Checkpoint } from '../journal/checkpoint.ts'
import { logsInJournal } from './damaged-logs.ts'
import { isDiskError } from '../files.ts'
import { loadLogTailsFromJournal } from '../journal/journal-blobs.ts'
import {
  decodeSlotHeader,
  sameGeneration,
  SLOT_HEADER_BYTES,
  type JournalGeneration,
  type SlotHeader,
} from '../journal/journal-frame.ts'
import { replayJournal, type ReplayedFrame } from '../journal/journal-reader.ts'
import { JournalSlots } from '../journal/journal-slots.ts'
import { type ReconciledFiles, reconcileSegmentFiles } from './match-files.ts'
import type { JournaledNodeState } from '../journal/node-state.ts'
import type { StoreEnv, StoreOptions } from '../options.ts'
import { recoveredTailAppend } from '../cache/tail-append.ts'
import type { FileSystemSpace } from '../directory/space.ts'
import { JournalDamageError, StoreError } from '../store.ts'

const SPARES_MIN = 2
const SECTOR_BYTES = 512
const READS_PER_FILE = 16

export interface RecoveryResult extends ReconciledFiles {
  readonly state: JournaledNodeState
  readonly generation: JournalGeneration
  readonly previous: JournalGeneration
  readonly nextLsn: number
  readonly slots: JournalSlots
}

interface FoundSlot {
  readonly name: string
  readonly file: DiskFile
  readonly bytes: number
  readonly head: SlotHeader | undefined
  /** True if the file's first sector is still all zeros. */
  readonly unused: boolean
}

/** `level` is the directory's feature level. */
export async function recoverDataDirectory(
  env: StoreEnv,
  options: StoreOptions,
  level: number,
): Promise<RecoveryResult> {
  try {
    return await runRecovery(env, options, level)
  } catch (error) {
    if (!(error instanceof JournalDamageError)) throw error
    const logs = await logsInJournal(env.disk, `${options.directory}/journal`, error.logs)
    throw new JournalDamageError(error.message, logs)
  }
}

async function runRecovery(env: StoreEnv, options: StoreOptions, level: number): Promise<RecoveryResult> {
  const { disk } = env
  const { directory } = options
  const journal = `${directory}/journal`
  for (const path of [directory, journal]) await disk.syncDirectory(path)
  const checkpoint = await asJournalDamage(`${directory}/checkpoint`, undefined, () => readCheckpoint(disk, directory))
  if (checkpoint === undefined) throw new JournalDamageError(`${directory} has no checkpoint`, [])
  const { state, cursor } = checkpoint
  const found = await asJournalDamage(journal, state, () => findSlots(env, journal))
  const neededBefore = state.neededSequences()
  const { nextLsn, last } = await asJournalDamage(journal, state, () => replay(checkpoint, found, options))
  if (last !== undefined) await rewrite(last, found)
  const needed = state.neededSequences()
  for (const slot of found) {
    const used = slot.head !== undefined && (isOfCursor(slot.head, checkpoint) || needed.has(slot.head.sequence))
    if (used) await slot.file.sync()
  }
  await asJournalDamage(journal, state, () => loadLogTailsFromJournal([...state.logs.values()], found))
  const files = await reconcileSegmentFiles(env, `${directory}/logs`, state, level)
  const slots = new JournalSlots(disk, journal, options)
  const sequences = found.map((slot) => slot.head?.sequence ?? 0)
  const nextSequence = Math.max(cursor.sequence, ...sequences) + 1
  const lastJournaledGeneration = Math.max(0, ...found.map((slot) => slot.head?.generation.number ?? 0))
  const generation = {
    number: Math.max(cursor.generation.number, lastJournaledGeneration) + 1,
    salt: env.random.below(0x1_0000_0000),
  }
  await adopt(slots, found, needed, nextSequence)
  const idle = found.filter(
    ({ head }) => head === undefined || !(isOfCursor(head, checkpoint) || neededBefore.has(head.sequence)),
  )
  await openGeneration(env, options, slots, {
    state,
    generation,
    nextLsn,
    nextSequence,
    idle: new Set(idle.map((slot) => slot.name)),
  })
  await addSpares(env, slots)
  return { state, generation, previous: cursor.generation, nextLsn, slots, ...files }
}

/**
 * Turns format errors in `body` into JournalDamage, which stops the startup because anything may be lost. `known` is
 * the state read so far.
 */
async function asJournalDamage<T>(
  what: string,
  known: JournaledNodeState | undefined,
  body: () => Promise<T>,
): Promise<T> {
  try {
    return await body()
  } catch (error) {
    const isFormat = error instanceof FormatError || error instanceof RangeError
    const isState = error instanceof Error && error.name === 'AssertionError'
    if (!isFormat && !isState) throw error
    const message = `${what} can't be used: ${error.message}`
    if (error instanceof NewerFormatError) throw new StoreError('corrupt', message)
    const logs = [...(known?.logs.values() ?? [])]
    throw new JournalDamageError(
      message,
      logs.map(({ id, directory, descriptor, voters }) => ({ id, directory, descriptor, ...(voters && { voters }) })),
    )
  }
}

async function findSlots(env: StoreEnv, journal: string): Promise<FoundSlot[]> {
  const found: FoundSlot[] = []
  for (const { name } of await env.disk.list(journal)) {
    if (!JournalSlots.isSlotName(name)) continue
    const file = await env.disk.open(`${journal}/${name}`, 'write', { lane: 'commit' })
    const sector = new Uint8Array(SECTOR_BYTES)
    const read = await file.read(sector, 0)
    const bytes = await file.size()
    const head = decodeSlotHeader(sector.subarray(0, read))
    found.push({ name, file, bytes, head, unused: sector.every((byte) => byte === 0) })
  }
  return found
}

async function replay(
  checkpoint: Checkpoint,
  found: readonly FoundSlot[],
  { journalFileBytes }: StoreOptions,
): Promise<{ readonly nextLsn: number; readonly last: ReplayedFrame | undefined }> {
  const { state, cursor } = checkpoint
  const apply = (frame: ReplayedFrame): void => {
    for (const { record, place } of frame.records) {
      if (place === undefined || (record.type !== 'append' && record.type !== 'copy')) {
        state.apply(record)
        continue
      }
      state.apply(record, recoveredTailAppend(record, place))
    }
  }
  const used = found.filter(({ unused }) => !unused)
  return replayJournal(used, cursor, apply, Math.ceil(journalFileBytes / READS_PER_FILE))
}

/**
 * Writes the frame again in place, in case its earlier fsync failed. A file's first frame is rewritten together with
 * the file header.
 */
async function rewrite(frame: ReplayedFrame, found: readonly FoundSlot[]): Promise<void> {
  const slot = found.find(({ head }) => head?.sequence === frame.sequence)
  assert(slot !== undefined, 'the file of a frame just read')
  const from = frame.position === SLOT_HEADER_BYTES ? 0 : frame.position
  const bytes = new Uint8Array(frame.nextPosition - from)
  await slot.file.read(bytes, from)
  await slot.file.write([bytes], from)
}

function isOfCursor(head: SlotHeader, { cursor }: Checkpoint): boolean {
  return sameGeneration(head.generation, cursor.generation) && head.sequence >= cursor.sequence
}

/**
 * Sorts the journal files found at startup into live and spare slots. Deletes files that a crash left too short, which
 * recovery never needs.
 */
async function adopt(
  slots: JournalSlots,
  found: readonly FoundSlot[],
  needed: ReadonlySet<number>,
  nextSequence: number,
): Promise<void> {
  const live = []
  const spare = []
  for (const { name, file, bytes, head } of found) {
    const slot = { name, file, capacity: bytes }
    if (head !== undefined && needed.has(head.sequence)) {
      live.push({ ...slot, sequence: head.sequence })
    } else if (bytes >= slots.smallestBytes) {
      spare.push(slot)
    } else {
      await slots.discard(slot)
    }
  }
  slots.adopt(live, spare, nextSequence)
}

async function openGeneration(
  env: StoreEnv,
  options: StoreOptions,
  slots: JournalSlots,
  start: {
    readonly state: JournaledNodeState
    readonly generation: JournalGeneration
    readonly nextLsn: number
    readonly nextSequence: number
    /** The journal files that the previous checkpoint does not need. */
    readonly idle: ReadonlySet<string>
  },
): Promise<void> {
  const { state, generation, nextLsn, nextSequence } = start
  const cursor = { generation, nextLsn, previousCrc: 0, sequence: nextSequence - 1, position: SLOT_HEADER_BYTES }
  const bytes = encodeCheckpoint({ cursor, state })
  for (;;) {
    try {
      await writeCheckpoint(env.disk, options.directory, bytes, async () => {})
      return
    } catch (error) {
      if (!isDiskError(error, 'ENOSPC')) throw error
      // Free disk space by deleting a file that neither this state nor the previous checkpoint needs.
      if (await slots.giveUpSpare((name) => start.idle.has(name))) continue
      throw new StoreError('storage-full', `not enough disk space for a checkpoint in ${options.directory}`)
    }
  }
}

/**
 * Creates spares for the active file and the reserve. On a full disk the store opens without them, and rejects appends.
 */
async function addSpares(env: StoreEnv, slots: JournalSlots): Promise<void> {
  try {
    while (slots.spares < SPARES_MIN) {
      await slots.addSpare(slots.smallestBytes)
    }
  } catch (error) {
    if (!isDiskError(error, 'ENOSPC')) throw error
    env.log.warn('the disk is full: no spare journal file could be created', { event: 'disk' })
  }
}

/** Everything that opening a data directory found or created. */
export interface OpenedDirectory {
  readonly identity: DirectoryIdentity
  readonly replacedDirectories: ReplacedDirectories
  readonly recovered: RecoveryResult
  /** How long this node has supported its latest feature level. */
  readonly levelAge: LatestLevelSupportTimer
  /** True if the directory may have lost acknowledged data. */
  readonly suspect: boolean
  readonly space: FileSystemSpace
  readonly lock: { release(): Promise<void> }
}
