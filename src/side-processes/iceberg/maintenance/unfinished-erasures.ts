// Records unfinished erasures in an Iceberg table's properties. An erasure takes several commits, so an interruption
// leaves some of its rows. Each erasure is identified by a digest of its keys, so that only a run with the same keys
// finishes it. The digest is then removed, so that it does not outlast the keys.

import { Failure } from '#foundation/base/failure.ts'
import { sha256Base64Url } from '#foundation/security/crypto/sha256.ts'
import type { IcebergTable } from '../table/table.ts'

type Table = Pick<IcebergTable, 'uuid' | 'properties'>

/** `KEY_COUNT:DIGEST` for each erasure, separated by commas. */
const LIST = 'chronik.unfinished-erasures'
/** `true` if there is any. Version 0.4 knows only this property. */
const FLAG = 'chronik.unfinished-erasure'
const UNFINISHED_ERASURES_MAX = 100
const DIGEST_CHARACTERS = 12

const listOf = ({ properties }: Table): string[] => (properties[LIST] ?? '').split(',').filter((entry) => entry !== '')

export const isErasureUnfinished = (table: Table): boolean =>
  table.properties[FLAG] === 'true' || listOf(table).length > 0

/** The number of keys of each unfinished erasure, oldest first. */
export const unfinishedKeyCountsOf = (table: Table): number[] => listOf(table).map((entry) => Number.parseInt(entry))

/** Returns the properties that must change in a commit of the erasure of `keys`, which are in hex. Throws Failure. */
export function erasureProgressProperties(
  table: Table,
  { keys, isFinished }: { readonly keys: ReadonlySet<string>; readonly isFinished: boolean },
): Record<string, string> {
  const own = `${keys.size}:${sha256Base64Url([table.uuid, ...[...keys].sort()].join()).slice(0, DIGEST_CHARACTERS)}`
  const entries = new Set(listOf(table))
  if (isFinished) entries.delete(own)
  else entries.add(own)
  if (!isFinished && entries.size > UNFINISHED_ERASURES_MAX) {
    throw new Failure(
      `the table has ${UNFINISHED_ERASURES_MAX} unfinished erasures; repeat those with their keys first`,
    )
  }
  const [list, flag] = [[...entries].join(), String(entries.size > 0)]
  const isSame = list === (table.properties[LIST] ?? '') && flag === (table.properties[FLAG] ?? 'false')
  return isSame ? {} : { [LIST]: list, [FLAG]: flag }
}
