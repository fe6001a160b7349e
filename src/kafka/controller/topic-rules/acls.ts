// The ACLs that a request needs to set topic configs that send records elsewhere: into an Iceberg table, where
// Chronik's ACLs do not reach, the target of a schedule topic, or a dead-letter topic. The Kafka protocol and the HTTP
// API both ask here.
//
// A queue's share groups write dead letters by default.

import type { BrokerConfigs } from '#foundation/base/config/broker/broker-configs.ts'
import { enablesIceberg } from '#foundation/base/config/topic/iceberg-configs.ts'
import { deadLetterTopicOfQueue, deadLetterTopicsIn } from '#foundation/base/config/topic/queue-configs.ts'
import { scheduleTargetsIn } from '#foundation/base/config/topic/schedule-configs.ts'
import { jobEventsTopicOf, QUEUE_RESULTS_CONFIG } from '#foundation/base/features/job-events.ts'
import { QUEUE_CONFIG, QUEUE_DEAD_LETTER_TOPIC_CONFIG } from '#foundation/base/features/queue-terms.ts'
import { AclOperation } from '#foundation/security/acls/acl-operations.ts'
import type { MetadataImage } from '../metadata/metadata-image.ts'

export interface NeededTopicAcl {
  readonly operation: AclOperation
  readonly topic: string
  /** The error message for a requester who lacks it. */
  readonly message: string
}

interface Metadata {
  readonly image: Pick<MetadataImage, 'topics'>
  brokerConfigs(): BrokerConfigs
}
type Entries = readonly { readonly name: string; readonly value: string | null }[]

const ICEBERG_NEEDS_READ = 'Setting chronik.iceberg.mode to raw or schema needs the Read ACL on the topic.'
const SCHEDULE_NEEDS =
  'Setting chronik.schedule.target.topic needs the Read ACL on the topic, and the Write ACL on the target.'
const QUEUE_NEEDS =
  'Setting chronik.queue.enable needs the Read ACL on an existing topic, and Write on its existing dead-letter topic.'
const RESULTS_NEED = `Setting ${QUEUE_RESULTS_CONFIG} needs the Read ACL on an existing queue, and Write on its existing events topic.`
const DEAD_LETTERS_NEED = `Setting ${QUEUE_DEAD_LETTER_TOPIC_CONFIG} needs the Read ACL on the queue, and the Write ACL on that topic.`

/**
 * Returns the first ACL that `may` denies. An unchanged value needs its ACLs too, because this node's metadata may be
 * stale.
 */
export function missingAclForConfigs(
  metadata: Metadata,
  { name: topic, configs }: { readonly name: string; readonly configs: Entries },
  may: (operation: AclOperation, topic: string) => boolean,
): NeededTopicAcl | undefined {
  const needed: NeededTopicAcl[] = [
    ...(configs.some(enablesIceberg) ? [{ operation: AclOperation.read, topic, message: ICEBERG_NEEDS_READ }] : []),
    ...aclsForQueue(metadata, topic, configs),
    ...aclsForResults(metadata, topic, configs),
    ...deadLetterTopicsIn(configs).flatMap((target) => aclsToCopy(topic, target, DEAD_LETTERS_NEED)),
    ...scheduleTargetsIn(configs).flatMap((target) => aclsToCopy(topic, target, SCHEDULE_NEEDS)),
  ]
  return needed.find((acl) => !may(acl.operation, acl.topic))
}

const aclsToCopy = (source: string, target: string, message: string): NeededTopicAcl[] => [
  { operation: AclOperation.read, topic: source, message },
  { operation: AclOperation.write, topic: target, message },
]

/**
 * The broker copies a queue's failed records. A topic that does not exist yet has no records or owner to protect, so a
 * producer can create a queue with only its own ACLs.
 */
function aclsForQueue(metadata: Metadata, topic: string, configs: Entries): NeededTopicAcl[] {
  if (!configs.some(({ name }) => name === QUEUE_CONFIG || name === QUEUE_DEAD_LETTER_TOPIC_CONFIG)) return []
  const { topics } = metadata.image
  const isQueue =
    configs.find(({ name }) => name === QUEUE_CONFIG)?.value ?? topics.get(topic)?.configs.get(QUEUE_CONFIG) ?? null
  // Always the default topic, which applies again as soon as another one is removed from the configs.
  const letters = deadLetterTopicOfQueue(
    topic,
    { [QUEUE_CONFIG]: isQueue },
    metadata.brokerConfigs()['errors.deadletterqueue.topic.name.prefix'],
  )
  return letters === undefined ? [] : aclsToCopy(topic, letters, QUEUE_NEEDS).filter((acl) => topics.has(acl.topic))
}

/** The broker writes the ids, results and errors of the queue's jobs to its events topic. */
function aclsForResults({ image }: Metadata, topic: string, configs: Entries): NeededTopicAcl[] {
  if (!configs.some(({ name, value }) => name === QUEUE_RESULTS_CONFIG && value?.trim().toLowerCase() === 'true'))
    return []
  return aclsToCopy(topic, jobEventsTopicOf(topic), RESULTS_NEED).filter((acl) => image.topics.has(acl.topic))
}
