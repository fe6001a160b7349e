// Reads all partitions of a cluster, each from where it is led, wherever that moves.

import type { Cluster, ClusterInfo, NodeInfo, TopicInfo } from '../client/cluster.ts'
import type { Logger, Timer } from '../env/env.ts'
import { QuietLog } from '../env/quiet-log.ts'
import { ErrorCode } from '../protocol/error-codes.ts'
import { placeKey } from '../client/consumer/fetch-session.ts'
import { type Followed, NodeReader, type ReaderHost } from './node-reader.ts'

/** Until it is looked again who leads what nobody was known to lead. */
const LOOK_MS = 200
/** An election takes less. */
const WAIT_MS = 10_000
const LOG_INTERVAL_MS = 60_000
/** Of topics asked for by name; more are asked for with all others. */
const NAMES_MAX = 500

type FollowerOptions<P extends Followed> = Omit<ReaderHost<P>, 'quietLog' | 'lost'> & { readonly log: Logger }

export class ClusterFollower<P extends Followed> {
  readonly #cluster: Cluster
  readonly #host: ReaderHost<P>
  readonly #partitions = new Map<string, P>()
  readonly #readers = new Map<number, NodeReader<P>>()
  #leaderless = new Set<P>()
  readonly #quietLog: QuietLog
  /** Since when there has always been a partition without a leader. */
  #waitSinceMs: number | undefined
  #look: Timer | undefined
  #isLooking = false
  #isClosed = false

  constructor(options: FollowerOptions<P>) {
    this.#cluster = options.cluster
    const { clock } = options.cluster.env
    this.#quietLog = new QuietLog({ clock, log: options.log, intervalMs: LOG_INTERVAL_MS })
    this.#host = { ...options, quietLog: this.#quietLog, lost: (partitions) => this.#lost(partitions, LOOK_MS) }
  }

  /** By `placeKey`. */
  get partitions(): ReadonlyMap<string, P> {
    return this.#partitions
  }

  add(partition: P): void {
    this.#partitions.set(placeKey(partition), partition)
    this.#lost([partition], 0)
  }

  remove(partition: P): void {
    const key = placeKey(partition)
    if (this.#partitions.get(key) !== partition) return
    this.#partitions.delete(key)
    this.#leaderless.delete(partition)
    for (const reader of this.#readers.values()) reader.drop(partition)
  }

  close(): void {
    this.#isClosed = true
    this.#look?.cancel()
    for (const reader of this.#readers.values()) reader.close()
  }

  #lost(partitions: readonly P[], lookInMs: number): void {
    for (const partition of partitions) {
      if (this.#partitions.get(placeKey(partition)) === partition) this.#leaderless.add(partition)
    }
    this.#lookSoon(lookInMs)
  }

  #lookSoon(delayMs: number): void {
    if (this.#leaderless.size === 0 || this.#isLooking || this.#isClosed) return
    this.#isLooking = true
    this.#look = this.#cluster.env.timers.after(delayMs, () => {
      const names = [...new Set([...this.#leaderless].map(({ topic }) => topic))]
      const looked = (found?: ClusterInfo): void => {
        this.#isLooking = false
        if (this.#isClosed) return
        this.#checkRights(found?.topics ?? [])
        this.#assign()
        this.#sayWhoWaits()
        this.#lookSoon(LOOK_MS)
      }
      // Where nobody answers, nobody is known to lead.
      this.#cluster.refresh(names.length > NAMES_MAX ? 'all' : names).then(looked, () => looked())
    })
  }

  #checkRights(topics: readonly TopicInfo[]): void {
    for (const { name, errorCode } of topics) {
      if (errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED) this.#host.unauthorized(name)
    }
  }

  #sayWhoWaits(): void {
    const waiting = [...this.#leaderless].filter(({ waitingFor }) => waitingFor === undefined)
    const [first] = waiting
    const nowMs = this.#cluster.env.clock.monotonicMs()
    if (first === undefined) this.#waitSinceMs = undefined
    else if (nowMs - (this.#waitSinceMs ??= nowMs) >= WAIT_MS) {
      const partitions = waiting.length
      this.#quietLog.warn(`the ${this.#host.job} is waiting for partitions that have no leader`, {
        partitions,
        first: first.name,
      })
    }
  }

  #assign(): void {
    for (const partition of this.#leaderless) {
      // Another topic may have the name by now.
      if (this.#cluster.topic(partition.topic)?.topicId !== partition.topicId) continue
      const leader = this.#cluster.leaderOf(partition.topic, partition.partition)
      if (leader === undefined) continue
      this.#leaderless.delete(partition)
      this.#readerOf(leader.node).leads(partition, leader.epoch)
    }
  }

  /** Of a node that has another address since it started anew, a new one. */
  #readerOf(node: NodeInfo): NodeReader<P> {
    const known = this.#readers.get(node.id)
    if (known?.isAt(node) === true) return known
    known?.close()
    const reader = new NodeReader(this.#host, node)
    this.#readers.set(node.id, reader)
    return reader
  }
}
