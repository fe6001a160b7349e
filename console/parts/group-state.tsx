// The state of a consumer group, as Kafka names it.

import type { GroupRow } from '../api/types.ts'

const moods: Readonly<Record<GroupRow['state'], string>> = {
  Stable: 'good',
  Empty: '',
  PreparingRebalance: 'warn',
  CompletingRebalance: 'warn',
  Assigning: 'warn',
  Reconciling: 'warn',
  Dead: 'bad',
}

export function GroupState({ state }: { readonly state: GroupRow['state'] }) {
  return <span class={`mark ${moods[state]}`}>{state}</span>
}
