// Asks the controller for the cluster's active feature level.

import { CHRONIK_FEATURE_NAME, FeatureLevel } from '../../base/format-level.ts'
import { apiVersions } from '../../protocol/messages/api-versions.ts'
import { throwIfError } from '../client-error.ts'
import type { Cluster } from '../cluster.ts'
import { callController } from './topics.ts'

/** Throws KafkaError, RequestError. */
export function fetchClusterFeatureLevel(cluster: Cluster): Promise<number> {
  return callController(cluster, true, async (connection) => {
    const { errorCode, finalizedFeatures } = await connection.request(apiVersions, () => ({
      clientSoftwareName: 'chronik',
      clientSoftwareVersion: 'feature-level',
    }))
    throwIfError(errorCode, 'feature level of the cluster')
    const feature = finalizedFeatures.find(({ name }) => name === CHRONIK_FEATURE_NAME)
    return feature?.maxVersionLevel ?? FeatureLevel.FIRST
  })
}
