// The heartbeat message and its encoding. A node sends one to each peer per interval, however many groups they share.
// Apart from the header it consists of small numbers, and what a peer has acknowledged is not sent again.
//
//   version u8 | flags u8 | from boot, to boot: length u8, UTF-8 | varints as in `encodeHead` | the parts that flags name
//
// A varint is the shortest LEB128 form of a non-negative safe integer, so every message has exactly one encoding. The
// decoder validates every count and length, and rejects trailing bytes. The `status` is opaque here, and tells the
// peers of the sender's disk health.

import { assert } from '#foundation/base/assert.ts'
import { asLeaderEpoch, asLogId, type LeaderEpoch, type LogId } from '#foundation/base/brand.ts'

export const HEARTBEAT_VERSION = 2
/** A longer frame is refused. */
export const HEARTBEAT_BYTES_MAX = 32 << 10
export const HEARTBEAT_STATUS_BYTES_MAX = 1 << 10
export const BOOT_ID_BYTES_MAX = 64
export const GROUP_ID_BYTES_MAX = 64
/**
 * The size limit of one list's delta in a frame. Both deltas, the status and the header stay below HEARTBEAT_BYTES_MAX.
 */
export const CLAIM_DELTA_BYTES_MAX = 16 << 10
export const OBJECTION_DELTA_BYTES_MAX = 8 << 10

const EPOCH_MAX = 0x7fff_ffff
const VARINT_BYTES_MAX = 8

/** One change to the list of groups that the sender leads. */
export interface LeaderClaimChange {
  readonly version: number
  readonly group: LogId
  /** Undefined if the sender no longer leads the group. */
  readonly epoch: LeaderEpoch | undefined
}

/**
 * Why the sender does not support a leadership claim. An epoch: the sender knows this higher epoch. `unknown`: the
 * sender cannot trust its own epoch of the group (not a member, not opened yet, or suspect), so it must not count
 * towards a quorum. `withdrawn`: an earlier objection no longer holds.
 */
export type LeaderClaimObjection = LeaderEpoch | 'unknown' | 'withdrawn'

/** One change to the list of the sender's objections to the receiver's leadership claims. */
export interface ClaimObjectionChange {
  readonly version: number
  /** The claim's version in the receiver's list. */
  readonly claim: number
  readonly objection: LeaderClaimObjection
}

/** The changes to a versioned list in the range (`after`, `through`], omitting those that later ones superseded. */
export interface ListDelta<T> {
  readonly after: number
  readonly through: number
  readonly entries: readonly T[]
}

/** Acknowledges what the sender has received from the receiver in the current pair of sessions. */
export interface HeartbeatAck {
  /** The sequence number of the last frame received, or 0 if there was none. */
  readonly seq: number
  /** The versions of the receiver's claims, objections and status that the sender has applied. */
  readonly claims: number
  readonly objections: number
  readonly status: number
  /** The latest ReadIndex round that the sender has seen from the receiver, and hereby acknowledges. */
  readonly round: number
}

export interface Heartbeat {
  readonly fromBoot: string
  /** The receiver's boot id, so that it can ignore frames meant for an earlier process of its node. */
  readonly toBoot: string
  /** Increases with each new connection and each heartbeat timeout. Both lists restart in a new session. */
  readonly session: number
  /**
   * The receiver's session as the sender knows it, or 0 if unknown. The rest of the frame applies only if this matches.
   */
  readonly echoSession: number
  readonly seq: number
  /** Asks the receiver to reply at once instead of with its next heartbeat. */
  readonly urgent: boolean
  /**
   * The sender does not need regular heartbeats. It keeps sending its own until the
   * receiver has said the same.
   */
  readonly quiet?: true
  /** The sender's latest ReadIndex round. */
  readonly round: number
  readonly receipt: HeartbeatAck
  /**
   * The current version of the sender's objection list. The receiver must apply the list up to this version before it
   * counts the ReadIndex acknowledgement.
   */
  readonly objectionsVersion: number
  readonly claims: ListDelta<LeaderClaimChange> | undefined
  readonly objections: ListDelta<ClaimObjectionChange> | undefined
  readonly status: { readonly version: number; readonly bytes: Uint8Array } | undefined
}

const FLAG = { urgent: 1, claims: 2, objections: 4, status: 8, quiet: 16 } as const
const FLAGS_ALL = 31

/** An upper bound on the encoded size of one claim. */
export function leaderClaimBytesMax(group: LogId): number {
  return Buffer.byteLength(group) + 1 + VARINT_BYTES_MAX + 5
}

