// Every change of voters is an election, so a moving partition has no leader for a few milliseconds. While thousands move, some always
// have none. Status and metrics must not report these as offline, and must not hide an election that fails.

import type { NodeId } from '../base/brand.ts'
import { getOrInsert } from '../base/get-or-insert.ts'
import type { PartitionImage } from '../controller/metadata/metadata-image.ts'
import { hasMajority } from '../controller/reassignment/steps.ts'
import type { Clock } from '../env/env.ts'

const ELECTION_MS_MAX = 1_000

export class VoterChangeElections {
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
    const sinceMs = getOrInsert(this.#sinceMs, step, () => nowMs)
    return nowMs - sinceMs < ELECTION_MS_MAX
  }
}
