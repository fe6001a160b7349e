// `journal/cleaner.checkpoint`: how far each log is compacted, like Kafka's `cleaner-offset-checkpoint`. It only saves
// work, so no failure here stops anything. Older versions ignore the file and may change the segments, so an entry
// counts only while its fingerprint matches them. That also covers a power cut after a truncation, the installation of
// a Raft snapshot, or the repair of a damaged segment.
//
// Format: CRC-32C of the rest u32, "CHCL", version u16, and for each log: incarnation i64, cleaned offset i64, delete
// horizon i64 (-1 for none), fingerprint u32.

import { asOffset, type Offset } from '#foundation/base/brand.ts'
import { crc32c } from '#foundation/base/crc32c.ts'
import { DiskError } from '#foundation/env/disk.ts'
import type { Timer } from '#foundation/env/env.ts'
import { ByteReader, ByteWriter, FormatError } from '../byte-io.ts'
import { readFileIfExists, writeFileAtomically } from '../files.ts'
import type { JournaledLogState } from '../journal/log-state.ts'
import type { StoreEnv } from '../options.ts'
import type { CleanerCheckpoint } from '../derived-state.ts'

const FILE = 'cleaner.checkpoint'
const MAGIC = 0x4348434c
const VERSION = 1
/** Changes are collected for a while, and for longer if the file is large. That limits its writes to 28 kB/s. */
const SAVE_DELAY = { msMin: 500, msPerEntry: 1 }

/** Keyed by incarnation. */
type Entries = Map<number, CleanerCheckpoint & { readonly fingerprint: number }>

export class CleanerCheckpoints {
  readonly #env: StoreEnv
  readonly #folder: string
  readonly #exists: (incarnation: number) => boolean
  #entries: Promise<Entries> | undefined
  #timer: Timer | undefined
  #writing = Promise.resolve()
  #hasFailed = false
  #closed = false

  constructor(env: StoreEnv, dataDirectory: string, exists: (incarnation: number) => boolean) {
    this.#env = env
    this.#folder = `${dataDirectory}/journal`
    this.#exists = exists
  }

  async load(log: JournaledLogState): Promise<CleanerCheckpoint | undefined> {
    const entry = (await this.#loaded()).get(log.incarnation)
    if (entry === undefined || entry.cleanedTo > log.fileEnd) return undefined
    const { fingerprint, ...checkpoint } = entry
    return fingerprint === this.fingerprintOf(log, entry.cleanedTo) ? checkpoint : undefined
  }

  async save(log: JournaledLogState, checkpoint: CleanerCheckpoint): Promise<void> {
    const fingerprint = this.fingerprintOf(log, checkpoint.cleanedTo)
    const entries = await this.#loaded()
    entries.set(log.incarnation, { ...checkpoint, fingerprint })
    if (this.#closed) return
    const delayMs = Math.max(SAVE_DELAY.msMin, entries.size * SAVE_DELAY.msPerEntry)
    this.#timer ??= this.#env.timers.after(delayMs, () => this.#flush())
  }

  async close(): Promise<void> {
    this.#closed = true
    if (this.#timer !== undefined) this.#flush()
    await this.#entries
    await this.#writing
  }

  /**
   * Identifies the files below `end`. It omits the size of the last one, because a restart may reopen that segment for
   * appends. A segment's `revision` rises whenever its file is rewritten.
   */
  fingerprintOf({ id, segments }: Pick<JournaledLogState, 'id' | 'segments'>, end: Offset): number {
    const out = new ByteWriter()
    out.string(id)
    for (const { baseOffset, endOffset, revision, bytes } of segments) {
      if (baseOffset >= end) break
      out.i64(baseOffset)
      out.i64(revision)
      if (endOffset < end) out.i64(bytes)
    }
    return crc32c(out.view())
  }

  #loaded(): Promise<Entries> {
    return (this.#entries ??= this.#read())
  }

  async #read(): Promise<Entries> {
    try {
      const bytes = await readFileIfExists(this.#env.disk, `${this.#folder}/${FILE}`)
      if (bytes !== undefined) return decodeCleanerCheckpoints(bytes)
    } catch (error) {
      if (!(error instanceof DiskError || error instanceof FormatError)) throw error
      this.#env.log.warn('the progress of compaction could not be read, so compacted logs are scanned again', {
        why: error.message,
      })
    }
    return new Map()
  }

  #flush(): void {
    this.#timer?.cancel()
    this.#timer = undefined
    this.#writing = this.#writing.then(() => this.#write())
  }

  async #write(): Promise<void> {
    const entries = await this.#loaded()
    for (const incarnation of entries.keys()) if (!this.#exists(incarnation)) entries.delete(incarnation)
    try {
      await writeFileAtomically(this.#env.disk, this.#folder, FILE, encodeCleanerCheckpoints(entries))
      this.#hasFailed = false
    } catch (error) {
      if (!(error instanceof DiskError)) throw error
      if (!this.#hasFailed) this.#env.log.warn('the progress of compaction could not be saved', { why: error.code })
      this.#hasFailed = true
    }
  }
}

export function encodeCleanerCheckpoints(entries: Entries): Uint8Array {
  const out = new ByteWriter()
  out.u32(0)
  out.u32(MAGIC)
  out.u16(VERSION)
  for (const [incarnation, { cleanedTo, deleteHorizonMs, fingerprint }] of entries) {
    out.i64(incarnation)
    out.i64(cleanedTo)
    // A batch that was copied from another cluster may have any delete horizon.
    out.i64(deleteHorizonMs > Number.MAX_SAFE_INTEGER ? -1 : Math.ceil(deleteHorizonMs))
    out.u32(fingerprint)
  }
  const bytes = out.view()
  bytes.writeUInt32BE(crc32c(bytes.subarray(4)))
  return bytes
}

/** Throws FormatError. */
export function decodeCleanerCheckpoints(bytes: Uint8Array): Entries {
  const input = new ByteReader(bytes)
  if (input.u32() !== crc32c(bytes.subarray(4)) || input.u32() !== MAGIC || input.u16() !== VERSION) {
    throw new FormatError(`${FILE} is corrupt, or was written by a newer version`)
  }
  const entries: Entries = new Map()
  while (input.remaining > 0) {
    const [incarnation, cleanedTo, horizonMs] = [input.i64(), asOffset(input.i64()), input.i64()]
    entries.set(incarnation, {
      cleanedTo,
      deleteHorizonMs: horizonMs < 0 ? Infinity : horizonMs,
      fingerprint: input.u32(),
    })
  }
  return entries
}
