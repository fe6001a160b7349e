// The file that holds how far each peer has got in its current run (law R16 in docs/laws.md). It changes with every
// heartbeat of a busy peer, so it is overwritten in place. Each entry has its own checksum and lies within one sector,
// so a torn write leaves older entries, which are still true. The table of this node's commit positions
// (`commit-table.ts`) follows at byte 4096, so that it shares the file's fsyncs. Entries that don't fit before
// it go to a second file, which has nothing else.
//
// entry, 32 bytes, big-endian: version u32 | node id u32 | run number u32 | run id u32 | lsn f64 | 0 u32 | CRC-32C u32
//
// A peer that returns with a lower `lsn` was rolled back.

import { assert } from '#foundation/base/assert.ts'
import { crc32c } from '#foundation/base/crc32c.ts'
import type { Disk, DiskFile } from '#foundation/env/disk.ts'
import { isDiskError, readFileIfExists } from '#log/storage/files.ts'
import { CommitTable, type CommitTableChange } from './commit-table.ts'
import type { Run } from './run-history.ts'

export const PROGRESS_FILE = 'history.progress'
export const PROGRESS_OVERFLOW_FILE = 'history.progress.more'
const VERSION = 1
const ENTRY_BYTES = 32
const CRC_AT = 28
const COMMITS_AT = 4096
/** Room for two entries each of 64 members, so only a larger cluster has a second file. */
const FIRST_ENTRIES_MAX = COMMITS_AT / ENTRY_BYTES

export interface PeerProgress extends Pick<Run, 'number' | 'id' | 'lsn'> {
  readonly node: number
}

/** Its methods must not overlap. They fail with DiskError. */
export class ProgressFile {
  readonly #first: InPlaceFile
  readonly #overflow: InPlaceFile

  constructor(disk: Disk, dataDir: string) {
    this.#first = new InPlaceFile(disk, dataDir, PROGRESS_FILE)
    this.#overflow = new InPlaceFile(disk, dataDir, PROGRESS_OVERFLOW_FILE)
  }

  /** `histories` is how many the node has. */
  async read(histories: number): Promise<{ readonly entries: readonly PeerProgress[]; readonly commits: CommitTable }> {
    const bytes = await this.#first.read()
    const entries = decodeEntries(bytes.subarray(0, COMMITS_AT))
    // The history file may be older than the progress, or may have shrunk since, so look before the first file is full.
    if (histories > FIRST_ENTRIES_MAX / 2) entries.push(...decodeEntries(await this.#overflow.read()))
    return { entries, commits: new CommitTable(bytes.subarray(COMMITS_AT)) }
  }

  /** Does not fsync. The next `write` with `isDurable` makes these changes durable too. */
  async writeCommits(changes: readonly CommitTableChange[]): Promise<void> {
    for (const { at, bytes } of changes) await this.#first.write(bytes, COMMITS_AT + at)
  }

  /** Without `isDurable`, the entries survive a crash of the process, but may be lost in a power cut. */
  async write(entries: readonly PeerProgress[], { isDurable }: { readonly isDurable: boolean }): Promise<void> {
    const bytes = Buffer.concat(entries.map(encodeEntry))
    await this.#first.write(bytes.subarray(0, COMMITS_AT), 0)
    if (isDurable) await this.#first.sync()
    if (bytes.length <= COMMITS_AT) return
    await this.#overflow.write(bytes.subarray(COMMITS_AT), 0)
    if (isDurable) await this.#overflow.sync()
  }

  async close(): Promise<void> {
    await this.#first.close()
    await this.#overflow.close()
  }
}

/** A file that is created by its first write. */
class InPlaceFile {
  readonly #disk: Disk
  readonly #dataDir: string
  readonly #path: string
  #file: DiskFile | undefined
  #isNameDurable = false

  constructor(disk: Disk, dataDir: string, name: string) {
    this.#disk = disk
    this.#dataDir = dataDir
    this.#path = `${dataDir}/${name}`
  }

  async read(): Promise<Buffer> {
    return Buffer.from((await readFileIfExists(this.#disk, this.#path)) ?? [])
  }

  async write(bytes: Uint8Array, position: number): Promise<void> {
    this.#file ??= await this.#open()
    await this.#file.write([bytes], position)
  }

  async sync(): Promise<void> {
    assert(this.#file !== undefined, 'a file is synced after a write')
    await this.#file.sync()
    if (!this.#isNameDurable) await this.#disk.syncDirectory(this.#dataDir)
    this.#isNameDurable = true
  }

  async #open(): Promise<DiskFile> {
    try {
      return await this.#disk.open(this.#path, 'write')
    } catch (error) {
      if (!isDiskError(error, 'ENOENT')) throw error
      return this.#disk.open(this.#path, 'create')
    }
  }

  async close(): Promise<void> {
    await this.#file?.close()
  }
}

function decodeEntries(bytes: Buffer): PeerProgress[] {
  const entries: PeerProgress[] = []
  for (let at = 0; at + ENTRY_BYTES <= bytes.length; at += ENTRY_BYTES) {
    const field = (offset: number): number => bytes.readUInt32BE(at + offset)
    if (field(0) !== VERSION || field(CRC_AT) !== crc32c(bytes.subarray(at, at + CRC_AT))) continue
    entries.push({ node: field(4), number: field(8), id: field(12), lsn: bytes.readDoubleBE(at + 16) })
  }
  return entries
}

function encodeEntry({ node, number, id, lsn }: PeerProgress): Uint8Array {
  const entry = Buffer.allocUnsafe(ENTRY_BYTES).fill(0)
  for (const [index, value] of [VERSION, node, number, id].entries()) entry.writeUInt32BE(value, 4 * index)
  entry.writeDoubleBE(lsn, 16)
  entry.writeUInt32BE(crc32c(entry.subarray(0, CRC_AT)), CRC_AT)
  return entry
}
