// What a coordinator saves of a group for its successor, so that a restart ends no alarm and empties no chart. The
// saved progress is only a memory: the successor compares it with the offsets and the logs, as with any earlier sample.

import { isAlarm, severityOf } from '#foundation/base/features/group-progress.ts'
import { ProtocolError } from '#foundation/protocol/errors.ts'
import { json } from '#foundation/protocol/json.ts'
import { overdueMsOf } from './habits.ts'
import { TopicTracker } from './topic-tracker.ts'
import { type GroupTrackerState, savedGroup, type SavedGroup } from './tracker-state.ts'

/** These keep a record below 400 kB. What is left out is judged from its commit times. */
const SAVED = { topicsMax: 256, historiesMax: 32, partitionsMax: 128 }
/** A group that has only just stopped has no past to lose yet. */
const ALARM_WAIT_SECONDS_MIN = 45

export function encodeSavedGroup(
  group: GroupTrackerState,
  topics: ReadonlyMap<string, TopicTracker>,
  { nowMs, unixMs }: { readonly nowMs: number; readonly unixMs: number },
): Uint8Array {
  const notable = [...topics.values()]
    .flatMap(({ partitions }) => partitions.filter((tracker) => TopicTracker.isNotable(tracker)))
    .toSorted((a, b) => severityOf(b.verdict.status) - severityOf(a.verdict.status))
  const kept = new Set(notable.slice(0, SAVED.partitionsMax))
  const saved = Array.from(topics, ([id, tracker]) => ({
    id,
    tracker,
    partitions: tracker.partitions.flatMap((one, index) => (kept.has(one) ? [[index, one.state] as const] : [])),
  }))
    .toSorted((a, b) => b.partitions.length - a.partitions.length)
    .slice(0, SAVED.topicsMax)
    .map(({ id, tracker: { name, state, history }, partitions }, index) => {
      return { id, name, state, partitions, lags: index < SAVED.historiesMax ? history.savedAt(nowMs) : [] }
    })
  return Buffer.from(JSON.stringify({ unixMs, atMs: nowMs, group, topics: saved } satisfies SavedGroup))
}

/** Undefined if the bytes are not a saved progress, which costs only the group's past. */
export function decodeSavedGroup(bytes: Uint8Array | undefined): SavedGroup | undefined {
  try {
    return bytes && json.decode(savedGroup, bytes, 'the saved progress')
  } catch (error) {
    if (error instanceof ProtocolError) return undefined
    throw error
  }
}

/** Changes when the progress should be saved at once. Empty for a group that simply keeps up. */
export function signatureOf(group: GroupTrackerState, topics: Iterable<TopicTracker>): string {
  const signs = new Set<string>()
  const habit = Math.round(2 * Math.log2(overdueMsOf(group.usualStallMs) / overdueMsOf(0)))
  if (habit > 0) signs.add(`habit ${habit}`)
  if ((group.crashLoop?.departures ?? 0) > 1) signs.add(`departure ${group.crashLoop?.departedAtMs}`)
  for (const { name, state, partitions } of topics) {
    if (state.isUnsubscribed) signs.add(`left ${name}`)
    if (state.schedule?.lastPauseMs)
      signs.add(`run ${state.schedule.runSinceMs} ${state.schedule.hasCaughtUp} ${state.schedule.hasStopped}`)
    for (const { verdict, state: partition } of partitions) {
      const isNew = partition.status === 'stopped' && (verdict.lagSeconds ?? Infinity) < ALARM_WAIT_SECONDS_MIN
      if (isAlarm(partition.status) && !isNew) signs.add(`${partition.status} ${name}`)
      if (partition.missed?.passed) signs.add(`missed ${name}`)
      if (partition.skipped) signs.add(`skipped ${partition.skipped.atMs}`)
      if (partition.addedAtMs !== undefined) signs.add(`added ${name}`)
    }
  }
  return [...signs].join()
}
