// A consumer of manually assigned partitions. It fetches from their leaders, with one long poll per node, and returns
// records in order. It prefetches while the caller processes the last `poll`, and holds the results for the next one,
// so memory is bounded by one response per node.
//
// A position belongs to one topic id and one history of its log. If either changes, the consumer moves and says so. It
// does that only within `poll`, so that the caller never holds records from before a move that it has been told of.

import type { Timer } from '#foundation/env/env.ts'
import { ErrorCode, isRetriable } from '#foundation/protocol/error-codes.ts'
import { ZERO_UUID } from '#foundation/protocol/schema.ts'
import { ClientError, isTransient, KafkaError } from '../client-error.ts'
import type { Cluster, ConnectionPoolKey, NodeInfo } from '../cluster.ts'
import { hasLostRecords } from '../metadata-changes.ts'
import { CONSUMER_DEFAULTS, type ConsumerOptions } from './consumer-options.ts'
import { type BatchReader, type ConsumedBatch, type ConsumedRecord, recordsOfBatches } from './fetched-batch.ts'
import { type AssignedPartition, AssignedPosition } from './assigned-position.ts'
import { watchLeaders } from '../leader-watch.ts'
import { findOffsets, clientPartitionKey, type TopicPartition } from '../partition-offsets.ts'
import { type CurrentLog, type LogIdentity, type LogRead, LogReader, type WantedRead } from '../reader/log-reader.ts'

export type { AssignedPartition, ConsumedRecord }

interface Asked extends WantedRead {
  readonly progress: AssignedPosition
  readonly topicId: string
}

interface Arrived {
  readonly progress: AssignedPosition
  readonly batches: readonly ConsumedBatch[]
  readonly next: number
}

/** The additional pause between lookups of a partition that no longer exists. */
const REMOVED_MS = 1_000
/** Metadata that is newer than this holds back no records, so a partition 0 that keeps failing stops no other. */
const FRESH_METADATA_MS = 1_000

export class Consumer {
  readonly #cluster: Cluster
  readonly #options: ConsumerOptions
  /** A lane is a separate set of connections. It keeps long polls from delaying the client's other requests. */
  readonly #lane: ConnectionPoolKey
  /**
   * The ids of the nodes with a fetch in flight. Only one is allowed per node, because a second would wait behind the
   * first's long poll.
   */
  readonly #fetching = new Set<number>()
  #partitions = new Map<string, AssignedPosition>()
  #arrived: Arrived[] = []
  /** The changes of position that the next `poll` makes and reports. */
  readonly #moves = new Map<AssignedPosition, () => void>()
  readonly #reader: LogReader
  #failure: unknown
  #wake: (() => void) | undefined
  #retry: Timer | undefined
  #isPumpDue = false
  #resolving = false
  #refreshing = false
  #closed = false

  constructor(cluster: Cluster, options: Partial<ConsumerOptions> = {}) {
    this.#cluster = cluster
    this.#options = { ...CONSUMER_DEFAULTS, ...options }
    this.#lane = cluster.openLane()
    this.#reader = new LogReader(cluster)
  }

  /** Replaces the assignment, and discards records that were fetched but not yet returned. */
  assign(partitions: readonly AssignedPartition[]): void {
    this.#partitions = new Map(partitions.map((p) => [clientPartitionKey(p), new AssignedPosition(p)]))
    this.#arrived = []
  }

  /** Adds partitions, or seeks in already assigned ones. Other partitions are unaffected. */
  add(partitions: readonly AssignedPartition[]): void {
    this.remove(partitions)
    for (const partition of partitions)
      this.#partitions.set(clientPartitionKey(partition), new AssignedPosition(partition))
  }

  remove(partitions: readonly TopicPartition[]): void {
    for (const partition of partitions) this.#partitions.delete(clientPartitionKey(partition))
    this.#arrived = this.#arrived.filter(({ progress }) => this.#partitions.has(clientPartitionKey(progress)))
  }

