// Holds a coordinator's partitions on this node, one for each local replica of its topic, and routes a key (such as a
// group id) to the partition or node that coordinates it.

import type { Logger } from '#foundation/env/env.ts'
import { ErrorCode, errorMessage } from '#foundation/protocol/error-codes.ts'
import type { ReplicatedLog } from './replicated-log.ts'

/** What the router needs from a coordinator partition. */
export interface RoutableCoordinatorPartition {
  /** NONE while this node serves the partition, otherwise the error code for clients. */
  readonly unavailable: ErrorCode
  close(): void
}

export type CoordinatorRoute<Routed> =
  | { readonly coordinatorPartition: Routed; readonly errorCode: typeof ErrorCode.NONE }
  | { readonly coordinatorPartition: undefined; readonly errorCode: ErrorCode }

/** The result for FindCoordinator: the partition whose leader is the key's coordinator. */
export interface CoordinatorLookup {
  readonly errorCode: ErrorCode
  readonly errorMessage: string | null
  /** -1 on an error. */
  readonly partition: number
}

export interface CoordinatorRouterOptions<Routed> {
  readonly log: Logger
  readonly open: (log: ReplicatedLog) => Routed
  readonly topic: {
    /** Names the topic in log messages, including the article ("the …"). */
    readonly description: string
    /** Returns undefined while the topic does not exist. */
    readonly partitionCount: () => number | undefined
    /**
     * Resolves with NONE if the topic exists or was created, with COORDINATOR_NOT_AVAILABLE without a controller, or
     * with the refusal.
     */
    readonly create: () => Promise<ErrorCode>
    readonly partitionOf: (key: string, partitionCount: number) => number
  }
}

export class CoordinatorRouter<Routed extends RoutableCoordinatorPartition> {
  readonly #options: CoordinatorRouterOptions<Routed>
  readonly #partitions = new Map<number, Routed>()
  #closed = false

  constructor(options: CoordinatorRouterOptions<Routed>) {
    this.#options = options
  }

  add(partition: number, log: ReplicatedLog): void {
    if (this.#closed || this.#partitions.has(partition)) return
    this.#partitions.set(partition, this.#options.open(log))
  }

  /** Closes the partition because its local replica is being removed. */
  remove(partition: number): void {
    this.#partitions.get(partition)?.close()
    this.#partitions.delete(partition)
  }

  close(): void {
    this.#closed = true
    for (const routed of this.#partitions.values()) routed.close()
    this.#partitions.clear()
  }

  /** Returns all local partitions, whether or not they are serving. */
  all(): Iterable<Routed> {
    return this.#partitions.values()
  }

  /** Returns the local partition with this index, whether or not it is serving. */
  at(partition: number): Routed | undefined {
    return this.#partitions.get(partition)
  }

  route(key: string): CoordinatorRoute<Routed> {
    const { topic } = this.#options
    const count = this.#closed ? undefined : topic.partitionCount()
    if (count === undefined) return noRoute(ErrorCode.COORDINATOR_NOT_AVAILABLE)
    const routed = this.#partitions.get(topic.partitionOf(key, count))
    if (routed === undefined) return noRoute(ErrorCode.NOT_COORDINATOR)
    const { unavailable } = routed
    return unavailable === ErrorCode.NONE
      ? { coordinatorPartition: routed, errorCode: ErrorCode.NONE }
      : noRoute(unavailable)
  }

  /**
   * Finds the key's partition. Creates the topic if it is missing, and returns COORDINATOR_NOT_AVAILABLE until it
   * exists.
   */
  async find(key: string): Promise<CoordinatorLookup> {
    const { log, topic } = this.#options
    if (topic.partitionCount() === undefined) {
      const error = await topic.create()
      const isRefused = error !== ErrorCode.NONE && error !== ErrorCode.COORDINATOR_NOT_AVAILABLE
      if (isRefused) log.warn(`${topic.description} was not created`, { error })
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

function noRoute(errorCode: ErrorCode) {
  return { coordinatorPartition: undefined, errorCode }
}
