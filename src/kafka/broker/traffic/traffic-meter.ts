// Counts what this node accepts from producers and sends to consumers, by partition and by client (decision 0200).
// Replication does not pass through here. A request with many batches reads the current slot (`rate-counter.ts`) only
// once.

import { flowTableBytesMaxOf } from '#foundation/base/memory-budget.ts'
import { RateCounter, rateSlotAt } from '#foundation/base/metrics/rate-counter.ts'
import type { Clock } from '#foundation/env/env.ts'
import { countDataRecords } from '#foundation/records/count-records.ts'
import { isRelayed } from '#foundation/security/acls/authorizer.ts'
import { isNodePrincipal } from '#foundation/security/identity/principal.ts'
import type { Partition } from '#kafka/partition/partition.ts'
import { FlowTable, type TrafficClient } from './flow-table.ts'

/** A node's own requests serve HTTP callers, whom the HTTP API counts under their own principals. */
const isListed = (client: TrafficClient | undefined): client is TrafficClient =>
  client !== undefined && !isNodePrincipal(client.principal) && !isRelayed(client)

export class TrafficMeter {
  readonly producers: FlowTable
  readonly consumers: FlowTable
  readonly #clock: Clock

  constructor(clock: Clock, memoryBudgetBytes: number) {
    this.#clock = clock
    this.producers = new FlowTable(clock, flowTableBytesMaxOf(memoryBudgetBytes))
    this.consumers = new FlowTable(clock, flowTableBytesMaxOf(memoryBudgetBytes))
  }

  currentSlot(): number {
    return rateSlotAt(this.#clock.monotonicMs())
  }

  /** Call it for accepted batches. There is no client if the node wrote them itself, as it does with dead letters. */
  countProduced(partition: Partition, batches: Uint8Array, client?: TrafficClient, slot = this.currentSlot()): void {
    const records = countDataRecords(batches)
    partition.producedRate ??= new RateCounter()
    partition.producedRate.add(slot, batches.length, records)
    if (isListed(client)) this.producers.add(client, partition.topic, slot, batches.length, records)
  }

  countFetched(
    partition: Partition,
    bytes: number,
    records: number,
    client?: TrafficClient,
    slot = this.currentSlot(),
  ): void {
    partition.fetchedRate ??= new RateCounter()
    partition.fetchedRate.add(slot, bytes, records)
    if (isListed(client)) this.consumers.add(client, partition.topic, slot, bytes, records)
  }
}
