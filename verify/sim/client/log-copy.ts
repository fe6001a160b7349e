// A copy of every batch that the partitions of a workload ever held, read with read_uncommitted before DeleteRecords may remove it. The
// checkers derive each record's fate from the markers in this copy, not from the broker's indexes.

import { deleteRecords } from '../../../src/protocol/messages/delete-records.ts'
import { type Client, nameOf, type SimTopicPartition } from './client.ts'
import { type Batch, fetchOnce, offsetOf } from './fetch.ts'

export class LogCopy {
  readonly place: SimTopicPartition
  readonly batches: Batch[] = []
  nextOffset = 0
  /** The highest offset that any DeleteRecords request has asked for. */
  trimmedBelow = 0

  constructor(place: SimTopicPartition) {
    this.place = place
  }

  /** Extends the copy with one fetch. */
  async follow(client: Client): Promise<void> {
    const from = this.nextOffset
    const fetched = await fetchOnce(client, this.place, { from, isolation: 'uncommitted' })
    if (fetched === 'trimmed') throw new Error(`${nameOf(this.place)}: ${from} is out of range`)
    if (fetched === undefined) return client.backOff()
    this.batches.push(...fetched.batches.filter(({ offset }) => offset >= this.nextOffset))
    this.nextOffset = Math.max(this.nextOffset, fetched.nextOffset)
  }

  async catchUp(client: Client): Promise<void> {
    const end = await offsetOf(client, this.place, 'end')
    while (this.nextOffset < end) await this.follow(client)
  }

  /** Sends one DeleteRecords, at most up to `limit`, and often into an open transaction or the middle of a batch. */
  async trim(client: Client, limit = Infinity): Promise<void> {
    const offset = Math.min(limit, this.nextOffset) - client.chance.pick([0, 0, 1, 5])
    if (offset <= this.trimmedBelow) return
    this.trimmedBelow = offset
    const { topic: name, partition: partitionIndex } = this.place
    const { outcome } = await client.call(deleteRecords, {
      to: this.place,
      version: 2,
      body: { topics: [{ name, partitions: [{ partitionIndex, offset }] }], timeoutMs: 500 },
      errorOf: ({ topics }) => topics[0]!.partitions[0]!.errorCode,
    })
    client.note(`DeleteRecords of ${nameOf(this.place)} below ${offset}: ${outcome}`)
    if (outcome === 'NONE') client.world.count('trims')
  }
}

export interface LoggedRecord {
  readonly offset: number
  readonly key: string
  readonly token: string
  readonly fate: 'commit' | 'abort' | 'open'
  /** The offset of the marker that ended its transaction; Infinity while that is open, and -1 without a transaction. */
  readonly endedAt: number
}

/** Returns each record with its transaction's outcome. A marker ends all earlier batches of its producer. */
export function withTransactionOutcomes(batches: readonly Batch[]): LoggedRecord[] {
  const nextMarker = new Map<number, Pick<LoggedRecord, 'fate' | 'endedAt'>>()
  return batches
    .toReversed()
    .flatMap(({ offset, producerId, isTransactional, marker, entries }) => {
      if (marker !== undefined) nextMarker.set(producerId, { fate: marker.outcome, endedAt: offset })
      const end = isTransactional
        ? (nextMarker.get(producerId) ?? ({ fate: 'open', endedAt: Infinity } as const))
        : ({ fate: 'commit', endedAt: -1 } as const)
      return entries.map((entry) => ({ ...entry, ...end })).toReversed()
    })
    .toReversed()
}
