// A coordinator partition's offsets in their three stages: appended by this coordinator, pending in a transaction, and
// committed.

import { NO_PRODUCER_ID } from '#foundation/records/batch-header.ts'
import type { TransactionEnd } from '#log/replicated-log/coordinator-partition.ts'
import { type CommittedOffsetEntry, CommittedOffsets } from './committed-offsets.ts'
import { LINKED_OFFSET_EPOCH, type OffsetEntry, type OffsetRecord } from './group-records.ts'
import { InFlightOffsets, partitionKey } from './in-flight-offsets.ts'
import { TransactionalOffsets } from './transactional-offsets.ts'

export class GroupOffsetStore {
  readonly committed = new CommittedOffsets()
  /** Offsets that are appended but not yet applied. Only the coordinator tracks these. */
  readonly inFlight = new InFlightOffsets()
  readonly #transactional = new TransactionalOffsets()

  /** The estimated memory of all stages. */
  get bytes(): number {
    return this.committed.bytes + this.inFlight.bytes + this.#transactional.bytes
  }

  /** How many open transactions have an offset for this partition in the log. */
  transactionCount(group: string, topic: string, partition: number): number {
    return this.#transactional.count(group, topic, partition)
  }

  apply(record: OffsetRecord, producerId: number): void {
    if (producerId !== NO_PRODUCER_ID) return this.#transactional.add(producerId, record)
    this.#transactional.supersede(record)
    this.committed.apply(record)
  }

  endTransaction({ producerId, committed }: TransactionEnd): void {
    for (const record of this.#transactional.end(producerId, committed)) {
      this.committed.apply(record)
    }
  }

  clear(): void {
    this.committed.clear()
    this.#transactional.clear()
  }

  groups(): Set<string> {
    return new Set([...this.committed.groups(), ...this.#transactional.groups()])
  }

  /** Whether the group has offsets in any stage. */
  hasGroup(group: string): boolean {
    return this.committed.has(group) || this.hasPending(group)
  }

  /** Whether the group has in-flight or transactional offsets, which may still commit. */
  hasPending(group: string): boolean {
    return this.inFlight.hasGroup(group) || this.#transactional.hasGroup(group)
  }

  /** The offset that was appended last, leaving out those of open transactions that are already applied. */
  appended(group: string, topic: string, partition: number): OffsetEntry | undefined {
    return this.inFlight.get(group, topic, partition)?.offset.entry ?? this.committed.get(group, topic, partition)
  }

  isPending(group: string, topic: string, partition: number): boolean {
    return this.inFlight.get(group, topic, partition) !== undefined || this.#transactional.has(group, topic, partition)
  }

  /** Whether an open transaction may change the committed offset (KIP-447). */
  isUnstable(group: string, topic: string, partition: number): boolean {
    return (
      (this.inFlight.get(group, topic, partition)?.transactionalCount ?? 0) > 0 ||
      this.#transactional.has(group, topic, partition)
    )
  }

  /**
   * Returns a predicate that is true if the offset committed in this cluster is ahead of the given offset, which a
   * cluster link wants to copy from another cluster. An offset that a link has copied has the leader epoch
   * `LINKED_OFFSET_EPOCH`.
   */
  localAheadTest(group: string): (topic: string, partition: number, offset: number) => boolean {
    const local = new Map<string, number>()
    for (const { topic, partition, entry } of this.latest(group)) {
      if (entry.leaderEpoch !== LINKED_OFFSET_EPOCH) local.set(partitionKey(topic, partition), entry.offset)
    }
    return (topic, partition, offset) => (local.get(partitionKey(topic, partition)) ?? -1) > offset
  }

  /**
   * The latest offset for each of the group's partitions, across all stages, optionally filtered by the topics in
   * `only`.
   */
  latest(group: string, only?: ReadonlySet<string>): Iterable<CommittedOffsetEntry> {
    const committed = this.committed.of(group, only)
    if (!this.hasPending(group)) return committed
    const latest = new Map<string, CommittedOffsetEntry>()
    for (const stage of [committed, this.#transactional.of(group), this.inFlight.of(group)]) {
      for (const offset of stage) {
        if (only?.has(offset.topic) === false) continue
        latest.set(partitionKey(offset.topic, offset.partition), offset)
      }
    }
    return latest.values()
  }
}

export function offsetTombstone(
  group: string,
  { topic, partition }: { readonly topic: string; readonly partition: number },
): OffsetRecord {
  return { type: 'offset', group, topic, partition, entry: null }
}
