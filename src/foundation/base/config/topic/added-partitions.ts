// The warning for adding partitions to a compacted topic, which every surface gives in the same words.

import { cleanupPoliciesOf, type TopicConfigTexts } from './topic-policy.ts'

/** Undefined unless the topic is compacted. */
export function addedPartitionsWarning(topic: string, configs: TopicConfigTexts): string | undefined {
  // A schedule topic gets no further partitions.
  if (!cleanupPoliciesOf(configs).includes('compact') || configs('chronik.schedule.target.topic') !== '')
    return undefined
  return (
    `topic ${topic} is compacted, and more partitions move keys: a key's old value stays in its old partition, where no ` +
    'newer record or tombstone replaces it, so readers can end up with stale or deleted values'
  )
}
