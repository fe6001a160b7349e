// The share partition states in one partition of `__share_group_state`, built by replaying its records.

import { type SharePartitionId, topicPartitionKey } from '../ports.ts'
import { mergeCancelled } from './cancelled-jobs.ts'
import { type DeliveryProgress, mergeTotals } from './share-state.ts'
import type { ShareSnapshot, ShareStateRecord } from './state-records.ts'

export interface StoredShareState {
  readonly id: SharePartitionId
  /** The latest snapshot with the updates since. */
  readonly state: ShareSnapshot
  /** The log offset of the latest snapshot. No earlier record of this share partition is needed. */
  readonly snapshotOffset: number
  readonly updateCount: number
}

export function applyShareStateRecord(
  stored: StoredShareState | undefined,
  record: ShareStateRecord,
  offset: number,
): StoredShareState | undefined {
  if (record.type === 'tombstone') return undefined
  if (record.type === 'snapshot') {
    return { id: record.id, state: record.value, snapshotOffset: offset, updateCount: 0 }
  }
  // Ignore an update whose snapshot was pruned. A later snapshot or a tombstone follows in the log.
  if (stored === undefined) return undefined
  const { leaderEpoch, deliveryCompleteCount, locks, ledger } = record.value
  const progress = progressAfter(stored.state, record.value)
  const state = { ...stored.state, ...progress, leaderEpoch, deliveryCompleteCount, locks, ...(ledger && { ledger }) }
  return { ...stored, state, updateCount: stored.updateCount + 1 }
}

export function progressAfter(
  state: ShareSnapshot,
  update: DeliveryProgress,
): Pick<ShareSnapshot, keyof DeliveryProgress> {
  const startOffset = Math.max(state.startOffset, update.startOffset)
  const stateBatches = state.stateBatches.merge(update.stateBatches, startOffset)
  return {
    startOffset,
    stateBatches,
    totals: mergeTotals(state.totals, update.totals),
    ...mergeCancelled(state, update),
  }
}

export class ShareStateTable {
  readonly #groups = new Map<string, Map<string, StoredShareState>>()
  #size = 0
  #batchBytes = 0

  /** The memory of all state batches, of the ledgers, and of the lists of cancelled jobs. */
  get batchBytes(): number {
    return this.#batchBytes
  }

  get size(): number {
    return this.#size
  }

  get(id: SharePartitionId): StoredShareState | undefined {
    return this.#groups.get(id.groupId)?.get(topicPartitionKey(id))
  }

  /** Passing undefined removes the share partition. */
  set(id: SharePartitionId, stored: StoredShareState | undefined): void {
    const group = this.#groups.get(id.groupId) ?? new Map<string, StoredShareState>()
    this.#size -= group.size
    this.#batchBytes += bytesOf(stored) - bytesOf(this.get(id))
    if (stored === undefined) group.delete(topicPartitionKey(id))
    else group.set(topicPartitionKey(id), stored)
    this.#size += group.size
    if (group.size === 0) this.#groups.delete(id.groupId)
    else this.#groups.set(id.groupId, group)
  }

  ofGroup(groupId: string): Iterable<StoredShareState> {
    return this.#groups.get(groupId)?.values() ?? []
  }

  *all(): Iterable<StoredShareState> {
    for (const group of this.#groups.values()) yield* group.values()
  }

  copy(): ShareStateTable {
    const copy = new ShareStateTable()
    for (const stored of this.all()) copy.set(stored.id, stored)
    return copy
  }
}

function bytesOf(stored: StoredShareState | undefined): number {
  if (stored === undefined) return 0
  const { stateBatches, ledger, cancelled } = stored.state
  return stateBatches.bytes + (ledger?.length ?? 0) + 8 * (cancelled?.offsets.length ?? 0)
}
