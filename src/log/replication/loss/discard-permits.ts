// The leader's side of letting a damaged follower discard its log and replicate it again (law R5 in docs/laws.md). The
// follower then becomes a suspect. Two suspects among three voters could never recover, so the leader grants one permit
// at a time. The leader first verifies its own log on disk, because the discarded log may hold the last intact copy of
// a batch.

import { assert } from '#foundation/base/assert.ts'
import { asOffset, type LeaderEpoch, type LogId, type NodeId } from '#foundation/base/brand.ts'
import { NO_EPOCH } from '#foundation/base/epoch-table.ts'
import { comparePositions, type Position } from '#foundation/base/position.ts'
import type { Timers } from '#foundation/env/env.ts'
import { Limiter } from '#foundation/env/limiter.ts'
import { sleepFor } from '#foundation/env/retry.ts'
import { defineRpc } from '#log/peers/define-rpc.ts'
import { jsonBody } from '#log/peers/rpc-bodies.ts'
import { json } from '#foundation/protocol/json.ts'
import type { Progress } from '#log/raft/progress.ts'
import type { StoredLog } from '#log/storage/store.ts'
import type { RaftGroup } from '../group/group.ts'
import { mayDiscardReplicaLog } from './spare.ts'

const ANSWERS = ['granted', 'verifying', 'refused'] as const
export type DiscardAnswer = (typeof ANSWERS)[number]

/**
 * Asks the leader whether the caller may discard its log. A permit is valid only while the caller is still in `term`.
 */
export const DISCARD_PERMIT_RPC = defineRpc({
  name: 'DISCARD_PERMIT',
  request: jsonBody(json.object({ log: json.logId, term: json.leaderEpoch })),
  response: jsonBody(json.oneOf(...ANSWERS)),
})

/**
 * How long, and how often, a request waits for the other voters to reach the commit position. It must end within the
 * RPC's timeout.
 */
const CATCH_UP_WAIT_MS = 50
const CATCH_UP_WAITS_MAX = 40
const EMPTY_LOG: Position = { epoch: NO_EPOCH, offset: asOffset(0) }
/** How long a verification of the leader's log counts. */
const VERIFIED_MS = 10_000
/**
 * After this many requests were refused because of a permit that seems unused, the leader ends its term, which voids
 * the permit.
 */
const REFUSALS_MAX = 60

export interface DiscardPermitsOptions {
  readonly timers: Timers
  readonly groupOf: (id: LogId) => RaftGroup | undefined
  /** Transfers the group's leadership, which ends the term. */
  readonly handOver: (group: RaftGroup) => void
  readonly closing: AbortSignal
  readonly failed: (error: unknown) => void
}

interface TermPermits {
  readonly term: LeaderEpoch
  verification: { isPassed: boolean } | undefined
  /**
   * The last permit. It is outstanding until its holder has recovered, because the leader can't know when the holder
   * uses it. `recoveredAt` is the count of completed recoveries (`progress.recoveries`) that shows this.
   */
  permit?: { readonly holder: NodeId; readonly progress: Progress; readonly recoveredAt: number; refusals: number }
}

export class DiscardPermits {
  readonly #options: DiscardPermitsOptions
  readonly #byGroup = new WeakMap<RaftGroup, TermPermits>()
  readonly #verifications = new Limiter(1)

  constructor(options: DiscardPermitsOptions) {
    this.#options = options
  }

  /**
   * Answers a request once the other voters hold everything that may have been committed with the caller's help. That
   * is the commit position when the request arrives, or the caller's last acknowledgement if higher. The target is
   * fixed, because under steady load some voter always lags behind the latest commit.
   */
  async answer(log: LogId, term: LeaderEpoch, from: NodeId): Promise<DiscardAnswer> {
    const { groupOf, timers, closing } = this.#options
    const group = groupOf(log)
    if (group === undefined) return 'refused'
    const acknowledged = group.raft.followers.get(from)?.match ?? EMPTY_LOG
    const commit = comparePositions(acknowledged, group.raft.commit) > 0 ? acknowledged : group.raft.commit
    const isOnlyLagging = (): boolean =>
      mayDiscardReplicaLog(group, from, EMPTY_LOG) && !mayDiscardReplicaLog(group, from, commit)
    for (let waits = 0; waits < CATCH_UP_WAITS_MAX && isOnlyLagging(); waits++) {
      await sleepFor(timers, CATCH_UP_WAIT_MS, closing)
    }
    return groupOf(log) === group && group.raft.term === term ? this.request(group, from, commit) : 'refused'
  }

  request(group: RaftGroup, from: NodeId, commit = group.raft.commit): DiscardAnswer {
    const { raft, stored } = group
    const progress = raft.followers.get(from)
    const isIntact = stored.damage === undefined && !group.needsSnapshot
    if (progress === undefined || !isIntact || !mayDiscardReplicaLog(group, from, commit)) return 'refused'
    const permits = this.#permitsOf(group)
    if (this.#isHeldByOther(group, from)) {
      if (++permits.permit!.refusals % REFUSALS_MAX === 0) this.#options.handOver(group)
      return 'refused'
    }
    if (permits.verification === undefined) this.#verify(stored, permits).catch(this.#options.failed)
    if (permits.verification?.isPassed !== true) return 'verifying'
    assert(raft.role === 'leader' && from !== raft.self, 'only a leader permits a follower to discard (law R5.18)')
    // A holder that is a suspect already may complete that recovery before it uses the permit.
    const recoveredAt = progress.recoveries + (progress.suspect ? 2 : 1)
    permits.permit = { holder: from, progress, recoveredAt, refusals: 0 }
    return 'granted'
  }

  /** Whether another replica than `node` may still use a permit, or has not recovered from using it. */
  #isHeldByOther(group: RaftGroup, node: NodeId): boolean {
    const { permit } = this.#permitsOf(group)
    if (permit === undefined || permit.holder === node) return false
    const progress = group.raft.followers.get(permit.holder)
    return progress === permit.progress && progress.recoveries < permit.recoveredAt
  }

  #permitsOf(group: RaftGroup): TermPermits {
    const { term } = group.raft
    if (this.#byGroup.get(group)?.term !== term) this.#byGroup.set(group, { term, verification: undefined })
    return this.#byGroup.get(group)!
  }

  async #verify(stored: StoredLog, permits: TermPermits): Promise<void> {
    const { timers, closing } = this.#options
    const verification = { isPassed: false }
    permits.verification = verification
    verification.isPassed = await this.#verifications.within(() => stored.verify())
    await sleepFor(timers, VERIFIED_MS, closing)
    permits.verification = undefined
  }
}
