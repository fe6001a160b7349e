// The RPC by which a damaged replica fetches a range of its log from another replica.

import { asOffset, type Offset } from '#foundation/base/brand.ts'
import { defineRpc } from '#log/peers/define-rpc.ts'
import { binaryBody } from '#log/peers/rpc-bodies.ts'
import type { Reader } from '#foundation/protocol/reader.ts'
import type { Writer } from '#foundation/protocol/writer.ts'
import { StoreError } from '#log/storage/store.ts'
import type { RaftGroup } from '../group/group.ts'
import { type LogRange, readLogRange, writeLogRange } from '../group/group-id.ts'

/**
 * The size limit of one response, which always has at least one batch. It is small because it shares its connection
 * with heartbeats.
 */
const RESPONSE_BYTES_MAX = 256 * 1024
const NOTHING = new Uint8Array(0)

export const FETCH_RANGE_RPC = defineRpc({
  name: 'FETCH_RANGE',
  request: binaryBody(readRange, writeLogRange),
  response: binaryBody(readFetchRangeResponse, writeFetchRangeResponse),
})

/**
 * The response has no bytes unless this replica can read the range intact. `groupOf` is called again after the read.
 */
export async function serveRange(groupOf: () => RaftGroup | undefined, range: LogRange): Promise<FetchRangeResponse> {
  const bytes = await read(groupOf(), range)
  const group = groupOf()
  if (group === undefined) return { tombstonesRemovedBelow: asOffset(0), elsewhere: false, bytes: NOTHING }
  // Read `tombstonesRemovedBelow` after the records, because compaction may remove more tombstones during the read.
  const { tombstonesRemovedBelow, logStart, localStart, damage, isUnreadable } = group.stored
  const elsewhere = group.raft.role === 'leader' && localStart > logStart && range.from < localStart
  return { tombstonesRemovedBelow, elsewhere, bytes, ...(damage !== undefined && !isUnreadable && { isCorrupt: true }) }
}

async function read(group: RaftGroup | undefined, { from, to }: LogRange): Promise<Uint8Array> {
  if (group === undefined || to > group.stored.end.offset) return NOTHING
  try {
    const { chunks } = await group.stored.read({ from, below: to, maxBytes: RESPONSE_BYTES_MAX })
    return Buffer.concat(chunks)
  } catch (error) {
    if (error instanceof StoreError) return NOTHING
    throw error
  }
}

export interface FetchRangeResponse {
  /**
   * The responder's compaction may have removed tombstones below this offset, which can make its records unsafe to use.
   */
  readonly tombstonesRemovedBelow: Offset
  /** True if the leader has deleted its local copy of the range, which exists only in tiered storage. */
  readonly elsewhere: boolean
  /** Set if the responding replica has corrupt data too, anywhere in its log. */
  readonly isCorrupt?: true
  /** Complete batches. Empty if the replica cannot serve the range now. */
  readonly bytes: Uint8Array
}

/** Response flags. The value 1 is reserved, because version 0.8.0 may set it. */
const ELSEWHERE = 2
const CORRUPT = 4

function writeFetchRangeResponse(
  writer: Writer,
  { tombstonesRemovedBelow, elsewhere, isCorrupt, bytes }: FetchRangeResponse,
): void {
  writer.int64(tombstonesRemovedBelow)
  writer.int8((elsewhere ? ELSEWHERE : 0) | (isCorrupt ? CORRUPT : 0))
  writer.bytes(bytes)
}

function readFetchRangeResponse(reader: Reader): FetchRangeResponse {
  const tombstonesRemovedBelow = asOffset(reader.int64())
  const flags = reader.uint8()
  return {
    tombstonesRemovedBelow,
    elsewhere: (flags & ELSEWHERE) > 0,
    bytes: reader.rest(),
    ...((flags & CORRUPT) > 0 && { isCorrupt: true }),
  }
}

function readRange(reader: Reader): LogRange {
  const { log, from, to } = readLogRange(reader)
  if (from < 0 || to <= from || reader.remaining > 0) reader.fail(`a range from ${from} to ${to}`)
  return { log, from, to }
}
