// Has `LogReader` check a record cursor against the topic as it is now. It chooses the partitions to read, and lists a
// *gap* wherever the reader does not simply go on at the cursor's offset.

import { isTransient, KafkaError } from '#clients/client/client-error.ts'
import type { LogHistory } from '#clients/client/reader/log-history.ts'
import { type LogChange, type LogCheck, LogReader } from '#clients/client/reader/log-reader.ts'
import { hasReferenceChanged, type ReferenceLosses } from '#clients/client/reader/readded-partition.ts'
import { clientPartitionKey, type TopicPartition } from '#clients/client/partition-offsets.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { raceTimeout } from '#foundation/env/retry.ts'
import { Turns } from '#foundation/env/turns.ts'
import type { ApiContext } from './context.ts'
import { type CursorScope, type CursorStamp, cursorText, fingerprintOf, type PageCursor } from './cursor-stamp.ts'
import {
  allPartitions,
  type ByPartition,
  fetchHighWatermarks,
  NODE_QUERY_MS_MAX,
  type PartitionOffsetBounds,
  requirePartitionsExist,
} from './leaders.ts'
import { recordGap, type RecordGap } from './record-gaps.ts'

export interface CursorRequest {
  readonly topic: string
  /** The parameter `partition`. */
  readonly partition: number | undefined
  readonly cursor: PageCursor | undefined
  /** Whether the cursor is `before`, whose reader wants the records below its offsets. */
  readonly isBackward: boolean
}

/** Where the reader stands in each partition whose leader has responded. */
export type CheckedPositions = ByPartition<{
  readonly offset: number
  readonly history: LogHistory
  readonly gaps: readonly RecordGap[]
}>

export class CursorCheck {
  readonly topicId: string | undefined
  readonly #context: ApiContext
  readonly #request: CursorRequest
  readonly #reader: LogReader
  readonly #identity: Pick<CursorStamp, 'cluster' | 'topic'>
  readonly #partitionCount: number
  /** Undefined if it is from another cluster, whose topic may be a copy with the same offsets. */
  readonly #stamp: CursorStamp | undefined
  /** For the response's cursors. `positions` sets it. */
  #referenceEpoch = -1

