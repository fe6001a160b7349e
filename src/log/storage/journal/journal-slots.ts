// The journal's slots, which are zero-filled once and then recycled. A slot is live while the last durable checkpoint
// needs it or it holds appends that are not in a segment yet. Otherwise it is spare.
//
// One spare slot is a reserve that appends may not use. Votes, truncations, drops, log start changes and extents may
// use it, so that a full disk never blocks them.

import { assert } from '#foundation/base/assert.ts'
import type { Disk, DiskFile } from '#foundation/env/disk.ts'
import { openTruncated, unlinkIfExists } from '../files.ts'
import type { StoreOptions } from '../options.ts'
import { SLOT_HEADER_BYTES } from './journal-frame.ts'

const FILL_BYTES = 1024 * 1024
const SUFFIX = '.journal'

/** Called between the writes that zero-fill a new file. The next write waits for the returned promise. */
export type FillPace = (unfilledBytes: number) => Promise<void> | undefined

export interface JournalSlot {
  readonly name: string
  readonly file: DiskFile
  readonly capacity: number
}

export interface LiveJournalSlot extends JournalSlot {
  readonly sequence: number
}

export interface ActiveJournalSlot extends LiveJournalSlot {
  /** Where the next frame goes. */
  position: number
  /** The file's header, once its write has begun. */
  header?: Uint8Array
}

export type JournalSizes = Pick<
  StoreOptions,
  'journalFileBytes' | 'journalSmallFileBytes' | 'journalFirstFileBytes' | 'journalBytesMax'
>

export class JournalSlots {
  readonly #disk: Disk
  readonly #directory: string
  readonly #sizes: JournalSizes
  readonly #smallBytes: number
  #fileBytes: number
  #active: ActiveJournalSlot | undefined
  /** The live slots other than the active one, oldest first. */
  #live: LiveJournalSlot[] = []
  #spare: JournalSlot[] = []
  #nextName = 1
  #nextSequence = 1
  #filledBytes = 0
  #growing: Promise<void> | undefined

  constructor(disk: Disk, directory: string, sizes: JournalSizes) {
    this.#disk = disk
    this.#directory = directory
    this.#sizes = sizes
    this.smallestBytes = Math.min(sizes.journalFileBytes, sizes.journalFirstFileBytes)
    this.#smallBytes = Math.max(this.smallestBytes, Math.min(sizes.journalFileBytes, sizes.journalSmallFileBytes))
    this.#fileBytes = this.#smallBytes
  }

  /** The minimum size of a usable journal file. */
  readonly smallestBytes: number

  static isSlotName(name: string): boolean {
    return name.endsWith(SUFFIX)
  }

