// The server-sent event stream of the cluster. Data is collected only while there are readers, and once for all of
// them. Slow readers are disconnected, which bounds memory use.

import { stackOfError } from '#foundation/base/error-text.ts'
import type { Logger, Timer, Timers } from '#foundation/env/env.ts'
import type { ClusterStatus } from '../cluster-status.ts'
import { ApiError } from '../errors.ts'
import type { ClusterMonitor, Event } from './cluster-monitor.ts'

export interface ClusterEventStreamOptions {
  readonly timers: Timers
  readonly log: Logger
  readonly watch: Pick<ClusterMonitor, 'stats' | 'events'>
  /** The state of the cluster, as JSON. */
  readonly cluster: () => Promise<string>
  readonly nodeCount: () => number
}

/** Called for each batch of events, since the reader's ACLs may have changed. */
type NewFilter = () => (event: Event) => boolean

/** Returns the part of the status that the reader may see. */
type StatusFilter = (status: ClusterStatus) => ClusterStatus

const TICK_MS = 1_000
/** Each tick asks every node, so ticks are further apart in a larger cluster: by `TICK_MS` for this many nodes. */
const NODES_PER_TICK_MS = 100
/** Statistics come with every second tick, or with every tick if those are further apart. */
const STATS_TICKS = 2
export const EVENT_STREAM_READERS_MAX = 64
/** The buffer limit per reader: about half a minute of events in a busy cluster. */
const WAITING_BYTES_MAX = 1024 * 1024
/** For one tick. It grows with the square of the slowdown, because every node reports every other that fails. */
const EVENTS_MAX = 200

export class ClusterEventStream {
  readonly #options: ClusterEventStreamOptions
  readonly #readers = new Set<Reader>()
  #timer: Timer | undefined
  #ticks = 0
  #cluster = ''
  #seen: ReadonlyMap<number, number> | undefined

  constructor(options: ClusterEventStreamOptions) {
    this.#options = options
  }

  /** Throws ApiError `TOO_MANY_STREAMS`. The caller counts as a reader once it starts iterating. */
  open(newFilter: NewFilter = () => () => true, visible?: StatusFilter): AsyncIterable<string> {
    if (this.#readers.size >= EVENT_STREAM_READERS_MAX) {
      throw new ApiError(
        'TOO_MANY_STREAMS',
        `this node already serves its maximum of ${EVENT_STREAM_READERS_MAX} streams; use another node`,
      )
    }
    return { [Symbol.asyncIterator]: () => this.#join(newFilter, visible) }
  }

  close(): void {
    this.#timer?.cancel()
    for (const reader of this.#readers) reader.end()
    this.#readers.clear()
  }

  #join(newFilter: NewFilter, visible: StatusFilter | undefined): Reader {
    const reader = new Reader(() => this.#leave(reader), newFilter, visible)
    this.#readers.add(reader)
    this.#run(async () => {
      const { cluster, watch } = this.#options
      const now = await cluster()
      if (this.#cluster === '') this.#cluster = now
      reader.giveStatus(now)
      reader.give(frame('stats', { nodes: await watch.stats() }))
    })
    if (this.#timer === undefined) {
      // Skip past events. Clients fetch those with a separate request.
      this.#run(() => this.#newEvents())
      this.#scheduleTick()
    }
    return reader
  }

  #leave(reader: Reader): void {
    this.#readers.delete(reader)
    if (this.#readers.size > 0) return
    this.#timer?.cancel()
    this.#timer = undefined
    this.#seen = undefined
    this.#cluster = ''
  }

  get #slowdown(): number {
    return Math.max(1, Math.ceil(this.#options.nodeCount() / NODES_PER_TICK_MS))
  }

  #scheduleTick(): void {
    this.#timer = this.#options.timers.after(this.#slowdown * TICK_MS, () => {
      this.#run(async () => {
        await this.#tick()
        if (this.#timer !== undefined && this.#readers.size > 0) this.#scheduleTick()
      })
    })
  }

  /** Runs `act` in the background. A failure is a bug and ends all streams, so that readers notice and reconnect. */
  #run(act: () => Promise<unknown>): void {
    act().catch((error: unknown) => {
      const cause = stackOfError(error)
      this.#options.log.error('the cluster stream failed unexpectedly; please report this', { cause })
      this.close()
    })
  }

  async #tick(): Promise<void> {
    const { watch, cluster } = this.#options
    const now = await cluster()
    if (now !== this.#cluster) for (const reader of this.#readers) reader.giveStatus(now)
    this.#cluster = now
    const events = (await this.#newEvents()).map((event) => ({ event, text: frame('event', event) }))
    for (const reader of this.#readers) {
      const shows = reader.newFilter()
      for (const { event, text } of events) if (shows(event)) reader.give(text)
    }
    if (++this.#ticks % STATS_TICKS === 0 || this.#slowdown > 1)
      this.#broadcast(frame('stats', { nodes: await watch.stats() }))
  }

  /** Returns the events since the previous call. The first call only records the position and returns none. */
  async #newEvents(): Promise<readonly Event[]> {
    const after = this.#seen
    const { events, next } = await this.#options.watch.events(EVENTS_MAX * this.#slowdown ** 2, after ?? new Map())
    this.#seen = parseEventCursor(next)
    return after === undefined ? [] : events
  }

  #broadcast(text: string): void {
    for (const reader of this.#readers) reader.give(text)
  }
}

/** Parses the `next` cursor of an event list, such as `1:120,2:98`. */
export function parseEventCursor(text: string): ReadonlyMap<number, number> {
  const pairs = text === '' ? [] : text.split(',')
  return new Map(pairs.map((pair) => pair.split(':').map(Number) as [number, number]))
}

function frame(event: string, data: unknown): string {
  return `event: ${event}\ndata: ${typeof data === 'string' ? data : JSON.stringify(data)}\n\n`
}

/**
 * One client's stream. The HTTP server pulls the next chunk when the client has consumed enough of the earlier ones.
 */
class Reader implements AsyncIterator<string, undefined> {
  readonly newFilter: NewFilter
  readonly #visible: StatusFilter | undefined
  readonly #left: () => void
  #waiting: string[] = []
  #bytes = 0
  #ended = false
  #wake: (() => void) | undefined

  constructor(left: () => void, newFilter: NewFilter, visible: StatusFilter | undefined) {
    this.newFilter = newFilter
    this.#visible = visible
    this.#left = left
  }

  giveStatus(json: string): void {
    this.give(frame('cluster', this.#visible?.(JSON.parse(json) as ClusterStatus) ?? json))
  }

  give(text: string): void {
    if (this.#ended) return
    this.#waiting.push(text)
    this.#bytes += text.length
    if (this.#bytes > WAITING_BYTES_MAX) this.end()
    else this.#wake?.()
  }

  end(): void {
    this.#ended = true
    this.#waiting = []
    this.#left()
    this.#wake?.()
  }

  async next(): Promise<IteratorResult<string, undefined>> {
    if (this.#waiting.length === 0 && !this.#ended) {
      await new Promise<void>((resolve) => (this.#wake = resolve))
      this.#wake = undefined
    }
    const value = this.#waiting.join('')
    this.#waiting = []
    this.#bytes = 0
    return this.#ended ? { done: true, value: undefined } : { done: false, value }
  }

  return(): Promise<IteratorResult<string, undefined>> {
    this.end()
    return Promise.resolve({ done: true, value: undefined })
  }
}
