// A topic that takes dead letters has the only copies of failed records, because their source deletes its own. So it
// inherits no default that deletes records. Only its own configs can limit it.

import { TAKES_DEAD_LETTERS_CONFIG } from '../../features/queue-terms.ts'
import { parseCleanupPolicies } from './topic-policy.ts'

export const takesDeadLetters = (overrides: ReadonlyMap<string, string | null> | undefined): boolean =>
  overrides?.get(TAKES_DEAD_LETTERS_CONFIG)?.trim().toLowerCase() === 'true'

/** What such a topic inherits for the topic config `name`, if other topics inherit `text`. */
export function deadLetterDefaultOf(name: string, text: string): string {
  if (name === 'retention.ms' || name === 'retention.bytes') return '-1'
  if (name !== 'cleanup.policy') return text
  return parseCleanupPolicies(text)
    .filter((policy) => policy !== 'compact')
    .join()
}
