// One partition as numbers: its segments, and when each offset was really appended. Retention is the product's own.

import { asOffset } from '#foundation/base/brand.ts'
import type { Partition } from '#kafka/partition/partition.ts'
import { logStartAfterRetention } from '#kafka/partition/retention/retention.ts'
import type { SegmentInfo } from '#log/storage/store.ts'
import { type ApplicationPlan, STEP } from './plan.ts'

type Segment = { -readonly [Name in keyof SegmentInfo]: SegmentInfo[Name] }
/** What the lag monitor reads of a partition, and whether the replica reports its next append. */
export type Replica = Partition & { wantsReport: boolean }

const LOCAL_SEGMENTS = 2

export class ModelLog {
  start = 0
  end = 0
  leaderEpoch = 0
  /** The leader comes first. */
  replicas: Replica[] = []
  readonly #plan: ApplicationPlan
  #segments: Segment[] = []
  /** Pairs of an end offset and the second at which it was reached. */
  readonly #appends: [end: number, at: number][] = []

  constructor(plan: ApplicationPlan) {
    this.#plan = plan
  }

  append(count: number, recordBytes: number, at: number, unixMs: number): void {
    const { segmentBytes } = this.#plan.retention
    for (let left = count; left > 0;) {
      let active = this.#segments.at(-1)
      if (active === undefined || active.bytes + recordBytes > segmentBytes) {
        const offset = asOffset(this.end)
        active = { baseOffset: offset, endOffset: offset, bytes: 0, maxTimestampMs: unixMs, firstTimestampMs: unixMs }
        this.#segments.push(active)
      }
      const fitting = Math.min(left, Math.floor((segmentBytes - active.bytes) / recordBytes))
      left -= fitting
      active.endOffset = asOffset((this.end += fitting))
      active.bytes += fitting * recordBytes
      active.maxTimestampMs = unixMs
    }
    this.#appends.push([this.end, at])
  }

  appendedAt(offset: number): number | undefined {
    let [low, high] = [0, this.#appends.length]
    while (low < high) {
      const middle = (low + high) >> 1
      if (this.#appends[middle]![0] > offset) high = middle
      else low = middle + 1
    }
    return this.#appends[low]?.[1]
  }

  applyRetention(nowMs: number): void {
    const { seconds, bytes } = this.#plan.retention
    const limits = { retentionMs: seconds * 1000, retentionBytes: bytes, nowMs }
    const log = { segments: this.#segments, logStart: asOffset(this.start), highWatermark: asOffset(this.end) }
    this.trim(logStartAfterRetention({ ...limits, ...log }) ?? this.start)
  }

  trim(start: number): void {
    if (start <= this.start) return
    this.start = start
    this.#segments = this.#segments.filter(({ endOffset }) => endOffset > start)
  }

  /** Loses the records from `end` on. */
  truncate(end: number): void {
    const at = this.appendedAt(end)
    if (at === undefined) return
    this.end = Math.max(this.start, end)
    while ((this.#appends.at(-1)?.[0] ?? -1) > this.end) this.#appends.pop()
    this.#appends.push([this.end, at])
    this.#segments = this.#segments.filter(({ baseOffset }) => baseOffset < this.end)
    const active = this.#segments.at(-1)
    if (active === undefined) return
    active.bytes *= (this.end - active.baseOffset) / (active.endOffset - active.baseOffset)
    active.endOffset = asOffset(this.end)
  }

  /** Two replicas, as after a start of the nodes. */
  open(topicId: string, openedAtMs: number): void {
    this.leaderEpoch++
    this.replicas = [0, 1].map(() => replicaOf(this, this.#plan, { topicId, openedAtMs }))
  }

  moveLeader(): void {
    this.leaderEpoch++
    this.replicas.reverse()
  }

  get local(): readonly Segment[] {
    return this.#plan.isTiered ? this.#segments.slice(-LOCAL_SEGMENTS) : this.#segments
  }

  /** All but the active segment are uploaded. */
  get tiered(): readonly Segment[] {
    return this.#segments.slice(0, -1)
  }
}

function replicaOf(model: ModelLog, { retention, isTiered }: ApplicationPlan, identity: object): Replica {
  const replica = {
    ...identity,
    wantsReport: true,
    reportNextGrowth: () => void (replica.wantsReport = true),
    isClosed: false,
    isLeader: true,
    isReadOnly: false,
    isCompacted: false,
    get role() {
      return { kind: 'leader', epoch: model.leaderEpoch, established: true }
    },
    config: {
      'cleanup.policy': ['delete'],
      'retention.ms': retention.seconds * 1000,
      'retention.bytes': retention.bytes,
      'segment.bytes': retention.segmentBytes,
      'segment.ms': 1e9 * STEP,
      'remote.storage.enable': isTiered,
    },
    producers: { state: { transactionIndex: { isUnused: true } } },
    older: { oldest: () => Promise.resolve(model.tiered) },
    get lastStableOffset() {
      return model.end
    },
    log: {
      segments: () => model.local,
      get logStart() {
        return model.start
      },
      get localStart() {
        return Math.max(model.start, model.local[0]?.baseOffset ?? 0)
      },
      get highWatermark() {
        return model.end
      },
    },
  }
  return replica as unknown as Replica
}
