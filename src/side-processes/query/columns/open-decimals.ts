// Chooses the SQL type of open decimals: those whose schema gives no DECIMAL type, because they are wider than 38
// digits or each value has its own scale. As text they would compare wrongly. So a probe decodes just those fields from
// the records that a query samples, and their digit counts go to the field's shape, which derives the column type.

import { InvalidRecordError } from '#foundation/schemas/records/codec.ts'
import { ColumnBuffer, type FieldBuffers, MisfitError, type ScanState } from './buffer.ts'
import { utf8Text } from './json/cursor.ts'
import { DecimalDigits } from './numbers.ts'
import { Shape } from './shape.ts'
import { type Column, type ColumnType, TEXT_TYPE, withInnermostType } from './types.ts'
import type { RowReader, ValueFormat } from './value-format.ts'

/** The digits seen in a field, and in the fields of the structs that it holds. */
interface Seen {
  readonly digits: DecimalDigits
  readonly fields: Map<string, Seen>
}

interface Probe {
  readonly read: RowReader
  readonly buffers: ReadonlyMap<string, ColumnBuffer>
}

const nothingSeen = (): Seen => ({ digits: new DecimalDigits(), fields: new Map() })
const ignore = (): void => {}

export class OpenDecimalSample {
  readonly #seen = nothingSeen()
  /** By Protobuf message. Null if the format has no such decimal. */
  readonly #probes = new WeakMap<ValueFormat, Map<string | undefined, Probe | null>>()
  readonly #state: ScanState = { bytes: 0, bytesBeforeRow: 0, onUnknownField: ignore, onScalarAsJson: ignore }

  add(format: ValueFormat, payload: Uint8Array, message: string | undefined): void {
    if (!this.#probes.has(format)) this.#probes.set(format, new Map())
    const probes = this.#probes.get(format)!
    if (!probes.has(message)) probes.set(message, this.#probe(format, message))
    const probe = probes.get(message)
    if (!probe) return
    try {
      probe.read(payload, 0)
      for (const [name, buffer] of probe.buffers)
        collect(buffer, 1, this.#seen.fields.getOrInsertComputed(name, nothingSeen))
    } catch (error) {
      // The scan reports the record.
      if (!(error instanceof InvalidRecordError || error instanceof MisfitError)) throw error
    }
    for (const buffer of probe.buffers.values()) buffer.reset(1)
    this.#state.bytes = 0
  }

  /** Call it once the schemas have described the shape. */
  applyTo(shape: Shape | undefined, seen = this.#seen): void {
    const values = shape?.innermost()
    values?.addDecimalDigits(seen.digits)
    for (const [name, inner] of seen.fields) this.applyTo(values?.existingField(name), inner)
  }

  #probe(format: ValueFormat, message: string | undefined): Probe | null {
    const shape = new Shape()
    format.describe(shape, new Set(message === undefined ? [] : [message]))
    const buffers = new Map(
      decimalsAsText(shape.columns()).map(({ source, type }) => [
        source,
        new ColumnBuffer(type, { path: source, containers: [], isDeclared: false }, this.#state),
      ]),
    )
    const fields: FieldBuffers = { byName: buffers, onUnknown: ignore }
    return buffers.size === 0 ? null : { read: format.reader(fields, ignore), buffers }
  }
}

/** Keeps only the open decimals, as text, and the structs around them. */
function decimalsAsText(columns: readonly Column[]): Column[] {
  return columns.flatMap((column) => {
    let isKept = column.traits?.isOpenDecimal === true
    const type = withInnermostType(column.type, (inner): ColumnType => {
      if (inner.kind !== 'STRUCT') return TEXT_TYPE
      const fields = decimalsAsText(inner.fields)
      isKept = fields.length > 0
      return { kind: 'STRUCT', fields }
    })
    return isKept ? [{ ...column, type }] : []
  })
}

function collect(buffer: ColumnBuffer, rows: number, seen: Seen): void {
  const { type, children } = buffer
  if ('element' in type) collect(children.at(-1)!, buffer.elementCount, seen)
  else if (type.kind === 'STRUCT') {
    for (const [i, { source }] of type.fields.entries()) {
      collect(children[i]!, rows, seen.fields.getOrInsertComputed(source, nothingSeen))
    }
  } else
    for (let row = 0; row < rows; row++) if (buffer.valid[row] === 1) seen.digits.add(utf8Text(buffer.bytesAt(row)))
}
