// The state of a consumer group, as Kafka names it. Its colour is that of the group's status, because a stable group
// may be stuck.

import { type GroupVerdict, isAlarm, needsAttention } from '#foundation/base/features/group-progress.ts'
import type { GroupRow } from '../api/types.ts'
import { MOODS } from './group-progress.tsx'

const moods: Readonly<Record<GroupRow['state'], string>> = {
  Stable: 'good',
  Empty: '',
  PreparingRebalance: 'warn',
  CompletingRebalance: 'warn',
  Assigning: 'warn',
  Reconciling: 'warn',
  NotReady: 'warn',
  Dead: 'bad',
}

export function GroupState({ group }: { readonly group: GroupVerdict & Pick<GroupRow, 'state'> }) {
  const { state, status } = group
  let mood = state === 'Stable' ? MOODS[status] : moods[state]
  if (needsAttention(group)) mood = isAlarm(status) ? MOODS[status] : 'warn'
  return <span class={`mark ${mood}`}>{state}</span>
}
