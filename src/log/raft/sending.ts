// Plans the leader's next message to a follower, based on the follower's progress.

import { assert } from '#foundation/base/assert.ts'
import { asOffset, type LeaderEpoch, type Offset } from '#foundation/base/brand.ts'
import { comparePositions, type Position } from '#foundation/base/position.ts'
import type { NextInstallSnapshot, LocalLogBounds, NextReplicationMessage } from './events.ts'
import { type LogView, NO_EPOCH_STARTS } from './log-view.ts'
import type { BatchOffsetRange } from './messages.ts'
import type { Progress } from './progress.ts'

export interface LeaderSendState<B extends BatchOffsetRange> {
  readonly log: LogView<B>
  readonly commit: Position
  /** The highest position that may be sent: the log end or the commit (see `ProgressTracker.sendLimit`). */
  readonly limit: Position
  readonly round: number
  readonly local: LocalLogBounds
}

/**
 * Plans the next message to a follower, or returns undefined if there is nothing to send. Switches the follower to the
 * `install` state if it needs records or tombstones that the leader has removed.
 */
export function planNextSend<B extends BatchOffsetRange>(
  follower: Progress,
  leader: LeaderSendState<B>,
): NextReplicationMessage | undefined {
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

function hasUnsent<B extends BatchOffsetRange>(
  follower: Progress,
  { log, commit, limit }: LeaderSendState<B>,
): boolean {
  return (
    comparePositions(follower.next, limit) < 0 ||
    comparePositions(follower.commitSent, commit) < 0 ||
    follower.logStartSent < log.logStart
  )
}

function append<B extends BatchOffsetRange>(
  follower: Progress,
  leader: LeaderSendState<B>,
  probe: boolean,
): NextReplicationMessage | undefined {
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
 * Whether the follower has missed tombstones that the leader has since removed, and so would keep deleted keys (law
 * R10 in docs/laws.md). This is not the case if the leader has reset the follower's log since the removal. `begunBelow`
 * is the leader's `tombstonesRemovedBelow` at that reset.
 */
function lacksTombstones<B extends BatchOffsetRange>(
  { next, begunBelow }: Progress,
  { local: { tombstonesRemovedBelow } }: LeaderSendState<B>,
): boolean {
  return next.offset < tombstonesRemovedBelow && begunBelow < tombstonesRemovedBelow
}

function install<B extends BatchOffsetRange>(leader: LeaderSendState<B>): NextInstallSnapshot | undefined {
  const { log, limit } = leader
  // An install must contain an epoch start, so wait until `limit` allows the first one to be sent.
  if (limit.epoch < log.epochs.entries[0]!.epoch) return undefined
  const plan = planSnapshotAtLocalLogStart(leader, limit.epoch)
  const { tombstonesRemovedBelow } = plan
  if (tombstonesRemovedBelow <= plan.begin) return plan
  return { ...plan, keep: leader.log.before(tombstonesRemovedBelow) }
}

type Beginning<B extends BatchOffsetRange> = Pick<LeaderSendState<B>, 'log' | 'local'>

/**
 * The first offset that the leader can send. Storage may lag behind the log start offset, so the larger of the two
 * bounds applies.
 */
const firstSendableOffset = <B extends BatchOffsetRange>({ log, local }: Beginning<B>): Offset =>
  asOffset(Math.max(log.logStart, local.localStart))

/**
 * Plans an install at the first offset that the leader can send. A follower whose log holds that position keeps its
 * log.
 */
export function planSnapshotAtLocalLogStart<B extends BatchOffsetRange>(
  leader: Beginning<B>,
  epochMax: LeaderEpoch,
): NextInstallSnapshot {
  const { logStart, epochs: table } = leader.log
  const { tombstonesRemovedBelow } = leader.local
  const begin = firstSendableOffset(leader)
  const epochs = table.entries.filter(({ epoch, start }) => start <= begin && epoch <= epochMax)
  const last = epochs.at(-1)
  assert(last !== undefined, 'a leader without an epoch')
  const keep = { epoch: last.epoch, offset: begin }
  return { kind: 'install', logStart, begin, epochs, keep, tombstonesRemovedBelow }
}
