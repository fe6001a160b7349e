// Judges each lookup of a key against the writes and lookups that came before it (law R21). A key stays in one partition, whose offsets
// order its records, so a lookup is linearizable if it returns a committed record that is no older than any that was known at its start.

import type { Problem } from '../../world/problems.ts'

export interface KeyWrite {
  readonly id: string
  readonly isTombstone: boolean
  /** `open`: in a transaction that nobody has asked to commit. `sent`: it may be committed. */
  state: 'open' | 'sent' | 'aborted'
  offset?: number
  wasRead?: true
}

export interface KeyAnswer {
  readonly id: string
  readonly offset: number
}

export class KeyHistory {
  readonly name: string
  readonly #writes = new Map<string, KeyWrite>()
  /** The highest offset that is known to hold a committed record of the key. */
  newestOffset = -1

  constructor(name: string) {
    this.name = name
  }

  begin(write: KeyWrite): KeyWrite {
    this.#writes.set(write.id, write)
    return write
  }

  onCommitted(offset: number): void {
    this.newestOffset = Math.max(this.newestOffset, offset)
  }

  onAborted(write: KeyWrite): Problem | undefined {
    write.state = 'aborted'
    return write.wasRead && this.#problem('uncommitted-key-read', `write ${write.id} was read, and then aborted`)
  }

  /** `floor` is `newestOffset` at the lookup's start. Records below `trimmedTo` may have been deleted. */
  judge(answer: KeyAnswer | undefined, floor: number, trimmedTo: number): Problem | undefined {
    if (answer === undefined) {
      const mayBeDeleted = this.#writes
        .values()
        .some(({ isTombstone, state, offset = Infinity }) => isTombstone && state === 'sent' && offset >= floor)
      if (floor < 0 || floor < trimmedTo || mayBeDeleted) return undefined
      return this.#problem('stale-key-read', `it was not found, although it has a record at offset ${floor}`)
    }
    const write = this.#writes.get(answer.id)
    if (write?.state !== 'sent')
      return this.#problem(
        'uncommitted-key-read',
        `write ${answer.id} was read, which is ${write?.state ?? 'of another key'}`,
      )
    write.wasRead = true
    write.offset = answer.offset
    this.onCommitted(answer.offset)
    if (answer.offset >= floor) return undefined
    return this.#problem(
      'stale-key-read',
      `offset ${answer.offset} was read, although it has a record at offset ${floor}`,
    )
  }

  #problem(name: Problem['name'], text: string): Problem {
    return { name, where: `key ${this.name}`, text }
  }
}
