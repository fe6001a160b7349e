// Readers of the messages that stand for one value: `google.protobuf.Timestamp` and `confluent.type.Decimal`. A field that occurs
// again is merged with its earlier parts, so each reader keeps them while its row has a value.

import { type ColumnBuffer, MisfitError } from '../buffer.ts'
import { codecJsonWriter } from '../json/read.ts'
import { twosComplement } from '../numbers.ts'
import { WIRE } from './cursor.ts'
import type { ProtoRead } from './scalars.ts'

const tagOf = (number: number, wireType: number): number => number * 8 + wireType

/** The limit on a decimal's bytes and scale, because printing it takes superlinear time. */
const DECIMAL_SIZE_MAX = 1000

/** The column must be a timestamp. Unless it is TIMESTAMP_NS, the last three digits of the nanoseconds are dropped. */
export function protoTimestampReader(buffer: ColumnBuffer): ProtoRead {
  const perSecond = buffer.type.kind === 'TIMESTAMP_NS' ? 1e9 : 1e6
  let seconds: number | bigint = 0
  let nanos = 0
  return (cursor, row) => {
    if (buffer.valid[row] === 0) seconds = nanos = 0
    while (cursor.at < cursor.end) {
      const tag = cursor.tag()
      cursor.skip(tag)
      if (tag === tagOf(1, WIRE.varint)) seconds = cursor.integer(true)
      else if (tag === tagOf(2, WIRE.varint)) nanos = cursor.low
    }
    const fraction = Math.floor(nanos / (1e9 / perSecond))
    if (nanos < 0 || nanos >= 1e9 || fraction * (1e9 / perSecond) !== nanos) buffer.reportLoss()
    const whole = Number(seconds) * perSecond
    const isSafe = Number.isSafeInteger(whole) && Number.isSafeInteger(whole + fraction)
    if (buffer.trySetInteger(row, isSafe ? whole + fraction : BigInt(seconds) * BigInt(perSecond) + BigInt(fraction)))
      return
    throw new MisfitError(buffer, `${seconds} seconds`, perSecond === 1e9 ? 'TIMESTAMPTZ' : 'JSON')
  }
}

export function confluentDecimalReader(buffer: ColumnBuffer): ProtoRead {
  const write = codecJsonWriter(buffer)
  let unscaled: number | bigint = 0
  let scale = 0
  return (cursor, row) => {
    if (buffer.valid[row] === 0) unscaled = scale = 0
    while (cursor.at < cursor.end) {
      const tag = cursor.tag()
      if (tag === tagOf(1, WIRE.sized)) {
        const start = cursor.sized()
        if (cursor.at - start > DECIMAL_SIZE_MAX) throw new MisfitError(buffer, '(a very long decimal)', 'JSON')
        unscaled = twosComplement(cursor.bytes, start, cursor.at)
      } else if (tag === tagOf(3, WIRE.varint)) scale = cursor.varint()
      else cursor.skip(tag)
    }
    if (Math.abs(scale) > DECIMAL_SIZE_MAX) throw new MisfitError(buffer, `${unscaled}e${-scale}`, 'JSON')
    write(row, `"${decimalText(BigInt(unscaled), scale)}"`)
  }
}

function decimalText(unscaled: bigint, scale: number): string {
  if (scale <= 0) return String(unscaled * 10n ** BigInt(-scale))
  const digits = String(unscaled < 0n ? -unscaled : unscaled).padStart(scale + 1, '0')
  return `${unscaled < 0n ? '-' : ''}${digits.slice(0, -scale)}.${digits.slice(-scale)}`
}
