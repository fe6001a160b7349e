// The node's recent past: what it logged at `info` or above, kept in memory for the timeline of the cluster. A line says with its
// field `event` which kind of happening it tells of. The same line again and again is counted rather than kept.

import type { Clock, LogFields, Logger, LogLevel } from '../../env/env.ts'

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
  /** Grows with every event of the node and every further count, over restarts too. */
  readonly sequence: number
  /** Stays the same while it is counted. */
  readonly first: number
  readonly atMs: number
  readonly level: Exclude<LogLevel, 'debug'>
  readonly kind: EventKind
  readonly message: string
  readonly fields: Readonly<Record<string, string | number | boolean | null>>
  /** How often it happened since, where that is more than once. */
  readonly count: number
}

const EVENTS_MAX = 1_000
/** Of one text among the fields: a stack can be long. */
const TEXT_MAX = 1_000
/** So many lines with one message are kept by themselves within the time, then they are counted. */
const ALIKE_MAX = 3
const ALIKE_MS = 10_000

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
    // A restarted node goes on above what it gave before, unless it logs more than a thousand lines a second for all its life.
    this.#next = clock.nowMs()
  }

  /** A logger that does what the given one does, and keeps the events. */
  watch(log: Logger): Logger {
    return new WatchedLogger(log, {}, (level, message, fields) => this.#take(level, message, fields))
  }

  /** The newest `limit`, oldest first; of those after the sequence, the first `limit`. */
  read(limit: number, after?: number): readonly NodeEvent[] {
    const newest = this.#events.at(-1)?.sequence ?? 0
    // Above all that was given: the clock was put back before the node was started again.
    if (after === undefined || after > newest) return this.#events.slice(-limit)
    const at = this.#events.findIndex(({ sequence }) => sequence > after)
    return at < 0 ? [] : this.#events.slice(at, at + limit)
  }

  #take(level: NodeEvent['level'], message: string, fields: LogFields): void {
    const nowMs = this.#clock.monotonicMs()
    const alike = this.#alike.get(message)
    if (alike !== undefined && nowMs - alike.sinceMs < ALIKE_MS) {
      if (alike.kept >= ALIKE_MAX) return this.#count(alike)
      alike.kept++
      alike.last = this.#keep(level, message, fields)
      return
    }
    const last = this.#keep(level, message, fields)
    this.#alike.delete(message)
    this.#alike.set(message, { sinceMs: nowMs, kept: 1, last })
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
      message: cut(message),
      fields: Object.fromEntries(
        Object.entries(fields).flatMap(([name, value]) =>
          value === undefined ? [] : [[name, typeof value === 'string' ? cut(value) : value]],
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

function cut(text: string): string {
  return text.length <= TEXT_MAX ? text : `${text.slice(0, TEXT_MAX)}…`
}

type Take = (level: NodeEvent['level'], message: string, fields: LogFields) => void

/** Does what the given one does, and tells of each line that people are to see. */
export class WatchedLogger implements Logger {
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
    return new WatchedLogger(this.#log.child(fields), { ...this.#fields, ...fields }, this.#take)
  }
}
