// The progress of learners that are catching up, for operators. Each leader knows its own learners, so one RPC per node
// collects those of the whole cluster.

import type { NodeId, Offset } from '#foundation/base/brand.ts'
import { defineRpc } from '#log/peers/define-rpc.ts'
import { emptyBody, jsonBody } from '#log/peers/rpc-bodies.ts'
import type { RpcTransport } from '#log/peers/rpc.ts'
import { json } from '#foundation/protocol/json.ts'
import type { SegmentInfo } from '#log/storage/store.ts'

const TIMEOUT_MS = 2_000
/** The rate is measured over the last one or two intervals. */
const RATE_INTERVAL_MS = 2_000

const catchUp = json.object({
  log: json.logId,
  leader: json.nodeId,
  nodeId: json.nodeId,
  /** The bytes that the learner has, including those it skipped because they are in tiered storage. */
  bytesDone: json.number,
  /** The size of the leader's local log. */
  bytesTotal: json.number,
  /** How fast the lag shrinks, or 0 if it does not. */
  bytesPerSecond: json.number,
})

export type LearnerProgress = json.Infer<typeof catchUp>

export const LEARNER_PROGRESS_RPC = defineRpc({
  name: 'CATCH_UPS',
  request: emptyBody,
  response: jsonBody(json.array(catchUp)),
})

export interface LearnerProgressReporterOptions {
  readonly calls: RpcTransport
  /** The other nodes that are up and support the RPC. */
  readonly peers: () => readonly NodeId[]
  readonly local: () => readonly LearnerProgress[]
}

export class LearnerProgressReporter {
  readonly #options: LearnerProgressReporterOptions

  constructor(options: LearnerProgressReporterOptions) {
    this.#options = options
    LEARNER_PROGRESS_RPC.serve(options.calls, () => options.local())
  }

  /** Lists all learners in the cluster, except those of leaders that do not respond. */
  async describe(): Promise<readonly LearnerProgress[]> {
    const { calls, peers, local } = this.#options
    const remote = await Promise.all(peers().map((peer) => LEARNER_PROGRESS_RPC.tryCall(calls, peer, null, TIMEOUT_MS)))
    return [...local(), ...remote.flatMap((learners) => learners ?? [])]
  }
}

/** How much a learner has of the segment that it is copying. */
export interface SegmentCopyProgress {
  readonly baseOffset: Offset
  readonly bytes: number
  /** The offset at which exact counting began. Bytes below it are estimated. */
  readonly countedFrom: Offset
}

/** Estimates the copied bytes of a learner whose log ends at `end`. Exact at the start of a segment. */
export function estimateCopiedBytes(segments: readonly SegmentInfo[], end: Offset): SegmentCopyProgress {
  const segment = segments.findLast(({ baseOffset }) => baseOffset <= end)
  if (segment === undefined) return { baseOffset: end, bytes: 0, countedFrom: end }
  const bytes = segment.bytes - estimateLogBytesFromOffset([segment], end)
  return { baseOffset: segment.baseOffset, bytes, countedFrom: end }
}

/** Returns the updated count after the learner has acknowledged further bytes, up to the offset `end`. */
export function advanceCopyProgress(
  copied: SegmentCopyProgress,
  segments: readonly SegmentInfo[],
  { end, bytes }: { readonly end: Offset; readonly bytes: number },
): SegmentCopyProgress {
  const { baseOffset } = segments.findLast((segment) => segment.baseOffset < end) ?? copied
  return { ...copied, baseOffset, bytes: baseOffset === copied.baseOffset ? copied.bytes + bytes : bytes }
}

/**
 * Estimates the log's bytes above `from`. Within a segment, records are assumed equal in size, unless `copied` has a
 * byte count for that segment.
 */
export function estimateLogBytesFromOffset(
  segments: readonly SegmentInfo[],
  from: Offset,
  copied?: SegmentCopyProgress,
): number {
  let sum = 0
  for (const { baseOffset, endOffset, bytes } of segments) {
    if (endOffset <= from) continue
    if (baseOffset >= from) sum += bytes
    else if (copied?.baseOffset === baseOffset && copied.bytes < bytes) sum += bytes - copied.bytes
    else sum += (bytes * (endOffset - from)) / (endOffset - baseOffset)
  }
  return Math.round(sum)
}

export class RateMeter {
  #older: { readonly sinceMs: number; bytes: number }
  #newer: { readonly sinceMs: number; bytes: number }

  constructor(nowMs: number) {
    this.#older = { sinceMs: nowMs, bytes: 0 }
    this.#newer = { sinceMs: nowMs, bytes: 0 }
  }

  add(bytes: number, nowMs: number): void {
    this.#roll(nowMs)
    this.#newer.bytes += bytes
  }

  bytesPerSecond(nowMs: number): number {
    this.#roll(nowMs)
    const elapsedMs = Math.max(1, nowMs - this.#older.sinceMs)
    return Math.round(((this.#older.bytes + this.#newer.bytes) * 1000) / elapsedMs)
  }

  #roll(nowMs: number): void {
    if (nowMs - this.#newer.sinceMs < RATE_INTERVAL_MS) return
    this.#older = this.#newer
    this.#newer = { sinceMs: nowMs, bytes: 0 }
  }
}
