// The share partitions loaded on this node, which leads their topic partitions. Each stays in memory while a session uses it or its
// dead letters are pending.

import { getOrInsert } from '../../base/get-or-insert.ts'
import { type SharePartitionId, sharePartitionKey, type ShareSourceReplica } from '../ports.ts'
import { SharePartition, type SharePartitionContext } from './share-partition.ts'

export class SharePartitions {
  readonly #context: SharePartitionContext
  readonly #all = new Map<string, SharePartition>()

  constructor(context: Omit<SharePartitionContext, 'onClosed'>) {
    this.#context = { ...context, onClosed: ({ id }) => this.#all.delete(sharePartitionKey(id)) }
  }

  all(): Iterable<SharePartition> {
    return this.#all.values()
  }

  get(id: SharePartitionId): SharePartition | undefined {
    const partition = this.#all.get(sharePartitionKey(id))
    return partition?.isOpen === true ? partition : undefined
  }

  /** Returns undefined unless this node leads the partition. The caller must attach a session to the result, or load it. */
  open(id: SharePartitionId, source: ShareSourceReplica): SharePartition | undefined {
    const { leaderEpoch } = source
    if (leaderEpoch === undefined) return undefined
    const key = sharePartitionKey(id)
    this.#closeIfDeposed(key)
    return getOrInsert(this.#all, key, () => new SharePartition(id, source, leaderEpoch, this.#context))
  }

  resumeDeadLetters(id: SharePartitionId, source: ShareSourceReplica): void {
    this.open(id, source)?.load()
  }

  close(): void {
    for (const partition of [...this.#all.values()]) partition.close()
  }

  #closeIfDeposed(key: string): void {
    const known = this.#all.get(key)
    if (known?.isOpen === false) known.close()
  }
}
