// A leader's view of its followers: how far each has replicated, when it was last caught up, and which ones lag. A
// suspect follower never counts as in sync.

import type { NodeId, Offset } from '#foundation/base/brand.ts'
import { comparePositions, type Position } from '#foundation/base/position.ts'
import type { VoterSet } from '#foundation/base/voter-set.ts'
import type { Raft } from '#log/raft/raft.ts'
import type { StoredLog } from '#log/storage/store.ts'
import type { WireBatch } from '../group/group-codec.ts'
import type { RaftGroupServices } from '../group/group-services.ts'
import { FollowerLags, inSyncCountOf } from './in-sync.ts'

export interface FollowerTrackerOptions {
  readonly node: Pick<RaftGroupServices, 'clock' | 'isUp' | 'distances'>
  readonly stored: Pick<StoredLog, 'durable'>
  readonly raft: Raft<WireBatch>
}

/**
 * How long a request for a damaged range counts. A damaged replica repeats it every 500 ms, unless it waits for other
 * repairs.
 */
const REPAIRING_MS = 30_000

/** Under steady appends, a follower that keeps up is known to have been caught up only this many round trips ago. */
const CAUGHT_UP_ROUND_TRIPS = 2

export class FollowerTracker {
  readonly #node: FollowerTrackerOptions['node']
  readonly #stored: FollowerTrackerOptions['stored']
  readonly #raft: Raft<WireBatch>
  /** Set while this replica leads. */
  #lags: FollowerLags | undefined
  #askedForRepairMs: Map<NodeId, number> | undefined

  constructor({ node, stored, raft }: FollowerTrackerOptions) {
    this.#node = node
    this.#stored = stored
    this.#raft = raft
  }

  get voterSet(): VoterSet {
    return this.#raft.voters
  }

  /** Whether a follower is in neither voter set. */
  isLearner(node: NodeId): boolean {
    return !this.#raft.voters.has(node)
  }

  /** Resets the lag tracking for a new leadership. */
  elected(): void {
    this.#lags = new FollowerLags(this.#now())
    for (const node of this.#raft.followers.keys()) if (!this.#node.isUp(node)) this.down(node)
  }

  deposed(): void {
    this.#lags = undefined
  }

  /** Must be called before the leader's log grows. */
  appending(): void {
    this.#lags?.appending(this.#now())
  }

  acknowledged(node: NodeId, durable: Position): void {
    this.#lags?.acknowledged(node, durable, this.#endFor(node), this.#now())
  }

  down(node: NodeId): void {
    this.#lags?.down(node)
  }

  askedForRepair(node: NodeId): void {
    this.#askedForRepairMs ??= new Map()
    this.#askedForRepairMs.set(node, this.#now())
  }

  /**
   * Whether the node has recently asked for a damaged range. It may then be in sync and yet refuse to campaign (law
   * R5 in docs/laws.md).
   */
  mayBeDamaged(node: NodeId): boolean {
    return this.#now() - (this.#askedForRepairMs?.get(node) ?? -Infinity) < REPAIRING_MS
  }

  lagging(lagMsMax: number): NodeId[] {
    const lagging: NodeId[] = []
    for (const [node, { match, suspect }] of this.#raft.followers) {
      const caughtUp = comparePositions(match, this.#endFor(node)) >= 0
      if ((caughtUp && !suspect) || !this.#node.isUp(node)) continue
      const nowMs = this.#now()
      if (suspect || this.#lags?.inSync(node, { caughtUp, nowMs, lagMsMax }) !== true) lagging.push(node)
    }
    return lagging
  }

  /** Whether a follower could begin to lag merely as time passes: some reachable follower is behind or suspect. */
  get mayLag(): boolean {
    for (const [node, { match, suspect }] of this.#raft.followers) {
      if ((suspect || comparePositions(match, this.#endFor(node)) < 0) && this.#node.isUp(node)) return true
    }
    return false
  }

  /**
   * Whether the follower has acknowledged in this epoch, has not lost data, and was fully caught up at most `lagMsMax`
   * ago, not counting the delay that its distance explains.
   */
  isCaughtUp(node: NodeId, lagMsMax: number): boolean {
    const progress = this.#raft.followers.get(node)
    if (progress === undefined || !progress.answered || progress.suspect) return false
    const caughtUpMs = this.caughtUpMs(node)
    const transitMs = CAUGHT_UP_ROUND_TRIPS * this.#node.distances.msTo(node)
    return caughtUpMs !== undefined && this.#now() - caughtUpMs <= lagMsMax + transitMs
  }

  /**
   * The offset up to which the follower has acknowledged in this epoch. Undefined if it has not acknowledged yet, or is
   * suspect.
   */
  acknowledgedEnd(node: NodeId): Offset | undefined {
    const progress = this.#raft.followers.get(node)
    return progress?.answered === true && !progress.suspect ? progress.match.offset : undefined
  }

  /**
   * Counts the voters that have persisted the position, by the rules of `inSyncCountOf`. Includes the leader, and
   * excludes suspects.
   */
  holders(position: Position): number {
    const { self, followers, voters } = this.#raft
    return inSyncCountOf(voters, (node) => {
      const held = node === self ? this.#stored.durable : followers.get(node)?.match
      return held !== undefined && comparePositions(held, position) >= 0
    })
  }

  /** The monotonic time at which the follower was last fully caught up, or undefined if that is unknown. */
  caughtUpMs(node: NodeId): number | undefined {
    const progress = this.#raft.followers.get(node)
    if (progress === undefined || !this.#node.isUp(node)) return undefined
    const caughtUp = comparePositions(progress.match, this.#endFor(node)) >= 0
    return caughtUp ? this.#now() : this.#lags?.caughtUpMs(node)
  }

  /**
   * The position at which the node counts as caught up. For a learner that is the commit, since it is sent only
   * committed entries.
   */
  #endFor(node: NodeId): Position {
    return this.isLearner(node) ? this.#raft.commit : this.#raft.end
  }

  #now(): number {
    return this.#node.clock.monotonicMs()
  }
}
