// Hazards of a share group's dead-letter configs, about which clients and nodes warn (decision 0197). In a *loop*,
// groups read each other's dead-letter topics, so that a record which all of them reject returns to the first. In an
// *exposure*, a user has the broker copy records from a topic that this user may not read. And a group without
// dead letters lets retention delete the failed jobs of a protected queue.

import { deadLetterTopicsIn } from '../config/topic/queue-configs.ts'
import { DEAD_LETTER_TOPICS_CONFIG } from './queue-terms.ts'

const SEARCHED_TOPICS_MAX = 32

export const LOOP_WARNING =
  'dead letters form a loop, so a record that every group rejects never comes to rest; give one of the groups a ' +
  `dead-letter topic that none of them reads (${DEAD_LETTER_TOPICS_CONFIG})`

export const EXPOSURE_WARNING =
  "a user without the Read ACL on one of the group's topics configures its dead letters; whoever may read the " +
  "dead-letter topic can then see that topic's failed records"

export const DROPPED_FAILURES_WARNING =
  'the queue is protected, but the group has no dead-letter topic, so retention deletes its failed jobs; remove the ' +
  `empty value from the group's errors.deadletterqueue.topic.name or ${DEAD_LETTER_TOPICS_CONFIG}`

/**
 * Whether the dead letters from `source` to `target` can return to `source`. `targetsOf` returns the dead-letter topics
 * of the groups that read a topic. An empty name means none.
 */
export async function isDeadLetterLoop(
  { source, target }: { readonly source: string; readonly target: string },
  targetsOf: (topic: string) => readonly string[] | Promise<readonly string[]>,
): Promise<boolean> {
  // The broker writes no dead letter into the topic that the record came from.
  if (target === '' || target === source) return false
  const reached = new Set([target])
  for (const topic of reached) {
    for (const next of await targetsOf(topic)) {
      if (next === source) return true
      if (next !== '' && reached.size < SEARCHED_TOPICS_MAX) reached.add(next)
    }
  }
  return false
}

/** Whether these group configs name a dead-letter topic, or turn on the copying of keys and values. */
export function directsDeadLetters(changes: ReadonlyMap<string, string | null>): boolean {
  const copies = changes.get('errors.deadletterqueue.copy.record.enable')?.trim().toLowerCase() === 'true'
  return copies || deadLetterTopicsIn(Array.from(changes, ([name, value]) => ({ name, value }))).length > 0
}