  get assignment(): TopicPartition[] {
    return [...this.#partitions.values()].map(({ topic, partition }) => ({ topic, partition }))
  }

  /** The offset after the last record returned, or the start offset if none has been. Undefined until that is known. */
  position(partition: TopicPartition): number | undefined {
    return this.#partitions.get(clientPartitionKey(partition))?.consumed
  }

  logOf(partition: TopicPartition): LogIdentity {
    const progress = this.#partitions.get(clientPartitionKey(partition))
    return { topicId: progress?.topicId, history: progress?.history }
  }

  /** The partition's high watermark from the last fetch response. Undefined before the first. */
  highWatermark(partition: TopicPartition): number | undefined {
    const highWatermark = this.#partitions.get(clientPartitionKey(partition))?.highWatermark
    return highWatermark === undefined || highWatermark < 0 ? undefined : highWatermark
  }

  /** The partition's last stable offset from the last fetch response. Undefined before the first. */
  lastStableOffset(partition: TopicPartition): number | undefined {
    const offset = this.#partitions.get(clientPartitionKey(partition))?.lastStableOffset
    return offset === undefined || offset < 0 ? undefined : offset
  }

  /** The positions after the records that `poll` has returned, which are the offsets that a group commits. */
  consumed(): (TopicPartition & { readonly offset: number })[] {
    return [...this.#partitions.values()].flatMap(({ topic, partition, consumed }) =>
      consumed === undefined ? [] : [{ topic, partition, offset: consumed }],
    )
  }

  /**
   * Returns the next records, in order within each partition, or none if nothing arrives within `waitMs`. Transient
   * failures are retried internally. Throws KafkaError (such as an authorization error, or `OFFSET_OUT_OF_RANGE` under
   * `onOutOfRange: 'fail'`) and ClientError `closed`.
   */
  poll(waitMs: number): Promise<ConsumedRecord[]> {
    return this.pollAs(waitMs, recordsOfBatches)
  }

  /**
   * Like `poll`, but returns what `read` makes of the batches, which may be the batches themselves. If `read` throws,
   * the positions stay.
   */
  async pollAs<T>(waitMs: number, read: BatchReader<T>): Promise<T> {
    if (this.#closed) throw new ClientError('closed', 'the consumer is closed')
    this.#pump()
    if (this.#arrived.length + this.#moves.size === 0 && this.#failure === undefined) await this.#arrival(waitMs)
    this.#makeMoves()
    if (this.#failure !== undefined) {
      const failure = this.#failure
      this.#failure = undefined
      throw failure
    }
    const result = read(this.#arrived.flatMap(({ batches }) => batches))
    for (const { progress, next } of this.#arrived) progress.consumed = next
    this.#arrived = []
    this.#pump()
    return result
  }

  /** Makes a waiting `poll` return. */
  wakeUp(): void {
    this.#wake?.()
  }

  close(): void {
    this.#closed = true
    this.#partitions.clear()
    this.#retry?.cancel()
    this.#cluster.closeLane(this.#lane)
    this.wakeUp()
  }

  #arrival(waitMs: number): Promise<void> {
    return new Promise((resolve) => {
      const timer = this.#cluster.env.timers.after(waitMs, () => this.#wake?.())
      this.#wake = () => {
        this.#wake = undefined
        timer.cancel()
        resolve()
      }
    })
  }

  /** Starts all fetches and lookups that are due. Nothing is fetched while records are waiting for `poll`. */
  #pump(): void {
    if (this.#closed || this.#arrived.length > 0) return
    const nowMs = this.#cluster.env.clock.monotonicMs()
    const idle = [...this.#partitions.values()].filter((p) => !p.fetching && p.notBeforeMs <= nowMs)
    // One partition that the topic lacks would fail the lookup of all others.
    const isAbsent = (p: AssignedPosition): boolean =>
      p.partition >= (this.#cluster.topic(p.topic)?.partitions.length ?? Infinity)
    const unresolved = idle.filter((p) => p.position === undefined && !isAbsent(p))
    if (unresolved.length > 0) this.#resolve(unresolved)
    const groups = new Map<NodeInfo, AssignedPosition[]>()
    const leaderless = idle.filter((p) => p.position === undefined && isAbsent(p))
    for (const progress of idle) {
      if (progress.position === undefined) continue
      const leader = this.#cluster.leaderOf(progress.topic, progress.partition)
      if (leader === undefined) leaderless.push(progress)
      else if (progress.isInDoubt(this.#cluster, leader.epoch)) this.#check(progress, progress.position, leader)
      else if (!this.#fetching.has(leader.node.id)) groups.getOrInsertComputed(leader.node, () => []).push(progress)
    }
    for (const progress of leaderless) this.#reportIfRemoved(progress)
    if (leaderless.length > 0) this.#refresh(leaderless)
    for (const [node, partitions] of groups) this.#fetch(node, partitions)
  }

  #isAssigned(progress: AssignedPosition): boolean {
    return this.#partitions.get(clientPartitionKey(progress)) === progress
  }

  #moveInPoll(progress: AssignedPosition, move: () => void): void {
    progress.fetching = true
    this.#moves.set(progress, move)
    this.#wake?.()
  }

  #makeMoves(): void {
    for (const [progress, move] of this.#moves) {
      this.#moves.delete(progress)
      progress.fetching = false
      if (this.#isAssigned(progress)) move()
    }
  }

  /** Schedules `#pump`, because after a failure nothing else would start the retry while `poll` waits. */
  #pumpLater(delayMs: number): void {
    this.#retry?.cancel()
    this.#retry = this.#cluster.env.timers.after(delayMs, () => this.#pump())
  }

  #backOff(partitions: readonly AssignedPosition[]): void {
    const { retryBackoffMs } = this.#options
    const notBeforeMs = this.#cluster.env.clock.monotonicMs() + retryBackoffMs
    for (const progress of partitions) progress.notBeforeMs = notBeforeMs + (progress.isRemoved ? REMOVED_MS : 0)
    this.#pumpLater(retryBackoffMs + 1)
  }

  #fail(error: unknown): void {
    this.#failure ??= error
    this.#wake?.()
  }

  /** Moves the position back if the leader's log lacks records before it. */
  #check(progress: AssignedPosition, from: number, leader: { readonly node: NodeInfo; readonly epoch: number }): void {
    const { topic, partition } = progress
    progress.fetching = true
    this.#checked(progress, from, leader).then(
      ({ history, reference, truncation }) => {
        progress.reference = reference
        // Partition 0 has not responded, perhaps because its leader has changed.
        if (reference?.notBeforeMs !== undefined) this.#refresh([progress])
        if (truncation === undefined) {
          progress.fetching = false
          progress.history = history
          return this.#pumpSoon()
        }
        this.#moveInPoll(progress, () => {
          progress.history = history
          progress.startAt(truncation.to)
          this.#options.onTruncation?.(truncation)
        })
      },
      (error: unknown) => {
        progress.fetching = false
        if (!this.#isAssigned(progress)) return
        const code = error instanceof KafkaError ? error.code : undefined
        if (code === ErrorCode.UNKNOWN_LEADER_EPOCH) this.#cluster.forgetLeader(topic, partition)
        this.#refresh([progress])
        if (!isTransient(error) && code !== ErrorCode.FENCED_LEADER_EPOCH) this.#fail(error)
      },
    )
  }

