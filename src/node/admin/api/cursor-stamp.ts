// A *cursor stamp* says which log a record cursor's offsets refer to, so that any node can check them (decision 0211).
// It is written as further pairs of the first partition, followed by that partition's real pair once more. A program or
// an older node that reads the pairs into a map therefore gets the real offsets, and drops the stamp.

import { type HistoryEra, HISTORY_ERAS_MAX, LogHistory } from '#clients/client/reader/log-history.ts'
import { asLeaderEpoch } from '#foundation/base/brand.ts'
import { crc32c, crc32cCombine } from '#foundation/base/crc32c.ts'
import { epochEraOf } from '#foundation/base/era.ts'
import { digitCountOf, type JsonWriter, putDigits } from '#foundation/base/text/json-writer.ts'
import { offsetsText, parseOffsets } from './record-pages.ts'

/**
 * What a cursor does about added partitions. `topic` reads them. `pinned` ignores them. `listed` reports them: it began
 * as a plain list of all partitions, which may have meant either.
 */
const SCOPES = ['topic', 'pinned', 'listed'] as const
export type CursorScope = (typeof SCOPES)[number]

export interface CursorStamp {
  readonly scope: CursorScope
  /** The `fingerprintOf` the cluster id and of the topic id. */
  readonly cluster: number
  readonly topic: number
  /** Whether the reader has asked for an offset that the log has yet to reach. */
  readonly isAhead: boolean
  readonly histories: ReadonlyMap<number, LogHistory>
  /** Partition 0's leader epoch (`readded-partition.ts`). It is read back as 0 in era 0, and is -1 if unknown. */
  readonly referenceEpoch: number
}

export interface PageCursor {
  readonly offsets: ReadonlyMap<number, number>
  /** Undefined if a program or an older node has built or changed the cursor. */
  readonly stamp: CursorStamp | undefined
  /** Whether it has the remains of a stamp that does not match. */
  readonly isAltered: boolean
}

const VERSION = 1
/** An offset may have 15 digits. */
const BITS_PER_PAIR = 49
/** Beyond this many bits, the stamp holds only each partition's current era. */
export const DETAILED_BITS_MAX = 100 * BITS_PER_PAIR
const CHECKSUM_BITS = 24
const LENGTH_BITS = 6
/** A stamp has a larger number than this. A list that merely repeats a partition is unlikely to. */
const STAMP_NUMBER_MIN = 2 ** 40

export const fingerprintOf = (text: string): number => crc32c(Buffer.from(text)) >>> 0

export function cursorText(topic: string, offsets: ReadonlyMap<number, number>, stamp: CursorStamp): string {
  return new CursorFormat(topic, offsets.keys(), stamp).text(offsets)
}

/** The part of a cursor that does not depend on its offsets. */
export class CursorFormat {
  /** Of what the checksum covers before and after the offsets. */
  readonly #prefixCrc: number
  readonly #suffix: { readonly crc: number; readonly length: number }
  /** The body's bits in the pair that begins with the checksum. */
  readonly #head: number
  /** The text before and after the number of that pair, up to the offset of the last pair. */
  readonly beforeStamp: Buffer
  readonly afterStamp: Buffer

  constructor(topic: string, partitions: Iterable<number>, stamp: CursorStamp) {
    const indexes = [...partitions]
    const histories = indexes.map((partition) => stamp.histories.get(partition)!)
    const detailed = historyBits(histories)
    const body =
      bitsOf(VERSION, 2) +
      bitsOf(SCOPES.indexOf(stamp.scope), 2) +
      bitsOf(Number(stamp.isAhead), 1) +
      bitsOf(stamp.cluster, 32) +
      bitsOf(stamp.topic, 32) +
      (detailed.length <= DETAILED_BITS_MAX ? detailed : historyBits(currentErasOf(histories))) +
      referenceBits(stamp.referenceEpoch)
    const pairs = Math.ceil((CHECKSUM_BITS + body.length) / BITS_PER_PAIR)
    const padded = body.padEnd(pairs * BITS_PER_PAIR - CHECKSUM_BITS, '0')
    const numberAt = (pair: number): number =>
      parseInt(
        padded.slice(Math.max(0, pair * BITS_PER_PAIR - CHECKSUM_BITS), (pair + 1) * BITS_PER_PAIR - CHECKSUM_BITS),
        2,
      )
    const pairStart = `,${indexes[0]}:`
    this.#prefixCrc = fingerprintOf(`${topic} `)
    this.#suffix = { crc: fingerprintOf(` ${padded}`), length: 1 + padded.length }
    this.#head = numberAt(0)
    this.beforeStamp = Buffer.from(pairStart)
    this.afterStamp = Buffer.from(
      Array.from({ length: pairs - 1 }, (_, i) => pairStart + numberAt(i + 1)).join('') + pairStart,
    )
  }

