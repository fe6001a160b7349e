// Provides high watermarks for consumer lag metrics. A coordinator may have no replica of a partition that its groups
// consume, so it queries the leaders of such partitions, with one RPC per node.

import type { LogId, NodeId } from '#foundation/base/brand.ts'
import type { ScrapeYieldPoint } from '#foundation/base/metrics/registry.ts'
import type { MetadataView } from '#kafka/controller/metadata/metadata-view.ts'
import { logIdOf } from '#kafka/controller/metadata/metadata-image.ts'
import type { Timers } from '#foundation/env/env.ts'
import { Measured } from '#foundation/env/measured.ts'
import { defineRpc } from '#log/peers/define-rpc.ts'
import { jsonBody } from '#log/peers/rpc-bodies.ts'
import type { RpcTransport } from '#log/peers/rpc.ts'
import { json } from '#foundation/protocol/json.ts'
import type { RaftLogHost } from '#log/replicated-log/raft-log-host.ts'

export interface HighWatermarkCacheOptions {
  readonly timers: Timers
  readonly calls: RpcTransport
  readonly host: Pick<RaftLogHost, 'get' | 'leaderOf' | 'isUp'>
  readonly controller: Pick<MetadataView, 'image'>
  /** The topics whose high watermarks are needed. An undefined entry asks the reader to yield to the event loop. */
  readonly topics: () => Iterable<string | ScrapeYieldPoint>
}

const ANSWER_MS_MAX = 1_000

/** The response has one high watermark for each log, or null where the node is not the leader. */
export const HIGH_WATERMARKS_RPC = defineRpc({
  name: 'HIGH_WATERMARKS',
  request: jsonBody(json.array(json.logId)),
  response: jsonBody(json.array(json.nullable(json.integer))),
})

export class HighWatermarkCache {
  readonly #options: HighWatermarkCacheOptions
  /** The last reported high watermarks of partitions without a local replica. */
  readonly #elsewhere: Measured<ReadonlyMap<LogId, number>>

  constructor(options: HighWatermarkCacheOptions) {
    this.#options = options
    this.#elsewhere = new Measured(options.timers, () => this.#ask())
    HIGH_WATERMARKS_RPC.serve(options.calls, (ids) => ids.map((id) => this.#led(id) ?? null))
  }

  refresh(): Promise<void> {
    return this.#elsewhere.refresh()
  }

  /** Returns undefined if the partition does not exist or its leader has not responded. */
  of(topic: string, partition: number): number | undefined {
    const image = this.#options.controller.image.topics.get(topic)
    if (image === undefined) return undefined
    const id = logIdOf(image, partition)
    return this.#options.host.get(id)?.highWatermark ?? this.#elsewhere.value?.get(id)
  }

  #led(id: LogId): number | undefined {
    const log = this.#options.host.get(id)
    return log?.role.kind === 'leader' ? log.highWatermark : undefined
  }

  /** Queries the leaders. If a node does not respond, its previous values are kept. */
  async #ask(): Promise<ReadonlyMap<LogId, number>> {
    const known = this.#elsewhere.value
    const found = new Map<LogId, number>()
    const asked = [...(await this.#byLeader())].map(async ([leader, ids]) => {
      const ends = await HIGH_WATERMARKS_RPC.tryCall(this.#options.calls, leader, ids, ANSWER_MS_MAX)
      ids.forEach((id, i) => {
        const end = ends?.[i] ?? known?.get(id)
        if (end !== undefined) found.set(id, end)
      })
    })
    await Promise.all(asked)
    return found
  }

  async #byLeader(): Promise<ReadonlyMap<NodeId, readonly LogId[]>> {
    const { timers, host, controller, topics } = this.#options
    const byLeader = new Map<NodeId, LogId[]>()
    for (const name of topics()) {
      if (name === undefined) {
        await new Promise<void>((resolve) => {
          timers.soon(resolve)
        })
        continue
      }
      const topic = controller.image.topics.get(name)
      for (const { index } of topic?.partitions ?? []) {
        const id = logIdOf(topic!, index)
        const leader = host.get(id) === undefined ? host.leaderOf(id)?.nodeId : undefined
        if (leader === undefined) continue
        const ids = byLeader.get(leader)
        if (ids === undefined) byLeader.set(leader, [id])
        else ids.push(id)
      }
    }
    return byLeader
  }
}