  async #checked(progress: AssignedPosition, offset: number, leader: CurrentLog['leader']) {
    const { topic, partition, topicId } = progress
    const replicasOf = (index: number) => this.#cluster.topic(topic)?.partitions[index]?.replicas ?? []
    const asked = await progress.askReference(this.#cluster, this.#reader)
    const position = { topic, partition, topicId, offset, history: progress.history, reference: asked }
    const { history, changes } = await this.#reader.check(position, { topicId, leader, replicasOf })
    const reference =
      asked === undefined ? progress.reference : { epoch: asked.losses.epoch, wasIntact: history.covers(0) }
    if (changes[0]?.kind !== 'diverged') return { history, reference }
    const { kind: _, ...move } = changes[0]
    const [start] =
      move.uncertainFrom === undefined ? [] : await findOffsets(this.#cluster, [{ topic, partition, at: 'beginning' }])
    return { history, reference, truncation: { topic, partition, ...move, ...(start && { logStart: start.offset }) } }
  }

  /** Pumps once for all the checks that one response has completed. */
  #pumpSoon(): void {
    if (this.#isPumpDue) return
    this.#isPumpDue = true
    this.#cluster.env.timers.soon(() => {
      this.#isPumpDue = false
      this.#pump()
    })
  }

  #reportIfRemoved(progress: AssignedPosition): void {
    const { topic, partition, consumed = 0 } = progress
    const info = this.#cluster.topic(topic)
    if (info === undefined || progress.isRemoved || partition < info.partitions.length) return
    if (progress.isReplacedBy(info.topicId)) {
      // The position stays, because only a leader can confirm the new topic, and the metadata may be stale.
      this.#moveInPoll(progress, () => {
        progress.isRemoved = true
        this.#options.onRecreation?.({ topic, partition, from: consumed, isRemoved: true })
      })
    } else if (progress.history !== undefined && hasLostRecords(info)) {
      // A rollback of the metadata has removed the partition. One that is added in its place begins no era.
      this.#moveInPoll(progress, () => {
        progress.restartIn(progress.topicId)
        progress.startAt(0)
        progress.isRemoved = true
        if (consumed > 0) this.#options.onTruncation?.({ topic, partition, from: consumed, to: 0 })
      })
    }
  }

  #fetch(node: NodeInfo, partitions: readonly AssignedPosition[]): void {
    this.#fetching.add(node.id)
    for (const progress of partitions) progress.fetching = true
    let waiting = partitions
    /** Ends this fetch. Returns false if it was already abandoned for another leader, or if the consumer is closed. */
    const end = (): boolean => {
      if (waiting.length === 0) return false
      waiting = []
      unwatch()
      this.#fetching.delete(node.id)
      for (const progress of partitions) progress.fetching = false
      return !this.#closed
    }
    const moved = (): void => {
      if (end()) this.#pump()
    }
    const answerMs = this.#options.fetchWaitMs
    const watched = { waiting: () => waiting, moved, answerMs }
    const unwatch = watchLeaders(this.#cluster, node, watched)
    const wanted = partitions.map((progress): Asked => {
      const { topic, partition, position = 0 } = progress
      const topicId = this.#cluster.topic(topic)?.topicId ?? ZERO_UUID
      const leaderEpoch = this.#cluster.leaderOf(topic, partition)?.epoch ?? -1
      return { topic, partition, progress, topicId, leaderEpoch, offset: position, takenIn: progress.topicId }
    })
    // A response ties a new position to its log, so the first one must not wait for records.
    const isFirst = partitions.some(({ history }) => history === undefined)
    const options = isFirst ? { ...this.#options, fetchBytesMin: 0 } : this.#options
    this.#reader.read({ node, lane: this.#lane }, wanted, options).then(
      (answers) => {
        if (end()) this.#take(wanted, answers)
      },
      (error: unknown) => {
        if (!end()) return
        if (!isTransient(error)) this.#fail(error)
        else this.#refresh(partitions)
      },
    )
  }

  #take(wanted: readonly Asked[], reads: readonly LogRead[]): void {
    const failed: AssignedPosition[] = []
    // A new epoch of partition 0 may invalidate what the topic's other partitions have returned.
    const isFenced = (read: LogRead): boolean =>
      read.kind === 'refused' && read.errorCode === ErrorCode.FENCED_LEADER_EPOCH
    const outdated = new Set(
      wanted.filter(({ partition }, i) => partition === 0 && isFenced(reads[i]!)).map(({ topic }) => topic),
    )
    for (const [i, { progress, topic, partition, topicId, offset: fromOffset }] of wanted.entries()) {
      const read = reads[i]!
      if (!this.#isAssigned(progress)) continue
      const awaitsMetadata =
        progress.reference !== undefined &&
        outdated.has(topic) &&
        this.#cluster.metadataAgeMs(topic) > FRESH_METADATA_MS
      if (read.kind === 'late' || awaitsMetadata) failed.push(progress)
      else if (read.kind === 'recreated') this.#restart(progress, topicId)
      else if (read.kind === 'out-of-range') this.#takeError(progress, ErrorCode.OFFSET_OUT_OF_RANGE, failed)
      else if (read.kind === 'refused') this.#takeError(progress, read.errorCode, failed)
      else {
        progress.adopt(this.#cluster, topicId)
        progress.highWatermark = read.fetched.highWatermark
        progress.lastStableOffset = read.fetched.lastStableOffset
        if (read.next === undefined) continue
        progress.position = read.next
        const batches = read.batches.map((bytes) => ({ topic, partition, bytes, fromOffset }))
        this.#arrived.push({ progress, batches, next: read.next })
      }
    }
    if (failed.length > 0) this.#refresh(failed)
    if (this.#arrived.length > 0) this.#wake?.()
    else this.#pump()
  }

  #restart(progress: AssignedPosition, topicId: string): void {
    const { topic, partition, consumed = 0, isRemoved } = progress
    this.#moveInPoll(progress, () => {
      progress.restartIn(topicId)
      if (!isRemoved) this.#options.onRecreation?.({ topic, partition, from: consumed, isRemoved })
    })
  }

  #takeError(progress: AssignedPosition, code: number, failed: AssignedPosition[]): void {
    const { onOutOfRange } = this.#options
    if (code === ErrorCode.OFFSET_OUT_OF_RANGE && onOutOfRange !== 'fail') {
      progress.from = onOutOfRange
      progress.leftAt = progress.position
      progress.position = undefined
    } else if (isRetriable(code) || code === ErrorCode.FENCED_LEADER_EPOCH) {
      if (code === ErrorCode.UNKNOWN_LEADER_EPOCH) this.#cluster.forgetLeader(progress.topic, progress.partition)
      failed.push(progress)
    } else {
      const where = `fetch of ${progress.topic}-${progress.partition} at ${progress.position}`
      this.#backOff([progress])
      this.#fail(new KafkaError(code, where))
    }
  }

  #resolve(partitions: readonly AssignedPosition[]): void {
    if (this.#resolving) return
    this.#resolving = true
    this.#positions(partitions).then(
      () => {
        this.#resolving = false
        this.#pump()
      },
      (error: unknown) => {
        this.#resolving = false
        this.#backOff(partitions)
        if (!isTransient(error) && !this.#closed) this.#fail(error)
      },
    )
  }

  async #positions(partitions: readonly AssignedPosition[]): Promise<void> {
    const byLookup: (TopicPartition & { at: 'beginning' | 'end' | { timestampMs: number } })[] = []
    for (const progress of partitions) {
      const { topic, partition, from } = progress
      if (typeof from === 'object' && 'offset' in from) progress.startAt(from.offset)
      else byLookup.push({ topic, partition, at: from })
    }
    if (byLookup.length === 0) return
    const { isolation, retryBackoffMs } = this.#options
    const found = await findOffsets(this.#cluster, byLookup, retryBackoffMs * 5, isolation)
    const past = found.filter(({ offset }) => offset < 0)
    const ends = await findOffsets(
      this.#cluster,
      past.map(({ topic, partition }) => ({ topic, partition, at: 'end' })),
      this.#cluster.requestTimeoutMs,
      isolation,
    )
    const offsets = new Map([...found, ...ends].map((f) => [clientPartitionKey(f), f.offset]))
    for (const progress of partitions) {
      const offset = offsets.get(clientPartitionKey(progress))
      if (offset === undefined) continue
      const { topic, partition, leftAt: from = offset } = progress
      progress.leftAt = undefined
      // A leader that has served the old position now ends before it, so its log was replaced.
      const isLost = offset < from && progress.history !== undefined
      if (!isLost) progress.startAt(offset)
      if (offset > from) this.#options.onSkip?.({ topic, partition, from, to: offset })
      if (!isLost) continue
      this.#moveInPoll(progress, () => {
        progress.startAt(offset)
        const doubt = progress.from === 'end' && offset > 0 ? { uncertainFrom: 0 } : {}
        this.#options.onTruncation?.({ topic, partition, from, to: offset, ...doubt })
      })
    }
  }

  #refresh(partitions: readonly AssignedPosition[]): void {
    this.#backOff(partitions)
    if (this.#refreshing) return
    this.#refreshing = true
    const topics = [...new Set(partitions.map(({ topic }) => topic))]
    this.#cluster.refresh(topics).then(
      () => (this.#refreshing = false),
      () => (this.#refreshing = false),
    )
  }
}
