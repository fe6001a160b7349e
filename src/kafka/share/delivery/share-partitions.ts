// The share partitions loaded on this node, which leads their topic partitions. Each stays in memory while a session
// uses it, a record is locked, or its dead letters are pending.

import {
  SHARE_NOT_LEADER,
  SHARE_SUCCESS,
  type ShareErrorStatus,
  type SharePartitionId,
  sharePartitionKey,
  type ShareSourceReplica,
} from '../ports.ts'
import { SharePartition } from './share-partition.ts'
import type { SharePartitionContext } from './share-partition-types.ts'

export class SharePartitions {
  readonly #context: SharePartitionContext
  readonly #all = new Map<string, SharePartition>()
  /** The last writes of closed share partitions that are still in progress. */
  readonly #lastWrites = new Map<string, Promise<unknown>>()
  #isClosed = false

  constructor(context: Omit<SharePartitionContext, 'onClosed'>) {
    this.#context = { ...context, onClosed: ({ id }, lastWrite) => this.#onClosed(sharePartitionKey(id), lastWrite) }
  }

  all(): Iterable<SharePartition> {
    return this.#all.values()
  }

  get(id: SharePartitionId): SharePartition | undefined {
    const partition = this.#all.get(sharePartitionKey(id))
    return partition?.isOpen === true ? partition : undefined
  }

  /**
   * Returns undefined unless this node leads the partition. The caller must attach a session to the result, or load it.
   */
  open(id: SharePartitionId, source: ShareSourceReplica): SharePartition | undefined {
    const { leaderEpoch } = source
    if (leaderEpoch === undefined || this.#isClosed) return undefined
    const key = sharePartitionKey(id)
    this.#closeIfDeposed(key)
    return this.#all.getOrInsertComputed(key, () => new SharePartition(id, source, leaderEpoch, this.#context))
  }

  /** Loads the share partition, so that it writes its pending dead letters even if no consumer fetches from it. */
  resumeDeadLetters(id: SharePartitionId, source: ShareSourceReplica): void {
    this.open(id, source)?.load()
  }

  /** Runs `use` once the state is loaded. Returns an error if loading fails, or this node is not the leader. */
  async withState(
    id: SharePartitionId,
    use: (partition: SharePartition) => ShareErrorStatus | Promise<ShareErrorStatus>,
  ): Promise<ShareErrorStatus> {
    const source = this.#context.cluster.source(id)
    const partition = source && this.open(id, source)
    return partition?.withState(() => use(partition)) ?? SHARE_NOT_LEADER
  }

  /**
   * Makes the share partition report its locks to the coordinator of the group's rate and concurrency limits. It is
   * loaded if necessary, because locks from an earlier leader count too.
   */
  reportLimits(id: SharePartitionId): void {
    void this.withState(id, (partition) => {
      partition.openGate().reportSoon()
      return SHARE_SUCCESS
    })
  }

  /** Closes the share partition if it is older than `leaderEpoch`, and waits for its last write. */
  async handOver(id: SharePartitionId, leaderEpoch: number): Promise<void> {
    const key = sharePartitionKey(id)
    const known = this.#all.get(key)
    if (known !== undefined && known.leaderEpoch < leaderEpoch) known.close()
    await this.#lastWrites.get(key)
  }

  /** Closes all share partitions for good. Resolves after their last writes. */
  async close(): Promise<void> {
    this.#isClosed = true
    for (const partition of [...this.#all.values()]) partition.close()
    await Promise.all(this.#lastWrites.values())
  }

  #onClosed(key: string, lastWrite: Promise<unknown> | undefined): void {
    this.#all.delete(key)
    if (lastWrite === undefined) return
    const writes: Promise<void> = Promise.all([this.#lastWrites.get(key), lastWrite]).then(() => {
      if (this.#lastWrites.get(key) === writes) this.#lastWrites.delete(key)
    })
    this.#lastWrites.set(key, writes)
  }

  #closeIfDeposed(key: string): void {
    const known = this.#all.get(key)
    if (known?.isOpen === false) known.close()
  }
}
