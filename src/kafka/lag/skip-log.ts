// What fetches reveal about the records that consumers never got. A *skip* is a fetch of deleted offsets. The same
// connection's next fetch shows where `auto.offset.reset` has sent that consumer.

import { shortenClientText } from '#kafka/groups/rebalance-log.ts'
import type { Fetcher } from '#kafka/partition/activity-observer.ts'
import type { ProbedBacklog } from './probe-rpc.ts'

const SKIPS_MAX = 8

type Resume = NonNullable<ProbedBacklog['resumes']>[number]

interface Restart {
  /** The deleted offset that the consumer asked for. */
  readonly from: number
  readonly start: number
  readonly clientId: string
  readonly groupId: string | undefined
  /** Set until the consumer fetches again. The watch must not keep a closed connection in memory. */
  connectionId: number | undefined
  offset: number | undefined
}

/** Numbers the connections, and remembers the group whose coordinator each one has looked for. */
export class FetcherRegistry {
  readonly #known = new WeakMap<object, { readonly id: number; groupId?: string | undefined; lookups: number }>()
  #count = 0

  of(connection: object): { readonly id: number; groupId?: string | undefined; lookups: number } {
    let known = this.#known.get(connection)
    if (known === undefined) this.#known.set(connection, (known = { id: this.#count++, lookups: 0 }))
    return known
  }

  /** A connection that has named several groups belongs to none. */
  noteLookup(connection: object, groupId: string): void {
    const known = this.of(connection)
    const id = shortenClientText(groupId)
    known.groupId = known.lookups++ === 0 || known.groupId === id ? id : undefined
  }
}

export class SkipLog {
  /** Ranges of deleted offsets, oldest first. */
  #skips: readonly (readonly [from: number, to: number])[] = []
  /** The end of the last range that was dropped from `#skips`. */
  #droppedEnd = 0
  #restarts: readonly Restart[] = []

  add(from: number, to: number): void {
    const others = this.#skips.filter(([start]) => start !== from)
    if (others.length === SKIPS_MAX) this.#droppedEnd = others[0]![1]
    this.#skips = [...others.slice(1 - SKIPS_MAX), [from, to]]
  }

  noteFetch(offset: number, logStart: number, fetcher: Fetcher, registry: FetcherRegistry): void {
    const isDeleted = offset < logStart
    if (!isDeleted && this.#restarts.every(({ connectionId }) => connectionId === undefined)) return
    const { id, groupId } = registry.of(fetcher.connection)
    const waiting = this.#restarts.find(({ connectionId }) => connectionId === id)
    if (waiting !== undefined && !isDeleted) [waiting.offset, waiting.connectionId] = [offset, undefined]
    if (!isDeleted) return
    const clientId = shortenClientText(fetcher.clientId)
    // The log start may have moved again before the consumer got there.
    const restart = { from: waiting?.from ?? offset, start: logStart, clientId, groupId, connectionId: id }
    const others = this.#restarts.filter((other) => other !== waiting)
    this.#restarts = [...others.slice(1 - SKIPS_MAX), { ...restart, offset: undefined }]
  }

  /** How many deleted offsets a consumer has skipped on its way between two offsets. */
  skippedBetween(previous: number, current: number): number {
    let skipped = 0
    let position = previous
    for (const [from, to] of this.#skips.toSorted(([a], [b]) => a - b)) {
      // `previous` is a record's offset, and the consumer may have asked for the marker before it.
      if (from < position - 1 || to <= position || to > current) continue
      skipped += to - Math.max(from, position)
      position = to
    }
    return skipped
  }

  /** Where the consumers went on that may have skipped on their way between two offsets. */
  resumesBetween(previous: number, current: number): Resume[] {
    return this.#restarts.flatMap(({ from, start, offset, clientId, groupId }) =>
      offset !== undefined && from >= previous - 1 && offset <= current ? [{ start, offset, clientId, groupId }] : [],
    )
  }

  hasDroppedSkips(from: number): boolean {
    return from < this.#droppedEnd
  }
}
