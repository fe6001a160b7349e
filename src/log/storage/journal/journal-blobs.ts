// Loads the tails of all logs from the journal files during recovery. There may be very many small appends, so those
// that are close in a file are read together. Consecutive appends of a log share one buffer, which the tail cache then
// takes over.

import { crc32c } from '#foundation/base/crc32c.ts'
import type { DiskFile } from '#foundation/env/disk.ts'
import { FormatError } from '../byte-io.ts'
import type { JournaledLogState } from './log-state.ts'
import { APPENDS_PER_CHUNK_MAX } from '../cache/log-tail.ts'
import type { TailAppend } from '../cache/tail-append.ts'

const READ_BYTES_MAX = 1 << 20

interface JournalFile {
  readonly file: Pick<DiskFile, 'read'>
  readonly head: { readonly sequence: number } | undefined
}

type Tail = Pick<JournaledLogState, 'id' | 'tail'>

/** Loads the bytes of every tail append. Throws FormatError if any are missing or fail their CRC. */
export async function loadLogTailsFromJournal(logs: readonly Tail[], files: readonly JournalFile[]): Promise<void> {
  const wanted = new Map<number, { readonly file: JournalFile['file']; readonly reads: TailAppend[][] }>()
  for (const { file, head } of files) if (head !== undefined) wanted.set(head.sequence, { file, reads: [] })
  for (const { id, tail } of logs) {
    allocate(tail)
    for (const piece of tail) {
      const reads = wanted.get(piece.sequence)?.reads
      if (reads === undefined) {
        throw new FormatError(`the journal file that holds offset ${piece.base} of ${id} is missing`)
      }
      const read = (reads[Math.floor(piece.position / READ_BYTES_MAX)] ??= [])
      read.push(piece)
    }
  }
  // Read the files in parallel, because after a power cut every read has to go to the disk.
  const loading = [...wanted.values()].map(({ file, reads }) => loadFile(file, Object.values(reads)))
  const damaged = (await Promise.all(loading)).find((piece) => piece !== undefined)
  if (damaged === undefined) return
  const { id } = logs.find(({ tail }) => tail.includes(damaged))!
  const where = `${damaged.position} of journal file ${damaged.sequence}`
  throw new FormatError(`${damaged.blobBytes} bytes of ${id} at ${where} are damaged`)
}

function allocate(tail: readonly TailAppend[]): void {
  for (let i = 0; i < tail.length; i += APPENDS_PER_CHUNK_MAX) {
    const pieces = tail.slice(i, i + APPENDS_PER_CHUNK_MAX)
    const memory = new Uint8Array(pieces.reduce((sum, { bytes }) => sum + bytes, 0))
    let at = 0
    for (const piece of pieces) {
      piece.memory = memory
      piece.at = at
      at += piece.bytes
    }
  }
}

/** Loads the appends stored in one journal file. Returns the first damaged one, if any. */
async function loadFile(
  file: JournalFile['file'],
  reads: readonly (readonly TailAppend[])[],
): Promise<TailAppend | undefined> {
  let buffer = new Uint8Array(0)
  for (const pieces of reads) {
    let from = Infinity
    let to = 0
    for (const { position, blobBytes } of pieces) {
      from = Math.min(from, position)
      to = Math.max(to, position + blobBytes)
    }
    if (buffer.length < to - from) buffer = new Uint8Array(2 * (to - from))
    const read = buffer.subarray(0, await file.read(buffer.subarray(0, to - from), from))
    for (const piece of pieces) {
      const at = piece.position - from
      const blob = read.subarray(at, at + piece.blobBytes)
      if (blob.length < piece.blobBytes || crc32c(blob) !== piece.blobCrc) return piece
      piece.memory.set(piece.bytes < blob.length ? blob.subarray(0, piece.bytes) : blob, piece.at)
    }
  }
  return undefined
}
