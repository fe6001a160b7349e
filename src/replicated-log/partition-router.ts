// A coordinator's shards on this node, one for each replica of a partition of its topic, and the way from a key (the name of a group) to
// the shard, or to the node, that answers for it.

import type { Logger } from '../env/env.ts'
import { ErrorCode, errorMessage } from '../protocol/error-codes.ts'
import type { ReplicatedLog } from './replicated-log.ts'

/** What the router must know of a shard. */
export interface RoutedPartition {
  /** 0 while this node answers for the shard, otherwise what clients are told. */
  readonly unavailable: ErrorCode
  close(): void
}

/** A shard that serves, or why there is none. */
export type Route<Shard> =
  | { readonly shard: Shard; readonly errorCode: typeof ErrorCode.NONE }
  | { readonly shard: undefined; readonly errorCode: ErrorCode }

/** For FindCoordinator: the partition whose leader coordinates. */
export interface FoundPartition {
  readonly errorCode: ErrorCode
  readonly errorMessage: string | null
  /** -1 on an error. */
  readonly partition: number
}

export interface PartitionRouterOptions<Shard> {
  readonly log: Logger
  readonly open: (log: ReplicatedLog) => Shard
  readonly topic: {
    /** With its article, for the node's own log. */
    readonly description: string
    /** Undefined while there is no such topic. */
    readonly partitionCount: () => number | undefined
    /** Resolves with 0 when the topic is there (or was created), otherwise with why it is not. */
    readonly create: () => Promise<ErrorCode>
    readonly partitionOf: (key: string, partitionCount: number) => number
  }
}

export class PartitionRouter<Shard extends RoutedPartition> {
  readonly #options: PartitionRouterOptions<Shard>
  readonly #shards = new Map<number, Shard>()
  #closed = false

  constructor(options: PartitionRouterOptions<Shard>) {
    this.#options = options
  }

  /** This node has a replica of the partition. */
  add(partition: number, log: ReplicatedLog): void {
    if (this.#closed || this.#shards.has(partition)) return
    this.#shards.set(partition, this.#options.open(log))
  }

  /** The replica is going away. */
  remove(partition: number): void {
    this.#shards.get(partition)?.close()
    this.#shards.delete(partition)
  }

  close(): void {
    this.#closed = true
    for (const shard of this.#shards.values()) shard.close()
    this.#shards.clear()
  }

  /** Whether they serve or not. */
  all(): Iterable<Shard> {
    return this.#shards.values()
  }

  /** Whether it serves or not. */
  at(partition: number): Shard | undefined {
    return this.#shards.get(partition)
  }

  route(key: string): Route<Shard> {
    const { topic } = this.#options
    const count = this.#closed ? undefined : topic.partitionCount()
    if (count === undefined) return noShard(ErrorCode.COORDINATOR_NOT_AVAILABLE)
    const shard = this.#shards.get(topic.partitionOf(key, count))
    if (shard === undefined) return noShard(ErrorCode.NOT_COORDINATOR)
    const { unavailable } = shard
    return unavailable === ErrorCode.NONE ? { shard, errorCode: ErrorCode.NONE } : noShard(unavailable)
  }

  /** Creates the topic when it is missing, and then answers COORDINATOR_NOT_AVAILABLE until it is there. */
  async find(key: string): Promise<FoundPartition> {
    const { log, topic } = this.#options
    if (topic.partitionCount() === undefined) {
      const error = await topic.create()
      if (error !== ErrorCode.NONE) log.warn(`${topic.description} was not created`, { error })
    }
    const count = topic.partitionCount()
    if (count !== undefined) {
      const partition = topic.partitionOf(key, count)
      return { errorCode: ErrorCode.NONE, errorMessage: null, partition }
    }
    const errorCode = ErrorCode.COORDINATOR_NOT_AVAILABLE
    return { errorCode, errorMessage: errorMessage(errorCode), partition: -1 }
  }
}

function noShard(errorCode: ErrorCode) {
  return { shard: undefined, errorCode }
}
