// Checks binary Avro without building output. `read.ts` parses the bytes, and the sink here only validates strings.
// Logical types are not checked: any value of the underlying type can be written and read.

import { InvalidRecordError, RECORD_DEPTH_MAX, type RecordProblem, recordProblem } from '../records/codec.ts'
import { isUtf8Range, NOT_UTF8 } from '../records/utf8.ts'
import { AvroCursor, AvroDataError } from './cursor.ts'
import { type AvroRead, AvroReader, type AvroSink } from './read.ts'
import type { AvroType } from './types.ts'

/** The longest array that Apache Avro's Java library reads. Only items that take no bytes can reach it. */
const ITEMS_MAX = 2 ** 31 - 9

class CheckingCursor extends AvroCursor {
  /** Reads a map's key. */
  override string(): string {
    checkString(this)
    return ''
  }

  /** There is no output to limit. Values that take no bytes, of which there may be any number, are not visited. */
  override spend(): void {}
}

export function avroChecker(root: AvroType): (payload: Uint8Array) => RecordProblem | undefined {
  const cursor = new CheckingCursor()
  const read = new AvroReader<void>().of(root, checkingSink())
  return (payload) => {
    try {
      read(cursor.start(payload))
      cursor.finish()
      return undefined
    } catch (error) {
      if (!(error instanceof InvalidRecordError)) throw error
      return recordProblem(error.message, error instanceof AvroDataError ? error.path : '')
    }
  }
}

function checkingSink(): AvroSink<void> {
  const ignore = (): void => {}
  const empty = new Map<AvroType, boolean>()
  const takesNoBytes = (type: AvroType, depth = 0): boolean => {
    if (type.kind !== 'record') return type.kind === 'null' || (type.kind === 'fixed' && type.size === 0)
    return empty.getOrInsertComputed(type, () => {
      // A record that contains itself has no finite value, so it must be read until the depth limit refuses it.
      empty.set(type, false)
      return depth < RECORD_DEPTH_MAX && type.fields.every((field) => takesNoBytes(field.type, depth + 1))
    })
  }
  const sink: AvroSink<void> = {
    instead(type): AvroRead<void> | undefined {
      if (type.kind === 'string') return checkString
      if (type.kind === 'array' && takesNoBytes(type.element)) return skipEmptyItems
      return takesNoBytes(type) ? ignore : undefined
    },
    number: () => ignore,
    bytes: () => ignore,
    branch: () => sink,
    record: () => ({ field: () => sink }),
    collection: () => ({ open: ignore, item: ignore, element: sink }),
  }
  return sink
}

function checkString(cursor: AvroCursor): void {
  if (!isUtf8Range(cursor.bytes, cursor.advance(cursor.count()), cursor.at)) throw new AvroDataError(NOT_UTF8)
}

function skipEmptyItems(cursor: AvroCursor): void {
  let total = 0
  for (let count = cursor.block(); count > 0; count = cursor.block()) total += count
  if (total > ITEMS_MAX) throw new AvroDataError(`the array has more than ${ITEMS_MAX} items`)
}