/** An upper bound on the encoded size of one objection. */
export const CLAIM_OBJECTION_BYTES_MAX = 2 * VARINT_BYTES_MAX + 5

export function encodeHeartbeat(heartbeat: Heartbeat): Uint8Array {
  const { claims, objections, status, urgent, quiet } = heartbeat
  const out = new Writer()
  out.u8(HEARTBEAT_VERSION)
  out.u8(
    (urgent ? FLAG.urgent : 0) |
      (quiet ? FLAG.quiet : 0) |
      (claims === undefined ? 0 : FLAG.claims) |
      (objections === undefined ? 0 : FLAG.objections) |
      (status === undefined ? 0 : FLAG.status),
  )
  encodeHead(out, heartbeat)
  if (claims !== undefined) {
    encodeDelta(out, claims, ({ group, epoch }) => {
      out.text(group)
      out.varint(epoch === undefined ? 0 : epoch + 1)
    })
  }
  if (objections !== undefined) {
    encodeDelta(out, objections, ({ claim, objection }) => {
      out.varint(claim)
      out.varint(objection === 'withdrawn' ? 0 : objection === 'unknown' ? 1 : objection + 2)
    })
  }
  if (status !== undefined) {
    out.varint(status.version)
    out.varint(status.bytes.length)
    out.bytes(status.bytes)
  }
  return out.finish()
}

function encodeHead(out: Writer, heartbeat: Heartbeat): void {
  const { receipt } = heartbeat
  out.text(heartbeat.fromBoot)
  out.text(heartbeat.toBoot)
  out.varint(heartbeat.session)
  out.varint(heartbeat.echoSession)
  out.varint(heartbeat.seq)
  out.varint(heartbeat.round)
  out.varint(receipt.seq)
  out.varint(receipt.claims)
  out.varint(receipt.objections)
  out.varint(receipt.status)
  out.varint(receipt.round)
  out.varint(heartbeat.objectionsVersion)
}

function encodeDelta<T extends { readonly version: number }>(
  out: Writer,
  news: ListDelta<T>,
  encodeEntry: (entry: T) => void,
): void {
  out.varint(news.after)
  out.varint(news.through)
  out.varint(news.entries.length)
  let version = news.after
  for (const entry of news.entries) {
    assert(entry.version > version && entry.version <= news.through, 'news are in order')
    out.varint(entry.version - version)
    version = entry.version
    encodeEntry(entry)
  }
}

/** Returns undefined if the frame is malformed or of a newer version. `status.bytes` is a view into the frame. */
export function decodeHeartbeat(frame: Uint8Array): Heartbeat | undefined {
  if (frame.length > HEARTBEAT_BYTES_MAX) return undefined
  try {
    return decode(new Reader(frame))
  } catch (error) {
    if (error instanceof Malformed) return undefined
    throw error
  }
}

function decode(input: Reader): Heartbeat {
  if (input.u8() !== HEARTBEAT_VERSION) throw new Malformed()
  const flags = input.u8()
  if (flags > FLAGS_ALL) throw new Malformed()
  const head = decodeHead(input)
  const claims = (flags & FLAG.claims) === 0 ? undefined : decodeDelta(input, decodeClaim)
  const objections = (flags & FLAG.objections) === 0 ? undefined : decodeDelta(input, decodeObjection)
  const status = (flags & FLAG.status) === 0 ? undefined : decodeStatus(input)
  input.end()
  const heartbeat = { ...head, urgent: (flags & FLAG.urgent) !== 0, claims, objections, status }
  return (flags & FLAG.quiet) === 0 ? heartbeat : { ...heartbeat, quiet: true }
}

function decodeHead(input: Reader): Omit<Heartbeat, 'urgent' | 'claims' | 'objections' | 'status'> {
  return {
    fromBoot: input.text(BOOT_ID_BYTES_MAX),
    toBoot: input.text(BOOT_ID_BYTES_MAX),
    session: input.varint(),
    echoSession: input.varint(),
    seq: input.varint(),
    round: input.varint(),
    receipt: {
      seq: input.varint(),
      claims: input.varint(),
      objections: input.varint(),
      status: input.varint(),
      round: input.varint(),
    },
    objectionsVersion: input.varint(),
  }
}

function decodeDelta<T>(input: Reader, decodeEntry: (input: Reader, version: number) => T): ListDelta<T> {
  const after = input.varint()
  const through = input.varint()
  const count = input.varint()
  // Each entry takes at least three bytes, so an impossible count is rejected before the loop.
  if (through < after || count > through - after || count * 3 > input.remaining) {
    throw new Malformed()
  }
  const entries: T[] = []
  let version = after
  for (let i = 0; i < count; i++) {
    const step = input.varint()
    version += step
    if (step === 0 || version > through) throw new Malformed()
    entries.push(decodeEntry(input, version))
  }
  return { after, through, entries }
}

