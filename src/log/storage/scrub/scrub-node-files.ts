// Scrubs the files that the whole node needs at its next start. Damage there would force it to fetch all of its
// replicas again, or keep it from starting. A running node can still rewrite each file from memory.
//
// Of the journal, only the active slot's header is read. A new checkpoint makes the rest unnecessary, except for the
// logs' tails.

import { isDiskError } from '../files.ts'
import { CHECKPOINT_FILE, CHECKPOINT_HEADER_BYTES, checkpointBodyOf } from '../journal/checkpoint.ts'
import { SLOT_HEADER_BYTES } from '../journal/journal-frame.ts'
import { StoreError } from '../store.ts'
import type { CheckedFile, ScrubContext, UnrepairedFile } from './scrub-target.ts'

interface NodeFile {
  readonly path: string
  readonly isIntact: () => Promise<boolean>
  readonly rewrite: () => Promise<unknown>
}

export async function scrubNodeFiles(
  context: ScrubContext,
  checked: readonly CheckedFile[],
): Promise<UnrepairedFile[]> {
  const checkpoint = checkpointFile(context)
  const journalHeader = activeJournalHeader(context)
  const unrepaired = await scrubFile(context, checkpoint)
  // This also waits until the header of the journal file is durable.
  await checkpoint.rewrite()
  for (const file of [...journalHeader, ...checked.map((file) => checkedFile(context, file))]) {
    unrepaired.push(...(await scrubFile(context, file)))
  }
  return unrepaired
}

async function scrubFile({ found }: ScrubContext, { path, isIntact, rewrite }: NodeFile): Promise<UnrepairedFile[]> {
  if (await isIntact()) return []
  found('node-file', path)
  await rewrite()
  return (await isIntact()) ? [] : [{ path, reason: 'writing it again did not help' }]
}

function checkpointFile({ reader, target }: ScrubContext): NodeFile {
  const path = `${target.directory}/${CHECKPOINT_FILE}`
  const verify = () =>
    reader.tryUse(path, async (file) => {
      const body = checkpointBodyOf(await reader.chunk(file, 0, CHECKPOINT_HEADER_BYTES))
      if (body === undefined) return false
      return (
        (await reader.crc(file, { from: CHECKPOINT_HEADER_BYTES, to: CHECKPOINT_HEADER_BYTES + body.bytes })) ===
        body.crc
      )
    })
  return { path, isIntact: async () => (await verify()) === true, rewrite: target.checkpoint }
}

/** An idle node may keep one journal file for months, and recovery needs its header however new the checkpoint is. */
function activeJournalHeader({ reader, target }: ScrubContext): NodeFile[] {
  const slot = target.journal.active
  const header = slot?.header
  if (slot === undefined || header === undefined) return []
  const path = `${target.directory}/journal/${slot.name}`
  const isIntact = async (): Promise<boolean> => {
    const isSame = await reader.tryUse(
      path,
      async (file) => Buffer.compare(await reader.chunk(file, 0, SLOT_HEADER_BYTES), header) === 0,
    )
    return isSame === true || target.journal.active !== slot
  }
  const rewrite = async (): Promise<void> => {
    if (target.journal.active !== slot) return
    // To write part of a page, the OS must read the page first. If it can't, the write fails, and that would end the
    // process (law R4 in docs/laws.md).
    try {
      await slot.file.read(new Uint8Array(SLOT_HEADER_BYTES), 0)
    } catch (error) {
      if (isDiskError(error, 'EIO')) return
      throw error
    }
    await target.rewriteJournalHeader(slot)
  }
  return [{ path, isIntact, rewrite }]
}

function checkedFile({ reader, target }: ScrubContext, { name, isExpected, check, rewrite }: CheckedFile): NodeFile {
  const path = `${target.directory}/${name}`
  const isIntact = async (): Promise<boolean> => {
    if (!isExpected()) return true
    const bytes = await reader.bytesOf(path)
    if (typeof bytes === 'string') return false
    try {
      check(bytes, path)
      return true
    } catch (error) {
      if (error instanceof StoreError) return false
      throw error
    }
  }
  return { path, isIntact, rewrite }
}
