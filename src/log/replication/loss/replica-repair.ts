// The state of one damaged replica's repair, and what the replica may do meanwhile (law R5 in docs/laws.md). A damaged
// replica normally neither leads nor acknowledges past its damage. But the partition worked before the corruption was
// noticed, and noticing it must not stop the partition for good.
//
// If the repair is stuck, the replica may acknowledge again, provided that the damaged records are committed. It is
// *stranded* if every voter is corrupt, and may then lead too. The leader answers a request for a discard permit with
// `verifying` while it checks its own log for corruption.

import type { NodeId } from '#foundation/base/brand.ts'
import type { RepairState } from '#foundation/base/features/scrub-terms.ts'
import type { DamagedRange } from '#log/storage/store.ts'
import type { RaftGroup } from '../group/group.ts'
import type { DiscardAnswer } from './discard-permits.ts'
import type { FetchRangeResponse } from './fetch-range.ts'
import { RepairPacing } from './repair-pacing.ts'

export type DamagedActivity = 'acknowledging' | 'leading'

/**
 * How long a repair may make no progress before its state says so. The first is shorter, because every voter has
 * responded.
 */
const UNREPAIRABLE_MS = 10_000
const WAITING_MS = 45_000

export class ReplicaRepair {
  readonly pacing = new RepairPacing()
  readonly #group: Pick<RaftGroup, 'raft' | 'stored'>
  /** The replicas whose last response reported corruption of their own. */
  readonly #corrupt = new Set<NodeId>()
  /**
   * Only committed records are compacted, so the other replicas' compaction shows a commit that a restart has
   * forgotten.
   */
  #compactedBelow = 0
  #permit: DiscardAnswer | undefined
  #wasStuck = false
  /** The log end offset at which all voters first turned out to be corrupt. */
  #strandedAt: number | undefined
  /** The end of the range in whose repair the disk last failed. */
  #failedBelow = 0
  /** Set while the replica is about to discard its log, so that no new commit relies on its copy. */
  withholdsAcks = false
  /** Whether the replica may have acknowledged beyond its damage since it last asked for a permit. */
  hasAcknowledged = false

  constructor(group: Pick<RaftGroup, 'raft' | 'stored'>) {
    this.#group = group
  }

  get state(): RepairState {
    const { idleMs } = this.pacing
    if (this.#isStranded && idleMs >= UNREPAIRABLE_MS) return 'unrepairable'
    return idleMs >= WAITING_MS && this.#permit !== 'verifying' ? 'waiting' : 'repairing'
  }

  /**
   * The order in which to repair the ascending ranges. A failure of the disk ends an attempt, so the next begins after
   * that range.
   */
  inTurn(ranges: readonly DamagedRange[]): DamagedRange[] {
    const isLater = ({ from }: DamagedRange): boolean => from >= this.#failedBelow
    return [...ranges.filter(isLater), ...ranges.filter((range) => !isLater(range))]
  }

  resumeAfter({ to }: DamagedRange): void {
    this.#failedBelow = to
  }

  isCorrupt(node: NodeId): boolean {
    return this.#corrupt.has(node)
  }

  heard(node: NodeId, { isCorrupt, tombstonesRemovedBelow }: FetchRangeResponse): void {
    if (isCorrupt) this.#corrupt.add(node)
    else this.#corrupt.delete(node)
    this.#compactedBelow = Math.max(this.#compactedBelow, tombstonesRemovedBelow)
  }

  /** Records the leader's answer to a request for a permit. Returns true if it differs from the last one. */
  asked(permit: DiscardAnswer): boolean {
    const isNew = permit !== this.#permit
    this.#permit = permit
    return isNew
  }

  /** Records that no voter could help. Returns true the first time that all of them have turned out to be corrupt. */
  stuck(): boolean {
    this.#wasStuck = true
    if (this.#strandedAt !== undefined || !this.#isStranded) return false
    this.#strandedAt = this.#group.stored.end.offset
    return true
  }

  allows(activity: DamagedActivity): boolean {
    if (this.withholdsAcks) return false
    const { raft, stored } = this.#group
    if (activity === 'leading') return this.#isStranded
    if (!this.#wasStuck || stored.isUnreadable) return false
    // After a restart, stranded replicas cannot tell whether their damage is committed. Damage in later records must
    // still not count towards a commit.
    if (this.#isStranded && stored.damagedTo <= (this.#strandedAt ?? 0)) return true
    return stored.damagedTo <= Math.max(raft.commit.offset, stored.tombstonesRemovedBelow, this.#compactedBelow)
  }

  /**
   * True if every voter has corrupt data. No intact replica can lead then, so this one works on as a sole voter does.
   */
  get #isStranded(): boolean {
    const { raft, stored } = this.#group
    if (!this.#wasStuck || stored.isUnreadable) return false
    return raft.voters.nodes.every((node) => node === raft.self || this.#corrupt.has(node))
  }
}