  /** Takes over the files found at startup. */
  adopt(live: readonly LiveJournalSlot[], spare: readonly JournalSlot[], nextSequence: number): void {
    this.#live = live.toSorted((a, b) => a.sequence - b.sequence)
    this.#spare = [...spare]
    this.#nextSequence = nextSequence
    for (const slot of [...live, ...spare]) {
      this.#nextName = Math.max(this.#nextName, Number.parseInt(slot.name, 10) + 1)
      if (slot.capacity >= this.#sizes.journalFileBytes) this.useFullSize()
    }
  }

  /** The size of the files that are kept. */
  get fileBytes(): number {
    return this.#fileBytes
  }

  get isFullSize(): boolean {
    return this.#fileBytes === this.#sizes.journalFileBytes
  }

  /** Lasts for the life of the directory. The small files are deleted as they are recycled. */
  useFullSize(): void {
    this.#fileBytes = this.#sizes.journalFileBytes
  }

  get bytesMax(): number {
    return this.#sizes.journalBytesMax * (this.#fileBytes / this.#sizes.journalFileBytes)
  }

  get active(): ActiveJournalSlot | undefined {
    return this.#active
  }

  get spares(): number {
    return this.#spare.length
  }

  /** The sequence number that the next active file will get. */
  get nextSequence(): number {
    return this.#nextSequence
  }

  /** The files whose contents may still be needed, oldest first, with the active one last. */
  get live(): readonly LiveJournalSlot[] {
    return this.#active === undefined ? this.#live : [...this.#live, this.#active]
  }

  get bytes(): number {
    let sum = this.#active?.capacity ?? 0
    for (const slot of this.#live) sum += slot.capacity
    for (const slot of this.#spare) sum += slot.capacity
    return sum
  }

  /** The total size of all files that have been filled since startup. */
  get filledBytes(): number {
    return this.#filledBytes
  }

  /** The bytes that have been journaled since startup, including the unused ends of filled files. */
  get journaledBytes(): number {
    return this.#filledBytes + (this.#active?.position ?? 0)
  }

  /** Estimates how many bytes have been journaled since this location was written. */
  bytesSince(place: { readonly sequence: number; readonly position: number }): number {
    const { sequence, position } = this.#active ?? { sequence: this.#nextSequence, position: 0 }
    return (sequence - place.sequence) * this.#fileBytes + position - place.position
  }

  get canGrow(): boolean {
    return this.bytes + this.#fileBytes <= this.bytesMax
  }

  /** Whether a frame of `bytes` fits now. A `control` frame may use the reserve. */
  fits(bytes: number, control: boolean): boolean {
    const active = this.#active
    if (active !== undefined && active.position + bytes <= active.capacity) {
      return control || this.#spare.length >= 1
    }
    if (!control && this.#spare.length < 2) return false
    return this.#spare.some((slot) => SLOT_HEADER_BYTES + bytes <= slot.capacity)
  }

  /** How many bytes of data the existing files can take without touching the reserve. */
  get freeDataBytes(): number {
    if (this.#spare.length === 0) return 0
    const active = this.#active
    let room = active === undefined ? 0 : active.capacity - active.position
    let reserve = 0
    for (const { capacity } of this.#spare) {
      room += capacity - SLOT_HEADER_BYTES
      reserve = Math.max(reserve, capacity - SLOT_HEADER_BYTES)
    }
    return room - reserve
  }

  /** Returns the slot for a frame that is known to fit, starting the next slot if necessary. */
  place(bytes: number): { readonly slot: ActiveJournalSlot; readonly begun: boolean } {
    const active = this.#active
    if (active !== undefined && active.position + bytes <= active.capacity) {
      return { slot: active, begun: false }
    }
    const i = this.#spare.findIndex((slot) => SLOT_HEADER_BYTES + bytes <= slot.capacity)
    const [spare] = this.#spare.splice(i, i < 0 ? 0 : 1)
    assert(spare !== undefined, () => `a slot for a frame of ${bytes} bytes`)
    if (active !== undefined) this.#live.push(active)
    this.#filledBytes += active?.capacity ?? 0
    const begun = { ...spare, sequence: this.#nextSequence++, position: SLOT_HEADER_BYTES }
    this.#active = begun
    return { slot: begun, begun: true }
  }

  /**
   * Turns live slots that are no longer needed into spares, or deletes them if their size is nonstandard or the journal
   * is over its limit.
   */
  async release(needed: (sequence: number) => boolean): Promise<void> {
    const freed = this.#live.filter((slot) => !needed(slot.sequence))
    this.#live = this.#live.filter((slot) => needed(slot.sequence))
    const odd: JournalSlot[] = []
    for (const slot of freed) {
      const usual = this.#spare.filter((spare) => spare.capacity >= this.#fileBytes).length
      const surplus = slot.capacity !== this.#fileBytes || this.bytes + slot.capacity > this.bytesMax
      if (surplus && usual >= 2) odd.push(slot)
      else this.#spare.push({ name: slot.name, file: slot.file, capacity: slot.capacity })
    }
    for (const slot of odd) await this.discard(slot)
  }

  /** A small journal at most doubles with each file, because appends may have to wait until it is zero-filled. */
  get nextFileBytes(): number {
    return Math.min(this.#fileBytes, Math.max(this.#smallBytes, this.bytes))
  }

  /** Adds a zero-filled spare slot that takes frames of at least `bytes`. Fails with ENOSPC. */
  grow(bytes: number, pace: FillPace): Promise<void> {
    const capacity = Math.max(this.nextFileBytes, Math.ceil((SLOT_HEADER_BYTES + bytes) / 4096) * 4096)
    this.#growing ??= this.addSpare(capacity, pace).finally(() => (this.#growing = undefined))
    return this.#growing
  }

  async addSpare(capacity: number, pace?: FillPace): Promise<void> {
    const name = `${String(this.#nextName++).padStart(6, '0')}${SUFFIX}`
    const path = `${this.#directory}/${name}`
    const made = await openTruncated(this.#disk, path)
    await made.close()
    // The `commit` lane is the I/O queue for writes that acknowledgements wait for.
    const file = await this.#disk.open(path, 'write', { lane: 'commit' })
    try {
      const zeros = new Uint8Array(Math.min(FILL_BYTES, capacity))
      for (let at = 0; at < capacity; at += zeros.length) {
        if (at > 0) await pace?.(capacity - at)
        await file.writeDurably([zeros.subarray(0, Math.min(zeros.length, capacity - at))], at)
      }
      await this.#disk.syncDirectory(this.#directory)
    } catch (error) {
      await file.close()
      await unlinkIfExists(this.#disk, path)
      throw error
    }
    this.#spare.push({ name, file, capacity })
  }

  /** Deletes one spare slot to free disk space. Returns false if none may be deleted. */
  async giveUpSpare(mayGo: (name: string) => boolean = () => true): Promise<boolean> {
    const i = this.#spare.findLastIndex((spare) => mayGo(spare.name))
    const [slot] = this.#spare.splice(i, i < 0 ? 0 : 1)
    if (slot === undefined) return false
    await this.discard(slot)
    return true
  }

  async close(): Promise<void> {
    for (const slot of [...this.live, ...this.#spare]) await slot.file.close()
  }

  /** Closes and removes the file. */
  async discard(slot: JournalSlot): Promise<void> {
    await slot.file.close()
    await unlinkIfExists(this.#disk, `${this.#directory}/${slot.name}`)
  }
}
