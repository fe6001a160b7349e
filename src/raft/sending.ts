// Plans the leader's next message to a follower, based on the follower's progress.

import { assert } from '../base/assert.ts'
import { asOffset, type LeaderEpoch, type Offset } from '../base/brand.ts'
import { comparePositions, type Position } from '../base/position.ts'
import type { InstallPlan, LocalLogBounds, SendPlan } from './events.ts'
import { type LogView, NO_EPOCH_STARTS } from './log-view.ts'
import type { BatchRef } from './messages.ts'
import type { Progress } from './progress.ts'

export interface LeaderSendState<B extends BatchRef> {
  readonly log: LogView<B>
  readonly commit: Position
  /** The highest position that may be sent: the log end or the commit (see `ProgressTracker.sendLimit`). */
  readonly limit: Position
  readonly round: number
  readonly local: LocalLogBounds
}

/**
 * Returns undefined if there is nothing to send now. A follower that has fallen behind retention or tombstone removal is switched to
 * `install`.
 */
export function planNextSend<B extends BatchRef>(follower: Progress, leader: LeaderSendState<B>): SendPlan | undefined {
  switch (follower.state) {
    case 'down':
    case 'deferred':
      return undefined
    case 'install':
      return follower.waiting === undefined ? install(leader) : undefined
    case 'probe':
      return follower.waiting === undefined ? append(follower, leader, true) : undefined
    case 'stream': {
      const ask = follower.roundSent < leader.round
      if (!ask && !hasUnsent(follower, leader)) return undefined
      return append(follower, leader, ask)
    }
  }
}

function hasUnsent<B extends BatchRef>(follower: Progress, { log, commit, limit }: LeaderSendState<B>): boolean {
  return (
    comparePositions(follower.next, limit) < 0 ||
    comparePositions(follower.commitSent, commit) < 0 ||
    follower.logStartSent < log.logStart
  )
}

function append<B extends BatchRef>(
  follower: Progress,
  leader: LeaderSendState<B>,
  probe: boolean,
): SendPlan | undefined {
  const { log, limit } = leader
  const prev = follower.next
  if (prev.offset < firstSendableOffset(leader) || !log.holds(prev) || lacksTombstones(follower, leader)) {
    follower.mustInstall()
    return install(leader)
  }
  const from = prev.offset
  if (comparePositions(prev, limit) >= 0) {
    return { kind: 'append', prev, starts: NO_EPOCH_STARTS, from, below: from, probe }
  }
  const starts = log.startsAfter(prev, limit.epoch)
  const epoch = starts.at(-1)?.epoch ?? prev.epoch
  const below = epoch === limit.epoch ? limit.offset : log.endOf(epoch)
  return { kind: 'append', prev, starts, from, below, probe }
}

/**
 * True if the follower's log ends below the leader's removed tombstones, so it would keep the records that they deleted (law R10).
 * False if the follower holds only what this leader sent after removing them.
 */
function lacksTombstones<B extends BatchRef>(
  { next, begunBelow }: Progress,
  { local: { tombstonesRemovedBelow } }: LeaderSendState<B>,
): boolean {
  return next.offset < tombstonesRemovedBelow && begunBelow < tombstonesRemovedBelow
}

function install<B extends BatchRef>(leader: LeaderSendState<B>): InstallPlan | undefined {
  const { log, limit } = leader
  // An install needs an epoch start, and none may be sent yet.
  if (limit.epoch < log.epochs.entries[0]!.epoch) return undefined
  const plan = planInstallAtLocalStart(leader, limit.epoch)
  const { tombstonesRemovedBelow } = plan
  if (tombstonesRemovedBelow <= plan.begin) return plan
  return { ...plan, keep: leader.log.before(tombstonesRemovedBelow) }
}

type Beginning<B extends BatchRef> = Pick<LeaderSendState<B>, 'log' | 'local'>

/** The first offset that the leader can send. Storage may not have applied the latest log start offset yet, hence the maximum. */
const firstSendableOffset = <B extends BatchRef>({ log, local }: Beginning<B>): Offset =>
  asOffset(Math.max(log.logStart, local.localStart))

/** Plans an install at the first offset that the leader can send. A follower whose log holds that position keeps its log. */
export function planInstallAtLocalStart<B extends BatchRef>(leader: Beginning<B>, epochMax: LeaderEpoch): InstallPlan {
  const { logStart, epochs: table } = leader.log
  const { tombstonesRemovedBelow } = leader.local
  const begin = firstSendableOffset(leader)
  const epochs = table.entries.filter(({ epoch, start }) => start <= begin && epoch <= epochMax)
  const last = epochs.at(-1)
  assert(last !== undefined, 'a leader without an epoch')
  const keep = { epoch: last.epoch, offset: begin }
  return { kind: 'install', logStart, begin, epochs, keep, tombstonesRemovedBelow }
}
