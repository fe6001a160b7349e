// Counts the transaction markers and aborted records ahead of a group's offset, which the lag metrics subtract. The
// count comes from a local replica, or else from the leader. Every count is a lower bound, so lag is never understated.

import type { NodeId } from '#foundation/base/brand.ts'
import type { ScrapeYieldPoint } from '#foundation/base/metrics/registry.ts'
import { defineRpc } from '#log/peers/define-rpc.ts'
import { jsonBody } from '#log/peers/rpc-bodies.ts'
import type { RpcTransport } from '#log/peers/rpc.ts'
import { json } from '#foundation/protocol/json.ts'
import { logIdOf } from '#kafka/controller/metadata/metadata-image.ts'
import type { MetadataView } from '#kafka/controller/metadata/metadata-view.ts'
import type { Timers } from '#foundation/env/env.ts'
import { Measured } from '#foundation/env/measured.ts'
import { Turns } from '#foundation/env/turns.ts'
import type { Partition } from '#kafka/partition/partition.ts'
import { countSkippedOffsets, trailingSkippedOffsets } from '#kafka/partition/transactions/skipped.ts'
import type { RaftLogHost } from '#log/replicated-log/raft-log-host.ts'

export interface ReaderPosition {
  readonly topic: string
  readonly partition: number
  readonly offset: number
  readonly readCommitted: boolean
}

export interface LagExclusionCounterOptions {
  readonly timers: Timers
  readonly calls: RpcTransport
  readonly host: Pick<RaftLogHost, 'leaderOf'>
  readonly controller: Pick<MetadataView, 'image'>
  readonly partitions: { getById(topicId: string, index: number): Partition | undefined }
  /** Lists the groups' positions. An undefined item (`ScrapeYieldPoint`) is a chance to yield to the event loop. */
  readonly positions: () => Iterable<ReaderPosition | ScrapeYieldPoint>
}

const partitionQuery = json.object({
  topicId: json.string,
  partition: json.integer,
  readCommitted: json.boolean,
  offsets: json.array(json.number),
})

const partitionCounts = json.object({
  /**
   * The range of markers and aborted records at the log end (`trailingSkippedOffsets`). It also applies to offsets
   * committed after the count.
   */
  tail: json.tuple(json.number, json.number),
  logStart: json.number,
  /** Keyed by the consumer's offset. Counted from `logStart` if that is higher. */
  skipped: json.record(json.number),
})

type Query = json.Infer<typeof partitionQuery>
type Counts = json.Infer<typeof partitionCounts>

/**
 * The response has one entry for each query: null where the partition has no offsets to skip, or is not on the node.
 */
export const LAG_EXCLUSIONS_RPC = defineRpc({
  name: 'SKIPPED_OFFSETS',
  request: jsonBody(json.array(partitionQuery)),
  response: jsonBody(json.array(json.nullable(partitionCounts))),
})

const RESPONSE_MS_MAX = 1_000
const QUERIES_PER_CALL = 1_000
/**
 * The maximum number of exact counts per scrape and node, because each reads the log. Other consumers get only the
 * `tail` estimate.
 */
const READS_MAX = 200
/** The work that one position counts for when deciding whether to yield to the event loop. */
const STEPS_PER_POSITION = 0.1

export class LagExclusionCounter {
  readonly #options: LagExclusionCounterOptions
  readonly #counts: Measured<ReadonlyMap<string, Counts>>

  constructor(options: LagExclusionCounterOptions) {
    this.#options = options
    this.#counts = new Measured(options.timers, () => this.#measure())
    LAG_EXCLUSIONS_RPC.serve(options.calls, (queries) => this.#count(queries))
  }

  refresh(): Promise<void> {
    return this.#counts.refresh()
  }

  of(position: ReaderPosition): number {
    const counts = this.#countsOf(position)
    return counts === undefined ? 0 : skippedFrom(counts, position.offset)
  }

  /** Also counts the offsets below the log start offset, which a share group skips. */
  withDeleted(position: ReaderPosition): number {
    const counts = this.#countsOf(position)
    if (counts === undefined) return 0
    const from = Math.max(position.offset, counts.logStart)
    return from - position.offset + skippedFrom(counts, position.offset, from)
  }

  #countsOf({ topic, partition, readCommitted }: ReaderPosition): Counts | undefined {
    const topicId = this.#options.controller.image.topics.get(topic)?.id
    if (topicId === undefined) return undefined
    return this.#counts.value?.get(keyOf({ topicId, partition, readCommitted }))
  }

