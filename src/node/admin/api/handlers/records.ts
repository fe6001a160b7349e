// Handlers for the message browser: reading and filtering records.

import { clientPartitionKey, type TopicPartition } from '#clients/client/partition-offsets.ts'
import { JsonWriter } from '#foundation/base/text/json-writer.ts'
import { Turns } from '#foundation/env/turns.ts'
import { encodeRequester } from '#foundation/security/acls/relayed-requester.ts'
import { ApiError } from '../../errors.ts'
import { type Handlers, type ApiContext, withScanConcurrencyLimit } from '../context.ts'
import { CursorCheck } from '../cursor-check.ts'
import { parseCursor } from '../cursor-stamp.ts'
import { EncodedJson } from '../json.ts'
import { findLastNRecordRanges } from '../latest-ranges.ts'
import {
  type PartitionOffsetBounds,
  fetchPartitionOffsetBounds,
  noLeaderError,
  fetchOffsetsAtTime,
  retryUntilAllLeadersRespond,
} from '../leaders.ts'
import { findNewestRecords } from '../newest-records.ts'
import type { OperationInput, OperationResponse } from '../operation.ts'
import { RECORDS_PER_PAGE_DEFAULT, type recordOperations } from '../operations/records.ts'
import { type DecodedFields, decoderFactoryOf } from '../record-decoding.ts'
import { RecordFilter } from '../record-filter.ts'
import { backwardPageCursor, type RecordPageRange, unsearchedReport } from '../record-pages.ts'
import type { RecordRef } from '../record-ref.ts'
import { newScanBudget, type ScannedLog, scanRecords } from '../record-scan.ts'
import { parseRequestTimestamp } from '../times.ts'
import { writeRecordJson } from '../write-record.ts'

type Query = OperationInput<(typeof recordOperations)['records']>['query']
type RecordsPage = OperationResponse<(typeof recordOperations)['records']>

const CHUNK_BYTES = 256 * 1024
const COMMA = 0x2c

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
    const isSearch = !filter.acceptsAll
    const decoding = decoderFactoryOf(context, { topic, query, requester })?.()
    const filtersContent = (query.key ?? query.contains ?? query.jsonPath) !== undefined
    const reader = `${requester && encodeRequester(requester)} ${check.topicId} ${query.isolation}`
    const { ranges, result, decoded, positions, textOf } = await withScanConcurrencyLimit(context, async () => {
      meter.beginFetch()
      const { ranges: found, logs, positions, isAhead } = await rangesOf(context, partitions, { query, start, check })
      const textOf = check.writer(positions, isAhead)
      // The cursor is encoded again, so it differs from the last page's `next` if the check has found any change.
      const unread =
        start.kind === 'from'
          ? context.pageCache.take(
              `${reader} ${textOf(new Map(found.map(({ partition, from }) => [partition, from])))}`,
            )
          : undefined
      const first = start.kind === 'latest' ? await findLastNRecordRanges(context, topic, found, start.count) : found
      const budget = newScanBudget(context)
      const scan = async (partitions: readonly RecordPageRange[]) => {
        const result = await scanRecords(context, {
          budget,
          topic,
          topicId: check.topicId,
          partitions,
          logs,
          unread,
          isolation: query.isolation,
          limit: start.kind === 'latest' ? start.count : (query.limit ?? RECORDS_PER_PAGE_DEFAULT),
          newest: start.kind === 'latest',
          decode: filtersContent ? decoding?.forFilters.bind(decoding) : undefined,
          matches: filter.acceptsAll ? undefined : (record) => filter.matches(record),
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
        start.kind === 'latest'
          ? await findNewestRecords(first, scan, { untilMatch: isSearch && query.latest === undefined })
          : { ranges: first, result: await scan(first) }
      const decoded = await decoding?.forResponse(result.records.map((record) => record.decode()))
      return { ranges, result, decoded, positions, textOf }
    })
    const older = start.kind === 'latest' ? backwardPageCursor(ranges, result) : new Map()
    const next = textOf(result.next)
    if (start.kind !== 'latest') context.pageCache.put(`${reader} ${next}`, result.unread)
    const gaps = [...[...positions.values()].flatMap(({ gaps }) => gaps), ...check.gapsOutside(partitions)]
    const rest = {
      next,
      older: older.size === 0 ? null : textOf(older),
      atEnd: result.done,
      scanned: result.scanned,
      ...(isSearch && unsearchedReport(ranges, result, start.kind === 'latest' ? older : undefined)),
      ...result.report,
      ...(gaps.length > 0 && { gaps: gaps.toSorted((a, b) => a.partition - b.partition) }),
    }
    return new EncodedJson<RecordsPage>(pageChunks(result.records, decoded, rest))
  },
}

function* pageChunks(
  records: readonly RecordRef[],
  decoded: readonly DecodedFields[] | undefined,
  rest: Omit<RecordsPage, 'records'>,
): Generator<Uint8Array, Uint8Array> {
  const out = new JsonWriter()
  out.rawText('{"records":[')
  for (let i = 0; i < records.length; i++) {
    if (out.length >= CHUNK_BYTES) yield out.take()
    if (i > 0) out.byte(COMMA)
    writeRecordJson(out, records[i]!, decoded?.[i])
  }
  out.rawText(`],${JSON.stringify(rest).slice(1)}\n`)
  return out.take()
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
  const logs = new Map<number, ScannedLog>()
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
    logs.set(at.partition, { leaderEpoch: extent.leaderEpoch, history: positions.get(key)!.history })
  }
  return { ranges, logs, positions, isAhead }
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
