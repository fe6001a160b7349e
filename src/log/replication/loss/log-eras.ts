// Tells a node which logs of the cluster have lost committed records, and from which offset, so that consumer positions
// can be corrected (law R17 in docs/laws.md).
//
// Leaders announce their epochs in heartbeats, so even a node without a replica notices a new era. It then asks the
// leader for the loss offsets.

import type { LeaderEpoch, LogId, NodeId } from '#foundation/base/brand.ts'
import { epochEraOf, type Era, eraOf, type EraStart } from '#foundation/base/era.ts'
import { defineRpc } from '#log/peers/define-rpc.ts'
import { jsonBody } from '#log/peers/rpc-bodies.ts'
import type { RpcTransport } from '#log/peers/rpc.ts'
import { json } from '#foundation/protocol/json.ts'

const ANSWER_MS_MAX = 2_000

/** A log as its leader reports it, after confirming its leadership with ReadIndex. */
export interface LogEras {
  readonly eraStarts: readonly EraStart[]
  readonly logStart: number
  readonly logEnd: number
}

/** An era `isTracked` if coordinators store the era with every consumer position during it. */
const logEras: json.Type<LogEras> = json.object({
  eraStarts: json.array(
    json.object({
      era: json.integer,
      isTracked: json.boolean,
      startOffset: json.number,
      isLossless: json.optional(json.boolean),
      seemsLossless: json.optional(json.boolean),
      previousEpoch: json.optional(json.integer),
    }),
  ),
  logStart: json.number,
  logEnd: json.number,
})

/** The response has one entry for each log, which is null unless the node is its confirmed leader. */
export const LOG_ERAS_RPC = defineRpc({
  name: 'LOG_ERAS',
  request: jsonBody(json.array(json.logId)),
  response: jsonBody(json.array(json.nullable(logEras))),
})

export interface KnownEra extends Era {
  /** The first epoch of the era that this node has seen. */
  readonly epoch: LeaderEpoch
}

/** The eras of all logs of the cluster that this node has learned of. */
export class KnownEras {
  /** Only the logs beyond era 0 have an entry, so it grows with accepted losses alone. */
  readonly #eras = new Map<LogId, KnownEra>()
  readonly #listeners = new Set<() => void>()

  get isEmpty(): boolean {
    return this.#eras.size === 0
  }

  /** Undefined unless the log is known to have lost records. */
  of(id: LogId): KnownEra | undefined {
    return this.#eras.get(id)
  }

  notice(id: LogId, epoch: LeaderEpoch): void {
    const era = epochEraOf(epoch)
    if (era === 0 || era <= (this.#eras.get(id)?.era ?? 0)) return
    this.#eras.set(id, { ...eraOf(epoch), epoch })
    for (const listener of this.#listeners) listener()
  }

  /**
   * Returns a function that removes the listener. The listener runs inside replication, so it must only schedule work.
   */
  onNewEra(listener: () => void): () => void {
    this.#listeners.add(listener)
    return () => this.#listeners.delete(listener)
  }
}

export interface LogEraReaderOptions {
  readonly nodeId: NodeId
  readonly calls: RpcTransport
  readonly leaderOf: (id: LogId) => NodeId | undefined
  /** Resolves with null unless this node is the log's confirmed leader. */
  readonly readLocal: (id: LogId) => Promise<LogEras | null>
}

export class LogEraReader {
  readonly #options: LogEraReaderOptions

  constructor(options: LogEraReaderOptions) {
    this.#options = options
    LOG_ERAS_RPC.serve(options.calls, (ids) => Promise.all(ids.map(options.readLocal)))
  }

  /** Sends one call to each leader. A log whose leader does not respond has no entry. */
  async read(ids: Iterable<LogId>): Promise<ReadonlyMap<LogId, LogEras>> {
    const found = new Map<LogId, LogEras>()
    const calls = Array.from(Map.groupBy(ids, this.#options.leaderOf), async ([leader, led]) => {
      const answers = leader === undefined ? undefined : await this.#ask(leader, led)
      for (const [i, id] of led.entries()) if (answers?.[i]) found.set(id, answers[i])
    })
    await Promise.all(calls)
    return found
  }

  async #ask(leader: NodeId, ids: readonly LogId[]): Promise<readonly (LogEras | null)[] | undefined> {
    const { nodeId, calls, readLocal } = this.#options
    if (leader === nodeId) return Promise.all(ids.map(readLocal))
    return LOG_ERAS_RPC.tryCall(calls, leader, ids, ANSWER_MS_MAX)
  }
}