  async #measure(): Promise<ReadonlyMap<string, Counts>> {
    const found = new Map<string, Counts>()
    const known = this.#counts.value
    const asked = Array.from(await this.#queriesByNode(), async ([node, queries]) => {
      const results = await (node === 'local' ? this.#count(queries) : this.#ask(node, queries))
      for (const [i, query] of queries.entries()) {
        // If the node did not respond, keep the previous counts.
        const counts = i < results.length ? results[i] : known?.get(keyOf(query))
        if (counts) found.set(keyOf(query), counts)
      }
    })
    await Promise.all(asked)
    return found
  }

  /** Groups the queries by the node that can answer them. Leaderless partitions are under the key `undefined`. */
  async #queriesByNode(): Promise<ReadonlyMap<NodeId | 'local' | undefined, readonly Query[]>> {
    const { timers, host, controller, partitions, positions } = this.#options
    const turns = new Turns(timers)
    const queries = new Map<string, Query & { readonly offsets: number[] }>()
    const byNode = new Map<NodeId | 'local' | undefined, Query[]>()
    for (const position of positions()) {
      await turns.take(STEPS_PER_POSITION)
      const topic = position && controller.image.topics.get(position.topic)
      if (position === undefined || topic === undefined) continue
      const { partition, readCommitted, offset } = position
      const local = partitions.getById(topic.id, partition)
      if (local !== undefined && skipsNothing(local, [offset])) continue
      const fresh = { topicId: topic.id, partition, readCommitted, offsets: [] }
      const query = queries.get(keyOf(fresh)) ?? fresh
      query.offsets.push(offset)
      if (query !== fresh) continue
      queries.set(keyOf(query), query)
      const node = local === undefined ? host.leaderOf(logIdOf(topic, partition))?.nodeId : 'local'
      if (!byNode.has(node)) byNode.set(node, [])
      byNode.get(node)?.push(query)
    }
    return byNode
  }

  /** Returns fewer results than queries if the node stops responding. */
  async #ask(node: NodeId | undefined, queries: readonly Query[]): Promise<(Counts | null)[]> {
    const results: (Counts | null)[] = []
    if (node === undefined) return results
    for (let at = 0; at < queries.length; at += QUERIES_PER_CALL) {
      const request = queries.slice(at, at + QUERIES_PER_CALL)
      const response = await LAG_EXCLUSIONS_RPC.tryCall(this.#options.calls, node, request, RESPONSE_MS_MAX)
      if (response === undefined) break
      results.push(...response)
    }
    return results
  }

  async #count(queries: readonly Query[]): Promise<(Counts | null)[]> {
    const results: (Counts | null)[] = []
    let readsLeft = READS_MAX
    for await (const query of new Turns(this.#options.timers).each(queries)) {
      const partition = this.#options.partitions.getById(query.topicId, query.partition)
      if (partition === undefined || skipsNothing(partition, query.offsets)) {
        results.push(null)
        continue
      }
      const { readCommitted } = query
      const { logStart } = partition.log
      // The transaction index tracks a partition's transactions. It is unused if the log has never had one.
      if (partition.producers.state.transactionIndex.isUnused) {
        results.push({ tail: [0, 0], logStart, skipped: {} })
        continue
      }
      const tail: Counts['tail'] = readCommitted ? trailingSkippedOffsets(partition) : [0, 0]
      const recordsEnd = readCommitted ? tail[0] : partition.log.highWatermark
      const skipped: Record<number, number> = {}
      for (const offset of new Set(query.offsets)) {
        const from = Math.max(offset, logStart)
        if (from >= recordsEnd || readsLeft-- <= 0) continue
        skipped[offset] = await countSkippedOffsets(partition, from, readCommitted)
      }
      results.push({ tail, logStart, skipped })
    }
    return results
  }
}

function skipsNothing({ producers, log }: Partition, offsets: readonly number[]): boolean {
  return producers.state.transactionIndex.isUnused && offsets.every((offset) => offset >= log.logStart)
}

/**
 * Returns how many markers and aborted records lie ahead of `offset`. Those at the log end are counted from `tailFrom`.
 */
function skippedFrom({ tail: [from, to], skipped }: Counts, offset: number, tailFrom = offset): number {
  return Math.max(skipped[offset] ?? 0, to - Math.max(from, tailFrom))
}

function keyOf({ topicId, partition, readCommitted }: Omit<Query, 'offsets'>): string {
  return `${topicId} ${partition} ${readCommitted}`
}
