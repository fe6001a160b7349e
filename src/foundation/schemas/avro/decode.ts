// Decodes binary Avro to JSON text. `read.ts` parses the bytes, and passes each value to the callbacks (the sink) here.

import { shortestFloat } from '#foundation/base/text/float-digits.ts'
import { decimalTextOfBytes } from '../decimals.ts'
import type { JsonKind } from '../records/codec.ts'
import { AvroCursor } from './cursor.ts'
import { avroJsonKinds, type UnwrappedUnionBranches } from './json-kinds.ts'
import { bytesLogicalType, integerLogicalType, isVariableScaleDecimal } from './logical-types.ts'
import { AvroReader, type AvroSink, readWholeAvro, type RecordSink } from './read.ts'
import { type AvroRecord, type AvroType, avroTypeName } from './types.ts'

/** Consumes one value, and returns it as JSON. */
export type AvroPrinter = (cursor: AvroCursor) => string

interface Output {
  json: string
  readonly cursor: AvroCursor
}

/** The text around a value: a field's key, and the wrapper that names a union's branch. */
interface Frame {
  readonly before: string
  readonly after: string
}

const KIND_BY_FIRST_CHAR: Readonly<Record<string, JsonKind>> = { n: 'null', t: 'boolean', f: 'boolean', '"': 'string' }
const NO_FRAME: Frame = { before: '', after: '' }

export class AvroDecoder {
  /** Tells which branch of a union is printed as a plain value, without a wrapper such as `{"long": 1}`. */
  readonly #bare: UnwrappedUnionBranches
  readonly #reader = new AvroReader<Output>()
  readonly #fieldSinks = new Map<AvroRecord, readonly AvroSink<Output>[]>()
  /** The sink for values with no text around them: the root, and the elements of a collection. */
  readonly #unframed = this.#sink(() => NO_FRAME)
  readonly #cursor = new AvroCursor()

  constructor(bare: UnwrappedUnionBranches) {
    this.#bare = bare
  }

  /** Throws InvalidRecordError. */
  decode(type: AvroType, payload: Uint8Array): string {
    const output = { json: '', cursor: this.#cursor.start(payload) }
    readWholeAvro(this.#reader.of(type, this.#unframed), output.cursor, output)
    return output.json
  }

  printerOf(type: AvroType): AvroPrinter {
    const read = this.#reader.of(type, this.#unframed)
    return (cursor) => {
      const output = { json: '', cursor }
      read(cursor, output)
      return output.json
    }
  }

  /** `frameOf` takes the kind of the printed value, because a time or NaN may be a string or a number. */
  #sink(frameOf: (kind: JsonKind) => Frame): AvroSink<Output> {
    const scalar = (type: AvroType) => scalarWriter(avroJsonKinds(type)[0]!, frameOf)
    const sink: AvroSink<Output> = {
      // Replaces the usual reader for Debezium's VariableScaleDecimal, a record that is printed as one decimal.
      instead: (type) => {
        if (!isVariableScaleDecimal(type)) return undefined
        const [write, asRecord] = [scalar(type), this.#reader.usual(type, sink)]
        return (cursor, output) => {
          const start = cursor.at
          const scale = cursor.int()
          const text = decimalTextOfBytes(cursor.bytes.subarray(cursor.advance(cursor.count()), cursor.at), scale)
          if (text !== undefined) return write(output, `"${text}"`)
          cursor.at = start
          asRecord(cursor, output)
        }
      },
      null(type) {
        const write = scalar(type)
        return (output) => write(output, 'null')
      },
      number(type) {
        const [write, print] = [scalar(type), avroNumberPrinter(type)]
        return (output, value) => write(output, print(value))
      },
      bytes(type) {
        const [write, print] = [scalar(type), avroBytesPrinter(type)]
        return (output, bytes, start, end) => write(output, print(bytes, start, end))
      },
      branch: (union, branch) =>
        this.#sink((kind) => {
          if (this.#bare.of(union, kind) === branch) return frameOf(kind)
          const { before, after } = frameOf('object')
          return { before: `${before}{${JSON.stringify(avroTypeName(branch))}:`, after: `}${after}` }
        }),
      record: (type) => this.#record(type, frameOf('object')),
      collection: ({ kind }) => {
        const { before, after } = frameOf(kind === 'map' ? 'object' : 'array')
        const [opening, closing] = kind === 'map' ? [`${before}{`, `}${after}`] : [`${before}[`, `]${after}`]
        return {
          open: (output) => append(output, opening, 0),
          item: (output, index, key) =>
            append(output, (index > 0 ? ',' : '') + (kind === 'map' ? `${JSON.stringify(key)}:` : ''), 1),
          element: this.#unframed,
          close: (output) => append(output, closing, 0),
        }
      },
    }
    return sink
  }

  #record(type: AvroRecord, { before, after }: Frame): RecordSink<Output> {
    const sinks = this.#fieldSinks.getOrInsertComputed(type, () =>
      type.fields.map(({ name }, i) => {
        const frame = { before: `${i > 0 ? ',' : ''}${JSON.stringify(name)}:`, after: '' }
        return this.#sink(() => frame)
      }),
    )
    const [opening, closing] = [`${before}{`, `}${after}`]
    return {
      open: (output) => append(output, opening, type.fields.length),
      field: (_, i) => sinks[i],
      close: (output) => append(output, closing, 0),
    }
  }
}

/** `counted` is how many of the output's characters the reader counts itself: one for each member. */
function append(output: Output, text: string, counted: number): Output {
  output.cursor.spend(text.length - counted)
  output.json += text
  return output
}

function scalarWriter(usualKind: JsonKind, frameOf: (kind: JsonKind) => Frame): (output: Output, json: string) => void {
  const usual = frameOf(usualKind)
  const mayVary = frameOf('string').before !== frameOf('number').before
  return (output, json) => {
    const kind = mayVary ? (KIND_BY_FIRST_CHAR[json[0]!] ?? 'number') : usualKind
    const { before, after } = kind === usualKind ? usual : frameOf(kind)
    append(output, before + json + after, 0)
  }
}

export function avroNumberPrinter(type: AvroType): (value: number | bigint) => string {
  if (type.kind === 'boolean') return (value) => (value === 1 ? 'true' : 'false')
  if (type.kind === 'float') return (value) => printFloat(shortestFloat(value as number))
  if (type.kind === 'double') return (value) => printFloat(value as number)
  if (type.kind === 'enum') {
    const symbols = type.symbols.map((symbol) => JSON.stringify(symbol))
    return (index) => symbols[index as number]!
  }
  const logical = integerLogicalType(type)
  return (value) => {
    const text = logical?.print(BigInt(value))
    return text === undefined ? String(value) : `"${text}"`
  }
}

/** Returns a function that prints what `AvroSink.bytes` receives. */
export function avroBytesPrinter(type: AvroType): (bytes: Buffer, start: number, end: number) => string {
  if (type.kind === 'string') return (bytes, start, end) => JSON.stringify(bytes.toString('utf8', start, end))
  const logical = bytesLogicalType(type)
  return (bytes, start, end) =>
    JSON.stringify(logical?.print(bytes.subarray(start, end)) ?? bytes.toString('latin1', start, end))
}

export function printFloat(value: number): string {
  if (Object.is(value, -0)) return '-0'
  return Number.isFinite(value) ? String(value) : `"${value}"`
}
