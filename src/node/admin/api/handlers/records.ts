// Handlers for the message browser: reading and filtering records.

import { clientPartitionKey, type TopicPartition } from '#clients/client/partition-offsets.ts'
import { Turns } from '#foundation/env/turns.ts'
import { ApiError } from '../../errors.ts'
import { type Handlers, type ApiContext, withScanConcurrencyLimit } from '../context.ts'
import { CursorCheck } from '../cursor-check.ts'
import { parseCursor } from '../cursor-stamp.ts'
import { findLastNRecordRanges } from '../latest-ranges.ts'
import {
  type PartitionOffsetBounds,
  fetchPartitionOffsetBounds,
  noLeaderError,
  fetchOffsetsAtTime,
  retryUntilAllLeadersRespond,
} from '../leaders.ts'
import { findNewestRecords } from '../newest-records.ts'
import type { OperationInput } from '../operation.ts'
import { RECORDS_PER_PAGE_DEFAULT, type recordOperations } from '../operations/records.ts'
import { recordJson } from '../record-json.ts'
import { decoderFactoryOf } from '../record-decoding.ts'
import { RecordFilter } from '../record-filter.ts'
import { backwardPageCursor, type RecordPageRange } from '../record-pages.ts'
import { newScanBudget, scanRecords } from '../record-scan.ts'
import { parseRequestTimestamp } from '../times.ts'

type Query = OperationInput<(typeof recordOperations)['records']>['query']

export const recordHandlers: Handlers<typeof recordOperations> = {
  records: async ({ params: { name: topic }, query }, context, _may, _visit, meter, requester) => {
    const start = startOf(query)
    const cursor = query.from ?? query.before
    const check = await CursorCheck.open(context, {
      topic,
      partition: query.partition,
      cursor: cursor === undefined ? undefined : parseCursor(topic, cursor),
      isBackward: query.before !== undefined,
    })
    const partitions = check.partitions()
    let filter = new RecordFilter(query)
    const decoding = decoderFactoryOf(context, { topic, query, requester })?.()
    const filtersContent = (query.key ?? query.contains ?? query.jsonPath) !== undefined
    const { ranges, result, decoded, positions, isAhead } = await withScanConcurrencyLimit(context, async () => {
      meter.beginFetch()
      const { ranges: found, ...checked } = await rangesOf(context, partitions, { query, start, check })
      const first = start.kind === 'latest' ? await findLastNRecordRanges(context, topic, found, start.count) : found
      const budget = newScanBudget(context)
      const scan = async (partitions: readonly RecordPageRange[]) => {
        const result = await scanRecords(context, {
          budget,
          topic,
          topicId: check.topicId,
          partitions,
          isolation: query.isolation,
          limit: start.kind === 'latest' ? start.count : (query.limit ?? RECORDS_PER_PAGE_DEFAULT),
          newest: start.kind === 'latest',
          decode: filtersContent ? decoding?.forFilters.bind(decoding) : undefined,
          matches: (record) => filter.matches(record),
          onRead: (bytes, records) => {
            context.traffic.ofCaller(requester).fetched(topic, { bytes, records })
            return meter.fetched(bytes)
          },
        })
        const undecoded = decoding?.undecoded ?? 0
        const report = { ...(undecoded > 0 && { undecoded }), ...filter.report() }
        // A wider scan reads the same records again, so it counts from zero.
        filter = new RecordFilter(query)
        if (decoding !== undefined) decoding.undecoded = 0
        return { ...result, report }
      }
      const { ranges, result } =
        start.kind === 'latest' ? await findNewestRecords(first, scan) : { ranges: first, result: await scan(first) }
      return { ...checked, ranges, result, decoded: await decoding?.forResponse(result.records) }
    })
    const older = start.kind === 'latest' ? backwardPageCursor(ranges, result) : new Map()
    const textOf = check.writer(positions, isAhead)
    const gaps = [...[...positions.values()].flatMap(({ gaps }) => gaps), ...check.gapsOutside(partitions)]
    return {
      records: result.records.map((record, i) => Object.assign(recordJson(record), decoded?.[i])),
      next: textOf(result.next),
      older: older.size === 0 ? null : textOf(older),
      atEnd: result.done,
      scanned: result.scanned,
      ...result.report,
      ...(gaps.length > 0 && { gaps: gaps.toSorted((a, b) => a.partition - b.partition) }),
    }
  },
}

