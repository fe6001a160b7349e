// Stores the offsets whose rows `chronik iceberg rewrite` has erased, so that `chronik iceberg verify` does not report
// them as missing. No key is stored, not even as a hash. A list is uploaded before its commit, so it may name rows that
// still exist.

import { tryParseJson } from '#foundation/base/try-parse.ts'
import { objectBody } from '#foundation/objects/object-body.ts'
import { json } from '#foundation/protocol/json.ts'
import type { ErasedRow } from '../convert/converter.ts'
import { objectsInFolder } from '../maintenance/bulk-reads.ts'
import { IcebergTableError } from '../table/table-error.ts'
import type { IcebergTable } from '../table/table.ts'

type Position = Pick<ErasedRow, 'partition' | 'offset'>

/** `[partition, [offset, …]]` for each partition. */
const stored = json.array(json.tuple(json.integer, json.array(json.integer)))
/** A Set holds at most 2^24 entries. */
const OFFSETS_PER_SET = 2 ** 20

export function storeErasedOffsets({ context, manifestStore }: IcebergTable, rows: readonly Position[]): Promise<void> {
  const lists = Array.from(
    Map.groupBy(rows, ({ partition }) => partition),
    ([partition, some]) => [partition, some.map(({ offset }) => offset)],
  )
  return context.warehouse.store.put(
    manifestStore.layout.newErasureName(),
    objectBody(Buffer.from(JSON.stringify(lists))),
  )
}

export async function loadErasedOffsets({ context, manifestStore }: IcebergTable): Promise<(row: Position) => boolean> {
  const { store } = context.warehouse
  const sets = new Map<string, Set<number>>()
  const setName = (partition: number, offset: number): string => `${partition}:${Math.floor(offset / OFFSETS_PER_SET)}`
  for await (const { name } of objectsInFolder(store, manifestStore.layout.erasuresFolder)) {
    const lists = tryParseJson(new TextDecoder().decode(await store.get(name)))
    if (stored(lists) !== undefined) throw new IcebergTableError('invalid', `${name} is not a list of erased offsets.`)
    for (const [partition, offsets] of lists as json.Infer<typeof stored>) {
      for (const offset of offsets)
        sets.getOrInsertComputed(setName(partition, offset), () => new Set<number>()).add(offset)
    }
  }
  return ({ partition, offset }) => sets.get(setName(partition, offset))?.has(offset) === true
}
