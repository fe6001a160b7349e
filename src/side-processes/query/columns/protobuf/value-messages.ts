// Decodes the Protobuf messages that stand for one column value, such as `google.protobuf.Timestamp`. Protobuf merges
// repeated occurrences of a message field, so each reader keeps the earlier parts while its row has a value. A value
// that the column can't hold is rejected as a misfit.
//
// The second argument of `rejectMisfit` names a type that would hold the value. `reportAltered` notes that SQL gets a
// value in another form than the record has, and `reportLoss` that the column may not hold all of it.

import { parseIsoDate } from '#foundation/schemas/avro/time-text.ts'
import { DECIMAL_SIZE_MAX, decimalText, twosComplement } from '#foundation/schemas/decimals.ts'
import { WIRE } from '#foundation/schemas/protobuf/cursor.ts'
import { type ColumnBuffer, MisfitError } from '../buffer.ts'
import { utf8Text } from '../json/cursor.ts'
import { codecJsonWriter } from '../json/read.ts'
import {
  CONFLUENT_DECIMAL,
  GOOGLE_DATE,
  GOOGLE_DECIMAL,
  GOOGLE_TIME,
  PROTO_DURATION,
  PROTO_TIMESTAMP,
} from './describe.ts'
import type { ProtoRead } from './scalars.ts'

const tagOf = (number: number, wireType: number): number => number * 8 + wireType

/** Returns undefined if the column takes the message through its JSON. */
export function valueMessageReader(typeName: string, buffer: ColumnBuffer): ProtoRead | undefined {
  const { kind } = buffer.type
  if (kind === 'JSON') return undefined
  if (typeName === PROTO_TIMESTAMP && kind.startsWith('TIMESTAMP')) return timestampReader(buffer)
  if (typeName === PROTO_DURATION && kind !== 'VARCHAR') return durationReader(buffer)
  if (typeName === GOOGLE_DATE && kind === 'DATE') return dateReader(buffer)
  if (typeName === GOOGLE_TIME && kind === 'TIME') return timeOfDayReader(buffer)
  if (typeName === GOOGLE_DECIMAL) return googleDecimalReader(buffer)
  return typeName === CONFLUENT_DECIMAL ? confluentDecimalReader(buffer) : undefined
}

/** Reads a message whose fields are integers with the numbers 1 to 4, and calls `store` with them. */
function integersReader(buffer: ColumnBuffer, store: (row: number, values: readonly bigint[]) => void): ProtoRead {
  const values = [0n, 0n, 0n, 0n]
  return (cursor, row) => {
    if (buffer.valid[row] === 0) values.fill(0n)
    while (cursor.at < cursor.end) {
      const tag = cursor.tag()
      cursor.skip(tag)
      const number = tag >>> 3
      if ((tag & 7) === WIRE.varint && number <= values.length) values[number - 1] = BigInt(cursor.integer(true))
    }
    store(row, values)
  }
}

/** An INTERVAL ends at microseconds. A numeric column gets the seconds. */
function durationReader(buffer: ColumnBuffer): ProtoRead {
  const write = codecJsonWriter(buffer)
  return integersReader(buffer, (row, [seconds = 0n, nanos = 0n]) => {
    const total = seconds * 1_000_000_000n + nanos
    if (buffer.type.kind !== 'INTERVAL') return write(row, decimalText(total, 9))
    const microseconds = total / 1000n
    if (BigInt.asIntN(64, microseconds) !== microseconds) return buffer.rejectMisfit(`${seconds} seconds`, 'DOUBLE')
    if (total % 1000n !== 0n) buffer.reportAltered('digits')
    buffer.setInterval(row, { months: 0, days: 0, microseconds })
  })
}

/** A date without a year, month and day is NULL. One that lacks only some of them is no DATE. */
function dateReader(buffer: ColumnBuffer): ProtoRead {
  return integersReader(buffer, (row, [year, month, day]) => {
    const text = `${String(year).padStart(4, '0')}-${String(month).padStart(2, '0')}-${String(day).padStart(2, '0')}`
    const days = parseIsoDate(text)
    if (days !== undefined) buffer.trySetInteger(row, days)
    else if (text === '0000-00-00') buffer.setNull(row)
    else buffer.rejectMisfit(text, 'JSON')
  })
}

function timeOfDayReader(buffer: ColumnBuffer): ProtoRead {
  return integersReader(buffer, (row, values) => {
    const [hours = 0n, minutes = 0n, seconds = 0n, nanos = 0n] = values
    const isValid = values.every((value) => value >= 0n) && minutes < 60n && seconds < 60n && nanos < 1_000_000_000n
    if (nanos % 1000n !== 0n) buffer.reportLoss()
    const microseconds = ((hours * 60n + minutes) * 60n + seconds) * 1_000_000n + nanos / 1000n
    if (!isValid || !buffer.trySetInteger(row, microseconds)) buffer.rejectMisfit(values.join(':'), 'JSON')
  })
}

/** The text may have a plus sign, leading zeros, and no digit on one side of the point. Empty text is 0. */
function googleDecimalReader(buffer: ColumnBuffer): ProtoRead {
  const write = codecJsonWriter(buffer)
  let text = ''
  return (cursor, row) => {
    if (buffer.valid[row] === 0) text = ''
    while (cursor.at < cursor.end) {
      const tag = cursor.tag()
      if (tag === tagOf(1, WIRE.sized)) text = utf8Text(cursor.bytes, cursor.sized(), cursor.at)
      else cursor.skip(tag)
    }
    const [, sign, whole, fraction = '', power = ''] = /^([+-]?)(\d*)(?:\.(\d*))?(e[+-]?\d+)?$/i.exec(text) ?? []
    const digits = `${whole?.replace(/^0+/, '') || '0'}${fraction === '' ? '' : '.'}${fraction}`
    write(row, JSON.stringify(whole === undefined ? text : `${sign === '-' ? sign : ''}${digits}${power}`))
  }
}

/** Unless the column is TIMESTAMP_NS, the last three digits of the nanoseconds are dropped. */
function timestampReader(buffer: ColumnBuffer): ProtoRead {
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

function confluentDecimalReader(buffer: ColumnBuffer): ProtoRead {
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