type Start =
  | { readonly kind: 'offset'; readonly offset: number }
  | { readonly kind: 'time'; readonly timeMs: number }
  | { readonly kind: 'from' }
  | { readonly kind: 'latest'; readonly count: number }

function startOf({ offset, time, from, latest, limit, before, partition }: Query): Start {
  const count = Math.min(latest ?? limit ?? RECORDS_PER_PAGE_DEFAULT, limit ?? Infinity)
  const starts = Object.entries({ offset, time, from, latest }).filter(([, value]) => value !== undefined)
  if (starts.length > 1) {
    const names = starts.map(([name]) => name).join(' and ')
    throw new ApiError('BAD_REQUEST', `${names} exclude each other: give one of them`)
  }
  if (before !== undefined) {
    if ([offset, time, from, partition].some((value) => value !== undefined)) {
      throw new ApiError('BAD_REQUEST', '"before" cannot be combined with "offset", "time", "from" or "partition"')
    }
    return { kind: 'latest', count }
  }
  if (offset !== undefined) return { kind: 'offset', offset }
  if (time !== undefined) return { kind: 'time', timeMs: parseRequestTimestamp(time, 'time') }
  if (from === undefined) return { kind: 'latest', count }
  if (partition !== undefined) {
    throw new ApiError('BAD_REQUEST', '"from" already names the partitions: omit "partition"')
  }
  return { kind: 'from' }
}

/** Returns the offset range to read in each partition. Throws ApiError if a leader does not respond. */
async function rangesOf(
  context: ApiContext,
  partitions: readonly TopicPartition[],
  { query, start, check }: { readonly query: Query; readonly start: Start; readonly check: CursorCheck },
) {
  const untilMs = query.until === undefined ? undefined : parseRequestTimestamp(query.until, 'until')
  const [extents, begins, ends, positions] = await retryUntilAllLeadersRespond(context, partitions.length, async () => {
    const found = await Promise.all([
      fetchPartitionOffsetBounds(context, partitions, query.isolation),
      start.kind === 'time' ? fetchOffsetsAtTime(context, partitions, start.timeMs, query.isolation) : undefined,
      untilMs === undefined ? undefined : fetchOffsetsAtTime(context, partitions, untilMs, query.isolation),
    ])
    return [...found, await check.positions(partitions, found[0])] as const
  })
  const ranges: RecordPageRange[] = []
  let isAhead = false
  for await (const at of new Turns(context.timers).each(partitions)) {
    const key = clientPartitionKey(at)
    const extent = extents.get(key)
    const position = positions.get(key)?.offset
    const begin = begins === undefined ? position : begins.get(key)
    const end = ends === undefined ? -1 : ends.get(key)
    if (extent === undefined || position === undefined || begin === undefined || end === undefined)
      throw noLeaderError(at)
    const to = Math.min(end < 0 ? extent.end : end, query.before === undefined ? Infinity : position)
    const from = beginOf(start, { extent, begin, to })
    isAhead ||= from > extent.end
    ranges.push({ partition: at.partition, from, to, logStart: extent.logStart })
  }
  return { ranges, positions, isAhead }
}

/** `begin` is the offset of the time or of the cursor. */
function beginOf(
  start: Start,
  {
    extent: { logStart, end },
    begin,
    to,
  }: { readonly extent: PartitionOffsetBounds; readonly begin: number; readonly to: number },
): number {
  switch (start.kind) {
    case 'offset':
      return Math.max(start.offset, logStart)
    case 'from':
      return Math.max(begin, logStart)
    case 'time':
      return begin < 0 ? end : begin
    case 'latest':
      return Math.max(to - start.count, logStart)
  }
}
