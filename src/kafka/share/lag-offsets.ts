// Counts the offsets above a share partition's start offset that are not lag, without changing any state. The
// partition's leader counts transaction markers and aborted records, and the share coordinator counts finished offsets.
// The counts overlap, because a marker that the group has passed is also finished. So only the markers beyond the last
// offset in the group's state are added to the finished offsets.

import type { ShareLeaderRpc, ShareLeaderStats } from './leader-rpc.ts'
import type { ShareStateAdmin } from './state/state-admin.ts'
import type { ShareStateReport } from './state/state-commands.ts'

interface LagSources {
  readonly leaders: Pick<ShareLeaderRpc, 'describe'>
  readonly coordinators: Pick<ShareStateAdmin, 'export'>
}

/** An *export* reads a share partition's whole per-record state from its share coordinator. */
const CONCURRENT_EXPORTS = 16

/**
 * The leaders' statistics, in the order of `states`. `skipped` counts the offsets that are not lag, and may include
 * finished ones.
 */
export async function describeWithFinished(
  sources: LagSources,
  states: readonly ShareStateReport[],
): Promise<ShareLeaderStats[]> {
  const outOfOrder = [...states.keys()].filter((i) => states[i]!.deliveryCompleteCount > 0)
  // A leader counts markers only a limited distance ahead, and one retry can hold the start offset far back. So a
  // second query starts near the end of the group's state.
  const probes = outOfOrder.map((i) =>
    describedFrom(states[i]!, states[i]!.startOffset + states[i]!.deliveryCompleteCount),
  )
  const described = await sources.leaders.describe([...states.map((state) => describedFrom(state)), ...probes])
  const stats = described.slice(0, states.length)
  const overlapping = outOfOrder.filter((i, n) => stats[i]!.skipped > 0 || described[states.length + n]!.skipped > 0)
  for (let first = 0; first < overlapping.length; first += CONCURRENT_EXPORTS) {
    const some = overlapping.slice(first, first + CONCURRENT_EXPORTS)
    await Promise.all(some.map(async (i) => (stats[i] = await addFinished(sources, states[i]!, stats[i]!))))
  }
  return stats
}

/** Returns `known`, whose lag is an upper bound, if the group was reset meanwhile or a node does not respond. */
async function addFinished(
  { leaders, coordinators }: LagSources,
  state: ShareStateReport,
  known: ShareLeaderStats,
): Promise<ShareLeaderStats> {
  const { groupId, topicId, partition } = state
  const [now] = (await coordinators.export(groupId, [{ topicId, partition }])).states
  if (now?.stateEpoch !== state.stateEpoch || now.startOffset < state.startOffset) return known
  const beyond = (
    await leaders.describe([describedFrom(state, Math.max(now.startOffset, now.shareState.endOffset))])
  )[0]!
  if (beyond.endOffset < 0) return known
  const finished = now.startOffset - state.startOffset + now.deliveryCompleteCount
  return { ...beyond, skipped: Math.max(known.skipped, finished + beyond.skipped) }
}

export function describedFrom(state: ShareStateReport, startOffset = state.startOffset) {
  return { groupId: state.groupId, topicId: state.topicId, partition: state.partition, startOffset }
}
