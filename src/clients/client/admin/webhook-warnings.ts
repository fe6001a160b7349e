// Finds the topics that have a webhook secret, for the commands that delete a topic or copy it without its secret.

import { describeConfigs } from '#foundation/protocol/messages/describe-configs.ts'
import type { Cluster } from '../cluster.ts'
import { briefly } from './deletion-amounts.ts'

const TOPIC = 2
const TOPICS_AT_ONCE = 1_000

/** A warning must not block a command, so this leaves out what the caller may not describe, or a node is slow to tell. */
export async function topicsWithWebhook(cluster: Cluster, topics: readonly string[]): Promise<string[]> {
  const found: string[] = []
  for (let at = 0; at < topics.length; at += TOPICS_AT_ONCE) {
    // Without a key, the response would have every config.
    const resources = topics
      .slice(at, at + TOPICS_AT_ONCE)
      .map((resourceName) => ({ resourceType: TOPIC, resourceName, configurationKeys: ['cleanup.policy'] }))
    const asking = cluster
      .anyConnection()
      .then((to) => to.request(describeConfigs, () => ({ resources, includeWebhooks: true })))
    const response = await briefly(cluster, asking)
    if (response === undefined) break
    found.push(...response.results.filter(({ hasWebhook }) => hasWebhook).map(({ resourceName }) => resourceName))
  }
  return found
}

export const webhookDeletionWarning = (topic: string): string =>
  `deleting ${topic} ends its webhook secret; a new topic of that name needs "chronik webhook set"`
