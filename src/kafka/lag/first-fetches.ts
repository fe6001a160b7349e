// Where each connection began to read the new partitions that this node leads. The lowest offset of all fetches would
// not do: a backup or another group that reads from the first record would hide a group that starts late.

import { shortenClientText } from '#kafka/groups/rebalance-log.ts'
import type { Fetcher } from '#kafka/partition/activity-observer.ts'
import type { ProbedBacklog } from './probe-rpc.ts'
import type { FetcherRegistry } from './skip-log.ts'

/** An entry is a partition or one of its connections. All of them take about 2 MB at most. */
export const FIRST_FETCHES = { connectionsMax: 64, entriesMax: 5_000 }

type FirstFetch = NonNullable<ProbedBacklog['firstFetches']>[number]

/** A partition's list is complete or absent, because a missing fetch would pass another consumer's off as the group's. */
export class FirstFetches {
  /** By partition, oldest first, and then by the connection's number. */
  readonly #partitions = new Map<object, Map<number, FirstFetch>>()
  readonly #registry: FetcherRegistry
  #entries = 0

  constructor(registry: FetcherRegistry) {
    this.#registry = registry
  }

  /** Call before anyone can have fetched the partition's first record. */
  watch(partition: object): void {
    if (this.#partitions.has(partition)) return
    this.#partitions.set(partition, new Map())
    this.#countEntry()
  }

  note(partition: object, offset: number, { clientId, connection }: Fetcher): void {
    const fetches = this.#partitions.get(partition)
    if (fetches === undefined) return
    const { id, groupId } = this.#registry.of(connection)
    const known = fetches.get(id)
    // A consumer that seeks back has not skipped those records.
    if (known !== undefined && known.offset <= offset) return
    fetches.set(id, { offset, clientId: shortenClientText(clientId), groupId })
    if (known === undefined) this.#countEntry()
    if (fetches.size > FIRST_FETCHES.connectionsMax) this.forget(partition)
  }

  of(partition: object): FirstFetch[] | undefined {
    const fetches = this.#partitions.get(partition)
    return fetches && [...fetches.values()]
  }

  forget(partition: object): void {
    const fetches = this.#partitions.get(partition)
    if (fetches !== undefined) this.#entries -= 1 + fetches.size
    this.#partitions.delete(partition)
  }

  #countEntry(): void {
    if (++this.#entries > FIRST_FETCHES.entriesMax) this.forget(this.#partitions.keys().next().value!)
  }
}
