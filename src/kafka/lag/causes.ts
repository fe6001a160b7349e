// The causes of lag that a cluster can name, and the reasons why a status may be unknown.

import { type LagCause, NOT_READY_CAUSE, secondsText } from '#foundation/base/features/group-progress.ts'
import { describeOrderBlock, type OrderBlock } from '#foundation/base/features/order-terms.ts'
import type { CoordinatedGroup } from '#kafka/groups/group-coordinator.ts'
import { type RebalanceEvent, shortenClientText } from '#kafka/groups/rebalance-log.ts'
import type { ShareCounts } from './positions.ts'
import type { ThrottledReader } from './probe-rpc.ts'

export const CAUSES = {
  offline: { kind: 'offline', message: 'the partition is offline: it has no leader' },
  'no-response': { kind: 'no-response', message: "the partition's leader or share coordinator did not respond" },
  failover: { kind: 'failover', message: 'the coordinator has changed, and has not watched the group for long enough' },
  noCommit: { kind: 'no-commit', message: 'the group has no offset in this partition' },
  noSecondCommit: { kind: 'no-commit', message: 'the offset was just committed without a member, and more may follow' },
  noFirstCommit: {
    kind: 'no-first-commit',
    message:
      'the member has committed nothing: it may be stuck, have started at the end, or keep its offsets elsewhere',
  },
  firstRecords: { kind: 'no-first-commit', message: 'a member started at the first record, and has committed nothing' },
  noAdvance: { kind: 'no-advance', message: 'the group was stopped or stuck, and does not advance steadily yet' },
  leftStuck: {
    kind: 'left-stuck',
    message: 'it was stuck before its last member left, as a consumer does after max.poll.interval.ms',
  },
  reset: { kind: 'reset', message: 'its offset was reset, and no consumer has joined since' },
  periodic: { kind: 'periodic', message: 'it runs periodically, and its next run is not overdue' },
  noConsumer: { kind: 'no-consumer', message: 'only a tool or a cluster link has set its offsets' },
  unsubscribed: {
    kind: 'unsubscribed',
    message: "the group's members no longer subscribe to this topic: delete its offsets there if that is intended",
  },
  alsoBehind: { kind: 'behind', message: 'it advances more slowly than the producers' },
  failing: { kind: 'failing', message: 'every job that it has run lately has failed' },
  crashLoop: { kind: 'rebalancing', message: 'members keep joining and leaving without a commit, as in a crash loop' },
  notReady: NOT_READY_CAUSE,
  beyondEnd: {
    kind: 'beyond-end',
    message: "the group's offset is beyond the log end, so it may skip new records: reset its offset",
  },
  maybeMissed: { kind: 'maybe-missed', message: 'the group has passed deleted records, and may not have read them' },
  memory: {
    kind: 'memory',
    message: 'the coordinator has no memory left to follow this group: raise chronik.memory.bytes',
  },
  // Chronik can limit how many records a share group gets per period, and how many it holds at once.
  queueLimit: { kind: 'quota', message: "the share group's rate or concurrency limit holds records back" },
  paused: { kind: 'paused', message: 'the queue is paused: "chronik queue resume" ends that' },
} as const satisfies Record<string, LagCause>

/** These raise no alert, so no other cause may replace them. */
export const isExpectedStop = (cause: LagCause | null): boolean =>
  cause === CAUSES.periodic || cause === CAUSES.noConsumer

/** Why a share partition's leader holds records back. */
export const shareCause = ({ isLimited, isPaused }: ShareCounts): LagCause | null =>
  isPaused ? CAUSES.paused : isLimited ? CAUSES.queueLimit : null

export const transactionCause = (offset: number): LagCause => ({
  kind: 'transaction',
  message: `an open transaction at offset ${offset} holds back read_committed consumers`,
})

export const keyOrderCause = (block: OrderBlock): LagCause => ({
  kind: 'key-order',
  message: describeOrderBlock(block),
})

/** A fetch does not name its group, so a throttled consumer of the topic is matched by its user and its client id. */
export function quotaCause(
  { group, memberUsers }: Pick<CoordinatedGroup, 'group' | 'memberUsers'>,
  readers: readonly ThrottledReader[],
): LagCause | null {
  const users = memberUsers.of(group)
  const throttled = new Map(
    readers.filter(({ user }) => users.includes(user)).map(({ clientId, quota }) => [clientId, quota]),
  )
  for (const member of group.clients()) {
    const clientId = shortenClientText(member.clientId)
    const quota = throttled.get(clientId)
    if (quota === undefined) continue
    const message = `client ${clientId} is throttled by its ${quota} quota`
    return { kind: 'quota', message, memberId: shortenClientText(member.memberId), clientId }
  }
  return null
}

const REBALANCES_MIN = 3

/** Names the client that has caused most of the rebalances within `windowMs`, if there were several. */
export function rebalanceCause(events: readonly RebalanceEvent[], nowMs: number, windowMs: number): LagCause | null {
  const recent = events.filter(({ atMs }) => nowMs - atMs <= windowMs)
  if (recent.length < REBALANCES_MIN) return null
  const byClient = [...Map.groupBy(recent, (event) => event.clientId).values()]
  const { memberId, clientId, reason } = byClient
    .toSorted((a, b) => a.length - b.length)
    .at(-1)!
    .at(-1)!
  const count = `${recent.length} rebalances in ${secondsText((nowMs - recent[0]!.atMs) / 1000)}`
  return { kind: 'rebalancing', message: `${count}, most by client ${clientId} (${reason})`, memberId, clientId }
}
