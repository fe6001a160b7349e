// Corrupts durable journal data as a failing disk would, in a frame that later frames follow. Used by `chronik chaos`
// and tests.

import type { Disk } from '#foundation/env/disk.ts'
import { decodeCheckpoint } from '../journal/checkpoint.ts'
import { readWholeFile } from '../files.ts'
import { JOURNAL_FRAME_HEADER_BYTES, FRAME_MAGIC } from '../journal/journal-frame.ts'
import { readFrameAt } from '../journal/journal-reader.ts'

export interface FileBytes {
  readonly path: string
  readonly bytes: Uint8Array
}

export interface CorruptionTarget {
  readonly path: string
  readonly position: number
}

/**
 * Picks a journal byte whose corruption recovery must detect. The byte is in a frame that replay needs and that two
 * more frames follow, so the damage can't be mistaken for a torn write. Without such a frame, picks a byte of the
 * checkpoint. `pick` is uniform in [0, 1).
 */
export function pickCorruptionTarget(
  checkpoint: FileBytes,
  journal: readonly FileBytes[],
  pick: number,
): CorruptionTarget {
  const { generation, nextLsn } = decodeCheckpoint(checkpoint.bytes).cursor
  const found: (CorruptionTarget & { readonly lsn: number })[] = []
  for (const { path, bytes } of journal) {
    const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength)
    const magic = Buffer.alloc(4)
    magic.writeUInt32BE(FRAME_MAGIC)
    for (let at = buffer.indexOf(magic); at >= 0; at = buffer.indexOf(magic, at + 1)) {
      const head = readFrameAt(bytes, at, 0)?.head
      if (head === undefined || head.lsn < nextLsn) continue
      const { number, salt } = head.generation
      if (number !== generation.number || salt !== generation.salt) continue
      found.push({ path, position: at + JOURNAL_FRAME_HEADER_BYTES, lsn: head.lsn })
    }
  }
  found.sort((a, b) => a.lsn - b.lsn)
  const followed = found.slice(0, -2)
  return followed[Math.floor(pick * followed.length)] ?? { path: checkpoint.path, position: 20 }
}

/** Flips a bit in the journal of a stopped node. Returns the path of the damaged file. */
export async function damageJournal(disk: Disk, directory: string, pick: number): Promise<string> {
  const load = async (path: string) => ({ path, bytes: await readWholeFile(disk, path) })
  const checkpoint = await load(`${directory}/checkpoint`)
  const present = await disk.list(`${directory}/journal`)
  const names = present.map(({ name }) => name).filter((name) => name.endsWith('.journal'))
  const journal = await Promise.all(names.map((name) => load(`${directory}/journal/${name}`)))
  const { path, position } = pickCorruptionTarget(checkpoint, journal, pick)
  const file = await disk.open(path, 'write')
  const byte = new Uint8Array(1)
  await file.read(byte, position)
  await file.write([Uint8Array.of(byte[0]! ^ 0x10)], position)
  await file.sync()
  await file.close()
  return path
}
