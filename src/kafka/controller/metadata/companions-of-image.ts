// Finds the companion topics in a metadata image.

import { CompanionTopics } from '#foundation/base/features/companion-topics.ts'
import { DEAD_LETTER_PREFIX_CONFIG } from '#foundation/base/features/queue-terms.ts'
import type { MetadataImage } from './metadata-image.ts'

/** `staticPrefix` is the node's own dead-letter prefix, which a cluster-wide one overrides. */
export function companionTopicsIn(
  { topics, groupConfigs, brokerConfigs }: Pick<MetadataImage, 'topics' | 'groupConfigs' | 'brokerConfigs'>,
  staticPrefix?: string,
): CompanionTopics {
  const deadLetterPrefix = brokerConfigs.get('')?.get(DEAD_LETTER_PREFIX_CONFIG)?.trim() ?? staticPrefix
  return new CompanionTopics({ topics, groupConfigs, deadLetterPrefix })
}
