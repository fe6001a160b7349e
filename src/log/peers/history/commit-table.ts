// The last known commit position of each replica of this node, as it is stored in the progress file (law R16.9 in
// docs/laws.md). A replica keeps its slot for as long as it exists, so a torn write leaves an older position of the
// same replica, which is still committed.
//
// entry, 32 bytes, big-endian:
// version u32 | CRC-32C of the log id u32 | incarnation f64 | offset f64 | epoch i32 | CRC-32C u32
//
// The positions let a restarted replica refuse a leader that lacks committed records, as after a rollback. The table is
// an array of fixed-size slots, which `progress-file.ts` overwrites in place. The counter of incarnations is kept in
// the journal.

import { assert } from '#foundation/base/assert.ts'
import { asLeaderEpoch, asOffset } from '#foundation/base/brand.ts'
import { crc32c } from '#foundation/base/crc32c.ts'
import { comparePositions, type Position } from '#foundation/base/position.ts'
import type { StoredLog } from '#log/storage/store.ts'

/** Version 1 is taken by the file's other entries, which hold the peers' journal positions. */
const VERSION = 2
const ENTRY_BYTES = 32
const CRC_AT = 28
/** A separate write costs about as much as this many bytes, so changes that are closer together share a write. */
export const WRITE_COST_BYTES = 4096

/** Incarnation numbers restart when a corrupt journal is replaced, so the log id is needed too. */
export type ReplicaIdentity = Pick<StoredLog, 'id' | 'incarnation'>

interface Entry {
  readonly slot: number
  readonly incarnation: number
  readonly idCrc: number
  position: Position
}

/** Bytes to write, and their position in the table. */
export interface CommitTableChange {
  readonly at: number
  readonly bytes: Uint8Array
}

const idCrcOf = ({ id }: ReplicaIdentity): number => crc32c(Buffer.from(id))

export class CommitTable {
  /** By incarnation. */
  readonly #entries = new Map<number, Entry>()
  /** Stored entries that repeat an incarnation, as after a corrupt journal. `retain` chooses among them. */
  readonly #rivals: Entry[] = []
  readonly #changed = new Set<Entry>()
  readonly #freeSlots: number[] = []
  #slotCount: number
  /** The table as the file holds it once every change that was taken has been written. */
  #image: Buffer

  /** Decodes a stored table. A slot without a valid entry counts as free. */
  constructor(stored: Uint8Array = new Uint8Array()) {
    this.#image = Buffer.from(stored)
    this.#slotCount = Math.floor(stored.length / ENTRY_BYTES)
    for (let slot = this.#slotCount - 1; slot >= 0; slot--) {
      const entry = decodeEntry(this.#image, slot)
      if (entry === undefined) this.#freeSlots.push(slot)
      else if (this.#entries.has(entry.incarnation)) this.#rivals.push(entry)
      else this.#entries.set(entry.incarnation, entry)
    }
  }

  get size(): number {
    return this.#entries.size
  }

  get hasChanges(): boolean {
    return this.#changed.size > 0
  }

  get(replica: ReplicaIdentity): Position | undefined {
    const entry = this.#entries.get(replica.incarnation)
    return entry?.idCrc === idCrcOf(replica) ? entry.position : undefined
  }

  /** Raises the replica's position. `retain` must have removed the entries of an earlier journal's incarnations. */
  raise(replica: ReplicaIdentity, position: Position): void {
    const { incarnation } = replica
    let entry = this.#entries.get(incarnation)
    if (entry === undefined) {
      entry = { slot: this.#freeSlots.pop() ?? this.#slotCount++, incarnation, idCrc: idCrcOf(replica), position }
      this.#entries.set(incarnation, entry)
      assert(this.#entries.size + this.#freeSlots.length === this.#slotCount, 'a slot is either in use or free')
    } else if (comparePositions(position, entry.position) <= 0) {
      return
    }
    entry.position = position
    this.#changed.add(entry)
  }

  /** Frees the slots of all other replicas. */
  retain(replicas: Iterable<ReplicaIdentity>): void {
    const idCrcs = new Map(Array.from(replicas, (replica) => [replica.incarnation, idCrcOf(replica)]))
    const isLive = (entry: Entry): boolean => idCrcs.get(entry.incarnation) === entry.idCrc
    for (const rival of this.#rivals.splice(0)) {
      const other = this.#entries.get(rival.incarnation)!
      const isBetter = isLive(rival) && (!isLive(other) || comparePositions(rival.position, other.position) > 0)
      if (isBetter) this.#entries.set(rival.incarnation, rival)
      this.#freeSlots.push(isBetter ? other.slot : rival.slot)
    }
    for (const entry of this.#entries.values()) {
      if (isLive(entry)) continue
      this.#entries.delete(entry.incarnation)
      this.#changed.delete(entry)
      this.#freeSlots.push(entry.slot)
    }
  }

  /** Returns ranges that cover all changed entries. Their bytes are valid until the next call. */
  takeChanges(): CommitTableChange[] {
    assert(this.hasChanges, 'only a changed table is written')
    const tableBytes = this.#slotCount * ENTRY_BYTES
    if (this.#image.length < tableBytes) this.#image = Buffer.concat([this.#image], 2 * tableBytes)
    const ranges: { readonly from: number; to: number }[] = []
    for (const entry of [...this.#changed].sort((a, b) => a.slot - b.slot)) {
      const at = entry.slot * ENTRY_BYTES
      encodeEntry(this.#image.subarray(at, at + ENTRY_BYTES), entry)
      const last = ranges.at(-1)
      if (last !== undefined && at - last.to < WRITE_COST_BYTES) last.to = at + ENTRY_BYTES
      else ranges.push({ from: at, to: at + ENTRY_BYTES })
    }
    this.#changed.clear()
    return ranges.map(({ from, to }) => ({ at: from, bytes: this.#image.subarray(from, to) }))
  }

  /** Called after a failed write, which may have left any entry unwritten. */
  markAllChanged(): void {
    for (const entry of this.#entries.values()) this.#changed.add(entry)
  }
}

function encodeEntry(bytes: Buffer, { idCrc, incarnation, position }: Entry): void {
  bytes.writeUInt32BE(VERSION, 0)
  bytes.writeUInt32BE(idCrc, 4)
  bytes.writeDoubleBE(incarnation, 8)
  bytes.writeDoubleBE(position.offset, 16)
  bytes.writeInt32BE(position.epoch, 24)
  bytes.writeUInt32BE(crc32c(bytes.subarray(0, CRC_AT)), CRC_AT)
}

function decodeEntry(table: Buffer, slot: number): Entry | undefined {
  const bytes = table.subarray(slot * ENTRY_BYTES, (slot + 1) * ENTRY_BYTES)
  const isIntact = bytes.readUInt32BE(CRC_AT) === crc32c(bytes.subarray(0, CRC_AT))
  const [offset, epoch] = [bytes.readDoubleBE(16), bytes.readInt32BE(24)]
  if (bytes.readUInt32BE(0) !== VERSION || !isIntact || !Number.isSafeInteger(offset) || offset < 0 || epoch < 0)
    return undefined
  const position = { epoch: asLeaderEpoch(epoch), offset: asOffset(offset) }
  return { slot, idCrc: bytes.readUInt32BE(4), incarnation: bytes.readDoubleBE(8), position }
}
