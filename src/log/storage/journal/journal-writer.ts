// Writes frames one at a time, each only after the previous one's fsync has returned (law R4 in docs/laws.md). A failed
// write or fsync ends the process, because the disk's contents are then unknown.

import { assert } from '#foundation/base/assert.ts'
import type { DiskFile } from '#foundation/env/disk.ts'
import type { Host } from '#foundation/env/env.ts'
import { ByteWriter } from '../byte-io.ts'
import type { JournalCursor } from './checkpoint.ts'
import {
  encodeJournalFrameHeader,
  encodeSlotHeader,
  JOURNAL_FRAME_HEADER_BYTES,
  frameBytes,
  type JournalGeneration,
  SLOT_HEADER_BYTES,
} from './journal-frame.ts'
import {
  encodeJournalDataRecord,
  encodeJournalRecord,
  type JournalDataRecord,
  type JournalRecord,
} from './journal-record.ts'
import type { ActiveJournalSlot, JournalSlots } from './journal-slots.ts'
import type { TailAppend } from '../cache/tail-append.ts'
import type { JournalMetrics } from '../storage-metrics.ts'

/** Blobs up to this size are copied into one buffer with the records. Larger ones are written without copying. */
const COPY_BYTES_MAX = 8 * 1024
/** The largest staging buffer that is kept between commits. It is enough for a full commit group. */
const STAGING_KEPT_BYTES = 8 * 1024 * 1024

interface Blob {
  readonly piece: TailAppend
  readonly data: Uint8Array
}

/** The records of one commit group, in order; the blobs of its appends and copies, in the same order. */
export class JournalFrameBuilder {
  readonly #meta: ByteWriter
  readonly blobs: Blob[] = []
  records = 0
  dataBytes = 0

  constructor(meta: ByteWriter) {
    this.#meta = meta
    meta.reset()
  }

  get meta(): Uint8Array {
    return this.#meta.view()
  }

