// Sets up an endpoint's share group: where it starts, and its own dead-letter topic.

import { Failure } from '#foundation/base/failure.ts'
import { KafkaError } from '#clients/client/client-error.ts'
import { findOffsets } from '#clients/client/partition-offsets.ts'
import { resetShareOffsets } from '#clients/client/share/admin-share-offsets.ts'
import { ShareGroupSetup } from '#clients/queue/share-group.ts'
import { type QueueSetupContext, topicExists } from '#clients/queue/topic-setup.ts'
import { type EndpointSettings, pushDeadLetterTopicOf, pushGroupOf } from './endpoint-settings.ts'

export class MissingTopicFailure extends Failure {}

/** May be repeated, also by several processes at once. Throws Failure, QueueError, or an error of the client. */
export async function prepareEndpointGroup(
  context: QueueSetupContext,
  { name, topic, from }: EndpointSettings,
): Promise<void> {
  const { cluster } = context
  if (!(await topicExists(cluster, topic))) throw new MissingTopicFailure(`there is no topic ${topic}`)
  if (!(await cluster.anyConnection()).isChronik) throw new Failure('pushing needs the retries of a Chronik cluster')
  const group = new ShareGroupSetup(context, pushGroupOf(name), topic)
  const denial = await group.loadConfigs()
  if (denial !== undefined) throw denial
  if (from === 'end' && !(await group.hasStarted())) await startAtEnd(context, name, topic)
  const deadLetterTopic = pushDeadLetterTopicOf(topic, name)
  if (!(await group.isOnQueue())) await group.applyQueueDefaults(deadLetterTopic)
  else if (group.deadLetterTopic !== deadLetterTopic) await group.routeDeadLetters(deadLetterTopic)
}

/** The config `latest` would also skip the first records of every partition that is added later. */
async function startAtEnd({ cluster }: QueueSetupContext, name: string, topic: string): Promise<void> {
  const places = cluster.topic(topic)!.partitions.map((_, partition) => ({ topic, partition, at: 'end' as const }))
  const ends = await findOffsets(cluster, places, cluster.requestTimeoutMs, 'read_committed')
  try {
    await resetShareOffsets(cluster, pushGroupOf(name), ends)
  } catch (error) {
    if (!(error instanceof KafkaError) || error.error !== 'NON_EMPTY_GROUP') throw error
    // Another process may just have done this, which the next attempt finds.
    throw new Failure(`group ${pushGroupOf(name)} has members, so its start in ${topic} can't be set`, { cause: error })
  }
}
