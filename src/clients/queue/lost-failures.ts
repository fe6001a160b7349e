// Works out whether a finished job may have failed although it has no dead letter, as when retention has deleted that
// (decision 0178). A partition's failure history is a hash chain (`digest`), and an offset above all failed ones
// (`below`). A dead letter carries the history from before its own failure. This class follows the dead letters back
// from the group's history, until one is missing.

import { type FailureHistory, historyAfter, historyFrom } from '#foundation/base/features/failure-history.ts'

interface GroupHistory {
  /** 0 if the group has no history. */
  readonly failureDigest: number
  readonly failedBelow: number
}

export class LostFailures {
  /** By the digest that the group has after the failure. */
  readonly #letters = new Map<number, { readonly offset: number; readonly earlier: FailureHistory }>()
  #latest = historyFrom(0)

  /**
   * Call it for each dead letter of the group and the partition, in order. Only a topic with `chronik.queue.enable`
   * gives its dead letters `earlier`. For others the chain is recomputed, and matches nothing if one is missing.
   */
  noteLetter(offset: number, earlier = this.#latest): void {
    this.#latest = historyAfter(earlier, offset)
    this.#letters.set(this.#latest.digest, { offset, earlier })
  }

  mayHaveFailed(offset: number, group: GroupHistory): boolean {
    let history: FailureHistory = { digest: group.failureDigest, below: group.failedBelow }
    if (history.digest === 0) return true
    for (let steps = 0; offset < history.below; steps++) {
      const letter = this.#letters.get(history.digest)
      if (letter === undefined || letter.offset === offset || steps === this.#letters.size) return true
      history = letter.earlier
    }
    return false
  }

  /** Whether any job of the partition may have failed without a dead letter that still exists. */
  isAnyMissing(group: GroupHistory | undefined): boolean {
    if (group === undefined) return true
    let { failureDigest: digest } = group
    for (const unvisited = new Map(this.#letters); unvisited.delete(digest);)
      digest = this.#letters.get(digest)!.earlier.digest
    return digest !== historyFrom(0).digest
  }

  /**
   * Whether the finished job has succeeded after a reset: the history has each of its dead letters, but none since that
   * reset.
   */
  hasSucceededSince(offset: number, group: GroupHistory): boolean {
    const unvisited = new Map(this.#letters)
    for (let digest = group.failureDigest; unvisited.delete(digest);) digest = this.#letters.get(digest)!.earlier.digest
    return !this.mayHaveFailed(offset, group) && [...unvisited.values()].every((letter) => letter.offset !== offset)
  }
}
