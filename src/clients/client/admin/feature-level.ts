// Asks the controller for the cluster's finalized features. They include the feature level, which is the version of
// Chronik's storage and wire formats, and the ACL reach, which says whether a Deny also covers more than it names, such
// as the copies of a topic.

import { CHRONIK_FEATURE_NAME } from '#foundation/base/format-level.ts'
import { apiVersions } from '#foundation/protocol/messages/api-versions.ts'
import { throwIfError } from '../client-error.ts'
import type { Cluster } from '../cluster.ts'
import type { BrokerConnection } from '../connection.ts'
import { retryKafkaRequest } from '../retrying.ts'
import { callController } from './topics.ts'

/** Throws KafkaError, RequestError. */
export function fetchClusterFeatures(cluster: Cluster): Promise<ReadonlyMap<string, number>> {
  return callController(cluster, true, fetchFeaturesAt)
}

/** False for Apache Kafka. It sends no request if the level was active when the connection began. */
export function hasFeatureLevel(cluster: Cluster, level: number): Promise<boolean> {
  return retryKafkaRequest(cluster, { timeoutMs: cluster.requestTimeoutMs }, async () => {
    const connection = await cluster.anyConnection()
    if (!connection.isChronik || connection.levelAtHandshake >= level) return connection.isChronik
    return ((await fetchFeaturesAt(connection)).get(CHRONIK_FEATURE_NAME) ?? 0) >= level
  })
}

/** As far as that node knows. */
export async function fetchFeaturesAt(connection: BrokerConnection): Promise<ReadonlyMap<string, number>> {
  const { errorCode, finalizedFeatures } = await connection.request(apiVersions, () => ({
    clientSoftwareName: 'chronik',
    clientSoftwareVersion: 'feature-level',
  }))
  throwIfError(errorCode, 'feature level of the cluster')
  return new Map(finalizedFeatures.map(({ name, maxVersionLevel }) => [name, maxVersionLevel]))
}
