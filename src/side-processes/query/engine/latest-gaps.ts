// Finds what the rows of `latest(topic)`, the last record of each key, would lack. It warns of records without a key,
// and fails the query if a last record has Debezium's placeholder instead of a large unchanged value.

import { quoteExcerpt } from '#foundation/schemas/errors.ts'
import type { ColumnBuffer } from '../columns/buffer.ts'
import {
  hasUnavailableText,
  isUnavailableArray,
  isUnavailableText,
  UNAVAILABLE_TEXT,
} from '../columns/connect/unavailable-value.ts'
import { OPEN_BRACE, OPEN_BRACKET } from '../columns/json/cursor.ts'
import type { CurrentRecord } from '../columns/current-record.ts'
import type { TopicScan } from '../columns/topic-scan.ts'
import { QueryError } from '../result.ts'
import type { TopicUse } from '../typing/field.ts'
import { foldName, type SqlNode, sqlNodesIn } from './syntax-tree.ts'

/** Beyond this memory for the affected keys, the query fails even if later records replace them all. */
const KEY_BYTES_MAX = 64 * 1024 * 1024
/** What a key takes on the heap apart from its bytes. */
const ENTRY_BYTES = 100

const viewOf = (bytes: Uint8Array): Buffer => Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)

/** Returns the names, in lower case, of the fields that are compared with the placeholder, as by `nullif` or `<>`. */
export function namesTestedForPlaceholder(tree: SqlNode): Set<string> {
  const names = sqlNodesIn(tree).flatMap((node) => {
    const operands = node.arguments?.map(({ expression }) => expression) ?? [node.left, node.right]
    const isTest = operands.some((operand) => operand?.literal?.text === UNAVAILABLE_TEXT)
    return isTest ? operands.flatMap((operand) => operand?.column_names?.at(-1) ?? []) : []
  })
  return new Set(names.map((name) => foldName(name)))
}

/** Serves one scan. */
export class LatestGaps {
  readonly #use: TopicUse
  readonly #guardedNames: ReadonlySet<string>
  /** The path of a placeholder, by the partition and key whose last record has it. */
  readonly #paths = new Map<string, string>()
  #keyBytes = 0
  #untrackedPath: string | undefined
  #keyless = 0

  /** `guardedNames` comes from `namesTestedForPlaceholder`. */
  constructor(use: TopicUse, guardedNames: ReadonlySet<string>) {
    this.#use = use
    this.#guardedNames = guardedNames
  }

  /** The record is the scan's last row. */
  add(record: CurrentRecord, { buffers, rowCount }: TopicScan): void {
    const isKeyless = record.cursor.keyBytes < 0
    if (isKeyless) this.#keyless++
    if (isKeyless || this.#untrackedPath !== undefined) return
    const path = this.#find(buffers, rowCount - 1)
    if (path === undefined && this.#paths.size === 0) return
    const id = `${record.partition} ${viewOf(record.key!).toString('latin1')}`
    if (this.#paths.delete(id)) this.#keyBytes -= id.length + ENTRY_BYTES
    if (path === undefined) return
    this.#paths.set(id, path)
    this.#keyBytes += id.length + ENTRY_BYTES
    if (this.#keyBytes > KEY_BYTES_MAX) this.#untrackedPath = path
  }

  warnings(): string[] {
    if (this.#keyless === 0) return []
    return [`latest left out ${this.#keyless} of the records of ${this.#use.topic}, because they have no key.`]
  }

  /** Call it at the end of the scan. Throws QueryError. */
  refusePlaceholders(): void {
    const path = this.#untrackedPath ?? this.#paths.values().next().value
    if (path === undefined) return
    const keys = this.#untrackedPath === undefined ? this.#paths.size : 'many'
    throw new QueryError(
      'query-failed',
      `The last records of ${keys} of the keys of ${this.#use.topic} have Debezium's placeholder for a large ` +
        `value that an UPDATE did not change, as in ${quoteExcerpt(path)}. Leave that field out, or read the ` +
        `placeholder in text as NULL with nullif(FIELD, '${UNAVAILABLE_TEXT}'). To get the earlier value, ` +
        'see "Unchanged large values" in docs/reference/sql-columns.md.',
    )
  }

  #find(buffers: readonly (ColumnBuffer | undefined)[], row: number): string | undefined {
    for (const buffer of buffers) {
      const path = buffer === undefined || buffer.valid[row] === 0 ? undefined : this.#findIn(buffer, row)
      if (path !== undefined) return path
    }
    return undefined
  }

  #findIn(buffer: ColumnBuffer, row: number): string | undefined {
    const { type, place, children } = buffer
    if (type.kind === 'STRUCT') return this.#find(children, row)
    let isFound = false
    if ('element' in type) {
      if (buffer.elementCountAt(row) === 0) return undefined
      if (!isUnavailableArray(buffer, row)) return this.#find(children, buffer.firstElementAt(row))
      isFound = true
    } else if (type.kind === 'VARCHAR' || type.kind === 'JSON' || type.kind === 'BLOB') {
      const bytes = viewOf(buffer.bytesAt(row))
      // Other text that merely mentions the placeholder is a real value.
      const mayBeJson = type.kind === 'JSON' || bytes[0] === OPEN_BRACE || bytes[0] === OPEN_BRACKET
      isFound = mayBeJson ? hasUnavailableText(bytes) : isUnavailableText(bytes, 0, bytes.length)
      // The placeholder has other forms, which a test for its plain text misses.
      if (isFound && this.#guardedNames.has(foldName(place.path.split('.').at(-1))))
        isFound = bytes.toString() !== UNAVAILABLE_TEXT
    }
    return isFound && this.#isUsed(place.path) ? place.path : undefined
  }

  /** `SELECT *` shows the `_kafka_` columns as the record's own bytes, and `latest` reads them to find tombstones. */
  #isUsed(path: string): boolean {
    if (!path.startsWith('_kafka_')) return this.#use.usesField(path)
    return path === '_kafka_value' && this.#use.examinedPaths.has(path)
  }
}
