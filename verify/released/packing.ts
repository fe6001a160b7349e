// A compact archive format for a tree of files. Data directories consist mostly of preallocated zeros, and replicas are nearly equal.
//
//   Brotli of: a JSON list of entries, a line feed, then the files' bytes in that order, without their trailing zeros.

import { mkdirSync, readdirSync, readFileSync, statSync, truncateSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { brotliCompressSync, brotliDecompressSync, constants } from 'node:zlib'

interface Entry {
  /** The relative path, with `/` as the separator. */
  readonly name: string
  /** Absent for a directory. */
  readonly file?: {
    readonly size: number
    /** The number of stored bytes. The rest of the file is zeros. */
    readonly bytes: number
  }
}

export interface PackedFile {
  readonly name: string
  /** Absent for a directory. */
  readonly content?: Uint8Array
}

export function pack(root: string): Uint8Array {
  const names = (readdirSync(root, { recursive: true }) as string[]).toSorted()
  return packFiles(
    names.map((name) => {
      const full = path.join(root, name)
      return statSync(full).isDirectory() ? { name } : { name, content: readFileSync(full) }
    }),
  )
}

export function packFiles(files: readonly PackedFile[]): Uint8Array {
  const entries: Entry[] = []
  const contents: Uint8Array[] = []
  for (const { name, content } of files) {
    if (content === undefined) {
      entries.push({ name })
      continue
    }
    const bytes = content.findLastIndex((byte) => byte !== 0) + 1
    entries.push({ name, file: { size: content.length, bytes } })
    contents.push(content.subarray(0, bytes))
  }
  return brotliCompressSync(Buffer.concat([Buffer.from(`${JSON.stringify(entries)}\n`), ...contents]), {
    params: { [constants.BROTLI_PARAM_LGWIN]: constants.BROTLI_MAX_WINDOW_BITS },
  })
}

/** Extracts the archive into `root`, which is created if it is missing. */
export function unpack(packed: Uint8Array, root: string): void {
  mkdirSync(root, { recursive: true })
  for (const { name, file, content } of entriesIn(packed)) {
    const full = path.join(root, name)
    if (file === undefined) {
      mkdirSync(full)
      continue
    }
    writeFileSync(full, content)
    truncateSync(full, file.size)
  }
}

/** Yields the archive's files, and skips its directories. */
export function* unpackFiles(packed: Uint8Array): Generator<Required<PackedFile>> {
  for (const { name, file, content } of entriesIn(packed)) {
    if (file !== undefined) yield { name, content: Buffer.concat([content], file.size) }
  }
}

/** Yields the archive's entries. `content` omits the file's trailing zeros. */
function* entriesIn(packed: Uint8Array): Generator<Entry & { readonly content: Uint8Array }> {
  const all = brotliDecompressSync(packed)
  const head = all.indexOf('\n')
  let at = head + 1
  for (const entry of JSON.parse(all.toString('utf8', 0, head)) as Entry[]) {
    const end = at + (entry.file?.bytes ?? 0)
    yield { ...entry, content: all.subarray(at, end) }
    at = end
  }
}
