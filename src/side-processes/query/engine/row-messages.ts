// Divides the rows of a result into messages to the runner, and enforces the limit on one row.

import type { Row } from '../query.ts'
import { QueryError } from '../result.ts'
import { jsonBytesOf } from './row-bytes.ts'

/** A message ends with the row that reaches this size, so that parsing it does not stall the runner's event loop. */
const MESSAGE_CHARACTERS = 256 * 1024

/** `characters` is the rows' approximate size. */
export type SendRows = (rows: readonly Row[], characters: number) => void

interface ChunkRows {
  readonly count: number
  readonly rowAt: (index: number) => Row
  /** The limit on one row, as JSON. */
  readonly rowBytes: number | undefined
}

export function sendInMessages({ count, rowAt, rowBytes }: ChunkRows, send: SendRows): void {
  let rows: Row[] = []
  for (let at = 0, characters = 0; at < count; at++) {
    const row = rowAt(at)
    if (rowBytes !== undefined && jsonBytesOf(row) > rowBytes) {
      throw new QueryError(
        'result-limit',
        `A row of the result exceeds ${rowBytes} bytes. Select fewer or shorter columns.`,
      )
    }
    rows.push(row)
    for (const cell of row) characters += (cell?.length ?? 0) + 4
    if (characters < MESSAGE_CHARACTERS && at < count - 1) continue
    send(rows, characters)
    rows = []
    characters = 0
  }
}