  /** A cursor that disagrees with this node's metadata may be the newer of the two, so the node catches up first. */
  static async open(context: ApiContext, request: CursorRequest): Promise<CursorCheck> {
    const check = new CursorCheck(context, request)
    if (!check.isRecreated() && check.#removed().length === 0) return check
    await raceTimeout(context.timers, context.controller.catchUp(), NODE_QUERY_MS_MAX)
    return new CursorCheck(context, request)
  }

  private constructor(context: ApiContext, request: CursorRequest) {
    const { admin, kafka } = context
    this.#context = context
    this.#request = request
    this.#reader = new LogReader(kafka.cluster)
    this.topicId = context.controller.image.topics.get(request.topic)?.id
    this.#partitionCount = admin.partitionCount(request.topic)
    this.#identity = { cluster: fingerprintOf(admin.view().clusterId), topic: fingerprintOf(this.topicId ?? '') }
    const stamp = request.cursor?.stamp
    this.#stamp = stamp?.cluster === this.#identity.cluster ? stamp : undefined
  }

  isRecreated(): boolean {
    return this.#stamp !== undefined && this.#stamp.topic !== this.#identity.topic
  }

  /** Whether the reader also reads the partitions that its cursor lacks. */
  followsTopic(): boolean {
    const { cursor, partition, isBackward } = this.#request
    return cursor === undefined ? partition === undefined : !isBackward && cursor.stamp?.scope === 'topic'
  }

  /** The partitions to read. Throws ApiError if the topic does not exist, or a partition that the reader has named. */
  partitions(): readonly TopicPartition[] {
    const { topic, cursor, partition = 0, isBackward } = this.#request
    if (this.followsTopic()) return allPartitions(this.#context, topic)
    let indexes = cursor === undefined ? [partition] : [...cursor.offsets.keys()]
    if (isBackward && this.isRecreated()) indexes = [0]
    requirePartitionsExist(this.#context, topic, indexes)
    return indexes.map((partition) => ({ topic, partition }))
  }

  /** Call it with bounds that are newer than the cursor. A request without a cursor gets only the histories. */
  async positions(partitions: readonly TopicPartition[], bounds: ByPartition<PartitionOffsetBounds>) {
    const ahead = partitions.filter((at) => this.#offsetIn(at) > (bounds.get(clientPartitionKey(at))?.end ?? Infinity))
    // The bounds may end at an open transaction.
    const ends = await fetchHighWatermarks(this.#context, ahead)
    const positions = new Map<string, NonNullable<ReturnType<CheckedPositions['get']>>>()
    const losses = await this.#referenceLosses(bounds)
    // A reader that does not read partition 0 need not wait for it. Its cursor is checked again by the next request.
    if (losses === 'silent' && partitions.some(({ partition }) => partition === 0)) return positions as CheckedPositions
    const checks: Promise<void>[] = []
    for await (const at of new Turns(this.#context.timers).each(partitions)) {
      const key = clientPartitionKey(at)
      const known = bounds.get(key)
      if (known === undefined) continue
      const check = async (): Promise<void> => {
        const end = ends.get(key) ?? Infinity
        const checked = await this.#check(at, { ...known, end }, losses === 'silent' ? undefined : losses)
        if (checked === undefined) return
        const gaps = this.#gapsOf(at.partition, checked, known.logStart, end)
        positions.set(key, { offset: checked.offset, history: checked.history, gaps })
      }
      checks.push(check())
    }
    await Promise.all(checks)
    return positions as CheckedPositions
  }

  /** The gaps in partitions that the reader does not read. */
  gapsOutside(read: readonly TopicPartition[]): RecordGap[] {
    const { cursor, isBackward } = this.#request
    if (cursor === undefined) return []
    if (isBackward && this.isRecreated()) {
      return Array.from(cursor.offsets, ([partition, offset]) => recordGap.olderRecreated(partition, offset))
    }
    const reason = this.isRecreated() ? 'recreated' : 'lost'
    const removed = this.#removed().map((partition) =>
      recordGap.removed(partition, cursor.offsets.get(partition)!, reason),
    )
    const added = this.#stamp?.scope === 'listed' && !isBackward ? this.#partitionCount - read.length : 0
    return [...removed, ...Array.from({ length: added }, (_, i) => recordGap.unlisted(read.length + i))]
  }

  /** Returns the function that writes the response's cursors. `isAhead` is true if an offset is beyond its log's end. */
  writer(positions: CheckedPositions, isAhead: boolean): (offsets: ReadonlyMap<number, number>) => string {
    return (offsets) => cursorText(this.#request.topic, offsets, this.stampOf(offsets, positions, isAhead))
  }

  stampOf(offsets: ReadonlyMap<number, number>, positions: CheckedPositions, isAhead: boolean): CursorStamp {
    const { topic } = this.#request
    const historyOf = (partition: number) => positions.get(clientPartitionKey({ topic, partition }))!.history
    const histories = new Map(Array.from(offsets.keys(), (partition) => [partition, historyOf(partition)]))
    return { ...this.#identity, scope: this.#scope(), isAhead, histories, referenceEpoch: this.#referenceEpoch }
  }

  #scope(): CursorScope {
    const { cursor, isBackward } = this.#request
    if (this.followsTopic()) return 'topic'
    const isWhole = !isBackward && cursor?.offsets.size === this.#partitionCount
    return isWhole && cursor.stamp?.scope !== 'pinned' ? 'listed' : 'pinned'
  }

  #removed(): number[] {
    return [...(this.#stamp?.histories.keys() ?? [])].filter((partition) => partition >= this.#partitionCount)
  }

  /** An added or recreated partition is read from offset 0. */
  #offsetIn({ partition }: TopicPartition): number {
    return this.isRecreated() ? 0 : (this.#request.cursor?.offsets.get(partition) ?? 0)
  }

  /** Undefined if there is nothing to ask partition 0. */
  async #referenceLosses(bounds: ByPartition<PartitionOffsetBounds>): Promise<ReferenceLosses | 'silent' | undefined> {
    const { admin, kafka } = this.#context
    const { topic } = this.#request
    const [view] = admin.eachPartition(topic, 0)
    const node = kafka.addressOf(view?.leader ?? -1)
    const reported = bounds.get(clientPartitionKey({ topic, partition: 0 }))?.leaderEpoch
    const epoch = reported ?? (node === undefined ? -1 : view!.leaderEpoch)
    const seen = this.isRecreated() ? -1 : (this.#stamp?.referenceEpoch ?? -1)
    this.#referenceEpoch = seen < 0 ? epoch : seen
    if (!hasReferenceChanged(seen, epoch)) return undefined
    // Any epoch of era 0 will do, but 0 itself has a special answer.
    const losses = node && (await this.#reader.referenceLosses(topic, Math.max(seen, 1), { node, epoch }))
    if (losses !== undefined) this.#referenceEpoch = epoch
    return losses ?? 'silent'
  }

  /** `end` is the high watermark, if the cursor may be beyond it. Undefined if the leader does not respond, or has changed. */
  async #check(
    at: TopicPartition,
    { leaderEpoch: epoch, logStart, end }: PartitionOffsetBounds,
    losses: ReferenceLosses | undefined,
  ): Promise<LogCheck | undefined> {
    const { admin, kafka, timers } = this.#context
    const { cursor, isBackward } = this.#request
    const stamp = this.#stamp
    const history = stamp?.histories.get(at.partition)
    const position = {
      ...at,
      offset: cursor?.offsets.get(at.partition) ?? 0,
      // A stamp has only the fingerprint of the topic id.
      topicId: stamp && String(stamp.topic),
      history,
      reference: history && losses && { losses, wasIntact: history.covers(0) },
    }
    const viewOf = (partition: number) => {
      const [view] = admin.eachPartition(at.topic, partition)
      return view
    }
    const log = {
      topicId: String(this.#identity.topic),
      leader: {
        epoch,
        // Most checks need no request.
        get node() {
          return kafka.addressOf(viewOf(at.partition)?.leader ?? -1)
        },
      },
      replicasOf: (partition: number) => viewOf(partition)?.replicas ?? [],
      logStart,
      // Any offset is a valid upper limit, and a program may ask for one that the log has yet to reach.
      end: isBackward || stamp?.isAhead !== false ? undefined : end,
    }
    return raceTimeout(timers, this.#reader.check(position, log), NODE_QUERY_MS_MAX).catch((error: unknown) => {
      if (isTransient(error) || (error instanceof KafkaError && error.code === ErrorCode.FENCED_LEADER_EPOCH))
        return undefined
      throw error
    })
  }

  #gapsOf(partition: number, { offset, changes }: LogCheck, logStart: number, end: number): RecordGap[] {
    const { cursor, isBackward } = this.#request
    if (cursor === undefined || (isBackward && this.isRecreated())) return []
    const from = cursor.offsets.get(partition)
    const gapOf = (change: LogChange): RecordGap | [] => {
      if (change.kind === 'diverged') {
        return recordGap.lost(
          partition,
          change.from,
          change.to,
          isBackward ? undefined : change.uncertainFrom,
          logStart,
        )
      }
      if (change.kind === 'trimmed') return isBackward ? [] : recordGap.trimmed(partition, change.from, change.to)
      // The reader has no position to lose in a new partition.
      return from === undefined ? [] : recordGap.recreated(partition, from)
    }
    const gaps = changes.flatMap(gapOf)
    if (isBackward) {
      if (this.#stamp !== undefined && offset > 0 && offset <= logStart)
        gaps.push(recordGap.olderTrimmed(partition, offset))
    } else if (this.#stamp === undefined && from !== undefined) {
      if (cursor.stamp !== undefined) gaps.unshift(recordGap.foreign(partition, from))
      else if (from > end) gaps.unshift(recordGap.beyondEnd(partition, from, end))
      else if (cursor.isAltered) gaps.unshift(recordGap.altered(partition, from))
    }
    return gaps
  }
}
