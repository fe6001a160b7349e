// Recognizes partitions that are briefly leaderless because a reassignment changed their voters, which always causes an
// election. Status and metrics do not report them as offline unless the election fails. Otherwise a large reassignment
// would always show some as offline.

import type { NodeId } from '#foundation/base/brand.ts'
import type { PartitionImage } from '#kafka/controller/metadata/metadata-image.ts'
import { hasMajority } from '#kafka/controller/reassignment/steps.ts'
import type { Clock } from '#foundation/env/env.ts'

const ELECTION_MS_MAX = 1_000

export class VoterChangeElectionTracker {
  readonly #clock: Clock
  readonly #isUp: (node: NodeId) => boolean
  /** By reassignment step: when its partition was first seen without a leader. */
  readonly #sinceMs = new WeakMap<object, number>()

  constructor(clock: Clock, isUp: (node: NodeId) => boolean) {
    this.#clock = clock
    this.#isUp = isUp
  }

  /** For a leaderless partition, whether a recent change of voters explains the missing leader. */
  has({ membership }: PartitionImage): boolean {
    const step = membership?.reassignment?.step
    if (membership === undefined || step === undefined) return false
    if (![membership, step].every(({ voters }) => hasMajority(voters, this.#isUp))) return false
    const nowMs = this.#clock.monotonicMs()
    const sinceMs = this.#sinceMs.getOrInsertComputed(step, () => nowMs)
    return nowMs - sinceMs < ELECTION_MS_MAX
  }
}
