// The live cluster state, statistics and events, all from one event stream of the node that served the page.

import { createParser, type EventSourceMessage } from 'eventsource-parser'
import { ApiError, type Api } from '../api/client.ts'
import type { ClusterEvent, ClusterStatus, NodeStats } from '../api/types.ts'
import { Observable } from './observable.ts'
import { failOverToOtherNode } from './failover.ts'
import { type StatsByNode, statsByNode, appendStatsSamples } from './history.ts'

const HISTORY_SECONDS = 900
/** A larger cluster loads a shorter history, of about the same size. Its charts fill up while the page is open. */
const FULL_HISTORY_NODES_MAX = 64
const EVENTS_KEPT = 2000
const RECONNECT_MS = 2000
/** The reconnect delay after an authorization failure. ACLs rarely change. */
const REFUSED_MS = 30_000
/** The stream counts as lost after this much silence. Statistics arrive every two or three seconds. */
const SILENT_MS_MAX = 7000

/** The state of the event stream. `refused` means that the user is not authorized to read it. */
export type EventStreamState = 'connecting' | 'live' | 'lost' | 'refused'

export class LiveCluster {
  readonly connection = new Observable<EventStreamState>('connecting')
  /** When the stream last delivered data, as Unix time in milliseconds, or 0 if it never has. */
  heardMs = 0
  readonly cluster = new Observable<ClusterStatus | undefined>(undefined)
  /** The error that explains why the cluster state is unavailable. */
  readonly problem = new Observable<ApiError | undefined>(undefined)
  readonly history = new Observable<StatsByNode>(new Map())
  /** Oldest first. Undefined until the first ones have arrived. */
  readonly events = new Observable<readonly ClusterEvent[] | undefined>(undefined)
  readonly #api: Api

  constructor(api: Api) {
    this.#api = api
  }

  /** Follows the stream and reconnects for as long as the page is open. Pauses while the page is hidden. */
  async run(): Promise<never> {
    let silences = 0
    for (;;) {
      await visible()
      if (this.#api.locked.value) await changeOf(this.#api.locked)
      const heardMs = this.heardMs
      await this.#follow()
      silences = this.heardMs > heardMs || this.connection.value !== 'lost' ? 0 : silences + 1
      // Fail over only after a whole reconnect attempt has received nothing, which gives a restarting node time to come
      // back.
      if (silences > 0) await failOverToOtherNode(this.cluster.value)
      await pause(this.connection.value === 'refused' ? REFUSED_MS : RECONNECT_MS)
    }
  }

  /** Reads the event stream until it ends or the page is hidden. */
  async #follow(): Promise<void> {
    const hidden = new AbortController()
    const onChange = (): void => {
      if (document.hidden) hidden.abort()
    }
    document.addEventListener('visibilitychange', onChange)
    try {
      const answer = await this.#api.request('GET', '/stream', undefined, hidden.signal)
      this.connection.set('live')
      // The history is loaded after the stream has opened, so that no event is missed in between.
      const reading = this.#read(answer)
      await Promise.all([reading, this.#loadPast(reading, hidden.signal)])
      this.connection.set('lost')
    } catch (error) {
      if (!hidden.signal.aborted) this.#failed(error)
    } finally {
      hidden.abort() // if one of the parallel requests failed, cancel the other
      document.removeEventListener('visibilitychange', onChange)
    }
  }

  async #loadPast(reading: Promise<void>, signal: AbortSignal): Promise<void> {
    if (this.cluster.value === undefined) await Promise.race([changeOf(this.cluster), reading])
    const share = Math.min(1, FULL_HISTORY_NODES_MAX / (this.cluster.value?.nodes.length ?? 1))
    const [history, { events }] = await Promise.all([
      this.#api.get('/stats/history', { seconds: Math.ceil(share * HISTORY_SECONDS) }, signal),
      this.#api.get('/events', { limit: EVENTS_KEPT }, signal),
    ])
    this.history.set(statsByNode(history))
    this.events.set(merged(events, this.events.value ?? []))
  }

  async #read(answer: Response): Promise<void> {
    const parsed: EventSourceMessage[] = []
    const parser = createParser({ onEvent: (event) => parsed.push(event) })
    const reader = answer.body?.pipeThrough(new TextDecoderStream()).getReader()
    for (;;) {
      const piece = await Promise.race([reader?.read(), pause(SILENT_MS_MAX)])
      if (piece === undefined || piece.done) return
      this.heardMs = Date.now()
      parser.feed(piece.value)
      const arrived = parsed.splice(0)
      for (const event of arrived) this.#take(event)
      // Merged together, because the failure of a machine with shards causes thousands.
      const events = arrived
        .filter(({ event }) => event === 'event')
        .map(({ data }) => JSON.parse(data) as ClusterEvent)
      if (events.length > 0) this.events.set(merged(this.events.value ?? [], events))
    }
  }

  #take({ event, data }: EventSourceMessage): void {
    if (event === 'cluster') {
      this.cluster.set(JSON.parse(data) as ClusterStatus)
      this.problem.set(undefined)
    }
    if (event === 'stats') {
      const { nodes } = JSON.parse(data) as { nodes: readonly NodeStats[] }
      this.history.set(appendStatsSamples(this.history.value, nodes, HISTORY_SECONDS))
    }
  }

  #failed(error: unknown): void {
    const isRefused = error instanceof ApiError && error.status === 403
    this.connection.set(isRefused ? 'refused' : 'lost')
    if (error instanceof ApiError) this.problem.set(error)
    else if (!(error instanceof TypeError)) throw error // a TypeError means that the connection broke
  }
}

/** Merges events by id, because a repeated event is sent again with the same id and a higher count. */
function merged(before: readonly ClusterEvent[], after: readonly ClusterEvent[]): readonly ClusterEvent[] {
  const byId = new Map([...before, ...after].map((event) => [event.id, event]))
  return [...byId.values()].sort((a, b) => a.atMs - b.atMs).slice(-EVENTS_KEPT)
}

function visible(): Promise<void> {
  if (!document.hidden) return Promise.resolve()
  return new Promise((resolve) => {
    document.addEventListener('visibilitychange', () => resolve(), { once: true })
  })
}

function changeOf(cell: Observable<unknown>): Promise<void> {
  return new Promise((resolve) => {
    const stop = cell.subscribe(() => {
      stop()
      resolve()
    })
  })
}

function pause(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms))
}
