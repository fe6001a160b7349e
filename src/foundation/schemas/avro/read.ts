// The only parser of Avro's binary encoding. It compiles a type into closures that check the bytes and pass each value
// to a sink: a set of callbacks that builds the output. JSON text, SQL columns and Iceberg's manifests each have their
// own sink, so all accept the same data and report the same errors.

import { InvalidRecordError } from '../records/codec.ts'
import { type AvroCursor, AvroDataError } from './cursor.ts'
import type { AvroCollection, AvroField, AvroRecord, AvroType, AvroUnion } from './types.ts'

/** Consumes one value. `at` tells the sink where the value goes, such as the number of a row. */
export type AvroRead<At> = (cursor: AvroCursor, at: At) => void

export type PutNumber<At> = (at: At, value: number | bigint) => void
export type PutBytes<At> = (at: At, bytes: Buffer, start: number, end: number) => void

/**
 * Receives the values of one place in a schema. Its methods are called once for each type, and return what is called
 * for each value. Where a sink is undefined, values are only checked.
 */
export interface AvroSink<At> {
  /** Returns a reader that takes the place of the usual one, such as one that reads the value into another sink. */
  instead?(type: AvroType): AvroRead<At> | undefined
  null?(type: AvroType): (at: At) => void
  /** For all numbers, a boolean as 0 or 1, and the index of an enum's symbol. Only a long beyond 2^52 is a bigint. */
  number(type: AvroType): PutNumber<At>
  /** For a string, bytes or fixed. The bytes are valid only during the call. */
  bytes(type: AvroType): PutBytes<At>
  branch(union: AvroUnion, branch: AvroType): AvroSink<At> | undefined
  record(type: AvroRecord): RecordSink<At>
  collection(type: AvroCollection): CollectionSink<At>
}

/** A recursive type must lead back to a sink that was returned before, so that it is compiled only once. */
export interface RecordSink<At> {
  /** Returns where the fields go. */
  readonly open?: (at: At) => At
  readonly field: (field: AvroField, index: number) => AvroSink<At> | undefined
  readonly close?: ((at: At) => void) | undefined
}

export interface CollectionSink<At> {
  readonly open: (at: At) => At
  /** Takes what `open` returned, and returns where the next element goes. An array's key is empty. */
  readonly item: (at: At, index: number, key: string) => At
  readonly element: AvroSink<At>
  readonly close?: (at: At, count: number) => void
}

/** Compiles and keeps the readers of one schema. */
export class AvroReader<At> {
  readonly #reads = new Map<AvroSink<At> | undefined, Map<AvroType, AvroRead<At>>>()

  of(type: AvroType, sink: AvroSink<At> | undefined): AvroRead<At> {
    const reads = this.#reads.getOrInsertComputed(sink, () => new Map<AvroType, AvroRead<At>>())
    return reads.getOrInsertComputed(type, () => sink?.instead?.(type) ?? this.usual(type, sink))
  }

  /** Like `of`, without asking the sink for a reader of its own. */
  usual(type: AvroType, sink: AvroSink<At> | undefined): AvroRead<At> {
    if (type.kind === 'union') {
      const branches = type.branches.map((branch) => this.of(branch, sink?.branch(type, branch)))
      return (cursor, at) => branches[cursor.index(branches.length, 'union')]!(cursor, at)
    }
    if (type.kind === 'record') return this.record(type, sink?.record(type))
    if ('element' in type) return this.#collection(type, sink?.collection(type))
    return sink === undefined ? scalarSkipper(type) : scalarReader(type, sink)
  }

  record({ fields }: AvroRecord, sink: RecordSink<At> | undefined): AvroRead<At> {
    const { open, close } = sink ?? {}
    // Compile the fields on first use, because a record may contain itself.
    let reads: AvroRead<At>[] | undefined
    return (cursor, at) => {
      reads ??= fields.map((field, i) => this.of(field.type, sink?.field(field, i)))
      const inner = open === undefined ? at : open(at)
      if (reads.length > 0) {
        cursor.descend()
        cursor.spend(reads.length)
        let i = 0
        try {
          for (; i < reads.length; i++) reads[i]!(cursor, inner)
        } catch (error) {
          throw within(`.${fields[i]!.name}`, error)
        }
        cursor.ascend()
      }
      close?.(inner)
    }
  }

  #collection({ kind, element }: AvroCollection, sink: CollectionSink<At> | undefined): AvroRead<At> {
    const read = this.of(element, sink?.element)
    const { open, item, close } = sink ?? {}
    const isMap = kind === 'map'
    return (cursor, at) => {
      const inner = open === undefined ? at : open(at)
      let index = 0
      for (let count = cursor.block(); count > 0; count = cursor.block()) {
        cursor.descend()
        for (; count > 0; count--, index++) {
          cursor.spend(1)
          if (isMap && item === undefined) cursor.advance(cursor.count())
          const place = item === undefined ? inner : item(inner, index, isMap ? cursor.string() : '')
          try {
            read(cursor, place)
          } catch (error) {
            throw within(`[${index}]`, error)
          }
        }
        cursor.ascend()
      }
      close?.(inner, index)
    }
  }
}

/** Reads a value that must fill the cursor's bytes. Throws InvalidRecordError, which names the field. */
export function readWholeAvro<At>(read: AvroRead<At>, cursor: AvroCursor, at: At): void {
  try {
    read(cursor, at)
    cursor.finish()
  } catch (error) {
    throw error instanceof AvroDataError ? new InvalidRecordError(error.message, error.path) : error
  }
}

function scalarReader<At>(type: AvroType, sink: AvroSink<At>): AvroRead<At> {
  if (type.kind === 'null') {
    const put = sink.null?.(type)
    return put === undefined ? () => {} : (_, at) => put(at)
  }
  if (type.kind === 'string' || type.kind === 'bytes' || type.kind === 'fixed') {
    const put = sink.bytes(type)
    if (type.kind === 'fixed') return (cursor, at) => put(at, cursor.bytes, cursor.advance(type.size), cursor.at)
    return (cursor, at) => put(at, cursor.bytes, cursor.advance(cursor.count()), cursor.at)
  }
  const put = sink.number(type)
  switch (type.kind) {
    case 'boolean':
      return (cursor, at) => put(at, cursor.boolean())
    case 'int':
      return (cursor, at) => put(at, cursor.int())
    case 'float':
      return (cursor, at) => put(at, cursor.float())
    case 'double':
      return (cursor, at) => put(at, cursor.double())
    case 'enum':
      return (cursor, at) => put(at, cursor.index(type.symbols.length, 'enum'))
    default:
      return (cursor, at) => put(at, cursor.long())
  }
}

function scalarSkipper(type: AvroType): (cursor: AvroCursor) => void {
  switch (type.kind) {
    case 'boolean':
      return (cursor) => cursor.boolean()
    case 'int':
      return (cursor) => cursor.int()
    case 'long':
      return (cursor) => cursor.long()
    case 'float':
      return (cursor) => cursor.advance(4)
    case 'double':
      return (cursor) => cursor.advance(8)
    case 'string':
    case 'bytes':
      return (cursor) => cursor.advance(cursor.count())
    case 'fixed':
      return (cursor) => cursor.advance(type.size)
    case 'enum':
      return (cursor) => cursor.index(type.symbols.length, 'enum')
    default:
      return () => {}
  }
}

function within(step: string, error: unknown): unknown {
  if (error instanceof AvroDataError) error.path = step + error.path
  return error
}