  get bytes(): number {
    return frameBytes(this.#meta.length, this.dataBytes)
  }

  /** The frame's size after adding `metaBytes` and `dataBytes`. */
  bytesWith(metaBytes: number, dataBytes: number): number {
    return frameBytes(this.#meta.length + metaBytes, this.dataBytes + dataBytes)
  }

  add(record: JournalRecord): void {
    encodeJournalRecord(this.#meta, record)
    this.records++
  }

  /** Adds an append with its `data` and `crc`. Its journal location is set when the frame is written. */
  addPiece(
    type: JournalDataRecord['type'],
    incarnation: number,
    piece: TailAppend,
    data: Uint8Array,
    crc: number,
  ): void {
    const { base, end, maxTimestampMs, bytes } = piece
    encodeJournalDataRecord(this.#meta, { type, incarnation, base, end, maxTimestampMs, bytes, crc })
    this.records++
    piece.blobBytes = bytes
    piece.blobCrc = crc
    this.blobs.push({ piece, data })
    this.dataBytes += bytes
  }
}

export class JournalWriter {
  readonly #slots: JournalSlots
  readonly #host: Host
  readonly #generation: JournalGeneration
  #nextLsn: number
  #previousCrc = 0
  #durableLsn: number
  #busy = false
  #staging = new Uint8Array(0)
  readonly #meta = new ByteWriter(4096)
  readonly #startSequence: number
  readonly #metrics: JournalMetrics | undefined
  readonly #waiting: { readonly lsn: number; readonly resolve: () => void }[] = []
  syncs = 0

  constructor(
    slots: JournalSlots,
    host: Host,
    start: { readonly generation: JournalGeneration; readonly nextLsn: number },
    metrics?: JournalMetrics,
  ) {
    this.#metrics = metrics
    this.#slots = slots
    this.#host = host
    this.#generation = start.generation
    this.#nextLsn = start.nextLsn
    this.#durableLsn = start.nextLsn - 1
    this.#startSequence = slots.nextSequence - 1
  }

  get nextLsn(): number {
    return this.#nextLsn
  }

  get durableLsn(): number {
    return this.#durableLsn
  }

  /** Returns an empty frame to fill. Only one may be in use at a time. */
  frame(): JournalFrameBuilder {
    return new JournalFrameBuilder(this.#meta)
  }

  /** Returns the position that follows the last frame whose write has started. */
  cursor(): JournalCursor {
    const active = this.#slots.active
    return {
      generation: this.#generation,
      nextLsn: this.#nextLsn,
      previousCrc: this.#previousCrc,
      sequence: active?.sequence ?? this.#startSequence,
      position: active?.position ?? SLOT_HEADER_BYTES,
    }
  }

  /** Resolves once every frame up to `lsn` is durable. */
  async whenDurable(lsn: number): Promise<void> {
    if (this.#durableLsn >= lsn) return
    await new Promise<void>((resolve) => this.#waiting.push({ lsn, resolve }))
  }

  /** Writes the frame, and resolves when it is durable. The journal locations of its appends are set synchronously. */
  commit(frame: JournalFrameBuilder): Promise<void> {
    assert(!this.#busy, 'one group at a time')
    this.#busy = true
    const { bytes, meta } = frame
    this.#metrics?.began(bytes)
    const { slot, begun } = this.#slots.place(bytes)
    const lsn = this.#nextLsn++
    const head = encodeJournalFrameHeader(
      {
        dataBytes: frame.dataBytes,
        records: frame.records,
        generation: this.#generation,
        lsn,
        previousCrc: this.#previousCrc,
      },
      meta,
    )
    this.#previousCrc = head.crc
    const at = slot.position
    this.#place(frame, slot.sequence, at + JOURNAL_FRAME_HEADER_BYTES + meta.length)
    slot.position += bytes
    const slotHead = begun
      ? encodeSlotHeader({
          generation: this.#generation,
          sequence: slot.sequence,
          capacity: slot.capacity,
          firstLsn: lsn,
        })
      : undefined
    if (slotHead !== undefined) slot.header = slotHead
    const chunks = this.#chunks(frame, { slotHead, head: head.bytes, meta })
    return this.#write(slot.file, chunks, begun ? 0 : at, lsn)
  }

  /** Writes the header of the active file again, which the disk has corrupted. */
  async rewriteHeader(slot: ActiveJournalSlot): Promise<void> {
    if (slot !== this.#slots.active || slot.header === undefined) return
    try {
      await slot.file.writeDurably([slot.header], 0)
    } catch (error) {
      return this.#host.fatal('the journal could not be written and synced', error)
    }
  }

  async #write(
    file: Pick<DiskFile, 'writeDurably'>,
    chunks: readonly Uint8Array[],
    position: number,
    lsn: number,
  ): Promise<void> {
    try {
      await file.writeDurably(chunks, position)
    } catch (error) {
      return this.#host.fatal('the journal could not be written and synced', error)
    }
    this.#metrics?.synced()
    this.syncs++
    this.#durableLsn = lsn
    this.#busy = false
    while ((this.#waiting[0]?.lsn ?? Infinity) <= lsn) this.#waiting.shift()!.resolve()
    if (this.#staging.length > STAGING_KEPT_BYTES) this.#staging = new Uint8Array(0)
  }

  #place(frame: JournalFrameBuilder, sequence: number, dataAt: number): void {
    let position = dataAt
    for (const { piece } of frame.blobs) {
      piece.sequence = sequence
      piece.position = position
      position += piece.blobBytes
    }
  }

  /** Returns the buffers to write: small parts copied together, large blobs uncopied. */
  #chunks(
    frame: JournalFrameBuilder,
    { slotHead, head, meta }: { slotHead: Uint8Array | undefined; head: Uint8Array; meta: Uint8Array },
  ): Uint8Array[] {
    const padding = frame.bytes - JOURNAL_FRAME_HEADER_BYTES - meta.length - frame.dataBytes
    let small = SLOT_HEADER_BYTES + head.length + meta.length + padding
    for (const { data } of frame.blobs) if (data.length <= COPY_BYTES_MAX) small += data.length
    if (this.#staging.length < small) this.#staging = new Uint8Array(2 * small)
    const staging = this.#staging
    const chunks: Uint8Array[] = []
    let from = 0
    let to = 0
    const copy = (bytes: Uint8Array): void => {
      staging.set(bytes, to)
      to += bytes.length
    }
    if (slotHead !== undefined) copy(slotHead)
    copy(head)
    copy(meta)
    for (const { data } of frame.blobs) {
      if (data.length <= COPY_BYTES_MAX) {
        copy(data)
        continue
      }
      if (to > from) chunks.push(staging.subarray(from, to))
      from = to
      chunks.push(data)
    }
    staging.fill(0, to, to + padding)
    to += padding
    if (to > from) chunks.push(staging.subarray(from, to))
    return chunks
  }
}
