// Keeps an Iceberg table's gap list. It is stored in the table's properties, so it changes atomically with the offsets
// and survives snapshot expiry. So are the late starts and the remarks.

import {
  ICEBERG_GAPS_MAX,
  ICEBERG_LATE_START,
  type IcebergGap,
  type IcebergReport,
} from '#foundation/base/features/iceberg-table.ts'
import { tryParseJson } from '#foundation/base/try-parse.ts'
import { REMARK_KINDS, Remarks } from '../convert/remarks.ts'
import type { TablePosition } from '../table/checkpoint.ts'
import { IcebergTableError } from '../table/table-error.ts'

export type TableGaps = Pick<IcebergReport, 'gaps' | 'gapCount' | 'missedOffsets' | 'undecodableRecords'>

/** A list such as `0:10-25,3:0-7` of partitions, first offsets and exclusive end offsets. */
const GAPS = 'chronik.gaps'
const GAP_COUNT = 'chronik.gap-count'
const MISSED_OFFSETS = 'chronik.missed-offsets'
const UNDECODABLE_RECORDS = 'chronik.undecodable-records'
/** A list such as `0:10,3:7` of partitions and the offsets above 0 at which the table began. It never changes. */
const LATE_STARTS = 'chronik.late-starts'

/** The partitions in which compaction may have removed tombstones unread. */
const MISSED_TOMBSTONES = 'chronik.missed-tombstones'
/** When the latest read that reached the end of the log began, in milliseconds since 1970. */
export const CAUGHT_UP_PROPERTY = 'chronik.caught-up-ms'
/**
 * The latest commit that added rows in mode `raw`, which stores keys and values only as bytes. It is 0 once `chronik
 * iceberg rewrite` has decoded those rows.
 */
export const RAW_COMMIT_PROPERTY = 'chronik.raw-commit'

function numbersOf(name: string, text: string, pattern: RegExp): number[] {
  const numbers = pattern.exec(text)?.slice(1).map(Number)
  if (numbers?.every(Number.isSafeInteger) === true) return numbers
  throw new IcebergTableError('invalid', `the table property ${name} has been changed to a value that is not valid`)
}

/** Throws IcebergTableError if somebody has put other text in the properties. */
export function tableGapsOf(properties: Readonly<Record<string, string>>): TableGaps {
  const count = (name: string): number => numbersOf(name, properties[name] ?? '0', /^(\d+)$/)[0]!
  const listed = properties[GAPS] ?? ''
  return {
    gaps: (listed === '' ? [] : listed.split(',').slice(-ICEBERG_GAPS_MAX)).map((text) => {
      const [partition, from, to] = numbersOf(GAPS, text, /^(\d{1,9}):(\d+)-(\d+)$/) as [number, number, number]
      return { partition, from, to }
    }),
    gapCount: count(GAP_COUNT),
    missedOffsets: count(MISSED_OFFSETS),
    undecodableRecords: count(UNDECODABLE_RECORDS),
  }
}

/** The gap list as a report has it: with the late starts before the gaps, as far as there is room. */
export function reportedGapsOf(properties: Readonly<Record<string, string>>): TableGaps {
  const tableGaps = tableGapsOf(properties)
  const listed = properties[LATE_STARTS]?.split(',') ?? []
  const starts = listed.slice(0, ICEBERG_GAPS_MAX - tableGaps.gaps.length).map((text) => {
    const [partition, to] = numbersOf(LATE_STARTS, text, /^(\d{1,9}):([1-9]\d*)$/) as [number, number]
    return { partition, from: ICEBERG_LATE_START, to }
  })
  return { ...tableGaps, gaps: [...starts, ...tableGaps.gaps] }
}

export function lateStartProperties(partitions: ReadonlyMap<number, TablePosition>): Record<string, string> {
  const late = [...partitions].filter(([, { nextOffset }]) => nextOffset > 0).toSorted(([a], [b]) => a - b)
  const listed = late.slice(0, ICEBERG_GAPS_MAX).map(([partition, { nextOffset }]) => `${partition}:${nextOffset}`)
  return listed.length === 0 ? {} : { [LATE_STARTS]: listed.join(',') }
}

export function gapProperties(tableGaps: TableGaps): Record<string, string> {
  return {
    [GAPS]: tableGaps.gaps.map(({ partition, from, to }) => `${partition}:${from}-${to}`).join(','),
    [GAP_COUNT]: String(tableGaps.gapCount),
    [MISSED_OFFSETS]: String(tableGaps.missedOffsets),
    [UNDECODABLE_RECORDS]: String(tableGaps.undecodableRecords),
  }
}

/** A gap that continues an earlier one extends it. Beyond `ICEBERG_GAPS_MAX`, the oldest gaps are only counted. */
export function withGap(tableGaps: TableGaps, gap: IcebergGap): TableGaps {
  const continued = tableGaps.gaps.find(({ partition, to }) => partition === gap.partition && to === gap.from)
  const others = tableGaps.gaps.filter((gap) => gap !== continued)
  return {
    ...tableGaps,
    gaps: [...others, { ...gap, from: continued?.from ?? gap.from }].slice(-ICEBERG_GAPS_MAX),
    gapCount: tableGaps.gapCount + (continued === undefined ? 1 : 0),
    missedOffsets: Math.min(tableGaps.missedOffsets + (gap.to - gap.from), Number.MAX_SAFE_INTEGER),
  }
}

type Properties = Readonly<Record<string, string>>

export const rawCommitOf = (properties: Properties): number => Number(properties[RAW_COMMIT_PROPERTY] ?? 0)

export function missedTombstonesOf(properties: Properties): number[] {
  const listed = properties[MISSED_TOMBSTONES]?.split(',') ?? []
  return listed.map((text) => numbersOf(MISSED_TOMBSTONES, text, /^(\d{1,9})$/)[0]!)
}

export function missedTombstoneProperties(partitions: readonly number[]): Properties {
  const listed = [...new Set(partitions)].slice(0, ICEBERG_GAPS_MAX).toSorted((a, b) => a - b)
  return listed.length === 0 ? {} : { [MISSED_TOMBSTONES]: listed.join() }
}

/** Each kind has a property with a JSON array, such as `chronik.omitted-fields`. */
export function remarksOf(properties: Properties): Remarks {
  const remarks = new Remarks()
  for (const kind of REMARK_KINDS) {
    const listed = tryParseJson(properties[`chronik.${kind}`] ?? '[]')
    for (const text of Array.isArray(listed) ? listed : []) remarks.add(kind, String(text))
  }
  return remarks
}

/** Returns the properties that must change for the table to have exactly these remarks. */
export function remarkProperties(properties: Properties, remarks: Remarks): Properties {
  const known = remarksOf(properties)
  const changed = REMARK_KINDS.filter((kind) => known.of(kind).toSorted().join() !== remarks.of(kind).toSorted().join())
  return Object.fromEntries(changed.map((kind) => [`chronik.${kind}`, JSON.stringify(remarks.of(kind))]))
}
