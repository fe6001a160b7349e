// What a leader decides for followers that are behind: whether an append needs a permit of the node's throttle, and
// where a new learner's log begins. It also measures the learners' progress.
//
// A learner's *remote start* is the offset below which it skips records, because its node can read them from tiered
// storage.

import type { LocalLogStartOffset, LogId, NodeId, Offset } from '#foundation/base/brand.ts'
import { SparseMap } from '#foundation/base/collections/sparse-map.ts'
import type { LocalLogBounds } from '#log/raft/events.ts'
import type { Raft } from '#log/raft/raft.ts'
import type { StoredLog } from '#log/storage/store.ts'
import type { ApplicableThrottles } from '../catch-up/catch-up-throttle.ts'
import {
  estimateLogBytesFromOffset,
  type LearnerProgress,
  type SegmentCopyProgress,
  estimateCopiedBytes,
  RateMeter,
  advanceCopyProgress,
} from '../catch-up/learner-progress.ts'
import type { FollowerTracker } from '../leader/followers.ts'
import type { WireBatch } from './group-codec.ts'
import type { RaftGroupServices } from './group-services.ts'

/** A follower that was caught up this recently is receiving live records, which are never throttled. */
const CAUGHT_UP_MS = 1_000

export interface GroupCatchUpOptions {
  readonly node: RaftGroupServices
  readonly group: LogId
  readonly stored: StoredLog
  readonly raft: Raft<WireBatch>
  readonly followers: FollowerTracker
  /** See `GroupListener.remoteEnd`. */
  readonly remoteEnd: () => Offset | undefined
  /** Called when there may be something to send. */
  readonly ready: () => void
  /** Pauses replication to the follower for a while. */
  readonly defer: (to: NodeId) => void
}

interface Learner {
  /** Measures how fast the lag shrinks. */
  readonly meter: RateMeter
  /** The offset up to which the learner's node has verified tiered storage. */
  remoteStart: Offset | 'unknown' | 'asking'
  /**
   * The bytes copied so far. They are counted, because offsets are a poor measure of progress when record sizes differ.
   */
  copied: SegmentCopyProgress | undefined
}

export class GroupCatchUp {
  readonly #options: GroupCatchUpOptions
  readonly #learners = new SparseMap<NodeId, Learner>()

  constructor(options: GroupCatchUpOptions) {
    this.#options = options
  }

  /** Returns the throttles for an append that starts at `from`, or undefined if it needs no permit. */
  throttleOf(to: NodeId, from: Offset): ApplicableThrottles | undefined {
    const { node, group, stored, raft, followers } = this.#options
    if (from >= raft.commit.offset || stored.priority === 'metadata') return this.#uncounted(to)
    // Do not throttle during a voter change, because producers are waiting for it.
    if (raft.changingVoters || followers.isCaughtUp(to, CAUGHT_UP_MS)) return this.#uncounted(to)
    // Whether Kafka's leader and follower replication throttles list this replica.
    const sides = node.throttle.config.sidesOf(group, to)
    if (followers.isLearner(to)) {
      const learner = this.#learner(to)
      // Re-estimate if this append starts below the counted range. The leader's first append only guesses the learner's
      // log end, which may be lower.
      if (learner.copied === undefined || from < learner.copied.countedFrom) {
        learner.copied = estimateCopiedBytes(stored.segments(), from)
      }
      return { ...sides, reassignment: true }
    }
    if (!sides.leader && !sides.follower) return undefined
    // Throttle a voter only if the other voters form a caught-up majority. Otherwise commits, and thus producers, would
    // wait for the throttle.
    const isSpare = followers.voterSet.hasQuorum(
      (voter) => voter === node.nodeId || followers.isCaughtUp(voter, CAUGHT_UP_MS),
    )
    return isSpare ? sides : undefined
  }

