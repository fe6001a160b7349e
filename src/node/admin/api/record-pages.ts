// The cursors of the record browser: offsets by partition, from which the next request continues forwards or backwards.

import type { RecordRef } from './record-ref.ts'
import type { ScanRange, ScanResult } from './record-scan.ts'

export interface RecordPageRange extends ScanRange {
  readonly logStart: number
}

type Offsets = ReadonlyMap<number, number>

/** Formats offsets as `partition:offset` pairs, such as `0:120,1:98`. */
export function offsetsText(offsets: Offsets): string {
  return [...offsets].map(([partition, offset]) => `${partition}:${offset}`).join(',')
}

export function parseOffsets(text: string): Offsets {
  return new Map(text.split(',').map((position) => position.split(':').map(Number) as [number, number]))
}

/**
 * Returns the cursor for paging backwards: for each partition, the offset below which unreturned records may exist.
 * Partitions without such records are omitted. By partition, `next` is the offset at which the scan stopped, and
 * `matched` counts the records that passed its filter, whether or not they were returned.
 */
export function backwardPageCursor(
  ranges: readonly RecordPageRange[],
  {
    records,
    next,
    matched,
  }: Pick<ScanResult, 'next' | 'matched'> & { readonly records: readonly Pick<RecordRef, 'partition' | 'offset'>[] },
): Offsets {
  const byPartition = Map.groupBy(records, ({ partition }) => partition)
  const older = new Map<number, number>()
  for (const { partition, from, to, logStart } of ranges) {
    const isScanned = (next.get(partition) ?? from) >= to
    const returned = byPartition.get(partition) ?? []
    const returnedFrom = returned.length === (matched.get(partition) ?? 0) ? from : (returned[0]?.offset ?? to)
    const offset = isScanned ? Math.min(returnedFrom, to) : to
    if (offset > logStart) older.set(partition, offset)
  }
  return older
}

/** What a search says about the offsets that it has left out. `older` is its backward cursor, and `next` is where it stopped. */
export function unsearchedReport(
  ranges: readonly RecordPageRange[],
  { records, next }: Pick<ScanResult, 'records' | 'next'>,
  older: Offsets | undefined,
): { readonly unsearched?: number; readonly warning?: string } {
  let unsearched = 0
  for (const { partition, from, to, logStart } of ranges)
    unsearched += Math.max(
      0,
      older === undefined ? to - (next.get(partition) ?? from) : (older.get(partition) ?? 0) - logStart,
    )
  if (unsearched === 0) return {}
  if (records.length > 0) return { unsearched }
  const goOn = older === undefined ? '"next" as "from"' : '"older" as "before"'
  return {
    unsearched,
    warning: `no match so far, but ${unsearched} offsets are not searched yet; to go on, pass ${goOn}`,
  }
}
