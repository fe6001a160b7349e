// Chooses the marks that say how a queue is doing for one group.

import type { GroupVerdict } from '#foundation/base/features/group-progress.ts'
import { pluralize } from './format.ts'

/** A group keeps up, and so is `ok`, although its queue is paused or some keys are blocked. */
export function queueMarksOf(
  isPaused: boolean,
  blockedKeys: number | null | undefined,
  verdict: GroupVerdict | undefined,
): { readonly troubles: readonly string[]; readonly shownVerdict: GroupVerdict | undefined } {
  const troubles = [
    ...(isPaused ? ['paused'] : []),
    ...(blockedKeys ? [`${pluralize(blockedKeys, 'key')} blocked`] : []),
  ]
  // The pause has a mark of its own, and explains why a group with members does not advance.
  if (isPaused && verdict?.cause?.kind === 'paused' && verdict.status !== 'ok') {
    const isExplained = verdict.status === 'stuck' && verdict.skipped === null && verdict.retentionRisk === null
    return { troubles, shownVerdict: isExplained ? undefined : { ...verdict, cause: null } }
  }
  const isMisleading = verdict?.status === 'ok' && (troubles.length > 0 || blockedKeys !== 0)
  return { troubles, shownVerdict: isMisleading ? undefined : verdict }
}
