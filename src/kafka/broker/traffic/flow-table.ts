// The recent traffic of clients in one direction, within a fixed amount of memory. A *flow* is the traffic of one
// principal and client id on one topic.
//
// Clients choose their ids, so there can be any number of flows. A full table keeps the busiest by the Misra-Gries
// algorithm: traffic raises a flow's *score*, and an eviction lowers all scores by the highest one that lost. A busy
// newcomer thus displaces older flows even if each of its requests is small. Scores only decide evictions; the reported
// rates are counted separately, and are never too high. Rates cover a sliding window of ten seconds, which is divided
// into slots (`rate-counter.ts`).

import { RATE_WINDOW_SECONDS, RateCounter } from '#foundation/base/metrics/rate-counter.ts'
import type { Clock } from '#foundation/env/env.ts'
import type { Requester } from '#foundation/security/acls/authorizer.ts'
import type { Principal } from '#foundation/security/identity/principal.ts'

/** A longer client id is cut, so that a few ids can't fill the table. */
export const CLIENT_ID_LENGTH_MAX = 256
/** The memory of a flow without its names, if it shares no map of the index with another flow. */
const FLOW_BYTES = 900

export interface TrafficClient extends Pick<Requester, 'principal' | 'via'> {
  readonly clientId: string | null
}

export interface Flow {
  readonly principal: Principal
  readonly clientId: string
  readonly topic: string
  readonly counter: RateCounter
  byteScore: number
  recordScore: number
}

const memoryOf = ({ principal, clientId, topic }: Flow): number =>
  FLOW_BYTES + 2 * (principal.name.length + clientId.length + topic.length)

/** In V8, a substring keeps the whole of its source in memory. */
const detached = (text: string): string => Buffer.from(text, 'utf16le').toString('utf16le')

export class FlowTable {
  readonly #clock: Clock
  readonly #bytesMax: number
  /** By principal type, principal name, topic and client id. The maps are nested, so that a look-up builds no key. */
  readonly #index = new Map<string, Map<string, Map<string, Map<string, Flow>>>>()
  #flows: Flow[] = []
  /** The batches of one request usually belong to one flow. */
  #lastUsed: Flow | undefined
  #usedBytes = 0
  #evictedAtMs = -Infinity

  constructor(clock: Clock, bytesMax: number) {
    this.#clock = clock
    this.#bytesMax = bytesMax
  }

  get flows(): readonly Flow[] {
    return this.#flows
  }

  get usedBytes(): number {
    return this.#usedBytes
  }

  /** False if an eviction has dropped traffic that may still be in the rate window. */
  get isComplete(): boolean {
    return this.#clock.monotonicMs() - this.#evictedAtMs > RATE_WINDOW_SECONDS * 1000
  }

  /** Allocates only for a new flow, or to cut a client id. */
  add(client: TrafficClient, topic: string, slot: number, bytes: number, records: number): void {
    const flow = this.#flowOf(client, topic)
    flow.counter.add(slot, bytes, records)
    flow.byteScore += bytes
    flow.recordScore += records
  }

  #flowOf(client: TrafficClient, topic: string): Flow {
    const { type, name } = client.principal
    let clientId = client.clientId ?? ''
    if (clientId.length > CLIENT_ID_LENGTH_MAX) clientId = clientId.slice(0, CLIENT_ID_LENGTH_MAX)
    const last = this.#lastUsed
    const isSameUser = last?.principal.name === name && last.principal.type === type
    if (isSameUser && last.topic === topic && last.clientId === clientId) return last
    this.#lastUsed =
      this.#index.get(type)?.get(name)?.get(topic)?.get(clientId) ?? this.#create(client.principal, clientId, topic)
    return this.#lastUsed
  }

  #create({ type, name }: Principal, clientId: string, topic: string): Flow {
    const flow = {
      principal: { type, name: detached(name) },
      clientId: detached(clientId),
      topic: detached(topic),
      counter: new RateCounter(),
      byteScore: 0,
      recordScore: 0,
    }
    if (this.#usedBytes + memoryOf(flow) > this.#bytesMax) this.#shrink()
    this.#insert(flow)
    return flow
  }

  #insert(flow: Flow): void {
    const ofType = this.#index.getOrInsertComputed(flow.principal.type, () => new Map())
    const ofUser = ofType.getOrInsertComputed(flow.principal.name, () => new Map())
    ofUser.getOrInsertComputed(flow.topic, () => new Map()).set(flow.clientId, flow)
    this.#flows.push(flow)
    this.#usedBytes += memoryOf(flow)
  }

  /** Frees at least a quarter of the table, so that the cost is spread over many insertions. Idle flows go first. */
  #shrink(): void {
    const nowMs = this.#clock.monotonicMs()
    let kept: Flow[] = []
    for (const flow of this.#flows) {
      const { bytes, records } = flow.counter.inWindow(nowMs)
      // Traffic that has left the rate window must not defend a flow's place.
      flow.byteScore = Math.min(flow.byteScore, Math.ceil(bytes))
      flow.recordScore = Math.min(flow.recordScore, Math.ceil(records))
      if (bytes + records > 0) kept.push(flow)
    }
    if (kept.reduce((sum, flow) => sum + memoryOf(flow), 0) > (this.#bytesMax * 3) / 4) {
      kept = [...new Set([...this.#takeBusiest(kept, 'byteScore'), ...this.#takeBusiest(kept, 'recordScore')])]
      this.#evictedAtMs = nowMs
    }
    this.#index.clear()
    this.#flows = []
    this.#usedBytes = 0
    for (const flow of kept) this.#insert(flow)
  }

  /** Returns the flows with the highest scores that fit into a quarter of the table, and lowers all scores. */
  #takeBusiest(flows: readonly Flow[], score: 'byteScore' | 'recordScore'): Flow[] {
    const ranked = flows.toSorted((a, b) => b[score] - a[score])
    let freeBytes = this.#bytesMax / 4
    const firstLoser = ranked.findIndex((flow) => (freeBytes -= memoryOf(flow)) < 0)
    const losingScore = ranked[firstLoser]![score]
    for (const flow of ranked) flow[score] = Math.max(0, flow[score] - losingScore)
    return ranked.slice(0, firstLoser)
  }
}