  /**
   * Discards the learner's count of copied bytes, which would become wrong because unthrottled appends are not counted.
   */
  #uncounted(to: NodeId): undefined {
    const learner = this.#learners.get(to)
    if (learner !== undefined) learner.copied = undefined
  }

  /**
   * Returns the part of the local log to replicate to this follower. Undefined while a learner is still verifying which
   * records it can skip thanks to tiered storage.
   */
  bytesFor(to: NodeId): LocalLogBounds | undefined {
    const { stored, followers, remoteEnd } = this.#options
    if (!followers.isLearner(to)) return stored
    const end = remoteEnd()
    if (end === undefined || end <= stored.localStart) return stored
    const learner = this.#learner(to)
    if (learner.remoteStart === 'unknown') this.#askForRemoteStart(to, learner, end)
    const start = learner.remoteStart
    if (typeof start !== 'number') return undefined
    if (start > end || start <= stored.localStart) return stored
    const { tombstonesRemovedBelow } = stored
    return { localStart: start as number as LocalLogStartOffset, tombstonesRemovedBelow }
  }

  /** Records that the leader's log has grown, and with it the lag of each learner. */
  appended(bytes: number): void {
    if (this.#learners.size === 0) return
    for (const { meter } of this.#learners.values()) meter.add(-bytes, this.#options.node.clock.monotonicMs())
  }

  /** Records that the follower has persisted this many more bytes. */
  acknowledged(from: NodeId, bytes: number): void {
    const { node, stored, raft, followers } = this.#options
    if (!followers.isLearner(from)) return
    const learner = this.#learner(from)
    learner.meter.add(bytes, node.clock.monotonicMs())
    const end = raft.followers.get(from)?.match.offset
    if (learner.copied === undefined || end === undefined) return
    learner.copied = advanceCopyProgress(learner.copied, stored.segments(), { end, bytes })
  }

  /** Called when the learner's node is down, or it is no longer a learner. */
  forget(learner: NodeId): void {
    this.#learners.delete(learner)
  }

  forgetAll(): void {
    this.#learners.clear()
  }

  /** Returns the progress of each learner. Empty unless this replica leads. */
  describe(): LearnerProgress[] {
    const { node, group, stored, raft, followers } = this.#options
    const learners = [...raft.followers].filter(([nodeId]) => followers.isLearner(nodeId))
    return learners.map(([nodeId, { match }]) => {
      const segments = stored.segments()
      const bytesTotal = estimateLogBytesFromOffset(segments, 0 as Offset)
      const { meter, copied } = this.#learners.get(nodeId) ?? {}
      return {
        log: group,
        leader: node.nodeId,
        nodeId,
        bytesTotal,
        bytesDone: bytesTotal - estimateLogBytesFromOffset(segments, match.offset, copied),
        bytesPerSecond: Math.max(0, meter?.bytesPerSecond(node.clock.monotonicMs()) ?? 0),
      }
    })
  }

  #askForRemoteStart(to: NodeId, learner: Learner, end: Offset): void {
    const { node, group, stored, raft, ready, defer } = this.#options
    const state = raft.followers.get(to)?.state
    if (state === 'down' || state === 'deferred') return
    learner.remoteStart = 'asking'
    const range = { from: stored.localStart as number as Offset, to: end }
    const asked = node.remoteStarts.ask(to, group, range).then((start) => {
      if (this.#learners.get(to) !== learner) return
      learner.remoteStart = start ?? 'unknown'
      if (start === undefined) defer(to)
      else ready()
    })
    asked.catch((error: unknown) => node.failed(`the remote start of ${group}`, error))
  }

  #learner(nodeId: NodeId): Learner {
    let learner = this.#learners.get(nodeId)
    if (learner === undefined) {
      const meter = new RateMeter(this.#options.node.clock.monotonicMs())
      learner = { meter, remoteStart: 'unknown', copied: undefined }
      this.#learners.set(nodeId, learner)
    }
    return learner
  }
}
