// What a node remembers of its replicas in order to explain lag: when records were appended, and which deleted offsets
// consumers have asked for. Followers remember too, so that the times survive a leader change.
//
// A replica reports only its first commit in each *reporting window* of a few seconds. One that gets no records has no
// state here, and no timer runs while no replica gets any.

import type { Env, Timer } from '#foundation/env/env.ts'
import { forEachInTurns } from '#foundation/env/turns.ts'
import { shortenClientText } from '#kafka/groups/rebalance-log.ts'
import type { Fetcher, PartitionActivityObserver } from '#kafka/partition/activity-observer.ts'
import type { Partition } from '#kafka/partition/partition.ts'
import type { ReplicatedLogHost } from '#log/replicated-log/replicated-log.ts'
import { AppendTimeline, SPAN_BYTES } from './append-timeline.ts'
import { FirstFetches } from './first-fetches.ts'
import { FetcherRegistry, SkipLog } from './skip-log.ts'

const WINDOW_MS = 5_000
/** For this long after it opens, a follower is assumed to copy old records. */
const CATCH_UP_MS = 10_000
/**
 * A topic is *active* for this long after an append. The group coordinators poll for active topics to decide whose lag
 * to sample, and this time covers several of their polls.
 */
const ACTIVE_MS = 35_000
/** Limits the remembered fetches of first records to about 1 MB. */
const READERS = { partitionsMax: 1_000, clientsMax: 4 }
/** The memory of a replica's state without its spans. */
const STATE_BYTES = 200
const SPANS_MIN = 4

interface ReplicaActivity {
  readonly timeline: AppendTimeline
  /** Records below this offset may have been produced long before this replica got them. */
  exactFrom: number
  skips: SkipLog | undefined
  lowestFetched: number
}

type Host = Pick<ReplicatedLogHost, 'nodeId' | 'inSync'>

export class PartitionActivity implements PartitionActivityObserver {
  readonly #env: Pick<Env, 'clock' | 'timers'>
  readonly #host: Host
  readonly #bytesMax: number
  readonly #startMs: number
  readonly #replicas = new Map<Partition, ReplicaActivity>()
  /** The time of the last append, by topic id. */
  readonly #activeTopics = new Map<string, number>()
  /** Who has fetched a replica's first record, oldest first. */
  readonly #readers = new Map<Partition, readonly (readonly [clientId: string, atMs: number])[]>()
  readonly #fetchers = new FetcherRegistry()
  readonly #firstFetches = new FirstFetches(this.#fetchers)
  /** The replicas that have reported in the current reporting window. */
  #grown: Partition[] = []
  #windowEndMs = 0
  #timer: Timer | undefined
  #spanBytes = 0

  constructor(env: Pick<Env, 'clock' | 'timers'>, host: Host, bytesMax: number) {
    this.#env = env
    this.#host = host
    this.#bytesMax = bytesMax
    this.#startMs = env.clock.monotonicMs()
  }

  get bytes(): number {
    return this.#spanBytes + this.#replicas.size * STATE_BYTES
  }

