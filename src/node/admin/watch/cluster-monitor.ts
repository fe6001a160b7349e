// Collects statistics and events from all nodes. Each query has a short timeout, so a dead or slow node causes missing
// data but no delay.

import type { OperationResponse } from '../api/operation.ts'
import type { monitoringOperations } from '../api/operations/watch.ts'
import type { Clock } from '#foundation/env/env.ts'
import type { EventLog, NodeEvent } from './event-log.ts'
import type { StatsHistory } from './node-stats.ts'
import type { MonitoringResponses, MonitoringQuery } from './watch-rpc.ts'

export type StatsOfNodes = OperationResponse<(typeof monitoringOperations)['stats']>['nodes']
export type HistoryOfNodes = OperationResponse<(typeof monitoringOperations)['statsHistory']>['nodes']
export type Events = OperationResponse<(typeof monitoringOperations)['events']>
export type Event = Events['events'][number]

/** Serves this node's own statistics and events. */
export class NodeMonitor {
  readonly #stats: StatsHistory
  readonly #events: EventLog

  constructor(stats: StatsHistory, events: EventLog) {
    this.#stats = stats
    this.#events = events
  }

  answer<Q extends MonitoringQuery>(question: Q): Promise<MonitoringResponses[Q['kind']]>
  async answer(question: MonitoringQuery): Promise<MonitoringResponses[MonitoringQuery['kind']]> {
    switch (question.kind) {
      case 'stats':
        return this.#stats.now()
      case 'history':
        return this.#stats.samples(question.seconds)
      case 'events':
        return this.#events.read(question.limit, question.after)
    }
  }
}

export interface ClusterMonitorOptions {
  readonly nodeId: number
  readonly clock: Clock
  readonly own: NodeMonitor
  readonly nodes: () => readonly { readonly nodeId: number; readonly up: boolean }[]
  /** Resolves with undefined if the node does not respond in time. */
  readonly ask: <Q extends MonitoringQuery>(
    nodeId: number,
    question: Q,
  ) => Promise<MonitoringResponses[Q['kind']] | undefined>
}

/** How long statistics are cached, so that concurrent callers share one query. */
const FRESH_MS = 500
/** A query for events first fetches at most this many times as many as it returns. */
const FULL_ANSWERS_MAX = 8

export class ClusterMonitor {
  readonly #options: ClusterMonitorOptions
  #stats: { readonly atMs: number; readonly nodes: Promise<StatsOfNodes> } | undefined

  constructor(options: ClusterMonitorOptions) {
    this.#options = options
  }

  stats(): Promise<StatsOfNodes> {
    const atMs = this.#options.clock.monotonicMs()
    if (this.#stats === undefined || atMs - this.#stats.atMs > FRESH_MS) {
      this.#stats = { atMs, nodes: this.#askStats() }
    }
    return this.#stats.nodes
  }

  async history(seconds: number): Promise<HistoryOfNodes> {
    const answers = await this.#askAll(() => ({ kind: 'history', seconds }) as const)
    return answers.map(([nodeId, samples]) => ({ nodeId, samples: samples ?? [] }))
  }

  /** `after` holds the last sequence number seen from each node. For other nodes, the newest events are returned. */
  async events(limit: number, after: ReadonlyMap<number, number>): Promise<Events> {
    const isNewest = after.size === 0
    const questionFor = (nodeId: number, count: number) => {
      const last = after.get(nodeId)
      return { kind: 'events', limit: count, ...(last === undefined ? {} : { after: last }) } as const
    }
    const choose = (lists: ReadonlyMap<number, readonly NodeEvent[]>): SourcedEvent[] =>
      isNewest ? merged(lists).slice(-limit) : merged(lists).slice(0, limit)
    // In a large cluster, few events of each node are chosen. So each is asked for a share, and for more only if the
    // event at the end of its share was chosen.
    const share = Math.ceil(limit * Math.min(1, FULL_ANSWERS_MAX / this.#options.nodes().length))
    const askedOf = (nodeId: number): number => (isNewest || after.has(nodeId) ? share : limit)
    const answers = await this.#askAll((nodeId) => questionFor(nodeId, askedOf(nodeId)))
    const lists = new Map(answers.map(([nodeId, events]) => [nodeId, events ?? []]))
    const first = new Set(choose(lists).map(({ event }) => event))
    const mayHaveMore = (nodeId: number): boolean => {
      const events = lists.get(nodeId) ?? []
      return askedOf(nodeId) < limit && events.length === share && first.has(events.at(isNewest ? 0 : -1)!)
    }
    for (const [nodeId, events] of await this.#askAll((nodeId) => questionFor(nodeId, limit), mayHaveMore)) {
      if (events !== undefined) lists.set(nodeId, events)
    }
    const chosen = choose(lists)
    const next = new Map(after)
    // A node whose events were all too old to be chosen needs a position too, or they would follow as if they were new.
    for (const [nodeId, events] of isNewest ? lists : [])
      if (events.length > 0) next.set(nodeId, events.at(-1)!.sequence)
    for (const { nodeId, event } of chosen) next.set(nodeId, event.sequence)
    return {
      events: chosen.map(({ nodeId, event }) => eventOf(nodeId, event)),
      next: [...next].map(([nodeId, sequence]) => `${nodeId}:${sequence}`).join(','),
    }
  }

  async #askStats(): Promise<StatsOfNodes> {
    const answers = await this.#askAll(() => ({ kind: 'stats' }) as const)
    const atMs = this.#options.clock.nowMs()
    return answers.map(([nodeId, stats]) => stats ?? { nodeId, atMs, up: false })
  }

  async #askAll<Q extends MonitoringQuery>(
    questionFor: (nodeId: number) => Q,
    isAsked: (nodeId: number) => boolean = () => true,
  ): Promise<(readonly [number, MonitoringResponses[Q['kind']] | undefined])[]> {
    const { nodeId: own, nodes, ask } = this.#options
    return Promise.all(
      nodes()
        .filter(({ nodeId }) => isAsked(nodeId))
        .map(async ({ nodeId, up }) => {
          const question = questionFor(nodeId)
          if (nodeId === own) return [nodeId, await this.#options.own.answer(question)] as const
          return [nodeId, up ? await ask(nodeId, question) : undefined] as const
        }),
    )
  }
}

interface SourcedEvent {
  readonly nodeId: number
  readonly event: NodeEvent
}

/** Merges events by time. Each node's events keep their order, because readers resume by sequence number. */
function merged(lists: ReadonlyMap<number, readonly NodeEvent[]>): SourcedEvent[] {
  return [...lists]
    .flatMap(([nodeId, events]) => {
      let latestMs = -Infinity
      return events.map((event) => ({ nodeId, event, atMs: (latestMs = Math.max(latestMs, event.atMs)) }))
    })
    .sort((a, b) => a.atMs - b.atMs)
}

function eventOf(nodeId: number, { first, sequence: _, count, ...event }: NodeEvent): Event {
  return { id: `${nodeId}-${first}`, nodeId, ...event, ...(count > 1 ? { count } : {}) }
}
