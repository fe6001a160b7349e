// Compares what one reader returns with a producer's history. The reader may run beside the producer, and be ahead of its history.

import type { ProduceHistory, Position } from './produce-history.ts'

const EXAMPLES_MAX = 5

/** Counts problems, and keeps the first few. */
export class Problems {
  readonly #examples: string[] = []
  #count = 0

  add(text: string): void {
    if (this.#count++ < EXAMPLES_MAX) this.#examples.push(text)
  }

  list(): string[] {
    const more = this.#count - this.#examples.length
    return [...this.#examples, ...(more > 0 ? [`and ${more} more`] : [])]
  }
}

export interface AuditScope {
  /** A member of a group reads a record again if it loses its partition before it has committed. */
  readonly mayReread?: boolean
  /** The only topic that the reader has. Default: all of the history's. */
  readonly topic?: string
}

export class Audit {
  /** The number of distinct records that were read. */
  count = 0
  readonly #history: ProduceHistory
  readonly #scope: AuditScope
  readonly #problems = new Problems()
  /** By record number, where it was read. */
  readonly #lanes: (Lane | undefined)[] = []
  readonly #offsets: number[] = []
  readonly #lanesByName = new Map<string, Lane>()

  constructor(history: ProduceHistory, scope: AuditScope = {}) {
    this.#history = history
    this.#scope = scope
  }

  /** `token` is the first line of the record's value: the history's name, a slash and the record's number. */
  read({ topic, partition, offset }: Position, token: string): void {
    const name = `${topic}-${partition}`
    const where = `${name}@${offset}`
    const [, producer, digits] = /^(.*)\/(\d{1,8})$/.exec(token) ?? []
    if (producer !== this.#history.name) return this.#problems.add(`${where} holds "${token}", which was never sent`)
    const n = Number(digits)
    const lane = this.#lanesByName.get(name) ?? { topic, partition, n: -1, offset: -1 }
    this.#lanesByName.set(name, lane)
    if (this.#lanes[n] !== undefined) {
      const isReread = this.#lanes[n] === lane && this.#offsets[n] === offset
      if (!isReread || this.#scope.mayReread !== true) this.#problems.add(`${token} was read again, at ${where}`)
      return
    }
    if (n < lane.n || offset <= lane.offset) this.#problems.add(`${token} is out of order at ${where}`)
    Object.assign(lane, { n, offset })
    this.#lanes[n] = lane
    this.#offsets[n] = offset
    this.count++
  }

  /** The number of records that were acknowledged by `upToMs`, and not read. */
  missing(upToMs = Infinity): number {
    return this.#history.fates.reduce((sum, _, n) => sum + Number(this.#isMissing(n, upToMs)), 0)
  }

  /** Call this once, after the last read. Records that were acknowledged after `upToMs` may be absent. */
  finish(upToMs = Infinity): string[] {
    const { name, fates, topics, partitions, offsets, firsts } = this.#history
    // These come first, so that many duplicates do not hide a loss.
    const problems = new Problems()
    if (this.#lanes.length > fates.length) problems.add(`${name}/${this.#lanes.length - 1} was read, but never sent`)
    for (const [n, fate] of fates.entries()) {
      const lane = this.#lanes[n]
      const sent = `${name}/${n} of ${topics[n]}-${partitions[n]}@${offsets[n]}`
      if (this.#isMissing(n, upToMs)) problems.add(`${sent} was acknowledged, and is missing`)
      else if (this.#scope.topic === undefined && (lane === undefined) !== (this.#lanes[firsts[n]!] === undefined))
        problems.add(`the transaction of ${sent} is torn`)
      if (lane === undefined) continue
      const isElsewhere = lane.topic !== topics[n] || lane.partition !== partitions[n]
      if (fate === 'aborted') problems.add(`${sent} was aborted, and is visible`)
      else if (isElsewhere || (offsets[n] !== -1 && offsets[n] !== this.#offsets[n]))
        problems.add(`${sent} was read at ${lane.topic}-${lane.partition}@${this.#offsets[n]}`)
    }
    if (this.count === 0) problems.add(`no record of ${name} was read`)
    return [...problems.list(), ...this.#problems.list()]
  }

  #isMissing(n: number, upToMs: number): boolean {
    const { fates, topics, settledMs } = this.#history
    const isDue = fates[n] === 'acknowledged' && settledMs[n]! <= upToMs
    return isDue && this.#lanes[n] === undefined && (this.#scope.topic ?? topics[n]) === topics[n]
  }
}

/** A partition, with the record that was read last. */
interface Lane {
  readonly topic: string
  readonly partition: number
  n: number
  offset: number
}
