// The node's recent log lines at `info` or above, kept in memory for the cluster timeline. A line's `event` field gives
// the kind of event. Repeated lines are counted instead of stored.

import type { Clock, LogFields, Logger, LogLevel } from '#foundation/env/env.ts'

export const EVENT_KINDS = [
  'election',
  'leader-change',
  'isr',
  'node',
  'disk',
  'topic',
  'group',
  'config',
  'damage',
  'other',
] as const
export type EventKind = (typeof EVENT_KINDS)[number]

export interface NodeEvent {
  /** Increases with every new event and every repetition, also across restarts. */
  readonly sequence: number
  /** The sequence number of the first occurrence. It does not change when the event repeats. */
  readonly first: number
  readonly atMs: number
  readonly level: Exclude<LogLevel, 'debug'>
  readonly kind: EventKind
  readonly message: string
  readonly fields: Readonly<Record<string, string | number | boolean | null>>
  /** The number of occurrences since `atMs`. */
  readonly count: number
}

const EVENTS_MAX = 1_000
/**
 * Shorter stalls are routine on a busy machine, and would push the other events out. The log and the metrics have them.
 */
const STALL_MS_MIN = 1_000
/** The maximum length of a string field, because stack traces can be long. */
const TEXT_MAX = 1_000
/**
 * Within `REPEAT_WINDOW_MS`, this many lines with the same message and node are stored separately. Further ones are
 * only counted.
 */
const REPEATS_KEPT_MAX = 3
const REPEAT_WINDOW_MS = 10_000

interface Alike {
  sinceMs: number
  kept: number
  last: NodeEvent
}

export class EventLog {
  readonly #clock: Clock
  /** Oldest first by `sequence`. */
  #events: NodeEvent[] = []
  readonly #alike = new Map<string, Alike>()
  #next: number

  constructor(clock: Clock) {
    this.#clock = clock
    // Starting from the clock keeps sequence numbers rising across restarts, unless the node averaged over 1,000 lines
    // per second.
    this.#next = clock.nowMs()
  }

  /** Wraps a logger so that its lines are also recorded as events. */
  watch(log: Logger): Logger {
    return new ObservedLogger(log, {}, (level, message, fields) => this.#take(level, message, fields))
  }

  /** Returns the newest `limit` events or, with `after`, the first `limit` after that sequence number. Oldest first. */
  read(limit: number, after?: number): readonly NodeEvent[] {
    const newest = this.#events.at(-1)?.sequence ?? 0
    // Ignore a cursor beyond the newest event. That happens if the clock was set back before the node restarted.
    if (after === undefined || after > newest) return this.#events.slice(-limit)
    const at = this.#events.findIndex(({ sequence }) => sequence > after)
    return at < 0 ? [] : this.#events.slice(at, at + limit)
  }

  #take(level: NodeEvent['level'], message: string, fields: LogFields): void {
    if (fields['event'] === 'stall' && Number(fields['durationMs']) < STALL_MS_MIN) return
    const nowMs = this.#clock.monotonicMs()
    const key = `${message} ${String(fields['node'])}`
    const alike = this.#alike.get(key)
    if (alike !== undefined && nowMs - alike.sinceMs < REPEAT_WINDOW_MS) {
      if (alike.kept >= REPEATS_KEPT_MAX) return this.#count(alike)
      alike.kept++
      alike.last = this.#keep(level, message, fields)
      return
    }
    const last = this.#keep(level, message, fields)
    this.#alike.delete(key)
    this.#alike.set(key, { sinceMs: nowMs, kept: 1, last })
    if (this.#alike.size > EVENTS_MAX) this.#alike.delete(this.#alike.keys().next().value ?? '')
  }

  #keep(level: NodeEvent['level'], message: string, all: LogFields): NodeEvent {
    const { event, ...fields } = all
    const sequence = this.#next++
    const kept = {
      sequence,
      first: sequence,
      atMs: this.#clock.nowMs(),
      level,
      kind: EVENT_KINDS.find((kind) => kind === event) ?? 'other',
      message: truncate(message),
      fields: Object.fromEntries(
        Object.entries(fields).flatMap(([name, value]) =>
          value === undefined ? [] : [[name, typeof value === 'string' ? truncate(value) : value]],
        ),
      ) as NodeEvent['fields'],
      count: 1,
    }
    this.#events.push(kept)
    if (this.#events.length > EVENTS_MAX) this.#events.shift()
    return kept
  }

  #count(alike: Alike): void {
    const { last } = alike
    const counted = { ...last, sequence: this.#next++, count: last.count + 1 }
    alike.last = counted
    const at = this.#events.lastIndexOf(last)
    if (at >= 0) this.#events.splice(at, 1)
    this.#events.push(counted)
  }
}

function truncate(text: string): string {
  return text.length <= TEXT_MAX ? text : `${text.slice(0, TEXT_MAX)}…`
}

type Take = (level: NodeEvent['level'], message: string, fields: LogFields) => void

/** Forwards to another logger, and also passes each line at `info` or above to a callback. */
export class ObservedLogger implements Logger {
  readonly #log: Logger
  readonly #fields: LogFields
  readonly #take: Take

  constructor(log: Logger, fields: LogFields, take: Take) {
    this.#log = log
    this.#fields = fields
    this.#take = take
  }

  debug(message: string, fields?: LogFields): void {
    this.#log.debug(message, fields)
  }

  info(message: string, fields?: LogFields): void {
    this.#take('info', message, { ...this.#fields, ...fields })
    this.#log.info(message, fields)
  }

  warn(message: string, fields?: LogFields): void {
    this.#take('warn', message, { ...this.#fields, ...fields })
    this.#log.warn(message, fields)
  }

  error(message: string, fields?: LogFields): void {
    this.#take('error', message, { ...this.#fields, ...fields })
    this.#log.error(message, fields)
  }

  child(fields: LogFields): Logger {
    return new ObservedLogger(this.#log.child(fields), { ...this.#fields, ...fields }, this.#take)
  }
}
