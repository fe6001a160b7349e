// Counts of the records that a search's filters could and could not evaluate, summed over its pages.

import type { RecordPage } from '../api/types.ts'

export interface ScanCounts {
  readonly scanned: number
  /** The number of scanned records that could not be decoded, so the filters were applied to their raw bytes. */
  readonly undecoded: number
  readonly untested: RecordPage['untested']
  readonly field: RecordPage['field']
}

export const EMPTY_SCAN_COUNTS: ScanCounts = { scanned: 0, undecoded: 0, untested: undefined, field: undefined }

export function addScanCounts(before: ScanCounts, page: Pick<RecordPage, keyof ScanCounts>): ScanCounts {
  return {
    scanned: before.scanned + page.scanned,
    undecoded: before.undecoded + (page.undecoded ?? 0),
    untested: summed(before.untested, page.untested),
    field: summed(before.field, page.field),
  }
}

/** Adds the numeric fields. Other fields keep their value from `a`. */
function summed<T extends object>(a: T | undefined, b: T | undefined): T | undefined {
  if (a === undefined || b === undefined) return a ?? b
  const sums = Object.entries(a).map(([name, value]: [string, unknown]) => [
    name,
    typeof value === 'number' ? value + (b[name as keyof T] as number) : value,
  ])
  return { ...b, ...(Object.fromEntries(sums) as T) }
}