function decodeClaim(input: Reader, version: number): LeaderClaimChange {
  const group = asLogId(input.text(GROUP_ID_BYTES_MAX))
  const code = input.varint()
  if (code > EPOCH_MAX + 1) throw new Malformed()
  return { version, group, epoch: code === 0 ? undefined : asLeaderEpoch(code - 1) }
}

function decodeObjection(input: Reader, version: number): ClaimObjectionChange {
  const claim = input.varint()
  const code = input.varint()
  if (code > EPOCH_MAX + 2) throw new Malformed()
  const objection = code === 0 ? 'withdrawn' : code === 1 ? 'unknown' : asLeaderEpoch(code - 2)
  return { version, claim, objection }
}

function decodeStatus(input: Reader): { version: number; bytes: Uint8Array } {
  const version = input.varint()
  const length = input.varint()
  if (length > HEARTBEAT_STATUS_BYTES_MAX) throw new Malformed()
  return { version, bytes: input.bytes(length) }
}

class Malformed extends Error {
  override readonly name = 'Malformed'
}

class Writer {
  #buffer = Buffer.allocUnsafe(512)
  #length = 0

  u8(value: number): void {
    this.#reserve(1)
    this.#buffer[this.#length++] = value
  }

  varint(value: number): void {
    assert(Number.isSafeInteger(value) && value >= 0, () => `no varint: ${value}`)
    this.#reserve(VARINT_BYTES_MAX)
    let rest = value
    while (rest >= 0x80) {
      this.#buffer[this.#length++] = (rest % 0x80) | 0x80
      rest = Math.floor(rest / 0x80)
    }
    this.#buffer[this.#length++] = rest
  }

  /** At most 255 bytes. */
  text(value: string): void {
    const length = Buffer.byteLength(value)
    assert(length > 0 && length <= 0xff, () => `an id of ${length} bytes`)
    this.#reserve(1 + length)
    this.#buffer[this.#length++] = length
    this.#length += this.#buffer.write(value, this.#length, 'utf8')
  }

  bytes(value: Uint8Array): void {
    this.#reserve(value.length)
    this.#buffer.set(value, this.#length)
    this.#length += value.length
  }

  /** Hands the buffer to the caller. The writer must not be used afterwards. */
  finish(): Uint8Array {
    assert(this.#length <= HEARTBEAT_BYTES_MAX, () => `a heartbeat of ${this.#length} bytes`)
    return this.#buffer.subarray(0, this.#length)
  }

  #reserve(count: number): void {
    const need = this.#length + count
    if (need <= this.#buffer.length) return
    const grown = Buffer.allocUnsafe(Math.max(need, this.#buffer.length * 2))
    this.#buffer.copy(grown, 0, 0, this.#length)
    this.#buffer = grown
  }
}

class Reader {
  readonly #bytes: Uint8Array
  readonly #utf8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true })
  #at = 0

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes
  }

  get remaining(): number {
    return this.#bytes.length - this.#at
  }

  u8(): number {
    const value = this.#bytes[this.#at]
    if (value === undefined) throw new Malformed()
    this.#at += 1
    return value
  }

  varint(): number {
    let value = 0
    let scale = 1
    for (let i = 0; i < VARINT_BYTES_MAX; i++) {
      const byte = this.u8()
      value += (byte & 0x7f) * scale
      if (byte < 0x80) {
        if ((byte === 0 && i > 0) || !Number.isSafeInteger(value)) throw new Malformed()
        return value
      }
      scale *= 0x80
    }
    throw new Malformed()
  }

  /** 1 to `bytesMax` bytes of UTF-8. */
  text(bytesMax: number): string {
    const length = this.u8()
    if (length === 0 || length > bytesMax) throw new Malformed()
    const bytes = this.bytes(length)
    try {
      return this.#utf8.decode(bytes)
    } catch {
      throw new Malformed()
    }
  }

  bytes(count: number): Uint8Array {
    if (count > this.remaining) throw new Malformed()
    const at = this.#at
    this.#at += count
    return this.#bytes.subarray(at, at + count)
  }

  end(): void {
    if (this.remaining > 0) throw new Malformed()
  }
}

export function isBootId(bootId: string): boolean {
  const bytes = Buffer.byteLength(bootId)
  return bytes > 0 && bytes <= BOOT_ID_BYTES_MAX
}