  /** `offsets` must have the format's partitions, in its order. */
  text(offsets: ReadonlyMap<number, number>): string {
    const plain = offsetsText(offsets)
    const [first] = offsets.values()
    return `${plain}${this.beforeStamp.toString()}${this.stampNumber(Buffer.from(plain))}${this.afterStamp.toString()}${first}`
  }

  /** The first number of the stamp, which begins with `checksumOf` these pairs. */
  stampNumber(plain: Uint8Array): number {
    const crc = crc32cCombine(crc32c(plain, this.#prefixCrc), this.#suffix.crc, this.#suffix.length)
    return (crc % 2 ** CHECKSUM_BITS) * 2 ** (BITS_PER_PAIR - CHECKSUM_BITS) + this.#head
  }
}

/** Writes the cursors of a reader that moves record by record. It changes the digits of an offset in place. */
export class CursorWriter {
  readonly #format: CursorFormat
  readonly #pairs = new Map<number, { offset: number; digitsAt: number; digits: number }>()
  readonly #first: { readonly offset: number }
  #plain: Buffer

  constructor(format: CursorFormat, offsets: ReadonlyMap<number, number>) {
    this.#format = format
    for (const [partition, offset] of offsets) this.#pairs.set(partition, { offset, digitsAt: 0, digits: 0 })
    this.#first = this.#pairs.values().next().value!
    this.#plain = this.#layOut()
  }

  /** The cursor must have the partition. */
  move(partition: number, offset: number): void {
    const pair = this.#pairs.get(partition)!
    pair.offset = offset
    if (digitCountOf(offset) === pair.digits) putDigits(this.#plain, pair.digitsAt, pair.digits, offset)
    else this.#plain = this.#layOut()
  }

  write(out: JsonWriter): void {
    const format = this.#format
    out.raw(this.#plain)
    out.raw(format.beforeStamp)
    out.integer(format.stampNumber(this.#plain))
    out.raw(format.afterStamp)
    out.integer(this.#first.offset)
  }

  #layOut(): Buffer {
    let text = ''
    for (const [partition, pair] of this.#pairs) {
      text += `${text === '' ? '' : ','}${partition}:`
      pair.digitsAt = text.length
      pair.digits = digitCountOf(pair.offset)
      text += pair.offset
    }
    return Buffer.from(text)
  }
}

/** `text` must be a list of partition:offset pairs. */
export function parseCursor(topic: string, text: string): PageCursor {
  const offsets = parseOffsets(text)
  const pairs = text.split(',').slice(offsets.size, -1)
  const bits = pairs.map((pair) => bitsOf(Number(pair.split(':')[1]), BITS_PER_PAIR)).join('')
  const body = bits.slice(CHECKSUM_BITS)
  const isStamped = bits.startsWith(bitsOf(checksumOf(topic, offsetsText(offsets), body), CHECKSUM_BITS))
  const stamp = isStamped ? readStamp(new BitReader(body), [...offsets.keys()]) : undefined
  const isLarge = (pair: string): boolean => Number(pair.split(':')[1]) > STAMP_NUMBER_MIN
  return { offsets, stamp, isAltered: stamp === undefined && pairs.length > 0 && text.split(',').some(isLarge) }
}

/** Nothing in era 0, because zeros follow the end. The number 1 stands for an unknown epoch. */
function referenceBits(epoch: number): string {
  if (epoch < 0) return numberBits(1)
  return epochEraOf(asLeaderEpoch(epoch)) === 0 ? '' : numberBits(epoch)
}

/** It covers the offsets, so that a stamp does not vouch for a cursor that a program has edited. */
function checksumOf(topic: string, plain: string, body: string): number {
  return fingerprintOf(`${topic} ${plain} ${body}`) % 2 ** CHECKSUM_BITS
}

/** The distinct histories, and each partition's index among them. One bit if no partition has lost records. */
function historyBits(histories: readonly LogHistory[]): string {
  if (histories.every((history) => history.covers(0))) return '0'
  const distinct = new Map<string, number>()
  const indexes = histories.map(({ eras }) => {
    const bits = eras.map(({ firstEpoch, lastEpoch, startOffset = -1 }) =>
      firstEpoch === 0 ? numberBits(0) : [firstEpoch, lastEpoch - firstEpoch, startOffset + 1].map(numberBits).join(''),
    )
    return distinct.getOrInsertComputed(numberBits(eras.length) + bits.join(''), () => distinct.size)
  })
  const width = widthOf(distinct.size - 1)
  return `1${numberBits(distinct.size)}${[...distinct.keys()].join('')}${indexes.map((i) => bitsOf(i, width)).join('')}`
}

/** Gives all partitions in one era the same history, which lacks what came before. */
function currentErasOf(histories: readonly LogHistory[]): LogHistory[] {
  const eraOf = ({ eras }: LogHistory): number => epochEraOf(asLeaderEpoch(eras[0]!.lastEpoch))
  const merged = new Map<number, LogHistory>()
  for (const [era, some] of Map.groupBy(histories, eraOf)) {
    const firstEpoch = some.reduce((min, { eras }) => Math.min(min, eras[0]!.firstEpoch), Infinity)
    const lastEpoch = some.reduce((max, { eras }) => Math.max(max, eras[0]!.lastEpoch), 0)
    merged.set(era, new LogHistory([{ firstEpoch, lastEpoch, startOffset: undefined }]))
  }
  return histories.map((history) => merged.get(eraOf(history))!)
}

/** Anybody can compute a checksum, so this trusts no count and no epoch. */
function readStamp(reader: BitReader, partitions: readonly number[]): CursorStamp | undefined {
  const [version, scope] = [reader.take(2), SCOPES[reader.take(2)]]
  const [isAhead, cluster, topic] = [reader.take(1) === 1, reader.take(32), reader.take(32)]
  const distinct = reader.take(1) === 0 ? [LogHistory.INTACT] : readHistories(reader, partitions.length)
  const histories = new Map<number, LogHistory>()
  for (const partition of partitions) {
    const history = distinct[reader.take(widthOf(distinct.length - 1))]
    if (history === undefined) return undefined
    histories.set(partition, history)
  }
  const reference = reader.number()
  if (version !== VERSION || scope === undefined || reference >= 2 ** 31) return undefined
  return { scope, cluster, topic, isAhead, histories, referenceEpoch: reference === 1 ? -1 : reference }
}

/** Empty if they are malformed. */
function readHistories(reader: BitReader, countMax: number): LogHistory[] {
  const histories: LogHistory[] = []
  for (let left = Math.min(reader.number(), countMax); left > 0; left--) {
    const eras = Array.from({ length: Math.min(reader.number(), HISTORY_ERAS_MAX) }, (): HistoryEra => {
      const firstEpoch = reader.number()
      if (firstEpoch === 0) return LogHistory.INTACT.eras[0]!
      const [lastEpoch, start] = [firstEpoch + reader.number(), reader.number()]
      return { firstEpoch, lastEpoch, startOffset: start === 0 ? undefined : start - 1 }
    })
    const isValid = ({ lastEpoch, startOffset = 0 }: HistoryEra) => lastEpoch < 2 ** 31 && startOffset < 1e15
    if (eras.length === 0 || !eras.every(isValid)) return []
    histories.push(new LogHistory(eras))
  }
  return histories
}

const widthOf = (value: number): number => (value <= 0 ? 0 : value.toString(2).length)
const bitsOf = (value: number, width: number): string => (width === 0 ? '' : value.toString(2).padStart(width, '0'))
const numberBits = (value: number): string => bitsOf(widthOf(value), LENGTH_BITS) + bitsOf(value, widthOf(value))

class BitReader {
  readonly #bits: string
  #at = 0

  constructor(bits: string) {
    this.#bits = bits
  }

  /** Zeros follow the end. */
  take(width: number): number {
    this.#at += width
    return parseInt(`0${this.#bits.slice(this.#at - width, this.#at).padEnd(width, '0')}`, 2)
  }

  number(): number {
    return this.take(this.take(LENGTH_BITS))
  }
}
