// The memory that all client connections of a node share, sized from the node's memory budget.

import type { BrokerConfigs } from '#foundation/base/config/broker/broker-configs.ts'
import type { MemoryBudget } from '#foundation/base/memory-budget.ts'
import { BoundLog } from '#foundation/env/bound-log.ts'
import type { Env } from '#foundation/env/env.ts'
import { ARRAY_ELEMENTS_MAX } from '#foundation/protocol/reader.ts'
import type { RequestCostLimits } from '../dispatcher.ts'
import { ClosedConnectionBacklog } from './closed-connection-backlog.ts'
import { FramePool } from './frame-pool.ts'
import { InputMemory } from './input-memory.ts'
import { createRequestBudgets, RequestBudget, type RequestBudgets } from './request-budget.ts'
import { ResponseMemory } from './response-memory.ts'
import { DECODED_BYTES } from './response-queue.ts'

/** Why a connection was closed to free memory. */
export const EVICTION_REASONS = ['unread_responses', 'incomplete_request', 'idle'] as const
export type EvictionReason = (typeof EVICTION_REASONS)[number]

/** Estimates of an idle connection's resident memory. */
export const CONNECTION_BYTES = { plaintext: 6 * 1024, tls: 40 * 1024 }
/** Connections may exceed their share while the process is below this part of the budget. */
const RESIDENT_FRACTION_MAX = 0.85
/** Enough, with any budget, to describe the 20,000 topics and 50,000 partitions that a cluster may have by default. */
const REQUEST_COST_MIN = { elements: 100_000, responseBytes: 32 * 1024 * 1024 }
/** With any budget, a request may name each topic with two configs, and each partition with its replicas. */
const ELEMENTS_EACH = { topic: 3, partition: 2 }

type ClientMemoryConfigs = Pick<
  BrokerConfigs,
  'chronik.inflight.bytes.max' | 'chronik.topics.max' | 'chronik.partitions.max'
>

export class ClientMemory {
  readonly budgets: RequestBudgets
  /** The decoded form of in-flight requests other than Produce, which can be a hundred times their size. */
  readonly decoded: RequestBudget
  /** Bytes that were read from sockets, and that no request budget covers yet. */
  readonly input: InputMemory
  readonly responses: ResponseMemory
  readonly framePool: FramePool
  /** The acks=0 requests that are still queued after their connection has closed. */
  readonly backlog: ClosedConnectionBacklog
  readonly requestCostLimits: RequestCostLimits
  readonly #budget: MemoryBudget
  readonly #host: Env['host']
  #connectionBytes = 0

  constructor(env: Env, budget: MemoryBudget, config: ClientMemoryConfigs) {
    const { host, timers } = env
    this.#budget = budget
    this.#host = host
    this.budgets = createRequestBudgets(config['chronik.inflight.bytes.max'])
    this.decoded = new RequestBudget({ bytesMax: budget.bytesOf('decodedRequests') })
    this.input = new InputMemory(budget.bytesOf('socketInput'))
    this.responses = new ResponseMemory(timers, budget.bytesOf('responses'))
    this.framePool = new FramePool(host, budget.bytesOf('requests'))
    this.backlog = new ClosedConnectionBacklog(budget.bytesOf('requests') / 2)
    const elements = Math.floor(budget.bytesOf('decodedRequests') / DECODED_BYTES.element)
    const clusterElements =
      ELEMENTS_EACH.topic * config['chronik.topics.max'] + ELEMENTS_EACH.partition * config['chronik.partitions.max']
    this.requestCostLimits = {
      elementsMax: Math.min(ARRAY_ELEMENTS_MAX, Math.max(REQUEST_COST_MIN.elements, clusterElements, elements)),
      responseBytesMax: Math.max(REQUEST_COST_MIN.responseBytes, budget.bytesOf('responses')),
      log: new BoundLog(env),
    }
    budget.track('requests', () => this.requestBytes)
    budget.track('decodedRequests', () => this.decoded.bytes)
    budget.track('socketInput', () => this.input.bytes)
    budget.track('responses', () => this.responses.bytes)
    budget.track('connections', () => this.#connectionBytes)
  }

  get requestBytes(): number {
    return Object.values(this.budgets).reduce((sum, { bytes }) => sum + bytes, 0)
  }

  /** False if a new connection must replace an idle one. */
  get fitsConnection(): boolean {
    if (this.#connectionBytes < this.#budget.limitOf('connections')) return true
    return this.#host.memoryBytes() < this.#budget.bytes * RESIDENT_FRACTION_MAX
  }

  /** `bytes` is negative for a connection that has closed. */
  countConnection(bytes: number): void {
    this.#connectionBytes += bytes
  }
}
