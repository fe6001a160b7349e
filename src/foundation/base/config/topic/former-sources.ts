// The config that lists a topic's *former sources*: topics whose records it may still have copies of, such as dead
// letters, although no config connects them any more. Their Deny ACLs keep covering it
// (`controller/topic-rules/former-sources.ts`).

import { FORMER_SOURCES_CONFIG } from '../../features/queue-terms.ts'
import { stringConfig } from '../definition.ts'

/** So many of the longest topic names fit into a config value. */
export const FORMER_SOURCES_MAX = 100

export const formerSourcesConfigs = {
  [FORMER_SOURCES_CONFIG]: stringConfig({
    default: '',
    documentation:
      'The topics, separated by commas, whose Deny ACLs still cover this topic, because it may have copies of ' +
      'their records. The cluster adds a queue that has ACLs when it is deleted, or stops using this dead-letter ' +
      'topic.',
  }),
}

export function formerSourcesIn(overrides: ReadonlyMap<string, string | null> | undefined): readonly string[] {
  return overrides?.get(FORMER_SOURCES_CONFIG)?.match(/[^\s,]+/g) ?? []
}