  onGrowth(partition: Partition, from: number): void {
    const nowMs = this.#env.clock.monotonicMs()
    if (this.#timer === undefined) {
      this.#windowEndMs = nowMs + WINDOW_MS
      this.#timer = this.#env.timers.after(WINDOW_MS, () => this.#endWindow())
    }
    this.#grown.push(partition)
    if (from === 0 && partition.isLeader) this.#firstFetches.watch(partition)
    this.#activeTopics.set(partition.topicId, nowMs)
    const replica = this.#stateOf(partition)
    if (this.#isCatchingUp(partition, nowMs)) replica.exactFrom = Infinity
    const last = Math.round(this.#secondsAt(Math.max(nowMs, this.#windowEndMs)))
    this.#spanBytes -= replica.timeline.bytes
    replica.timeline.add(from, Math.round(this.#secondsAt(nowMs)), last, this.#spansMax)
    this.#spanBytes += replica.timeline.bytes
  }

  onRestored(partition: Partition): void {
    this.#stateOf(partition).exactFrom = partition.log.logEnd.offset
  }

  onSkipped(partition: Partition, from: number, to: number): void {
    if (from >= 0) (this.#stateOf(partition).skips ??= new SkipLog()).add(from, to)
  }

  onFetch(partition: Partition, offset: number, fetcher: Fetcher): void {
    if (offset < 0 || partition.isClosed) return
    const { logStart } = partition.log
    const replica = offset < logStart ? this.#stateOf(partition) : this.#replicas.get(partition)
    if (replica === undefined) return
    if (offset < logStart) replica.skips ??= new SkipLog()
    else if (offset < replica.lowestFetched) replica.lowestFetched = offset
    if (offset >= logStart) this.#firstFetches.note(partition, offset, fetcher)
    replica.skips?.noteFetch(offset, logStart, fetcher, this.#fetchers)
  }

  onGroupLookup(connection: Fetcher['connection'], groupId: string): void {
    this.#fetchers.noteLookup(connection, groupId)
  }

  onReadFromStart(partition: Partition, clientId: string): void {
    const reader = shortenClientText(clientId)
    const others = this.#readers.get(partition)?.filter(([other]) => other !== reader) ?? []
    this.#readers.delete(partition)
    this.#readers.set(partition, [...others.slice(1 - READERS.clientsMax), [reader, this.#env.clock.monotonicMs()]])
    if (this.#readers.size > READERS.partitionsMax) this.#readers.delete(this.#readers.keys().next().value!)
  }

  onClosed(partition: Partition): void {
    this.#firstFetches.forget(partition)
    this.#readers.delete(partition)
    this.#spanBytes -= this.#replicas.get(partition)?.timeline.bytes ?? 0
    this.#replicas.delete(partition)
  }

  /** How long ago the record was appended. An inexact time is a lower bound. */
  waitOf(partition: Partition, offset: number): { readonly waitMs: number; readonly isExact: boolean } {
    const nowMs = this.#env.clock.monotonicMs()
    const replica = this.#replicas.get(partition)
    const age = replica?.timeline.ageOf(offset, this.#secondsAt(nowMs))
    if (!replica || !age) return { waitMs: Math.round(nowMs - partition.openedAtMs), isExact: false }
    return { waitMs: Math.round(age.seconds * 1000), isExact: age.isExact && offset >= replica.exactFrom }
  }

  skipsOf(partition: Partition): SkipLog | undefined {
    return this.#replicas.get(partition)?.skips
  }

  lowestFetchedOf(partition: Partition): number | undefined {
    const offset = this.#replicas.get(partition)?.lowestFetched
    return offset === Infinity ? undefined : offset
  }

  firstFetchesOf(partition: Partition): ReturnType<FirstFetches['of']> {
    return this.#firstFetches.of(partition)
  }

  readersFromStart(partition: Partition): [clientId: string, agoMs: number][] | undefined {
    const nowMs = this.#env.clock.monotonicMs()
    return this.#readers.get(partition)?.map(([clientId, atMs]) => [clientId, Math.round(nowMs - atMs)])
  }

  activeTopicIds(): string[] {
    this.#forgetInactiveTopics()
    return [...this.#activeTopics.keys()]
  }

  close(): void {
    this.#timer?.cancel()
  }

  #endWindow(): void {
    const grown = this.#grown
    this.#grown = []
    this.#timer = undefined
    forEachInTurns(this.#env, grown, (partition) => {
      const replica = this.#replicas.get(partition)
      if (replica === undefined) return
      if (replica.exactFrom === Infinity) replica.exactFrom = partition.log.highWatermark
      partition.reportNextGrowth()
    })
    this.#forgetInactiveTopics()
    if (this.bytes <= this.#bytesMax) return
    // More replicas share the memory now, so the idle ones must give some back.
    forEachInTurns(this.#env, this.#replicas.values(), ({ timeline }) => {
      const before = timeline.bytes
      if (before > this.#spansMax * SPAN_BYTES) timeline.shrink(this.#secondsAt(this.#windowEndMs), this.#spansMax)
      this.#spanBytes += timeline.bytes - before
    })
  }

  #forgetInactiveTopics(): void {
    const sinceMs = this.#env.clock.monotonicMs() - ACTIVE_MS
    for (const [topicId, atMs] of this.#activeTopics) if (atMs < sinceMs) this.#activeTopics.delete(topicId)
  }

  #isCatchingUp({ isLeader, openedAtMs, log }: Partition, nowMs: number): boolean {
    if (isLeader) return false
    return nowMs - openedAtMs < CATCH_UP_MS || this.#host.inSync(log.id, [this.#host.nodeId]).length === 0
  }

  #stateOf(partition: Partition): ReplicaActivity {
    return this.#replicas.getOrInsertComputed(partition, () => ({
      timeline: new AppendTimeline(),
      exactFrom: 0,
      skips: undefined,
      lowestFetched: Infinity,
    }))
  }

  get #spansMax(): number {
    return Math.max(SPANS_MIN, Math.floor((this.#bytesMax / this.#replicas.size - STATE_BYTES) / SPAN_BYTES))
  }

  #secondsAt(monotonicMs: number): number {
    return (monotonicMs - this.#startMs) / 1000
  }
}
