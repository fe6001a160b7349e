// What one producer has sent, and what became of it. Records are numbered from 0. A record costs a few array slots, so
// an hour fits in tens of megabytes.

/** A record that is not settled is in flight, or has an unknown outcome. It may be read or not. */
export type Fate = 'unsettled' | 'acknowledged' | 'aborted'

export interface Position {
  readonly topic: string
  readonly partition: number
  /** -1 if the producer does not know it. */
  readonly offset: number
}

export class ProduceHistory {
  readonly name: string
  readonly fates: Fate[] = []
  readonly topics: string[] = []
  readonly partitions: number[] = []
  readonly offsets: number[] = []
  /** When the record, or its transaction's commit, was acknowledged. */
  readonly settledMs: number[] = []
  /** The first record of each record's transaction. A record outside transactions is its own. */
  readonly firsts: number[] = []
  acknowledged = 0
  aborted = 0

  constructor(name: string) {
    this.name = name
  }

  send(n: number, { topic, partition }: Omit<Position, 'offset'>, first: number = n): void {
    if (n !== this.fates.length) throw new Error(`${this.name} sent record ${n} after ${this.fates.length} records`)
    this.fates.push('unsettled')
    this.topics.push(topic)
    this.partitions.push(partition)
    this.offsets.push(-1)
    this.settledMs.push(Infinity)
    this.firsts.push(first)
  }

  settle(n: number, fate: 'acknowledged' | 'aborted', { offset, atMs }: { offset: number; atMs: number }): void {
    if (this.fates[n] !== 'unsettled') throw new Error(`${this.name} settled record ${n} twice, or unsent`)
    this.fates[n] = fate
    this.offsets[n] = offset
    this.settledMs[n] = atMs
    this[fate]++
  }
}
