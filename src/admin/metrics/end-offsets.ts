// Where the committed records of partitions end, also of those that this node has no replica of: their leaders are asked, with
// one call for each node. For the lag of consumer groups, whose coordinator need not hold what they read.

import type { LogId, NodeId } from '../../base/brand.ts'
import type { Pause } from '../../base/metrics/registry.ts'
import type { MetadataView } from '../../controller/metadata/metadata-view.ts'
import { logIdOf } from '../../controller/metadata/metadata-image.ts'
import type { Timers } from '../../env/env.ts'
import { Measured } from '../../env/measured.ts'
import { CallError, type Rpc } from '../../peers/rpc.ts'
import { CallMethod } from '../../peers/methods.ts'
import type { RaftLogHost } from '../../replicated-log/raft-log-host.ts'

export interface EndOffsetsOptions {
  readonly timers: Timers
  readonly calls: Rpc
  readonly host: Pick<RaftLogHost, 'get' | 'leaderOf' | 'isUp'>
  readonly controller: Pick<MetadataView, 'image'>
  /** The topics that matter. */
  readonly topics: () => Iterable<string | Pause>
}

const ANSWER_MS_MAX = 1_000

export class EndOffsets {
  readonly #options: EndOffsetsOptions
  /** Of partitions without a replica here, as their leaders said last. */
  readonly #elsewhere: Measured<ReadonlyMap<LogId, number>>

  constructor(options: EndOffsetsOptions) {
    this.#options = options
    this.#elsewhere = new Measured(options.timers, () => this.#ask())
    options.calls.handle(CallMethod.HIGH_WATERMARKS, (_from, body) => {
      const ids = JSON.parse(new TextDecoder().decode(body)) as readonly LogId[]
      return Promise.resolve(encode(ids.map((id) => this.#led(id) ?? null)))
    })
  }

  refresh(): Promise<void> {
    return this.#elsewhere.refresh()
  }

  /** Undefined: there is no such partition, or its leader has not said. */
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

  /** What a node does not answer stays as it was. */
  async #ask(): Promise<ReadonlyMap<LogId, number>> {
    const known = this.#elsewhere.value
    const found = new Map<LogId, number>()
    const asked = [...(await this.#byLeader())].map(async ([leader, ids]) => {
      const ends = await this.#askNode(leader, ids)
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

  async #askNode(leader: NodeId, ids: readonly LogId[]): Promise<readonly (number | null)[] | undefined> {
    const { calls } = this.#options
    try {
      const answer = await calls.call(leader, CallMethod.HIGH_WATERMARKS, encode(ids), ANSWER_MS_MAX)
      return JSON.parse(new TextDecoder().decode(answer)) as readonly (number | null)[]
    } catch (error) {
      if (error instanceof CallError) return undefined
      throw error
    }
  }
}

const encode = (value: unknown): Uint8Array => new TextEncoder().encode(JSON.stringify(value))
